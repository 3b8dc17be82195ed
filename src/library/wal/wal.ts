// The write-ahead log. Records that arrive while a batch is being written form the next batch (group commit). There is
// one sequence of writes for log and promise (D1, A7). Only this file creates the proof that opens the after-sync queue
// of an outbox (S13).
import { assert } from "../../base/assert.js";
import { empty } from "../../base/empty.js";
import { noSpace } from "../../base/no-space.js";
import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../paxos/terms/message.js";
import type { LogRecord, Synced } from "../../paxos/terms/outbox.js";
import type { Compaction } from "./compaction.js";
import type { Disk, DiskCallback } from "./disk.js";
import { DiskSpace } from "./disk-space.js";
import { indexBatch } from "./index-batch.js";
import { LogReader } from "./log-reader.js";
import { type LogParts, openLog, type RecoveredLog } from "./open-log.js";
import type { Manifest, PromiseFiles } from "./promise-file.js";
import { type BatchAssembler, FLAG_CLEAN, type WalRecord } from "./record-codec.js";
import { type Recovered, recoveredState } from "./recovered-state.js";
import { Rolling } from "./rolling.js";
import type { SegmentFiles } from "./segment-files.js";
import type { SlotIndex } from "./slot-index.js";
import type { WalOptions } from "./wal-options.js";
import { WritePace } from "./write-pace.js";

const MARK_AFTER_MS = 10;
export const SEGMENT_BYTES = 16 * 1024 * 1024;

export class Wal {
  readonly #options: WalOptions;
  readonly #space: DiskSpace;
  readonly #index: SlotIndex;
  readonly #segments: SegmentFiles;
  readonly #promises: PromiseFiles;
  readonly #assembler: BatchAssembler;
  readonly #reader: LogReader;
  readonly #compaction: Compaction;
  readonly #rolling: Rolling;
  readonly #markAfterMs: number;
  readonly pace = new WritePace();
  /** The last turn that was appended, the last one included in a batch, and the last one proven to be synced. */
  private turn = 0;
  private inFlightTurn = 0;
  private provenTurn = 0;
  /** Records waiting for the next batch. */
  private waiting: WalRecord[] = [];
  private waitingPromise: Ballot = 0;
  private urgent = false;
  /** The batch that is being written. */
  private records: WalRecord[] = [];
  #promised: Ballot;
  #highest: number;
  private busy = false;
  #announcing = false;
  /** Whether the last batch has votes or learned values and no batch follows it. */
  private needsMark = false;
  private idleSince: number;
  #timer: unknown = null;
  #closing = false;
  /** Once this is set, nothing more is written or proven. */
  #failure: Error | null = null;
  /** Called when no write is in progress. */
  #whenIdle: (() => void) | null = null;
  /** The length of the batch that is being written. */
  private inFlightBytes = 0;
  /** Created only once, because there are many batches. */
  readonly #batchDone: DiskCallback;

