// What writes of sessions must do, worked out from the order of execution alone: the first copy of a write takes
// effect, any further one only returns the first answer, and none has any effect once the client has confirmed that
// answer (22).
import { bytesEqual } from "../../../src/base/bytes.js";
import { encodeAnswer } from "../../../src/server/kv/requests/answer-codec.js";
import type { SessionWrite } from "../../../src/server/kv/state/client-sessions.js";
import type { KvResult } from "../../../src/server/kv/state/commands.js";
import { InvariantBroken } from "./ghost.js";

interface Session {
  settled: number;
  /** The encoded answers of the writes above `settled`. */
  readonly answers: Map<number, Uint8Array>;
}

export class SessionWrites {
  readonly #sessions = new Map<number, Session>();

  /** Returns whether the write takes effect now. Commands must arrive in the order of their execution, each once. */
  add({ session: id, number, settled }: SessionWrite, result: KvResult): boolean {
    const session = this.#sessions.get(id) ?? { settled: 0, answers: new Map<number, Uint8Array>() };
    this.#sessions.set(id, session);
    if (settled > session.settled) {
      session.settled = settled;
      for (const one of session.answers.keys()) if (one <= settled) session.answers.delete(one);
    }
    const isConfirmed = number <= session.settled;
    if (isConfirmed !== (result.kind === "refused" && result.refusal === "writeNumber"))
      fail(id, number, `is ${isConfirmed ? "executed after its answer was confirmed" : "refused"}`);
    if (isConfirmed) return false;
    const answer = encodeAnswer(result);
    const first = session.answers.get(number);
    if (first === undefined) session.answers.set(number, answer);
    else if (!bytesEqual(first, answer)) fail(id, number, "has another result when it is repeated");
    return first === undefined;
  }
}

function fail(session: number, number: number, what: string): never {
  throw new InvariantBroken(`exactlyOnce: write ${number} of session ${session} ${what}`);
}
