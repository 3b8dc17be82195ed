// What a simulated replica has made durable, and what it finds there after a restart (A2, L5). Whoever writes to it
// holds a turn back until it is synced.
import type { RecoveredState } from "../state.js";
import { type Ballot, NO_BALLOT, type Slot } from "../terms/ballot.js";
import type { Accepted, ChosenEntry } from "../terms/message.js";
import type { LogRecord } from "../terms/outbox.js";
import type { Value } from "../terms/value.js";

/** The part of a turn's outbox that goes to the disk. */
export interface Written {
  readonly promise: Ballot;
  readonly leaseMs?: number | null;
  readonly records: readonly LogRecord[];
}

export class Disk {
  promised: Ballot = NO_BALLOT;
  /** The longest lease that the replica grants (R4). */
  leaseMs = 0;
  /** All slots up to this one are chosen, each with the value stored here. */
  chosenUpTo: Slot = 0;
  /** Each value with the ballot of the vote; 0 if it is known to be chosen because another replica said so. */
  readonly slots = new Map<Slot, { readonly value: Value; readonly ballot: Ballot }>();

  write({ promise, leaseMs, records }: Written): void {
    this.leaseMs = leaseMs ?? this.leaseMs;
    this.promised = Math.max(this.promised, promise);
    for (const record of records) this.keep(record);
  }

  protected keep(record: LogRecord): void {
    if (record.kind === "chosen") {
      this.chosenUpTo = Math.max(this.chosenUpTo, record.upTo);
      return;
    }
    const ballot = record.kind === "learned" ? NO_BALLOT : record.ballot;
    // A vote is also a promise (A3, A6).
    this.promised = Math.max(this.promised, ballot);
    if (record.kind === "void" || this.isChosen(record.slot)) return;
    this.slots.set(record.slot, { value: record.value, ballot });
  }

  isChosen(slot: Slot): boolean {
    return slot <= this.chosenUpTo || this.slots.get(slot)?.ballot === NO_BALLOT;
  }

  recover(): RecoveredState {
    const { promised, chosenUpTo, leaseMs } = this;
    const accepted: Accepted[] = [];
    const learned: ChosenEntry[] = [];
    for (const [slot, { value, ballot }] of [...this.slots].sort(([a], [b]) => a - b)) {
      if (slot <= chosenUpTo) continue;
      if (ballot === NO_BALLOT) learned.push({ slot, value });
      else accepted.push({ slot, ballot, value });
    }
    return {
      promised,
      chosenUpTo,
      compactedUpTo: 0,
      accepted,
      learned,
      faulty: [],
      ...(leaseMs > 0 && { leaseMs }),
    };
  }

  /** The chosen values from slot `from` up to `chosenUpTo`. */
  chosen(from: Slot = 1): ChosenEntry[] {
    const entries: ChosenEntry[] = [];
    for (let slot = from; slot <= this.chosenUpTo; slot += 1) {
      entries.push({ slot, value: this.slots.get(slot)!.value });
    }
    return entries;
  }
}
