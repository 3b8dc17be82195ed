// How the tokens of the ports and the program share the budget for answers. Rule: whatever the others have taken, a
// read can have an eighth of the budget, less what its own token has already.
import type { AnswerMemory } from "../../../sql/hrana/backend.js";
import type { MemoryBudget } from "../../engine/memory-budget.js";

const GUARANTEED_SHARE = 1 / 8;

/** `OriginPolicy` says what an owner is. */
export class MemoryShares {
  readonly #budget: MemoryBudget;
  /** What each owner's results hold. Owners without any are not listed. */
  readonly #heldBytes = new Map<string, number>();
  /** Each settles when that owner's reads that have found no memory have had their turns. */
  readonly #lastTurns = new Map<string, Promise<unknown>>();

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** The budget, for what is to count as this owner's. */
  of(owner: string): AnswerMemory {
    const budget = this.#budget;
    return {
      totalBytes: budget.totalBytes,
      get isScarce() {
        return budget.isScarce;
      },
      hasPlentyFor: (bytes) => budget.hasPlentyFor(bytes),
      hold: (bytes) => this.hold(owner, bytes),
    };
  }

  hold(owner: string, bytes: number): () => void {
    const release = this.#budget.hold(bytes);
    this.#count(owner, bytes);
    return () => {
      release();
      this.#count(owner, -bytes);
    };
  }

  /** What a read may take even if the budget has no room. `running` has the owners and bytes of the running reads. */
  guaranteeFor(owner: string, running: Iterable<readonly [string, number]>): number {
    let ownBytes = 0;
    let otherBytes = 0;
    for (const [holder, bytes] of [...this.#heldBytes, ...running])
      if (holder === owner) ownBytes += bytes;
      else otherBytes += bytes;
    return otherBytes === 0 ? 0 : Math.max(0, GUARANTEED_SHARE * this.#budget.totalBytes - ownBytes);
  }

  /** One owner's reads try again one at a time, or each would again take a part of what the others need. */
  inTurn<T>(owner: string, read: () => Promise<T>): Promise<T> {
    const turn = (this.#lastTurns.get(owner) ?? Promise.resolve()).then(read);
    const ended = Promise.allSettled([turn]).then(() => {
      if (this.#lastTurns.get(owner) === ended) this.#lastTurns.delete(owner);
    });
    this.#lastTurns.set(owner, ended);
    return turn;
  }

  #count(owner: string, bytes: number): void {
    const sum = (this.#heldBytes.get(owner) ?? 0) + bytes;
    if (sum === 0) this.#heldBytes.delete(owner);
    else this.#heldBytes.set(owner, sum);
  }
}
