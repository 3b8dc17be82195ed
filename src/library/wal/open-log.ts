// Opens the log of a data directory: finds its files, recovers their content, and prepares for new records. If the log
// must be refused, that happens before anything on disk changes. Everything that was read is durable before the log is
// used (D2, F10).

import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import { REPLICA, say } from "../faults/sentence.js";
import { Compaction, type SegmentSize } from "./compaction.js";
import { type DataDirectoryError, directoryError, IF_LOST, REPLACE_MEMBER } from "./data-directory-error.js";
import type { Disk } from "./disk.js";
import type { DiskSpace } from "./disk-space.js";
import {
  isBehind,
  newestOf,
  PROMISE_NAMES,
  PromiseFiles,
  type PromiseState,
  readPromises,
  settled,
} from "./promise-file.js";
import { BatchAssembler, type WalRecord } from "./record-codec.js";
import { type LogEnd, Recovery } from "./recovery.js";
import { isFirstAfterRestart, SegmentFiles, segmentName, segmentsAmong } from "./segment-files.js";
import type { SlotIndex } from "./slot-index.js";
import { readAround } from "./unreadable.js";
import type { WalOptions } from "./wal-options.js";

/** Written by `identity.ts` after the log was created. So if there is an identity but no log, the log has been lost. */
export const IDENTITY_NAME = "identity";

export interface LogParts {
  readonly index: SlotIndex;
  readonly segments: SegmentFiles;
  readonly promises: PromiseFiles;
  readonly assembler: BatchAssembler;
  readonly promised: Ballot;
  readonly compaction: Compaction;
  readonly damaged: number;
  /** Records to write and sync before the log is used; null if there are none because the log was closed properly. */
  readonly opening: readonly WalRecord[] | null;
}

/**
 * Writes the first promise into a directory without a log. Can be repeated after a crash. The log will begin after slot
 * `compactedUpTo`, because the state in the directory already includes everything up to there. `copies` is what was
 * read from existing copies of the promise.
 */
export async function createLog(
  disk: Disk,
  compactedUpTo: Slot = 0,
  copies: readonly (PromiseState | null)[] | null = null,
): Promise<void> {
  const promises = await PromiseFiles.open(disk, await disk.list(), 0, copies);
  await settled((done) => promises.write({ ...newestOf([]), compactedUpTo }, done));
  await promises.close();
  await disk.syncDirectory();
}

/** Whether nothing was ever written to the log of `disk`, or there is none. */
export async function isLogBlank(disk: Disk): Promise<boolean> {
  const files = await disk.list();
  if (segmentsAmong(files).length > 0) return false;
  const copies = await readPromises(disk, files);
  return copies.every((copy) => copy === null || isBlank(copy));
}

/** A log that begins after a slot is not blank: the directory was created with a state. */
function isBlank({ promised, highest, compactedUpTo }: PromiseState): boolean {
  return promised === 0 && highest === 0 && compactedUpTo === 0;
}

/** Whether the log of `disk` was created by `createLog` and nothing has been added since. */
export async function isLogBegun(disk: Disk): Promise<boolean> {
  if (!(await isLogBlank(disk))) return false;
  return !isUnreadable(await readPromises(disk, await disk.list()));
}

/**
 * Whether a replica with this log has voted, promised or learned anything. Also true if that is unknown because of
 * damage.
 */
export async function mayHaveTakenPart(disk: Disk): Promise<boolean> {
  const files = await disk.list();
  const copies = await readPromises(disk, files);
  const known = checkFiles(files, copies);
  if (copies.includes(null) || known.promised > 0 || known.compactedUpTo > 0) return true;
  const { recovery, end } = await recover(disk, known);
  return recovery.ballot > 0 || recovery.damaged > 0 || recovery.index.watermark > 0 || end.maxSlot > 0;
}

/** The slot up to which the log of `disk` is compacted; 0 if it is complete or there is none. */
export async function compactedUpToOf(disk: Disk): Promise<Slot> {
  return newestOf(await readPromises(disk, await disk.list())).compactedUpTo;
}

/** See `WalOptions`. */
export interface LogOptions {
  readonly segmentBytes: number;
  readonly appliedUpTo: Slot;
  readonly space: DiskSpace;
  readonly onFailed: (error: Error) => void;
  readonly timeSync?: WalOptions["timeSync"];
}

export async function openLog(disk: Disk, options: LogOptions, found?: RecoveredLog): Promise<LogParts> {
  let files = await disk.list();
  let copies = await readPromises(disk, files);
  if (!files.includes(IDENTITY_NAME) && segmentsAmong(files).length === 0 && isUnreadable(copies)) {
    await createLog(disk, 0, copies);
    return openLog(disk, options, found);
  }
  const known = checkFiles(files, copies);
  if (known.highest === 0) {
    // Copies written by a first start that was killed may not be on the disk. A segment without them would look like a
    // damaged log.
    await createLog(disk, known.compactedUpTo, copies);
    files = await disk.list();
    copies = await readPromises(disk, files);
  }
  const recovered = found ?? (await recover(disk, known));
  const promised = Math.max(known.promised, recovered.recovery.ballot);
  return prepare(disk, { ...options, files, copies, known, promised, ...recovered });
}

