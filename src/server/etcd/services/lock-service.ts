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
import { type Method, serverStream, unary } from "../calls/service.js";
import { type KeyQueue, withoutCode } from "./key-queue.js";
import type { StoreCalls } from "./store-calls.js";

export function lockMethods(store: StoreCalls, queue: KeyQueue): Method[] {
  return [
    serverStream("/v3lockpb.Lock/Lock", LockRequest, LockResponse, async function* (request, call) {
      const turn = await queue.waitForTurn(request, call);
      if (turn === null) throw new GrpcError(GrpcCode.unknown, "mutex: session is expired");
      yield { header: turn.header, key: turn.place.key };
    }),
    unary("/v3lockpb.Lock/Unlock", UnlockRequest, UnlockResponse, async ({ key }, call) => {
      const request = DeleteRangeRequest.fromPartial({ key });
      const { header } = await store.change({ kind: "deleteRange", request }, call).catch(withoutCode);
      return { header };
    }),
  ];
}
