// Checks the invariant of a simulation after every command.
import { copyOf } from "../library/machine/copy.js";
import { isPromise } from "../library/machine/synchronous.js";
import { literalOf } from "./literal.js";
import type { SomeMachine } from "./some-machine.js";

/** How much of a state an error shows. */
const MOST_TEXT = 1000;

export interface InvariantOptions {
  readonly invariant?: ((state: never) => boolean) | undefined;
  readonly query?: unknown;
}

/** Throws if the invariant does not hold for the state of `machine`. `when`: for the message. */
export async function checkInvariant(
  { invariant, query }: InvariantOptions,
  machine: SomeMachine,
  when: () => string,
): Promise<void> {
  if (invariant === undefined) return;
  const { state } = machine as { readonly state?: unknown };
  if (state === undefined && query === undefined) {
    throw new TypeError(
      "simulate needs the option query for this machine: invariant gets its answer (only a jsonMachine shows its state)",
    );
  }
  // A copy, because an invariant may sort it.
  if (query === undefined) judge(invariant, copyOf(state), when);
  else {
    const answer = machine.query(query);
    judge(invariant, isPromise(answer) ? await answer : copyOf(answer), when);
  }
}

export function judge(
  invariant: (state: never) => boolean,
  state: unknown,
  when: () => string,
  option: "invariant" | "overall" = "invariant",
): void {
  const subject = option === "invariant" ? "the invariant" : option;
  let holds: unknown;
  try {
    holds = invariant(state as never);
  } catch (cause) {
    throw new Error(`${subject} threw "${String(cause)}" ${when()}: it got ${shown(state)}`, { cause });
  }
  if (isPromise(holds)) {
    throw new TypeError(`${option} must not be async: it must return true or false, not a promise`);
  }
  if (typeof holds !== "boolean") {
    throw new TypeError(`${option} must return true or false, not ${literalOf(holds)}`);
  }
  if (!holds) throw new Error(`${subject} does not hold ${when()}: it got ${shown(state)}`);
}

function shown(state: unknown): string {
  const text = literalOf(state);
  return text.length > MOST_TEXT ? `${text.slice(0, MOST_TEXT)}...` : text;
}