/** Reads the whole log without changing anything, and refuses it if `openLog` would. */
export async function lookAtLog(disk: Disk): Promise<RecoveredLog> {
  const files = await disk.list();
  return recover(disk, checkFiles(files, await readPromises(disk, files)));
}

/** Throws if files of the log are missing. */
export async function checkLog(disk: Disk): Promise<void> {
  const files = await disk.list();
  checkFiles(files, await readPromises(disk, files));
}

/** What the copies of the promise say. Throws `DataDirectoryError` if both are unreadable or a segment is missing. */
export function checkFiles(files: readonly string[], copies: readonly (PromiseState | null)[]): PromiseState {
  if (isUnreadable(copies)) throw promiseLost(files);
  const known = newestOf(copies);
  const found = new Set(segmentsAmong(files));
  for (let index = Math.max(known.lowest, 1); index <= known.highest; index += 1) {
    if (!found.has(index)) throw segmentLost(index);
  }
  return known;
}

function isUnreadable(copies: readonly (PromiseState | null)[]): boolean {
  return copies[0] === null && copies[1] === null;
}

export interface RecoveredLog {
  readonly recovery: Recovery;
  readonly end: LogEnd;
  readonly sizes: ReadonlyMap<number, SegmentSize>;
}

interface Found extends RecoveredLog, LogOptions {
  readonly files: readonly string[];
  readonly copies: readonly (PromiseState | null)[];
  readonly known: PromiseState;
  readonly promised: Ballot;
}

/**
 * Reads the segments and reconstructs what the log says. `known` comes from the copies of the promise. Changes nothing.
 */
export async function recover(disk: Disk, known: PromiseState): Promise<RecoveredLog> {
  const recovery = new Recovery(known);
  const sizes = new Map<number, SegmentSize>();
  for (let index = Math.max(known.lowest, 1); index <= known.highest; index += 1) {
    const { bytes, holes } = await readAround(disk, segmentName(index));
    const used = recovery.segment(index, bytes, isFirstAfterRestart(bytes, index), holes);
    sizes.set(index, { bytes: bytes.length, used });
  }
  return { recovery, end: recovery.finish(), sizes };
}

/** From here on, the disk is changed. */
async function prepare(disk: Disk, found: Found): Promise<LogParts> {
  const { files, copies, known, promised, recovery, end } = found;
  const { index, starts } = recovery;
  const segments = new SegmentFiles(disk, found.segmentBytes, found.space, found.onFailed, found.timeSync);
  // Segments above the highest were created in advance and never used. They may be incomplete.
  for (const index of segmentsAmong(files)) if (index > known.highest) await disk.remove(segmentName(index));
  for (const [index, size] of found.sizes) segments.recovered(index, size);
  let opening: readonly WalRecord[] | null = null;
  // If a later segment exists than the one with the mark, it was started by a process that then died, so the log was
  // not closed properly.
  if (end.clean !== null && end.clean.segment === known.highest) {
    await segments.resume(end.clean.segment, end.clean.offset);
    await settled((done) => segments.sync(done));
  } else {
    await segments.begin(known.highest + 1);
    opening = end.unproven;
    const spokenUpTo = Math.max(end.maxSlot, index.watermark);
    starts.push({ segment: segments.index, sequence: end.sequence - 1, spokenUpTo });
  }
  // L5: compact first. Otherwise the next watermark could turn a vote into a chosen value, though another one may have
  // won (F3).
  index.compact(index.hiddenUpTo(found.appliedUpTo));
  // A6: write the bad or outdated copy first, so that there is always a good one.
  const promises = await PromiseFiles.open(disk, files, isBehind(copies[1] ?? null, known) ? 1 : 0, copies);
  const { sequence } = known;
  const manifest = { lowest: Math.max(known.lowest, 1), sequence, compactedUpTo: index.compactedUpTo };
  await settled((done) => promises.write({ promised, highest: segments.index, ...manifest }, done));
  // Segments may be removed only after both copies say that they are no longer needed.
  for (const below of segmentsAmong(files)) {
    if (below < manifest.lowest) await disk.remove(segmentName(below));
  }
  await disk.syncDirectory();
  return {
    index,
    segments,
    promises,
    assembler: new BatchAssembler(
      end.sequence,
      end.link,
      end.maxSlot,
      opening === null ? 0 : end.restates,
      end.previous,
      index.highest,
    ),
    promised,
    compaction: new Compaction(manifest, starts),
    damaged: recovery.damaged,
    opening,
  };
}

function promiseLost(files: readonly string[]): DataDirectoryError {
  const missing = PROMISE_NAMES.filter((name) => !files.includes(name));
  return directoryError(
    missing.length === 0
      ? say`the files ${PROMISE_NAMES.join(" and ")} are damaged, so the earlier votes of this ${REPLICA} are unknown: ${REPLACE_MEMBER}`
      : say`${missing.join(" and ")} missing, so the earlier votes of this ${REPLICA} are unknown: put the files back (${IF_LOST})`,
  );
}

function segmentLost(index: number): DataDirectoryError {
  return directoryError(say`the log file ${segmentName(index)} is missing: put it back (${IF_LOST})`);
}
