// A replica's log in memory, for students, tests and simulators. It gives the same proof of a sync as the log on disk.
// What was written but not synced is lost in a crash, and `recover` never returns it (S13).
import { assert } from "../../base/assert.js";
import type { RecoveredState } from "../state.js";
import type { Slot } from "../terms/ballot.js";
import type { ChosenEntry } from "../terms/message.js";
import type { Outbox, Synced } from "../terms/outbox.js";
import { Disk, type Written } from "./disk.js";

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
  #unsynced: Written[] = [];
  readonly #disk = new Disk();

  constructor() {
    this.turn = 0;
  }

  /** Writes the promise and the records of a turn. They survive a crash only after the next `sync`. */
  write(outbox: Outbox): void {
    assert(outbox.turn > this.turn, "each turn is written once, in order");
    this.turn = outbox.turn;
    this.#unsynced.push({ promise: outbox.promise, leaseMs: outbox.leaseMs, records: [...outbox.records] });
  }

  /** Makes everything written so far durable. The returned proof opens the outboxes of all these turns. */
  sync(): Synced {
    for (const turn of this.#unsynced) this.#disk.write(turn);
    // As in the log on disk, learned values count as chosen without a watermark.
    while (this.#disk.isChosen(this.#disk.chosenUpTo + 1)) this.#disk.chosenUpTo += 1;
    this.#unsynced = [];
    return { turn: this.turn } as Synced;
  }

  /** Restarts after a crash: whatever was not synced is lost. The result is the option `recovered` of `new Paxos`. */
  recover(): RecoveredState {
    this.#unsynced = [];
    return this.#disk.recover();
  }

  /**
   * The chosen values from slot `from` on, up to the first gap. After a restart, the state machine executes them again.
   * They also answer a replica that asks for values that the core no longer has in memory (the notice `serveLog`).
   */
  chosen(from: Slot = 1): ChosenEntry[] {
    return this.#disk.chosen(from);
  }
}
