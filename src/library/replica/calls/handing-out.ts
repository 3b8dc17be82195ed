// What crosses the border between a machine and its callers belongs to whoever gets it, so that changing it does not
// change the state, or the log. Rule: a machine that `sharesNothing` has seen to that itself.
import type { CancelSignal } from "../../../base/cancel.js";
import { copyOf, copyOfThrown } from "../../machine/copy.js";
import type { Stamp, StateMachine } from "../../machine/machine.js";
import { isPromise } from "../../machine/synchronous.js";

/** A command as it goes to the log. Throws what `encode` throws. */
export function bytesOf<C>(
  machine: Pick<StateMachine<C, unknown, never, unknown>, "encode" | "sharesNothing">,
  command: C,
  stamp?: Stamp,
): Uint8Array {
  const bytes = machine.encode(command, stamp);
  if (!(bytes instanceof Uint8Array))
    throw new TypeError("encode of the state machine must return a Uint8Array");
  return machine.sharesNothing === true ? bytes : bytes.slice();
}

export function answerOf<Q, A>(
  machine: Pick<StateMachine<never, unknown, Q, A>, "query" | "sharesNothing">,
  query: Q,
  signal?: CancelSignal,
  now?: number,
): A | Promise<A> {
  if (machine.sharesNothing === true) return machine.query(query, signal, now);
  return copiedAnswerOf(machine, query, signal, now);
}

async function copiedAnswerOf<Q, A>(
  machine: Pick<StateMachine<never, unknown, Q, A>, "query">,
  query: Q,
  signal: CancelSignal | undefined,
  now: number | undefined,
): Promise<A> {
  try {
    const answer = machine.query(query, signal, now);
    // At once when it is there, for the state goes on.
    return isPromise(answer) ? copyOf(await answer) : copyOf(answer as A);
  } catch (error) {
    throw copyOfThrown(error);
  }
}

/** Without `control`, a machine would ignore the ballot, and the command would not be guarded at all. */
export function checkBallot(ballot: unknown, { control }: { readonly control?: unknown }): void {
  if (control === undefined) {
    throw new TypeError(
      "this state machine cannot tie commands to a ballot: use jsonMachine with the option commands, or implement control",
    );
  }
  if (typeof ballot === "number" && Number.isSafeInteger(ballot) && ballot > 0) return;
  throw new TypeError("ballot must be the positive integer that the leader got when it began to lead");
}
