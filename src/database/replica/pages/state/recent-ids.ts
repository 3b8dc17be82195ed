// A set that keeps only the ids that were added last.
import type { StateId } from "../../../blocks/blocks.js";

const MOST_IDS = 512;

export class RecentIds {
  #newer = new Set<StateId>();
  #older = new Set<StateId>();

  add(id: StateId): void {
    if (this.#newer.add(id).size < MOST_IDS) return;
    this.#older = this.#newer;
    this.#newer = new Set();
  }

  has(id: StateId): boolean {
    return this.#newer.has(id) || this.#older.has(id);
  }
}
