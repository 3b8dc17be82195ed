// The Lock service. Calls that wait have no time limit, so they are streams here, of a single response; clients see no
// difference.
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  LockRequest,
  LockResponse,
  UnlockRequest,
  UnlockResponse,
} from "../../../transport/proto/gen/lock.js";
import { DeleteRangeRequest } from "../../../transport/proto/gen/rpc.js";
import { type Call, type Method, serverStream, unary } from "../calls/service.js";
import { type KeyQueue, withoutCode } from "./key-queue.js";
import type { StoreCalls } from "./store-calls.js";

const NO_VALUE = new Uint8Array(0);

export function lockMethods(store: StoreCalls, queue: KeyQueue): Method[] {
  return [
    serverStream("/v3lockpb.Lock/Lock", LockRequest, LockResponse, async function* (request, call) {
      yield await lock(queue, request, call);
    }),
    unary("/v3lockpb.Lock/Unlock", UnlockRequest, UnlockResponse, async ({ key }, call) => {
      const request = DeleteRangeRequest.fromPartial({ key });
      const { header } = await store.change({ kind: "deleteRange", request }, call).catch(withoutCode);
      return { header };
    }),
  ];
}

async function lock(queue: KeyQueue, { name, lease }: LockRequest, call: Call): Promise<LockResponse> {
  const { place } = await queue.enter(name, lease, NO_VALUE, call);
  try {
    const header = await queue.reachFront(place, call);
    if (header === null) throw new GrpcError(GrpcCode.unknown, "mutex: session is expired");
    return { header, key: place.key };
  } catch (error) {
    await queue.abandon(place, call);
    throw error;
  }
}
