// Reads the log back (D1, A4, L5): which batches exist, which were synced, and what damage may hide. It changes nothing
// on disk.
//
// Why was a batch synced if an ordinary batch follows it? Batches are written one at a time, so the process that wrote
// the second one had seen the sync of the first succeed, and a process stops at the first failure. About the last batch
// we know nothing: we may have read it from memory, without any disk having it. So after a restart, the first batch
// contains the records of the last one again. It proves nothing about the batches that it restates, and does not need
// them.
//
// A restart also settles what happened at the end of the log. If the last batch is incomplete, it is discarded by
// reusing its sequence number for the next one. If we cannot tell, that number is skipped, which marks the place as
// damaged.

import { crc32 } from "../../base/crc32.js";
import { type Ballot, LAST_SLOT, type Slot } from "../../paxos/terms/ballot.js";
import { say } from "../faults/sentence.js";
import { lowered, type SegmentStart } from "./compaction.js";
import { DataDirectoryError, directoryError, IF_LOST } from "./data-directory-error.js";
import type { Manifest } from "./promise-file.js";
import {
  type BatchHeader,
  FLAG_CLEAN,
  FLAG_PREVIOUS_UNKNOWN,
  firstNonZero,
  isListIntact,
  isTorn,
  KIND_ACCEPTED,
  KIND_CHOSEN,
  KIND_LEARNED,
  KIND_VOID,
  KIND_WATERMARK,
  type ListEntry,
  listEntry,
  readHeader,
  readList,
  readRepeat,
  SECTOR,
  sinceOf,
  valuesOf,
  type WalRecord,
} from "./record-codec.js";
import { FIRST_BATCH, segmentName } from "./segment-files.js";
import { CHOSEN, SlotIndex, VOTE } from "./slot-index.js";
import { spoil } from "./spoil.js";
import { type Hole, isBesideHole } from "./unreadable.js";

/** A batch with an intact header, and the segment that contains it. */
interface Batch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  /** Whether some of its sectors are unreadable. */
  readonly hasHole: boolean;
}

/** A place in the log that cannot be read. */
export interface DamagedPlace {
  readonly segment: number;
  /**
   * The position of: the value; the batch with damaged lists; the batch before which others are missing; or the
   * unreadable end.
   */
  readonly offset: number;
  readonly what: "value" | "lists" | "batches" | "end";
  /** The slot of the value, or the slots of the missing records as listed in the next batch; null if unknown. */
  readonly slots: readonly Slot[] | null;
}

/** What the next batch needs: what to link to, and what to restate. */
export interface LogEnd {
  /** The sequence number of the next batch. */
  readonly sequence: number;
  readonly link: number;
  readonly maxSlot: Slot;
  /** How many batches directly before the next one are completely contained in `unproven`. */
  readonly restates: number;
  /** The list of the batch before the next one; null if unknown. */
  readonly previous: readonly ListEntry[] | null;
  /** The content of the last batch, which may not be synced, as records to write again. */
  readonly unproven: readonly WalRecord[];
  /** If the log was closed properly: where to continue. */
  readonly clean: { readonly segment: number; readonly offset: number } | null;
}

export class Recovery {
  readonly index: SlotIndex;
  /** The highest ballot in any record. */
  ballot: Ballot = 0;
  /** How many batches were damaged, completely or in part. */
  damaged = 0;
  /** The damaged places in log order, for people to read. */
  readonly places: DamagedPlace[] = [];
  /** Segments with an intact start, with which the log may begin. */
  starts: SegmentStart[] = [];
  /**
   * Votes hidden by damage no longer matter from this slot on, according to the last such record (A8); 0 if there is
   * none.
   */
  voidFrom: Slot = 0;
  /** The last batch with any damage; 0 if there is none. */
  #damagedAt = 0;
  #sequence: number;
  #link = 0;
  #maxSlot: Slot;
  /** Whether the list of the last batch is known. */
  #isLastKnown = true;
  /** If that batch is lost: its list, as copied in the batch after it. */
  #lastRepeat: readonly ListEntry[] | null = null;
  #lastBatch: Batch | null = null;
  /**
   * Batches not processed yet because they may not have been synced: a single one, followed by those of later starts
   * that restated it.
   */
  readonly #pending: Batch[] = [];
  /** Whether nothing in the last processed batch is damaged. */
  #isWhole = false;
  /** What follows the last intact header: nothing, a batch that was never synced, or something we cannot identify. */
  #tail: "zero" | "torn" | "undecidable" = "zero";
  /** Where that begins. */
  #tailAt: { readonly segment: number; readonly offset: number };

