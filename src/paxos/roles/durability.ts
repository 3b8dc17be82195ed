// Which slots this replica's disk shows as chosen. The learner knows of a chosen value at once, but a restart finds
// only what was synced. So other replicas may rely on this one for a slot only when the disk shows it (L5, V3, W3).
import type { Slot } from "../terms/ballot.js";

/** Always `durableUpTo <= recordedUpTo <= learner.chosenUpTo`, and neither ever decreases. */
export class Durability {
  /** The latest `chosenUpTo` that was written to the log, whether it is synced or not. */
  recordedUpTo: Slot;
  /** The disk shows every slot up to this one as chosen. */
  durableUpTo: Slot;
  /** The `chosen` records that are not synced yet, oldest first, each with the turn that wrote it. */
  unsynced: { readonly turn: number; readonly upTo: Slot }[] = [];

  constructor(chosenUpTo: Slot) {
    this.recordedUpTo = chosenUpTo;
    this.durableUpTo = chosenUpTo;
  }

  /** The turn `turn` writes a record that says that every slot up to `upTo` is chosen. */
  record(turn: number, upTo: Slot): void {
    this.recordedUpTo = upTo;
    this.unsynced.push({ turn, upTo });
  }

  /** Everything that was written up to `turn` is on disk. */
  synced(turn: number): void {
    while (this.unsynced.length > 0 && this.unsynced[0]!.turn <= turn) {
      this.durableUpTo = Math.max(this.durableUpTo, this.unsynced.shift()!.upTo);
    }
  }

  /** A snapshot of the state after `upTo` is on disk. It needs no record in the log. */
  install(upTo: Slot): void {
    this.durableUpTo = Math.max(this.durableUpTo, upTo);
    this.recordedUpTo = Math.max(this.recordedUpTo, upTo);
  }

  copy(): Durability {
    return Object.assign(new Durability(0), this, { unsynced: [...this.unsynced] });
  }
}
