// Sessions, in which clients can repeat writes (X4). A client opens one here, and its writes name it in their metadata.
import type { RandomHex } from "../../../base/random.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { SessionOpenRequest, SessionOpenResponse } from "../../../transport/proto/gen/session.js";
import { SESSION_WINDOW, type SessionWrite } from "../../kv/state/client-sessions.js";
import { refused } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type CallContext, type Method, unary } from "../calls/service.js";

const WRITE = "synod-write";
const WRITE_FORM = /^(\d{1,16})\.(\d{1,16})\.(\d{1,16})$/;

export function sessionMethods(replica: KvReplica, randomHex: RandomHex): Method[] {
  return [
    unary(
      "/synod.Session/Open",
      SessionOpenRequest,
      SessionOpenResponse,
      async (_request, { signal, caller }) => {
        const result = await replica.propose(
          { kind: "sessionOpen", id: randomId(randomHex), caller },
          { signal },
        );
        if (result.kind === "refused") throw refused(result.refusal);
        if (result.kind !== "sessionOpen") throw new TypeError(`the machine answered with ${result.kind}`);
        return { id: result.id, window: SESSION_WINDOW };
      },
    ),
  ];
}

/**
 * Random, because a cluster that was restored from a backup must not give the session of one client to another one: it
 * has forgotten the sessions that were opened after the backup.
 */
function randomId(randomHex: RandomHex): number {
  return Number(BigInt(`0x${randomHex(8)}`) >> 12n) + 1;
}

/** Returns null for writes without a session. */
export function sessionWriteOf(call: CallContext): SessionWrite | null {
  const text = call.metadata(WRITE);
  if (text === undefined) return null;
  const [, session, number, settled] = (WRITE_FORM.exec(text) ?? []).map(Number);
  if ([session, number, settled].every(Number.isSafeInteger)) {
    return { session: session!, number: number!, settled: settled! };
  }
  throw new GrpcError(GrpcCode.invalidArgument, `synod: ${WRITE} must be SESSION.NUMBER.SETTLED, in digits`);
}
