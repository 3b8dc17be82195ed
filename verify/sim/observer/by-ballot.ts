// A small map by ballot, for one slot. Most slots have only one ballot, and a run has thousands of slots per replica: a
// Map for each would cost more than all the work done with it.
import type { Ballot } from "../../../src/paxos/terms/ballot.js";

export class ByBallot<V> {
  /** The first ballot; 0: none. */
  #ballot: Ballot;
  #value: V | undefined;
  /** All other ballots. */
  #more: Map<Ballot, V> | null;

  constructor(ballot: Ballot, value: V) {
    this.#ballot = ballot;
    this.#value = value;
    this.#more = null;
  }

  copy(): ByBallot<V> {
    const copy = new ByBallot<V>(this.#ballot, this.#value as V);
    if (this.#more !== null) copy.#more = new Map(this.#more);
    return copy;
  }

  get size(): number {
    return (this.#ballot === 0 ? 0 : 1) + (this.#more === null ? 0 : this.#more.size);
  }

  get(ballot: Ballot): V | undefined {
    return ballot === this.#ballot ? this.#value : this.#more?.get(ballot);
  }

  has(ballot: Ballot): boolean {
    return ballot === this.#ballot || this.#more?.has(ballot) === true;
  }

  set(ballot: Ballot, value: V): void {
    if (ballot === this.#ballot || this.size === 0) {
      this.#ballot = ballot;
      this.#value = value;
      return;
    }
    this.#more ??= new Map();
    this.#more.set(ballot, value);
  }

  delete(ballot: Ballot): void {
    if (ballot === this.#ballot) {
      this.#ballot = 0;
      this.#value = undefined;
    } else {
      this.#more?.delete(ballot);
    }
  }

  forEach(task: (value: V, ballot: Ballot) => void): void {
    if (this.#ballot !== 0) task(this.#value as V, this.#ballot);
    this.#more?.forEach(task);
  }

  *[Symbol.iterator](): Generator<readonly [Ballot, V]> {
    if (this.#ballot !== 0) yield [this.#ballot, this.#value as V];
    if (this.#more !== null) yield* this.#more;
  }

  /** The highest ballot below `limit`; 0: none. */
  highest(limit = Number.POSITIVE_INFINITY): Ballot {
    let highest = this.#ballot < limit ? this.#ballot : 0;
    if (this.#more === null) return highest;
    for (const ballot of this.#more.keys()) if (ballot > highest && ballot < limit) highest = ballot;
    return highest;
  }
}
