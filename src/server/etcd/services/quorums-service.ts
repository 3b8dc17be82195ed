// Changes how many members are needed to accept writes and to elect a leader. etcd has only majorities.

import { MemberError } from "../../../library/for-products/errors.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { QuorumsChangeRequest, QuorumsChangeResponse } from "../../../transport/proto/gen/quorums.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type Method, unary } from "../calls/service.js";

export function quorumsMethods(replica: KvReplica): Method[] {
  return [
    unary("/synod.Quorums/Change", QuorumsChangeRequest, QuorumsChangeResponse, async (request, call) => {
      const { accept, prepare } = request;
      try {
        await replica.changeQuorums({
          ...(accept === 0 ? {} : { accept }),
          ...(prepare === 0 ? {} : { prepare }),
        });
      } catch (error) {
        if (!(error instanceof MemberError) || error.code !== "BAD_QUORUMS") throw error;
        throw new GrpcError(GrpcCode.failedPrecondition, `synod: ${error.message}`);
      }
      // The leader has the new sizes, and this member once it has caught up.
      await replica.read({ kind: "status" }, { signal: call.signal });
      return replica.status().quorums;
    }),
  ];
}
