// The forwarded commands that a leader has queued or proposed. A command that arrives again before it is chosen is not
// proposed again. Otherwise most of what slow disks write would be copies (X1).
import type { ReplicaId } from "../../terms/ballot.js";
import type { Command } from "../../terms/value.js";

/** The numbers of the commands of one incarnation of a replica. */
interface Incarnation {
  readonly incarnation: number;
  readonly numbers: Set<number>;
}

export class HeldCommands {
  /** For each replica, the commands of its latest incarnation. */
  #byOrigin = new Map<ReplicaId, Incarnation>();

  /** Returns false if the command is already here. */
  add({ origin, incarnation, number }: Command): boolean {
    const held = this.#byOrigin.get(origin);
    if (held === undefined || held.incarnation < incarnation) {
      this.#byOrigin.set(origin, { incarnation, numbers: new Set([number]) });
      return true;
    }
    // Commands of an earlier incarnation are rare, and a command that is executed twice has no effect the second time.
    if (held.incarnation > incarnation) return true;
    if (held.numbers.has(number)) return false;
    held.numbers.add(number);
    return true;
  }

  remove(origin: ReplicaId, incarnation: number, numbers: readonly number[]): void {
    const held = this.#byOrigin.get(origin);
    if (held?.incarnation !== incarnation) return;
    for (const number of numbers) held.numbers.delete(number);
  }

  copy(): HeldCommands {
    const copy = new HeldCommands();
    for (const [origin, { incarnation, numbers }] of this.#byOrigin) {
      copy.#byOrigin.set(origin, { incarnation, numbers: new Set(numbers) });
    }
    return copy;
  }
}
