// Shows and changes the leader's lease and the members' priorities. etcd has no such service.
import { MemberError } from "../../../library/for-products/errors.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  LeaderGetRequest,
  LeaderLeaseRequest,
  LeaderPriorityRequest,
  LeaderResponse,
} from "../../../transport/proto/gen/leader.js";
import { memberNotFound, notAllUpgraded } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type Method, type UnaryCall, unary } from "../calls/service.js";

/** `memberId`: the ID by which clients know a replica. */
export function leaderMethods(replica: KvReplica, memberId: (id: number) => bigint): Method[] {
  const current = async ({ signal }: UnaryCall): Promise<LeaderResponse> => {
    await replica.read({ kind: "status" }, { signal });
    const { leader, leaderLease } = replica.status();
    const members = replica.members().map(({ id, name, priority = 0 }) => {
      return { ID: memberId(id), name, priority, isLeader: id === leader };
    });
    return { leaseMs: leaderLease?.ms ?? 0, drift: leaderLease?.drift ?? 0, members };
  };
  return [
    unary("/synod.Leader/Get", LeaderGetRequest, LeaderResponse, (_, call) => current(call)),
    unary("/synod.Leader/ChangeLease", LeaderLeaseRequest, LeaderResponse, async ({ ms, drift }, call) => {
      await current(call);
      await explained(replica.changeLeaderLease({ ms, drift: drift || undefined }));
      return current(call);
    }),
    unary("/synod.Leader/ChangePriority", LeaderPriorityRequest, LeaderResponse, async (request, call) => {
      await current(call);
      const member = replica.members().find(({ id }) => memberId(id) === request.ID);
      if (member === undefined) throw memberNotFound();
      await explained(replica.changePriority(member.id, request.priority));
      return current(call);
    }),
  ];
}

async function explained(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    if (error instanceof TypeError) throw new GrpcError(GrpcCode.invalidArgument, `synod: ${error.message}`);
    throw error instanceof MemberError && error.code === "MEMBER_TOO_OLD" ? notAllUpgraded() : error;
  }
}
