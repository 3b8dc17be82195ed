// The log as an archive needs it: the values that this replica has executed, with their times and its digests. They are
// read back from the disk, so archiving costs a write only one mark in the timeline. The log is held for the archive,
// within the limits of `log-hold.ts`.

import { assert } from "../../../base/assert.js";
import type { Clock } from "../../../base/clock.js";
import { crc32 } from "../../../base/crc32.js";
import { sleep } from "../../../base/wait.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import type { Wal } from "../../wal/wal.js";
import { Unavailable } from "../calls/errors.js";
import type { Executor } from "./executor.js";
import { LogHold, type LogHoldPorts } from "./log-hold.js";
import type { NotedDigest } from "./meta.js";
import type { LogPosition, Mark } from "./timeline.js";
import { Timeline } from "./timeline.js";

const MOST_DIGESTS = 10_000;
const READ_BYTES = 1 << 20;
/** The log returns a value only when its disk says that it is chosen, which can be a moment after its execution. */
const SYNC_POLL_MS = 5;
const SYNC_TIMEOUT_MS = 1000;

export interface TimedEntry extends ChosenEntry {
  /** It had been chosen by this time, in milliseconds since 1970. */
  readonly time: number;
}

export interface ExecutedLogPorts extends LogHoldPorts {
  readonly executor: Pick<
    Executor<never, unknown, never, unknown>,
    "appliedUpTo" | "history" | "noted" | "executedBytes" | "isFenced"
  >;
  readonly wal: Pick<Wal, "readChosen" | "flush" | "syncedChosenUpTo" | "compactedUpTo" | "compactable">;
  readonly clock: Clock;
  /** The cluster's time of day. */
  wallNow(): number;
}

/** The position that `entries` lead to, which follow `from`. */
export function positionAfter(from: LogPosition, entries: readonly ChosenEntry[]): LogPosition {
  return {
    slot: from.slot + entries.length,
    sum: entries.reduce((sum, { value }) => crc32(value, sum), from.sum),
  };
}

export class ExecutedLog {
  readonly #ports: ExecutedLogPorts;
  readonly #timeline = new Timeline();
  /** In the order of their slots. */
  #digests: NotedDigest[] = [];
  /** The archive needs the slots after this one. Until it says so, it may need all. */
  #heldAfter: Slot = 0;
  readonly #hold: LogHold;
  /** The slots up to this one were executed at some time before this process started. */
  readonly undatedUpTo: Slot;
  /** Awaited at an orderly stop, after the last command and while the log can still be read. */
  beforeClose: () => Promise<void> = async () => {};

  constructor(ports: ExecutedLogPorts) {
    this.#ports = ports;
    this.#hold = new LogHold(ports);
    this.undatedUpTo = ports.executor.appliedUpTo;
  }

  /** Call this whenever commands may have been executed. */
  follow(): void {
    const { appliedUpTo: slot, history, noted, isFenced } = this.#ports.executor;
    // A digest of a wrong state would make the right replay fail.
    if (isFenced) this.#digests = [];
    else if (noted !== null && noted.slot > (this.#digests.at(-1)?.slot ?? 0)) {
      if (this.#digests.push(noted) > MOST_DIGESTS) this.#digests.shift();
    }
    if (slot === this.end?.slot) return;
    const sum = history?.sumAt(slot);
    // The clock rounds down, and a time must not be too early.
    if (sum !== undefined) this.#timeline.add({ slot, sum, time: this.wallNow() + 1 });
  }

  /** The last slot that has been executed. Undefined until the cluster keeps a history (G12). */
  get end(): Mark | undefined {
    return this.#timeline.last;
  }

  get executedBytes(): number {
    return this.#ports.executor.executedBytes;
  }

  wallNow(): number {
    return Math.floor(this.#ports.wallNow());
  }

  timeOf(slot: Slot): number {
    const mark = this.#timeline.atOrAfter(slot);
    assert(mark !== undefined, "only an executed slot has a time");
    return mark.time;
  }

  digestsBetween(after: Slot, upTo: Slot): NotedDigest[] {
    return this.#digests.filter(({ slot }) => slot > after && slot <= upTo);
  }

  /** At least one of the executed slots between these; none if the next is gone. Rejects with `Unavailable`. */
  async read(after: Slot, upTo: Slot, maxBytes: number): Promise<TimedEntry[]> {
    const { wal, clock } = this.#ports;
    const deadline = clock.now() + SYNC_TIMEOUT_MS;
    while (wal.syncedChosenUpTo < upTo && clock.now() < deadline) {
      wal.flush();
      await sleep(clock, SYNC_POLL_MS);
    }
    if (wal.syncedChosenUpTo <= after) throw new Unavailable("the log is not on the disk yet");
    const entries = await wal.readChosen(after + 1, maxBytes);
    return entries
      .slice(0, upTo - after)
      .map(({ slot, value }) => ({ slot, value, time: this.timeOf(slot) }));
  }

  /** Adds this log's values up to `slot` to the position. Null if some of them are gone. */
  async advance(from: LogPosition, slot: Slot): Promise<LogPosition | null> {
    let position = from;
    while (position.slot < slot) {
      const entries = await this.read(position.slot, slot, READ_BYTES);
      if (entries.length === 0) return null;
      position = positionAfter(position, entries);
    }
    return position;
  }

  /** Whether this log is known to have come through the position. */
  async hasPassed(position: LogPosition): Promise<boolean> {
    const mark = this.#timeline.atOrAfter(position.slot);
    // The same values lead from different checksums to different ones.
    return mark !== undefined && (await this.advance(position, mark.slot))?.sum === mark.sum;
  }

  /** Call this every second. */
  async holdAfter(slot: Slot): Promise<void> {
    const { wal } = this.#ports;
    const uselessBefore = Math.max(slot, wal.compactedUpTo);
    this.#heldAfter = slot;
    this.#timeline.forgetBefore(uselessBefore);
    this.#digests = this.#digests.filter((digest) => digest.slot >= uselessBefore);
    await this.#hold.checkRoom();
  }

  /** How far the log may be compacted, of what would otherwise go up to `slot`. */
  releasedOf(slot: Slot): Slot {
    return this.#hold.releasedOf(slot, this.#heldAfter);
  }
}