  constructor({ sequence, compactedUpTo }: Manifest) {
    this.index = new SlotIndex();
    this.index.compact(compactedUpTo);
    this.#sequence = sequence;
    this.#maxSlot = compactedUpTo;
    this.#tailAt = { segment: 0, offset: 0 };
  }

  /** Reads the next segment of the log. Returns the total length of the batches found in it. */
  segment(
    index: number,
    bytes: Uint8Array,
    isFirstAfterRestart: boolean,
    holes: readonly Hole[] = [],
  ): number {
    let at = FIRST_BATCH;
    let used = 0;
    let expected = true;
    while (at < bytes.length) {
      const header = readHeader(bytes, at, index);
      if (header !== null) {
        const end = header.offset + header.length;
        const batch = end > bytes.length ? padded(bytes, end) : bytes;
        this.#take({ header, bytes: batch, hasHole: holes.length > 0 && spoil(batch, header, holes) });
        this.#tail = "zero";
        at = end;
        used += header.length;
        expected = true;
        continue;
      }
      const next = firstNonZero(bytes, at);
      if (next < 0) break;
      // The first sector of a batch is never all zeros. So where the next batch should begin, that sector shows whether
      // one was synced. An unreadable sector may have held a batch, and zeros next to an unreadable sector prove
      // nothing.
      const torn = expected && next >= at + SECTOR && !isBesideHole(holes, at);
      // Remains of the first batch after a start prove nothing about the batch before it, which was not synced first.
      const isTrace = !(torn && isFirstAfterRestart && at === FIRST_BATCH);
      if (expected && isTrace && this.#tail !== "undecidable") {
        this.#tail = torn ? "torn" : "undecidable";
        this.#tailAt = { segment: index, offset: next };
      }
      expected = false;
      at = Math.max(at + SECTOR, next - (next % SECTOR));
    }
    return used;
  }

