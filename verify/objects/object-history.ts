// The states of one object in the order of the log. Its calls are linearizable if each command finds the last state,
// and each read gets one that is no older than any that a client had seen when the read began.
import { demand } from "../server/checks/answers.js";
import type { Answer, State } from "./program.js";

/** Ignores the shape, because clients do not see a migration as a change. Null means that the object does not exist. */
export function isSameState(own: State | null, { actions, cents, origin }: State): boolean {
  if (own === null) return actions.length === 0 && cents === 0;
  return String(own.actions) === String(actions) && own.cents === cents && own.origin === origin;
}

export class ObjectHistory {
  readonly name: string;
  /** Null while the object does not exist. */
  readonly #states: (State | null)[] = [null];
  /** For each state, when a client first knew of it or of a later one. */
  readonly #seenAt = [Number.NEGATIVE_INFINITY];

  constructor(name: string) {
    this.name = name;
  }

  get last(): number {
    return this.#states.length - 1;
  }

  get state(): State | null {
    return this.#states.at(-1) ?? null;
  }

  add(state: State | null): void {
    this.#states.push(state);
  }

  see(position: number, now: number): void {
    while (this.#seenAt.length <= position) this.#seenAt.push(now);
  }

  /** The position of the latest state that a client knew of at `time`. */
  seenBy(time: number): number {
    return this.#seenAt.findLastIndex((at) => at <= time);
  }

  /** The first position from `least` on that fits the answer. `what` begins with the name of the invariant. */
  find(what: string, { state, version }: Answer, least: number): number {
    const position = this.#states.findIndex((_, i) => i >= least && this.has(i, state));
    demand(
      position >= 0,
      () =>
        `${what} of ${this.name} finds [${state.actions}] with ${state.cents} cents from release ${state.origin}, not one of ${JSON.stringify(this.#states.slice(least))}`,
    );
    demand(
      state.shape === version,
      () => `migratesOnce: ${this.name} has shape ${state.shape} in version ${version}`,
    );
    return position;
  }

  /** Whether the object had this state at `position`. */
  has(position: number, state: State): boolean {
    return isSameState(this.#states[position] ?? null, state);
  }

  /** Whether the object had this state at `least` or later. */
  hasFrom(least: number, state: State): boolean {
    return this.#states.some((_, position) => position >= least && this.has(position, state));
  }

  checkListed(isListed: boolean, least: number): void {
    demand(
      this.#states.slice(least).some((state) => (state !== null) === isListed),
      () => `listsKeys: ${this.name} is ${isListed ? "listed" : "missing"}`,
    );
  }
}