  private constructor(options: WalOptions, parts: LogParts, space: DiskSpace) {
    this.#options = options;
    this.#space = space;
    this.#index = parts.index;
    this.#segments = parts.segments;
    this.#promises = parts.promises;
    this.#assembler = parts.assembler;
    this.#reader = new LogReader(parts.index, parts.segments, (slot) => options.onDamaged?.(slot));
    this.#compaction = parts.compaction;
    this.#rolling = new Rolling({
      ...parts,
      onCompacted: (manifest) => this.#compacted(manifest),
      onFailed: (error) => this.#fail(error),
    });
    this.#markAfterMs = options.markAfterMs ?? MARK_AFTER_MS;
    this.#promised = parts.promised;
    this.#highest = parts.segments.index;
    this.idleSince = options.clock.now();
    this.#batchDone = (error) => (error === null ? this.#done(this.inFlightBytes) : this.#fail(error));
  }

  /**
   * Recovers the log of `disk`, or creates one in an empty directory, and makes everything it has read durable. If the
   * log cannot be trusted, rejects with `DataDirectoryError` without changing anything. `found` is the result of
   * `lookAtLog`, if that was called after the directory was locked. It is not kept.
   */
  static async open(
    disk: Disk,
    options: WalOptions,
    found?: RecoveredLog,
  ): Promise<{ wal: Wal; recovered: Recovered }> {
    let wal: Wal | null = null;
    const failed = (error: Error) => {
      if (wal !== null) wal.#fail(error);
    };
    const { appliedUpTo = 0, segmentBytes = SEGMENT_BYTES, timeSync } = options;
    const space = options.space ?? new DiskSpace(options.clock);
    const parts = await openLog(
      disk,
      { segmentBytes, appliedUpTo, space, onFailed: failed, timeSync },
      found,
    );
    wal = new Wal(options, parts, space);
    if (parts.opening !== null) await wal.#writeOpening(parts.opening);
    const recovered = await recoveredState(parts, wal.#reader, appliedUpTo, options.learnedBytes);
    return { wal, recovered };
  }

  async #writeOpening(records: readonly WalRecord[]): Promise<void> {
    for (const record of records) this.waiting.push(record);
    await new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
      this.#begin(0);
    });
    if (this.#failure !== null) throw this.#failure;
  }

  /** The latest `chosen` record on disk, or the compacted slot if that is higher. */
  get syncedChosenUpTo(): Slot {
    return this.#index.watermark;
  }

  /**
   * The slots up to this one are durably removed from the log. They are chosen and included in the machine's state
   * (A5).
   */
  get compactedUpTo(): Slot {
    return this.#compaction.compactedUpTo;
  }

  /** Whether the log lacks disk space or a descriptor for its next segment. Until then, nothing appended is synced. */
  get isStuck(): boolean {
    return this.#rolling.isWaiting && (this.#space.isFull || this.#space.waitsForDescriptors);
  }

  /** The size on disk in bytes. */
  get size(): number {
    return this.#segments.size;
  }

  /** How many values were found to be damaged since startup. */
  get damagedReads(): number {
    return this.#reader.damaged;
  }

  /**
   * Adds the records of a turn; turn numbers must increase. If they are not `urgent`, they wait for the next urgent
   * batch, or for `markAfterMs`. A turn with nothing to write is proven as soon as all earlier ones are. After
   * `onFailed` and `close`, calls are ignored.
   */
  append(turn: number, promise: Ballot, records: readonly LogRecord[], urgent: boolean): void {
    if (this.#failure !== null || this.#closing) return;
    assert(turn > this.turn, "turns count up");
    this.turn = turn;
    this.#raisePromise(promise);
    for (const record of records) {
      this.waiting.push(record);
      // A3: a vote is also a promise. Saving it in the copies protects it from damage to the log.
      if (record.kind === "accepted") this.#raisePromise(record.ballot);
    }
    if (urgent || this.waitingPromise > 0) this.urgent = true;
    this.#next();
  }

  /** The longest lease that this replica grants (R4). The proof for the next `append` covers it. */
  saveLease(ms: number): void {
    this.#promises.leaseMs = ms;
  }

  /** Whether the copies of the promise must be written, although the promise is the same. */
  get #areCopiesDue(): boolean {
    return this.#compaction.isDue || this.#promises.isLeaseDue;
  }

  #raisePromise(ballot: Ballot): void {
    if (ballot > this.#promised && ballot > this.waitingPromise) this.waitingPromise = ballot;
  }

  /** Makes the waiting records urgent. */
  flush(): void {
    this.urgent = true;
    this.#next();
  }

  /** Returns the chosen values from `fromSlot` on; at least one if the log has that slot. */
  readChosen(fromSlot: Slot, maxBytes: number): Promise<ChosenEntry[]> {
    return this.#reader.readChosen(fromSlot, maxBytes);
  }

  /** Checks stored values for damage. Continue with `next`, which is above `upTo` at the end. */
  check(from: Slot, upTo: Slot, maxBytes: number): Promise<{ next: Slot; bytes: number }> {
    return this.#reader.check(from, upTo, maxBytes);
  }

  /**
   * Tells the log that slots up to `upTo` are chosen and durable in the machine's state. They will never be returned
   * again, not even after a restart. Resolves when that is durable; files that are no longer needed are removed later.
   * Rejects if the log fails or is closed.
   */
  compact(upTo: Slot): Promise<void> {
    const done = this.#compaction.request(upTo);
    if (this.#rolling.isWaiting) this.#rolling.compact();
    else this.#next();
    return done;
  }

  /** Rewrites both copies of the promise, because a disk may lose data that was written long ago. */
  restate(): void {
    this.#compaction.restate();
    this.#next();
  }

  /** See `Compaction.compactable`. */
  compactable(heldUpTo: Slot, tailBytes: number): Slot {
    return this.#compaction.compactable(heldUpTo, tailBytes, this.#segments.sizes);
  }

  /**
   * Closes the log properly: syncs everything that was appended and has space, and marks the end so that the next start
   * can trust it.
   */
  async close(): Promise<void> {
    if (this.#closing) return;
    this.flush();
    this.#closing = true;
    this.#compaction.close();
    this.#space.endWaiting();
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timer = null;
    if (this.busy && this.#failure === null) await this.#idle();
    if (this.#failure === null) {
      const marked = this.#idle();
      this.#begin(FLAG_CLEAN);
      await marked;
    }
    await this.#segments.close();
    await this.#promises.close();
  }

  #idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  /** Decides what to do next. Called when something was appended or a batch is complete. */
  #next(): void {
    if (this.busy || this.#failure !== null) return;
    if (this.#areCopiesDue) {
      this.#begin(0);
    } else if (this.waiting.length === 0 && this.waitingPromise === 0) {
      this.urgent = false;
      this.inFlightTurn = this.turn;
      if (this.provenTurn < this.turn) this.#announceSoon();
      else if (this.#whenIdle !== null) this.#becomeIdle();
      if (this.needsMark) this.#armTimer();
    } else if (this.urgent) {
      this.#begin(0);
    } else {
      this.#armTimer();
    }
  }

  #becomeIdle(): void {
    const whenIdle = this.#whenIdle;
    this.#whenIdle = null;
    whenIdle?.();
  }

  /** Never call back from within `append`, because the driver may not be ready yet. */
  #announceSoon(): void {
    if (this.#announcing) return;
    this.#announcing = true;
    this.#options.clock.soon(() => {
      this.#announcing = false;
      if (this.#failure !== null || this.busy) return;
      this.#announce();
      this.#next();
    });
  }

  #announce(): void {
    if (this.provenTurn === this.inFlightTurn) return;
    this.provenTurn = this.inFlightTurn;
    this.#options.onSynced({ turn: this.provenTurn } as Synced);
  }

  // There is at most one timer. It is not reset with every batch, but checks the time again when it fires.
  #armTimer(): void {
    if (this.#timer !== null || this.#closing) return;
    this.#timer = this.#options.clock.at(this.idleSince + this.#markAfterMs, () => {
      this.#timer = null;
      if (this.busy || this.#failure !== null || this.#closing) return;
      if (!this.needsMark && this.waiting.length === 0) return;
      if (this.#options.clock.now() < this.idleSince + this.#markAfterMs) this.#armTimer();
      else this.#begin(0);
    });
  }

  /** Writes all waiting records as a batch. If there are none, the empty batch is the mark. */
  #begin(flags: number): void {
    assert(!this.busy, "only one batch is written at a time");
    this.busy = true;
    this.pace.begin(this.#options.clock.now());
    this.urgent = false;
    this.inFlightTurn = this.turn;
    const records = this.waiting;
    this.waiting = this.records;
    this.records = records;
    const promise = Math.max(this.#promised, this.waitingPromise);
    this.waitingPromise = 0;
    const spokenUpTo = Math.max(this.#assembler.maxSlot, this.#index.watermark);
    // A promise or a compaction alone needs no batch, but records and the mark do.
    const isAlone = records.length === 0 && (promise !== this.#promised || this.#areCopiesDue);
    const length = isAlone ? 0 : this.#assembler.assemble(records, flags);
    if (length === 0 || this.#segments.fits(length)) {
      this.#writePromise(promise, length);
      return;
    }
    const noted = { promised: this.#promised, highest: this.#highest };
    const before = this.#segments.index;
    this.#rolling.begin(noted, length, (isThere) => {
      if (this.#failure !== null) return;
      if (!isThere) {
        this.#giveUp();
        return;
      }
      const segment = this.#segments.index;
      const { sequence } = this.#assembler;
      if (segment !== before) this.#compaction.began({ segment, sequence: sequence - 1, spokenUpTo });
      this.#writePromise(promise, length);
    });
  }

  /**
   * The log was closed while it waited for space. A later batch might fit, but it must not prove the turns of this one.
   */
  #giveUp(): void {
    this.#failure = noSpace("the log was closed while it waited for disk space for its next segment");
    this.#compaction.giveUp(this.#failure);
    this.#becomeIdle();
  }

  /**
   * The copies are written before the batch, because they must record a new segment before its first batch is written.
   */
  #writePromise(promised: Ballot, length: number): void {
    const highest = this.#segments.index;
    if (promised === this.#promised && highest === this.#highest && !this.#areCopiesDue) {
      this.#writeBatch(length);
      return;
    }
    const manifest = this.#compaction.next;
    this.pace.add(2, 0);
    this.#promises.write({ promised, highest, ...manifest }, (error) => {
      if (error !== null) {
        this.#fail(error);
        return;
      }
      this.#promised = promised;
      this.#highest = highest;
      this.#compacted(manifest);
      if (length > 0) this.#writeBatch(length);
      else this.#done(0);
    });
  }

  /** Both copies contain `manifest`. The index can forget the compacted slots, and their files can be removed. */
  #compacted(manifest: Manifest): void {
    if (this.#failure !== null) return;
    this.#index.compact(manifest.compactedUpTo);
    this.#segments.retire(manifest.lowest);
    this.#compaction.written(manifest);
  }

  #writeBatch(length: number): void {
    if (this.#failure !== null) return;
    const bytes = this.#assembler.place(this.#segments.index, this.#segments.position);
    this.inFlightBytes = length;
    this.pace.add(1, length);
    this.#segments.write(bytes, this.#batchDone);
  }

  #done(length: number): void {
    if (this.#failure !== null) return;
    if (length > 0) {
      const { index, position } = this.#segments;
      const placed = [this.records, this.#assembler, index, position] as const;
      this.needsMark = indexBatch(this.#index, ...placed, this.#compaction);
      this.#segments.advance(length);
    }
    empty(this.records);
    this.idleSince = this.#options.clock.now();
    this.pace.end(this.idleSince);
    this.busy = false;
    this.#announce();
    // The callback may have appended records, so that another batch is already being written.
    if (!this.busy) this.#next();
  }

  #fail(error: Error): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timer = null;
    this.#options.onFailed(error);
    this.#compaction.fail(error);
    this.#becomeIdle();
  }
}
