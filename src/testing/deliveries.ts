// Knows whether a cluster of objects has messages that are worth waiting for. Those of a blocked inbox are not, and
// objects may send each other messages for ever.
import type { Objects } from "../objects/machine/objects.js";
import type { LeaderRun } from "./leader-runs.js";

/** A wait ends after this many batches with messages. A chain of messages takes one for each. */
const MOST_ROUNDS = 1000;
/** Longer than a blocked inbox waits for its next attempt. */
const MOST_MS = 90_000;
/** More than the leader's clock is ahead. */
const SOON_MS = 20;

export class Deliveries {
  /** The objects whose first message has failed, with the programs that are running now. */
  readonly #blocked = new Set<string>();
  #rounds = 0;

  /** Call this with the runs of each batch that is applied. */
  note(runs: readonly LeaderRun[]): void {
    const messages = runs.flatMap(({ command }) => (command?.kind === "message" ? command : []));
    if (messages.length > 0) this.#rounds += 1;
    for (const { id, ending } of messages) {
      if (ending === "retried") this.#blocked.add(id);
      else this.#blocked.delete(id);
    }
  }

  /** Another program may be able to run what has failed. */
  programChanged(): void {
    this.#blocked.clear();
  }

  /** Begins a wait. The result says whether to go on with it. `now` is the time of day. */
  waitFrom(start: number): (objects: Objects, now: number) => boolean {
    const lastRound = this.#rounds + MOST_ROUNDS;
    return ({ store }, now) =>
      this.#rounds < lastRound &&
      now < start + MOST_MS &&
      store.database.inboxes
        .nextDue(2 ** 30)
        .some(({ id, due }) => due <= now + SOON_MS || !this.#blocked.has(id));
  }
}
