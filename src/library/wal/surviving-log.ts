// The log of a replica whose cluster has lost its majority for good. Nobody can find out any more which of its votes
// were for chosen values, so all of them count as chosen, up to the first slot that has none. Nothing on disk changes.
import type { Slot } from "../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../paxos/terms/message.js";
import { DataDirectoryError } from "./data-directory-error.js";
import type { Disk } from "./disk.js";
import { DiskSpace, type SpaceClock } from "./disk-space.js";
import { LogReader } from "./log-reader.js";
import { lookAtLog } from "./open-log.js";
import { SegmentFiles } from "./segment-files.js";
import type { SlotIndex } from "./slot-index.js";
import { SEGMENT_BYTES } from "./wal.js";

export class SurvivingLog {
  /** Every slot up to this one is known to be chosen. */
  readonly chosenUpTo: Slot;
  /** Every slot up to this one is chosen, or has a vote. */
  readonly acceptedUpTo: Slot;
  readonly #segments: SegmentFiles;
  readonly #reader: LogReader;

  private constructor(index: SlotIndex, segments: SegmentFiles, chosenUpTo: Slot) {
    this.chosenUpTo = chosenUpTo;
    this.acceptedUpTo = index.acceptedAfter(chosenUpTo);
    this.#segments = segments;
    this.#reader = new LogReader(index, segments, () => {});
    index.chosen(this.acceptedUpTo);
  }

  /** `heldUpTo`: the machine's state includes everything up to this slot. Rejects if anything after it is damaged. */
  static async open(disk: Disk, heldUpTo: Slot, clock: SpaceClock): Promise<SurvivingLog> {
    const { index } = (await lookAtLog(disk)).recovery;
    const { compactedUpTo } = index;
    if (compactedUpTo > heldUpTo) {
      throw new DataDirectoryError(
        `slots ${heldUpTo + 1}-${compactedUpTo} are missing, because this member was rebuilding its state`,
      );
    }
    index.compact(heldUpTo);
    const chosenUpTo = index.chosenAfter(heldUpTo);
    const damagedFrom = index.faultyAfter(chosenUpTo)[0]?.from ?? Number.POSITIVE_INFINITY;
    if (damagedFrom <= index.acceptedAfter(chosenUpTo) + 1) throw damagedAt(damagedFrom);
    const segments = new SegmentFiles(disk, SEGMENT_BYTES, new DiskSpace(clock), () => {});
    return new SurvivingLog(index, segments, chosenUpTo);
  }

  /** The values from slot `from` on; at least one if it is not above `acceptedUpTo`. */
  async read(from: Slot, maxBytes: number): Promise<ChosenEntry[]> {
    const entries = await this.#reader.readChosen(from, maxBytes);
    if (entries.length === 0 && from <= this.acceptedUpTo) throw damagedAt(from);
    return entries;
  }

  close(): Promise<void> {
    return this.#segments.close();
  }
}

function damagedAt(slot: Slot): DataDirectoryError {
  return new DataDirectoryError(
    `the log is damaged from slot ${slot} on (to save what comes before, start this member and save from its endpoint)`,
  );
}
