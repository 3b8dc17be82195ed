// A replica's log in memory, for students, tests and simulators. It gives the same proof of a sync as the log on disk.
// What was written but not synced is lost in a crash, and `recover` never returns it (S13).
import { assert } from "../../base/assert.js";
import type { RecoveredState } from "../roles/state.js";
import { type Ballot, NO_BALLOT, type Slot } from "../terms/ballot.js";
import type { Accepted, ChosenEntry } from "../terms/message.js";
import type { LogRecord, Outbox, Synced } from "../terms/outbox.js";
import type { Value } from "../terms/value.js";

interface Entry {
  readonly value: Value;
  /** The ballot of the vote; 0 if the value is known to be chosen because another replica said so. */
  readonly ballot: Ballot;
}

interface Written {
  readonly promise: Ballot;
  readonly records: readonly LogRecord[];
}

/**
 * Every turn of a replica passes through the log: `write` the outbox, `sync`, then use the proof to release the
 * messages that waited for the sync.
 *
 * ```js
 * const outbox = new Outbox(log.turn + 1);
 * paxos.step(event, now, outbox);
 * paxos.endTurn(now, outbox);
 * log.write(outbox);
 * const messages = [...outbox.sendNow, ...outbox.releaseAfterSync(log.sync())];
 * ```
 */
export class MemoryLog {
  /** The last turn that was written; 0 if none. */
  turn: number;
  #unsynced: Written[];
  #promised: Ballot;
  /** All slots up to this one are chosen, each with the value stored here. */
  #chosenUpTo: Slot;
  readonly #entries: Map<Slot, Entry>;

  constructor() {
    this.turn = 0;
    this.#unsynced = [];
    this.#promised = NO_BALLOT;
    this.#chosenUpTo = 0;
    this.#entries = new Map();
  }

  /** Writes the promise and the records of a turn. They survive a crash only after the next `sync`. */
  write(outbox: Outbox): void {
    assert(outbox.turn > this.turn, "each turn is written once, in order");
    this.turn = outbox.turn;
    this.#unsynced.push({ promise: outbox.promise, records: [...outbox.records] });
  }

  /** Makes everything written so far durable. The returned proof opens the outboxes of all these turns. */
  sync(): Synced {
    for (const { promise, records } of this.#unsynced) {
      this.#promised = Math.max(this.#promised, promise);
      for (const record of records) this.#keep(record);
    }
    this.#unsynced = [];
    return { turn: this.turn } as Synced;
  }

  #keep(record: LogRecord): void {
    if (record.kind === "chosen") this.#chosenUpTo = Math.max(this.#chosenUpTo, record.upTo);
    // A vote is also a promise (A3).
    else if (record.kind !== "learned") this.#promised = Math.max(this.#promised, record.ballot);
    if (record.kind === "accepted" && !this.#isChosen(record.slot)) {
      this.#entries.set(record.slot, { value: record.value, ballot: record.ballot });
    } else if (record.kind === "learned" && !this.#isChosen(record.slot)) {
      this.#entries.set(record.slot, { value: record.value, ballot: NO_BALLOT });
    }
    while (this.#entries.get(this.#chosenUpTo + 1)?.ballot === NO_BALLOT) this.#chosenUpTo += 1;
  }

  #isChosen(slot: Slot): boolean {
    return slot <= this.#chosenUpTo || this.#entries.get(slot)?.ballot === NO_BALLOT;
  }

  /** Restarts after a crash: whatever was not synced is lost. The result is the option `recovered` of `new Paxos`. */
  recover(): RecoveredState {
    this.#unsynced = [];
    const accepted: Accepted[] = [];
    const learned: ChosenEntry[] = [];
    for (const slot of [...this.#entries.keys()].sort((a, b) => a - b)) {
      if (slot <= this.#chosenUpTo) continue;
      const { value, ballot } = this.#entries.get(slot)!;
      if (ballot === NO_BALLOT) learned.push({ slot, value });
      else accepted.push({ slot, ballot, value });
    }
    const chosenUpTo = this.#chosenUpTo;
    return { promised: this.#promised, chosenUpTo, compactedUpTo: 0, accepted, learned, faulty: [] };
  }

  /**
   * The chosen values from slot `from` on, up to the first gap. After a restart, the state machine executes them again.
   * They also answer a replica that asks for values that the core no longer has in memory (the notice `serveLog`).
   */
  chosen(from: Slot = 1): ChosenEntry[] {
    const entries: ChosenEntry[] = [];
    for (let slot = from; slot <= this.#chosenUpTo; slot += 1) {
      entries.push({ slot, value: this.#entries.get(slot)!.value });
    }
    return entries;
  }
}
