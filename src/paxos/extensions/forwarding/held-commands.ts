// The forwarded commands that a leader is working on. If one arrives again before it is chosen, it is not proposed
// again (X1). Otherwise, with slow disks, most of what they write would be copies.
import type { ReplicaId } from "../../terms/ballot.js";
import type { Command } from "../../terms/value.js";

interface Life {
  readonly incarnation: number;
  readonly numbers: Set<number>;
}

export class HeldCommands {
  /** For each replica, the commands of its latest incarnation. */
  #lives = new Map<ReplicaId, Life>();

  /** Returns false if the command is already here. */
  add({ origin, incarnation, number }: Command): boolean {
    const life = this.#lives.get(origin);
    if (life === undefined || life.incarnation < incarnation) {
      this.#lives.set(origin, { incarnation, numbers: new Set([number]) });
      return true;
    }
    // Commands of an earlier incarnation are rare, and a command that is executed twice has no effect the second time.
    if (life.incarnation > incarnation) return true;
    if (life.numbers.has(number)) return false;
    life.numbers.add(number);
    return true;
  }

  remove(origin: ReplicaId, incarnation: number, numbers: readonly number[]): void {
    const life = this.#lives.get(origin);
    if (life?.incarnation !== incarnation) return;
    for (const number of numbers) life.numbers.delete(number);
  }

  copy(): HeldCommands {
    const copy = new HeldCommands();
    for (const [origin, { incarnation, numbers }] of this.#lives) {
      copy.#lives.set(origin, { incarnation, numbers: new Set(numbers) });
    }
    return copy;
  }
}
