// A map by slot. Slots count from 1 with hardly any gaps, so an array is faster than a Map.
import type { Slot } from "../../../src/paxos/terms/ballot.js";

export class BySlot<V> {
  readonly #at: (V | undefined)[];
  /** How many slots have an entry. */
  size: number;

  constructor() {
    this.#at = [];
    this.size = 0;
  }

  get(slot: Slot): V | undefined {
    return this.#at[slot];
  }

  has(slot: Slot): boolean {
    return this.#at[slot] !== undefined;
  }

  set(slot: Slot, value: V): void {
    const at = this.#at;
    // Filled one by one: an array with holes is slower.
    while (at.length <= slot) at.push(undefined);
    if (at[slot] === undefined) this.size += 1;
    at[slot] = value;
  }

  delete(slot: Slot): void {
    if (!this.has(slot)) return;
    this.#at[slot] = undefined;
    this.size -= 1;
  }

  clear(): void {
    this.#at.length = 0;
    this.size = 0;
  }

  /** In the order of the slots. */
  *[Symbol.iterator](): Generator<readonly [Slot, V]> {
    for (const [slot, value] of this.#at.entries()) if (value !== undefined) yield [slot, value];
  }
}
