// The way to a moment through the log of a data directory, for those who have no archive. Rules: only chosen values are
// used, and nothing in the directory changes. It is not locked either, so its replica may go on: a chosen value never
// changes, and each has a checksum.

import { bytesEqual } from "../../../base/bytes.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import { readDigests } from "../../replica/state/digest-file.js";
import { decodeMeta } from "../../replica/state/meta.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { readIdentity } from "../../wal/identity.js";
import { SurvivingLog } from "../../wal/surviving-log.js";
import { NodeClock } from "../node-clock.js";
import type { BackupStream } from "./backup-stream.js";
import type { Moment } from "./moment.js";
import { momentText, pointText, timeText } from "./moment.js";
import type { LogPart, Route } from "./route.js";
import { commandsIn, OutOfReach } from "./route.js";

const READ_BYTES = 1 << 20;

/** When a command was proposed, in milliseconds since 1970; undefined if it does not say. */
export type TimeOfCommand = (command: Uint8Array) => number | undefined;

/** A backup that the log may continue. */
export interface Candidate extends Pick<BackupStream, "slot" | "meta"> {
  readonly place: string;
}

export class DirectoryLog {
  readonly #path: string;
  readonly #disk: Disk;
  readonly #log: SurvivingLog;
  readonly #timeOf: TimeOfCommand;
  /** The log has the slots after `after`, up to `upTo`. */
  readonly after: Slot;
  readonly upTo: Slot;

  private constructor(path: string, disk: Disk, log: SurvivingLog, timeOf: TimeOfCommand) {
    this.#path = path;
    this.#disk = disk;
    this.#log = log;
    this.#timeOf = timeOf;
    this.after = log.compactedUpTo;
    this.upTo = log.chosenUpTo;
  }

  /** `path` is that of `disk`, for errors. Rejects with `DataDirectoryError`. */
  static async with<T>(
    path: string,
    disk: Disk,
    timeOf: TimeOfCommand,
    use: (log: DirectoryLog) => Promise<T>,
  ): Promise<T> {
    const identity = await readIdentity(disk);
    if (identity === null) throw new DataDirectoryError(`${path} is not the data directory of a replica`);
    const log = await SurvivingLog.openWhole(disk, identity.restored?.slot ?? 0, new NodeClock());
    try {
      return await use(new DirectoryLog(path, disk, log, timeOf));
    } finally {
      await log.close();
    }
  }

  /** A slot has the time of its latest command. */
  async *parts(after: Slot = this.after, upTo: Slot = this.upTo): AsyncGenerator<LogPart> {
    const digests = await readDigests(this.#disk);
    for (let next = after + 1; next <= upTo;) {
      const entries = (await this.#read(next)).slice(0, upTo - next + 1).map(({ slot, value }) => {
        const times = commandsIn(value).flatMap((command) => this.#timeOf(command) ?? []);
        return { slot, value, time: times.length === 0 ? undefined : Math.max(...times) + 1 };
      });
      yield { entries, digests };
      next += entries.length;
    }
  }

  #read(slot: Slot): Promise<ChosenEntry[]> {
    return this.#log.read(slot, READ_BYTES).catch((cause: unknown) => {
      if (!(cause instanceof DataDirectoryError)) throw cause;
      throw new OutOfReach(
        `slot ${slot} in ${this.#path} is damaged, or was compacted just now: use the directory of another replica, and stop that first`,
        { cause },
      );
    });
  }

  /** Why the state at `moment` may not be quite what the user expects; null if it is. */
  caveatFor(moment: Moment): string | null {
    if (moment.kind === "time")
      return "this log has the times at which commits were proposed, so the result may have one that was still in flight at that time";
    if (moment.kind === "slot") return null;
    if (this.#log.hasLostVotes) return `the log is damaged or being written after slot ${this.upTo}`;
    if (this.#log.acceptedUpTo === this.upTo) return null;
    return `slots ${this.upTo + 1}-${this.#log.acceptedUpTo} are left out, because this replica does not know whether they were committed`;
  }

  /** `candidates` come newest first. Rejects with `OutOfReach`. */
  async routeTo(moment: Moment, candidates: AsyncIterable<Candidate>): Promise<Route> {
    const { slot, time } = await this.#stopAt(moment);
    const from = (backup: string | null, after: Slot): Route => ({
      backup,
      start: { slot: after },
      slot,
      time,
      parts: () => this.parts(after, slot),
    });
    const reasons: string[] = [];
    for await (const backup of candidates) {
      const isOwn = await this.#isOwn(backup);
      if (isOwn && moment.kind === "latest" && backup.slot > slot)
        throw new OutOfReach(
          `the log in ${this.#path} ends at slot ${slot}, before ${backup.place}: use the directory of another replica, or restore that backup as it is`,
        );
      if (isOwn && backup.slot >= this.after && backup.slot <= slot) return from(backup.place, backup.slot);
      reasons.push(
        `\n  ${backup.place} ${isOwn ? `is of slot ${backup.slot}` : "is not known to be of this cluster"}`,
      );
      if (isOwn && backup.slot < this.after) break;
    }
    if (this.after === 0) return from(null, 0);
    throw new OutOfReach(
      `cannot reach ${momentText(moment)}: the log in ${this.#path} begins after slot ${this.after}, so it needs a backup of a slot from ${this.after} to ${slot}. ` +
        (reasons.length === 0
          ? "Give the place of your backups as well"
          : `Another replica may have a longer log. These can be restored as they are:${reasons.slice(-2).join("")}`),
    );
  }

  async #stopAt(moment: Moment): Promise<Pick<Route, "slot" | "time">> {
    if (moment.kind === "time") return this.#stopAtTime(moment.time);
    const slot = moment.kind === "slot" ? moment.slot : this.upTo;
    const isCutShort = moment.kind === "latest" && this.#log.hasLostVotes;
    if (slot > 0 && slot >= this.after && slot <= this.upTo && !isCutShort) return { slot, time: undefined };
    throw new OutOfReach(
      `cannot reach ${momentText(moment)}: the log in ${this.#path} goes from slot ${this.after} to ${this.upTo}${isCutShort ? ", and is damaged or being written after that" : ""}`,
    );
  }

  async #stopAtTime(until: number): Promise<Pick<Route, "slot" | "time">> {
    const refusal = (why: string): OutOfReach =>
      new OutOfReach(`cannot reach ${timeText(until)}: the log in ${this.#path} ${why}`);
    // A slot without a time may have been chosen at any moment before the next one that has a time.
    let last: Pick<Route, "slot" | "time"> | undefined;
    for await (const { entries } of this.parts()) {
      for (const { slot, time } of entries) {
        if (time === undefined) continue;
        if (time <= until) last = { slot, time };
        else if (last !== undefined) return last;
        else throw refusal(`begins at ${pointText({ slot, time })}`);
      }
    }
    throw refusal(
      last === undefined
        ? `has no times: rewind to a slot from ${this.after} to ${this.upTo}`
        : `ends at ${pointText(last)}`,
    );
  }

  /** A restored cluster has other disks. A copy has the same, but saves other rosters, one before each backup. */
  async #isOwn({ meta }: Candidate): Promise<boolean> {
    const saved = decodeMeta(meta)?.roster;
    if (saved === undefined) return false;
    if (saved.slot > this.after && saved.slot <= this.upTo) {
      const [entry] = await this.#read(saved.slot);
      return entry !== undefined && bytesEqual(entry.value.subarray(-saved.bytes.length), saved.bytes);
    }
    const diskId = (await readIdentity(this.#disk))?.diskId;
    return saved.roster.members.some((member) => member.diskId === diskId);
  }
}