  #take(batch: Batch): void {
    const pending = this.#pending;
    const { sequence, link, restates } = batch.header;
    // If a number appears twice, a later process has discarded the earlier batch. If a batch is not linked to the one
    // before it, that one was discarded too, and the first batch of the later process is lost.
    while (pending.length > 0 && pending.at(-1)!.header.sequence >= sequence) pending.pop();
    const before = pending.at(-1)?.header;
    if (before !== undefined && sequence === before.sequence + 1 && link !== before.crc) pending.pop();
    // Batches that this one does not restate were synced before it was written.
    while (pending.length > 0 && pending[0]!.header.sequence < sequence - restates)
      this.#settle(pending.shift()!);
    if (sequence <= this.#sequence) {
      throw directoryError(
        `${segmentName(batch.header.segment)}, offset ${batch.header.offset}: batch ${sequence} comes after batch `,
        say`${this.#sequence}, so the log files do not belong together: put the original files back (${IF_LOST})`,
      );
    }
    pending.push(batch);
  }

  /** Processes a batch, including what its number and its copy of the previous list say about missing batches. */
  #settle(batch: Batch): void {
    const { header, bytes } = batch;
    const isReadable = isListIntact(bytes, header);
    this.#settleGap(batch, isReadable);
    // Not when the batch is read, because it may turn out to be discarded. Then a later process reuses its number in a
    // later segment.
    if (header.offset === FIRST_BATCH) this.#start(header);
    this.#sequence = header.sequence;
    this.#link = header.crc;
    this.#maxSlot = header.maxSlot;
    this.#isLastKnown = isReadable;
    this.#lastRepeat = null;
    this.#lastBatch = batch;
    this.#isWhole = false;
    if (!isReadable) {
      this.#noteDamage(header, header.offset, "lists", null);
      return;
    }
    let offset = valuesOf(header);
    let broken = false;
    // One entry at a time, because there are as many as there are records in the log.
    for (let i = 0; i < header.records; i += 1) {
      const entry = listEntry(bytes, header, i);
      const readable = crc32(bytes, 0, offset, offset + entry.length) === entry.crc;
      if (!readable) this.#damageValue(entry, header, offset);
      else if (entry.kind === KIND_VOID) this.#void(entry, header, sinceOf(bytes, offset));
      else this.#apply(entry, header.segment, offset);
      broken ||= !readable;
      offset += entry.length;
    }
    if (broken) this.damaged += 1;
    this.#isWhole = !broken;
  }

  #damageValue(entry: ListEntry, header: BatchHeader, offset: number): void {
    this.#damagedAt = header.sequence;
    this.#damage(entry);
    this.#noteDamage(header, offset, "value", entry.kind === KIND_VOID ? null : [entry.slot]);
  }

  /**
   * A8: the process that wrote this record started with batch number `since`. It knew that votes hidden by earlier
   * damage no longer matter. About damage since then it knew only that the lost slots are not above the highest one in
   * its header.
   */
  #void({ slot: from, ballot }: ListEntry, { maxSlot }: BatchHeader, since: number): void {
    this.ballot = Math.max(this.ballot, ballot);
    this.voidFrom = this.#damagedAt < since ? from : Math.max(from, maxSlot + 1);
    this.index.voidFrom(this.voidFrom);
    this.starts = lowered(this.starts, maxSlot);
  }

  #noteDamage(
    { segment }: { readonly segment: number },
    offset: number,
    what: DamagedPlace["what"],
    slots: readonly Slot[] | null,
  ): void {
    this.places.push({ segment, offset, what, slots });
  }

  #start({ segment, sequence, maxSlot }: BatchHeader): void {
    const spokenUpTo = Math.max(maxSlot, this.index.watermark);
    this.starts.push({ segment, sequence: sequence - 1, spokenUpTo });
  }

  /** Handles batches that are missing between the last processed one and this one, or whose lists are damaged. */
  #settleGap({ header, bytes }: Batch, isReadable: boolean): void {
    // Batches that this one restates may be missing, since it contains all of their records.
    const needed = header.sequence - 1 - header.restates;
    const missing = needed - this.#sequence + (!this.#isLastKnown && this.#sequence <= needed ? 1 : 0);
    if (missing <= 0) return;
    this.damaged += 1;
    this.#damagedAt = Math.max(this.#damagedAt, needed);
    const repeats = isReadable && header.restates === 0 && (header.flags & FLAG_PREVIOUS_UNKNOWN) === 0;
    const tied = missing === 1 && repeats;
    if (!tied) this.index.lost(header.maxSlot);
    const repeat = repeats ? readRepeat(bytes, header) : [];
    for (const entry of repeat) this.#damage(entry);
    const slots = tied ? repeat.map(({ slot }) => slot) : null;
    this.#noteDamage(header, header.offset, "batches", slots);
    this.#isLastKnown = tied;
    this.#lastRepeat = repeat;
    this.#isWhole = false;
  }

  #apply(entry: ListEntry, segment: number, offset: number): void {
    if (entry.kind === KIND_CHOSEN) {
      this.index.chosen(entry.slot);
    } else if (entry.kind === KIND_ACCEPTED) {
      this.ballot = Math.max(this.ballot, entry.ballot);
      this.index.accepted(entry.slot, entry.ballot, segment, offset, entry.length, entry.crc);
    } else if (entry.kind === KIND_WATERMARK) {
      this.index.restate(entry.slot);
    } else if (entry.kind === KIND_LEARNED) {
      this.index.learned(entry.slot, segment, offset, entry.length, entry.crc);
    } else {
      throw new DataDirectoryError(
        `${segmentName(segment)} has a record of kind ${entry.kind}, but this version supports 1 to ${KIND_VOID}: ` +
          "start a version that supports it",
      );
    }
  }

  #damage(entry: ListEntry): void {
    if (entry.kind !== KIND_ACCEPTED && entry.kind !== KIND_LEARNED) return;
    this.ballot = Math.max(this.ballot, entry.ballot);
    this.index.damaged(entry.slot, entry.ballot);
  }

  /** Whether the last batch was never synced because the replica stopped while writing it. */
  get isTorn(): boolean {
    return this.#tail === "torn";
  }

  /** Call this after the last segment. */
  finish(): LogEnd {
    const pending = this.#pending;
    const newest = pending.at(-1) ?? null;
    // If there are remains of another batch after the last one, then the last one was synced. If not, and part of it is
    // missing, it was not. The same may then be true of the batch before, which it restated.
    while (this.#tail === "zero" && pending.length > 0 && this.#isUnsynced(pending.at(-1)!)) {
      const cut = pending.pop()!;
      if (pending.length === 0) this.#cut(cut);
    }
    for (const batch of pending) this.#settle(batch);
    const undecidable = this.#tail === "undecidable";
    if (!this.#isLastKnown) this.index.lost(this.#maxSlot);
    if (undecidable) {
      this.damaged += 1;
      this.#noteDamage(this.#tailAt, this.#tailAt.offset, "end", null);
      this.index.lost(LAST_SLOT);
    }
    const last = this.#lastBatch;
    const clean = last !== null && last === newest && this.#tail === "zero" && this.#isLastKnown;
    return {
      sequence: this.#sequence + (undecidable ? 2 : 1),
      link: undecidable ? 0 : this.#link,
      maxSlot: undecidable ? LAST_SLOT : this.#maxSlot,
      restates: last !== null && this.#isWhole && !undecidable ? last.header.restates + 1 : 0,
      previous: undecidable || !this.#isLastKnown ? null : this.#previous(),
      unproven: last === null ? [] : this.#restated(last),
      clean: clean && (last.header.flags & FLAG_CLEAN) !== 0 ? endOf(last.header) : null,
    };
  }

  #previous(): readonly ListEntry[] | null {
    if (this.#lastRepeat !== null) return this.#lastRepeat;
    return this.#lastBatch === null ? [] : readList(this.#lastBatch.bytes, this.#lastBatch.header);
  }

  /** Discards the last batch, but uses what it says about earlier ones, which were synced when it was written. */
  #cut(batch: Batch): void {
    const { header, bytes } = batch;
    this.#settleGap(batch, isListIntact(bytes, header));
    // The batches that it restated were not synced either. The others were, and keep their numbers even if they are
    // unreadable.
    const needed = header.sequence - 1 - header.restates;
    if (needed <= this.#sequence) return;
    this.#sequence = needed;
    this.#link = header.restates === 0 ? header.link : 0;
    this.#maxSlot = Math.max(this.#maxSlot, header.maxSlot);
  }

  /**
   * The records of `batch` that still apply. A vote that may have been replaced by a damaged one must not be written
   * again (F9).
   */
  #restated({ header, bytes }: Batch): WalRecord[] {
    const index = this.index;
    const records: WalRecord[] = [];
    // The watermark comes first, so that it does not apply to votes cast after it.
    if (index.watermark > 0) records.push({ kind: "watermark", upTo: index.watermark });
    let offset = valuesOf(header);
    for (const { kind, slot, ballot, length, crc } of readList(bytes, header) ?? []) {
      const state = index.state(slot);
      if (kind === KIND_VOID) {
        const holds = crc32(bytes, 0, offset, offset + length) === crc;
        if (holds) records.push({ kind: "voidAgain", from: slot, ballot, since: sinceOf(bytes, offset) });
      } else if (state === VOTE || state === CHOSEN) {
        const position = index.position(slot);
        if (position.segment === header.segment && position.offset === offset && length === position.length) {
          const value = bytes.subarray(offset, offset + length);
          if (state === CHOSEN) records.push({ kind: "learned", slot, value });
          else records.push({ kind: "accepted", slot, ballot, value });
        }
      }
      offset += length;
    }
    return records;
  }

  /** Whether the last batch is damaged because part of it never reached the disk. */
  #isUnsynced(batch: Batch): boolean {
    const { header, bytes, hasHole } = batch;
    // Zeros next to an unreadable sector do not prove that anything was left unwritten.
    if (hasHole) return false;
    const list = readList(bytes, header);
    if (list === null) return isTorn(bytes, header);
    let offset = valuesOf(header);
    for (const { length, crc } of list) {
      if (crc32(bytes, 0, offset, offset + length) !== crc) return isTorn(bytes, header);
      offset += length;
    }
    return false;
  }
}

function endOf(header: BatchHeader): { segment: number; offset: number } {
  return { segment: header.segment, offset: header.offset + header.length };
}

function padded(bytes: Uint8Array, length: number): Uint8Array {
  const longer = new Uint8Array(length);
  longer.set(bytes);
  return longer;
}
