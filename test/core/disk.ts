// The disk of a test replica. It can be compacted and damaged, and a crash keeps any prefix of what was not synced
// (A7), down to single records of a turn.
import assert from "node:assert/strict";
import type { RecoveredState } from "../../src/paxos/state.js";
import { Disk, type Written } from "../../src/paxos/teaching/disk.js";
import { LAST_SLOT, type Slot } from "../../src/paxos/terms/ballot.js";
import type { ChosenEntry, Faulty } from "../../src/paxos/terms/message.js";
import type { LogRecord } from "../../src/paxos/terms/outbox.js";

/** What a crash leaves of the unsynced turns: a number of whole turns, then a number of records of the next one. */
export interface Survivors {
  readonly turns: number;
  readonly records: number;
  /** Whether the promise of the partly written turn survives. */
  readonly promise: boolean;
}

export const LOSE_ALL: Survivors = { turns: 0, records: 0, promise: false };

export class TestDisk extends Disk {
  /** The entries that the state is made of. These slots are no longer in the log. */
  state: readonly ChosenEntry[] = [];
  /** Slots whose records a test has made unreadable (A4). */
  faulty: Faulty[] = [];
  /** Called for each record when it becomes durable. */
  onDurable: (record: LogRecord) => void = () => {};

  get compactedUpTo(): Slot {
    return this.state.length;
  }

  crash(unsynced: readonly Written[], { turns, records, promise }: Survivors): void {
    for (const turn of unsynced.slice(0, turns)) this.write(turn);
    const torn = unsynced[turns];
    if (torn === undefined) return;
    this.write({ promise: promise ? torn.promise : 0, records: torn.records.slice(0, records) });
  }

  /** Makes the state after the slots of `state` durable and drops them from the log. */
  compact(state: readonly ChosenEntry[]): void {
    this.state = state;
    this.chosenUpTo = Math.max(this.chosenUpTo, state.length);
    for (const slot of this.slots.keys()) if (slot <= state.length) this.slots.delete(slot);
  }

  /** Makes the end of the log unreadable, so that every slot not known to be chosen may have had a vote (A4). */
  hideEnd(): void {
    for (const slot of this.slots.keys()) if (slot > this.chosenUpTo) this.slots.delete(slot);
    this.faulty = [{ from: this.chosenUpTo + 1, to: LAST_SLOT, ballot: 0 }];
  }

  protected override keep(record: LogRecord): void {
    if (record.kind === "void") {
      this.faulty = this.faulty
        .filter(({ from }) => from < record.from)
        .map((range) => ({ ...range, to: Math.min(range.to, record.from - 1) }));
    } else if (record.kind === "chosen") {
      for (let slot = this.chosenUpTo + 1; slot <= record.upTo; slot += 1) {
        assert(
          this.slots.has(slot),
          `the log says that slot ${slot} is chosen and does not show its value (L5)`,
        );
      }
    }
    super.keep(record);
    this.onDurable(record);
  }

  override chosen(from: Slot = 1): ChosenEntry[] {
    return [...this.state, ...super.chosen(this.compactedUpTo + 1)].slice(from - 1);
  }

  override recover(): RecoveredState {
    const faulty = this.faulty.filter(({ to }) => to > this.chosenUpTo);
    return { ...super.recover(), compactedUpTo: this.compactedUpTo, faulty };
  }
}
