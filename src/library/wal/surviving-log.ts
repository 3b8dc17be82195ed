// The log of a replica whose cluster has lost its majority for good. Nobody can find out any more which of its votes
// were for chosen values, so all of them count as chosen, up to the first slot that has none. Nothing on disk changes.
import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../paxos/terms/message.js";
import { DataDirectoryError } from "./data-directory-error.js";
import type { Disk } from "./disk.js";
import { DiskSpace, type SpaceClock } from "./disk-space.js";
import { LogReader } from "./log-reader.js";
import { lookAtLog } from "./open-log.js";
import { SegmentFiles } from "./segment-files.js";
import { CHOSEN, type SlotIndex, VOTE } from "./slot-index.js";
import { SEGMENT_BYTES } from "./wal.js";

export interface ReadableLog {
  /** Every slot up to this one is chosen, or has a vote. */
  readonly acceptedUpTo: Slot;
  /** The values from slot `from` on; at least one if it is not above `acceptedUpTo`. */
  read(from: Slot, maxBytes: number): Promise<ChosenEntry[]>;
}

export class SurvivingLog implements ReadableLog {
  /** It has no values up to this slot. */
  readonly compactedUpTo: Slot;
  /** Every slot up to this one is known to be chosen. */
  readonly chosenUpTo: Slot;
  readonly acceptedUpTo: Slot;
  /** The first slot after `chosenUpTo` whose record is damaged; infinite if there is none. */
  readonly #damagedFrom: Slot;
  readonly #index: SlotIndex;
  readonly #segments: SegmentFiles;
  readonly #reader: LogReader;

  private constructor(index: SlotIndex, segments: SegmentFiles, chosenUpTo: Slot) {
    this.compactedUpTo = index.compactedUpTo;
    this.chosenUpTo = chosenUpTo;
    this.acceptedUpTo = index.acceptedAfter(chosenUpTo);
    this.#damagedFrom = index.faultyAfter(chosenUpTo)[0]?.from ?? Number.POSITIVE_INFINITY;
    this.#index = index;
    this.#segments = segments;
    this.#reader = new LogReader(index, segments, () => {});
    index.chosen(this.acceptedUpTo);
  }

  /** `heldUpTo`: the machine's state includes everything up to this slot. Rejects if anything after it is damaged. */
  static async open(disk: Disk, heldUpTo: Slot, clock: SpaceClock): Promise<SurvivingLog> {
    const log = await SurvivingLog.openUpToDamage(disk, heldUpTo, clock);
    if (log.#damagedFrom > log.acceptedUpTo + 1) return log;
    await log.close();
    throw damagedAt(log.#damagedFrom);
  }

  /** Like `open`, but a damaged record counts as a gap. */
  static async openUpToDamage(disk: Disk, heldUpTo: Slot, clock: SpaceClock): Promise<SurvivingLog> {
    const { index } = (await lookAtLog(disk)).recovery;
    const { compactedUpTo } = index;
    if (compactedUpTo > heldUpTo) {
      throw new DataDirectoryError(
        `slots ${heldUpTo + 1}-${compactedUpTo} are missing, because the state was being rebuilt`,
      );
    }
    return SurvivingLog.#after(heldUpTo, index, disk, clock);
  }

  /**
   * Like `openUpToDamage`, from as far back as the log goes. That of a restored cluster begins after `restoredSlot`.
   */
  static async openWhole(disk: Disk, restoredSlot: Slot, clock: SpaceClock): Promise<SurvivingLog> {
    const { index } = (await lookAtLog(disk)).recovery;
    return SurvivingLog.#after(Math.max(restoredSlot, index.compactedUpTo), index, disk, clock);
  }

  static #after(heldUpTo: Slot, index: SlotIndex, disk: Disk, clock: SpaceClock): SurvivingLog {
    index.compact(heldUpTo);
    const chosenUpTo = index.chosenAfter(heldUpTo);
    const segments = new SegmentFiles(disk, SEGMENT_BYTES, new DiskSpace(clock), () => {});
    return new SurvivingLog(index, segments, chosenUpTo);
  }

  /** Whether the replica may have cast votes that can no longer be read. */
  get hasLostVotes(): boolean {
    return Number.isFinite(this.#damagedFrom);
  }

  /** That of the vote in `slot`, even after a gap. Infinite if the value is known to be chosen; 0 if there is none. */
  ballotAt(slot: Slot): Ballot {
    const state = this.#index.state(slot);
    if (state !== VOTE && state !== CHOSEN) return 0;
    const ballot = this.#index.ballot(slot);
    // A value that was learned from another replica has no ballot.
    return slot <= this.chosenUpTo || ballot === 0 ? Number.POSITIVE_INFINITY : ballot;
  }

  /** Also reads a single slot after a gap, if it has a ballot. */
  async read(from: Slot, maxBytes: number): Promise<ChosenEntry[]> {
    if (from > this.acceptedUpTo && this.ballotAt(from) > 0) {
      const value = await this.#reader.readOne(from);
      if (value === null) throw damagedAt(from);
      return [{ slot: from, value }];
    }
    const entries = await this.#reader.readChosen(from, maxBytes);
    if (entries.length === 0 && from <= this.acceptedUpTo) throw damagedAt(from);
    return entries;
  }

  close(): Promise<void> {
    return this.#segments.close();
  }
}

/**
 * The logs of several replicas after `heldUpTo`, as one. Each slot gets the value with the highest ballot, as a new
 * leader would choose it. So with the logs of a majority, it has every value that any replica has executed.
 */
export function mergeLogs(logs: readonly SurvivingLog[], heldUpTo: Slot): ReadableLog {
  const sourceOf = (slot: Slot): SurvivingLog | undefined => {
    let best: SurvivingLog | undefined;
    for (const log of logs) if (log.ballotAt(slot) > (best?.ballotAt(slot) ?? 0)) best = log;
    return best;
  };
  let acceptedUpTo = heldUpTo;
  while (sourceOf(acceptedUpTo + 1) !== undefined) acceptedUpTo += 1;
  return {
    acceptedUpTo,
    async read(from, maxBytes) {
      const source = sourceOf(from);
      const entries = (await source?.read(from, maxBytes)) ?? [];
      const end = entries.findIndex(({ slot }) => sourceOf(slot) !== source);
      return end < 0 ? entries : entries.slice(0, end);
    },
  };
}

function damagedAt(slot: Slot): DataDirectoryError {
  return new DataDirectoryError(
    `the log is damaged from slot ${slot} on (to save what comes before, run a server on this directory and save from its endpoint)`,
  );
}
