// Shows and changes the limits of the cluster. etcd has no such service.
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  type Limit,
  LimitsChangeRequest,
  LimitsGetRequest,
  LimitsResponse,
} from "../../../transport/proto/gen/limits.js";
import { LIMIT_NAMES, type LimitName } from "../../kv/state/cluster-limits.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import { type Method, type UnaryCall, unary } from "../calls/service.js";
import type { LimitsKeeper } from "./limits-keeper.js";
import type { StoreCalls } from "./store-calls.js";

export function limitsMethods(replica: KvReplica, store: StoreCalls, keeper: LimitsKeeper): Method[] {
  const limitOf = (name: LimitName): Limit => {
    const { values, state } = limitsOf(replica);
    const flags = replica.members().flatMap(({ id, name: member }) => {
      const value = state.flags.get(id)?.[name];
      return value === undefined ? [] : [{ member, value }];
    });
    return { name, value: values[name], isOverridden: state.overrides[name] !== undefined, flags };
  };
  const answer = async (call: UnaryCall): Promise<LimitsResponse> => {
    call.liftTimeLimit();
    await keeper.counted();
    const { quota, liveBytes } = limitsOf(replica);
    return { limits: LIMIT_NAMES.map(limitOf), liveBytes: quota > 0 ? liveBytes : 0 };
  };
  return [
    unary("/synod.Limits/Get", LimitsGetRequest, LimitsResponse, async (_, call) => {
      await store.read({ kind: "revision" }, call);
      return answer(call);
    }),
    unary("/synod.Limits/Change", LimitsChangeRequest, LimitsResponse, async (request, call) => {
      await keeper.change({ kind: "override", name: nameOf(request), value: valueIn(request) }, call);
      return answer(call);
    }),
  ];
}

function valueIn({ value }: LimitsChangeRequest): number | null {
  return value === undefined ? null : Math.min(Number(value), Number.MAX_SAFE_INTEGER);
}

function nameOf(request: LimitsChangeRequest): LimitName {
  const name = LIMIT_NAMES.find((known) => known === request.name);
  if (name !== undefined) return name;
  throw new GrpcError(
    GrpcCode.invalidArgument,
    `synod: there is no such limit; use ${LIMIT_NAMES.join(", ")}`,
  );
}
