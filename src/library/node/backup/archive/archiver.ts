// Archives the log while this member has the turn for backups. It works in rounds, one at a time:
//   1. `#connect`   finds the end of the newest chain, or begins the chain of a backup that was just saved
//   2. `#save`      appends all that has been executed; an idle cluster gets an empty piece now and then
// If there is no chain that the log here continues, it asks for a backup. Rule: no command ever waits for it.

import { assert } from "../../../../base/assert.js";
import type { PlatformSignal } from "../../../../base/cancel.js";
import type { Clock } from "../../../../base/clock.js";
import { inTime } from "../../../../base/wait.js";
import type { Slot } from "../../../../paxos/terms/ballot.js";
import { isBusy } from "../../../replica/calls/errors.js";
import { REPORT_MS } from "../../../replica/calls/leader-reports.js";
import type { ExecutedLog } from "../../../replica/state/executed-log.js";
import type { LogPosition } from "../../../replica/state/timeline.js";
import type { Logger } from "../../../replica/status.js";
import type { ArchiveTurn, BackupReport } from "../backup-turns.js";
import { causeOfFailure } from "../destination.js";
import type { BackupPlan, OnStored } from "../plan.js";
import type { ArchivePlace } from "./chain-writer.js";
import { ChainWriter } from "./chain-writer.js";

const PIECE_BYTES = 8 << 20;
/** After this many intervals, an idle cluster writes an empty piece, and a part of the chain is checked. */
const CHECK_INTERVALS = 12;
/** After this many intervals and `GRACE_MS` without progress, the alarm is raised and another member may try. */
const OVERDUE_INTERVALS = 3;
const GRACE_MS = 15_000;
/** Without a majority there is no answer, and what has been executed is all the more worth saving. */
const CATCH_UP_MS = 500;
/** How long an orderly stop waits for the last piece. */
const CLOSE_MS = 1500;
/** Backups for new chains count towards `keep`, so a lasting fault must not push out all the older ones. */
const MOST_BACKUPS_PER_INTERVAL = 4;

export interface ArchiverPorts {
  readonly log: ExecutedLog;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
  open(signal: PlatformSignal): Promise<ArchivePlace>;
  catchUp(): Promise<void>;
}

/** A backup of this member whose chain has not been begun. */
interface NewBackup {
  readonly name: string;
  readonly slot: Slot;
  /** Where the log stood just before the snapshot. */
  readonly before: LogPosition;
}

export class Archiver {
  readonly #plan: BackupPlan;
  readonly #everyMs: number;
  readonly #pieceBytes: number;
  readonly #ports: ArchiverPorts;
  readonly #stopping = new AbortController();
  /** It stays until the leader says otherwise, so a member that has lost all others still saves what it has. */
  #hasTurn = false;
  /** Null until a chain is found, and again after a failure or the loss of the turn. */
  #writer: ChainWriter | null = null;
  /** While this member saves a backup: where the log stood before it. The new chain will need the slots from there. */
  #beforeBackup: LogPosition | undefined;
  #newBackup: NewBackup | null = null;
  /** The round in progress, which never rejects. */
  #round: Promise<void> | null = null;
  /** How many bytes had been executed when the last round began. */
  #bytesAtRound = 0;
  /** When a round was last begun, the chain looked up, and a piece stored here. In monotonic time. */
  #roundAt = Number.NEGATIVE_INFINITY;
  #connectedAt = Number.NEGATIVE_INFINITY;
  #storedAt = Number.NEGATIVE_INFINITY;
  /** The cluster's archive goes up to this slot, and lacked nothing at this monotonic time, whoever has written it. */
  #archived: { readonly upTo: Slot; readonly at: number };
  /** Why the last round here has failed, and when, in monotonic time. It ends when any member makes progress. */
  #failure: { readonly text: string; readonly at: number } | null = null;
  /** Whether this member has left the turn to the others once, since the archive last made progress. */
  #hasYielded = false;
  /** Whether the store has taken a backup of this member since then, but not its first piece. */
  #hasFruitlessBackup = false;
  #wasOverdue = false;
  /** Whether only a new backup lets the archive go on, and one is allowed now. */
  wantsBackup = false;

  constructor(plan: BackupPlan, ports: ArchiverPorts) {
    assert(plan.logEveryMs !== undefined, "the plan has an archive");
    this.#plan = plan;
    this.#everyMs = plan.logEveryMs;
    this.#pieceBytes = plan.pieceBytes ?? PIECE_BYTES;
    this.#ports = ports;
    this.#archived = { upTo: 0, at: ports.clock.now() };
    ports.log.beforeClose = () => this.#close();
  }

  /** How long ago the archive last lacked nothing. It counts from the start if that is not known. */
  get ageMs(): number {
    return Math.max(0, Math.round(this.#ports.clock.now() - this.#archived.at));
  }

  alarms(): string[] {
    return [this.#overdueText(), this.#failure?.text].filter((text) => text !== undefined);
  }

  /** Adds the archive's progress to a report, so that a member keeps the turn until its archiving fails. */
  addTo(report: BackupReport): BackupReport {
    const { clock, log } = this.#ports;
    if (log.end === undefined) return report;
    const timeOfDay = (at: number): number => Math.floor(clock.wallNow() - clock.now() + at);
    const stuckAt = Math.max(this.#roundAt, this.#storedAt) + this.#overdueMs;
    const failedAt = this.#round !== null && clock.now() > stuckAt ? stuckAt : this.#failure?.at;
    return {
      ...report,
      ownAt: Math.max(report.ownAt, timeOfDay(this.#storedAt)),
      failedAt: Math.max(report.failedAt, failedAt === undefined ? 0 : timeOfDay(failedAt)),
      archive: { upTo: this.#archived.upTo, ageMs: this.ageMs },
    };
  }

  onTurn({ isYours, upTo, ageMs }: ArchiveTurn): void {
    if (isYours && !this.#hasTurn && this.#failure === null) this.#roundAt = Number.NEGATIVE_INFINITY;
    this.#hasTurn = isYours;
    if (isYours) return;
    this.wantsBackup = false;
    if (this.#round === null) this.#writer = null;
    if (upTo > 0) this.#noteArchived(upTo, this.#ports.clock.now() - ageMs);
  }

  /** Call this every `REPORT_MS`. */
  tick(): void {
    const { clock, log, logger } = this.#ports;
    const overdue = this.#overdueText();
    if (overdue !== undefined && !this.#wasOverdue) logger.warn({}, overdue);
    if (overdue === undefined && this.#wasOverdue) logger.info({}, "the log is being archived again");
    this.#wasOverdue = overdue !== undefined;
    const needed = [this.#newBackup?.before, this.#beforeBackup, this.#writer?.end];
    const neededAfter = Math.min(this.#archived.upTo, ...needed.flatMap((position) => position?.slot ?? []));
    log.holdAfter(neededAfter).catch((error: Error) => this.#fail(error));
    if (this.#round !== null || !(this.#hasTurn || this.#newBackup !== null)) return;
    const isDue = clock.now() + REPORT_MS > this.#roundAt + this.#everyMs;
    if (isDue || log.executedBytes - this.#bytesAtRound >= this.#pieceBytes)
      void this.#run(() => this.#archive());
  }

  /** In place of `tick`, while nothing is to be archived or held back. */
  rest(): void {
    this.#noteArchived(this.#archived.upTo, this.#ports.clock.now());
    this.#ports.log.holdAfter(Number.POSITIVE_INFINITY).catch((error: Error) => this.#fail(error));
  }

  /**
   * Runs `save`, which saves a backup, and calls its argument when that is verified and no older one is deleted yet.
   */
  async aroundBackup<T>(save: (onStored: OnStored) => Promise<T>): Promise<T> {
    const before = this.#ports.log.end;
    this.#beforeBackup = before;
    try {
      return await save(async (name, slot) => {
        if (before === undefined) return;
        assert(slot >= before.slot, "a snapshot has all that was executed before it");
        await this.#run(() => {
          this.#newBackup = { name, slot, before };
          this.wantsBackup = false;
          return this.#archive();
        });
      });
    } finally {
      this.#beforeBackup = undefined;
    }
  }

  /** Gives up what is in progress. After an orderly stop of the replica, this has happened already. */
  abort(): void {
    this.#stopping.abort();
  }

  async #close(): Promise<void> {
    await inTime(
      this.#ports.clock,
      CLOSE_MS,
      this.#run(() => this.#appendUpTo(this.#endSlot, 0)),
    );
    this.abort();
  }

  async #run(work: () => Promise<void>): Promise<void> {
    while (this.#round !== null) await this.#round;
    if (this.#stopping.signal.aborted) return;
    this.#roundAt = this.#ports.clock.now();
    this.#bytesAtRound = this.#ports.log.executedBytes;
    this.#round = work()
      .catch((error: Error) => this.#fail(error))
      .finally(() => {
        this.#round = null;
      });
    await this.#round;
  }

  async #archive(): Promise<void> {
    const isCurrent = await this.#save();
    // Somebody may have deleted a part of the chain, or its backup.
    const isCheckDue = isCurrent && this.#isLongAgo(this.#connectedAt);
    if (this.#writer !== null && this.#newBackup === null && !isCheckDue) return;
    await this.#connect();
    await this.#save();
  }

  async #connect(): Promise<void> {
    const { log, clock, catchUp, open } = this.#ports;
    // The record of the cluster's backups must be current.
    await catchUp();
    const place = await open(this.#stopping.signal);
    const backup = this.#newBackup;
    const isBeforeNewChain = backup !== null && backup.name === place.backups.at(-1)?.name;
    this.#writer = await ChainWriter.resume(place, log, this.#writer, catchUp, { isBeforeNewChain });
    this.#connectedAt = clock.now();
    if (isBeforeNewChain) await this.#beginChain(place, backup);
    this.#newBackup = null;
    // A chain is of no use if the slots after it are gone.
    await this.#appendUpTo(this.#endSlot, 0);
    this.wantsBackup = this.#writer === null && this.#mayAskForBackup(place);
  }

  #mayAskForBackup({ backups, backupTimes }: ArchivePlace): boolean {
    if (backups.length > 0 && this.#archived.upTo > 0 && !this.#hasYielded) {
      // With a failure, the turn goes to another member, whose log may still reach back.
      this.#hasYielded = true;
      this.#fail(
        new Error("the log here does not continue the archive; unless another's does, a new backup follows"),
      );
      return false;
    }
    const now = this.#ports.clock.wallNow();
    const isRecent = (at: number): boolean => Math.abs(now - at) < this.#plan.intervalMs;
    const listed = backups.map(({ at }) => at);
    // Attempts that stored nothing do no harm. But unless an older backup is left, recent ones may have been deleted.
    const recent = (listed.every(isRecent) ? backupTimes : listed).filter(isRecent);
    return !this.#hasFruitlessBackup && recent.length < MOST_BACKUPS_PER_INTERVAL;
  }

  async #beginChain(place: ArchivePlace, { name, slot, before }: NewBackup): Promise<void> {
    const { log, logger } = this.#ports;
    this.#hasFruitlessBackup = false;
    if (this.#writer?.end.backup === name) return;
    await this.#appendUpTo(slot, 0);
    const start = await log.advance(before, slot);
    if (start === null) return;
    const { upTo } = this.#archived;
    const hasGap = this.#writer === null && upTo > 0 && upTo < slot;
    this.#hasFruitlessBackup = true;
    this.#writer = await ChainWriter.begin(place, log, name, { ...start, time: log.timeOf(slot) });
    this.#hasFruitlessBackup = false;
    this.#storedAt = this.#ports.clock.now();
    if (hasGap)
      logger.warn(
        {},
        `the log archive continues with ${name}, and may lack slots ${upTo + 1}-${slot} before it: see synod snapshot history`,
      );
  }

  /** Resolves with whether the archive is known to have lacked nothing when this began. */
  async #save(): Promise<boolean> {
    const { log, clock } = this.#ports;
    if (this.#writer === null) return false;
    const begunAt = clock.now();
    const time = log.wallNow();
    const isCurrent = await this.#catchUpBriefly();
    const upTo = this.#endSlot;
    await this.#appendUpTo(upTo, isCurrent ? time : 0);
    if (!isCurrent || this.#writer === null) return false;
    if (this.#isLongAgo(this.#storedAt)) await this.#append(this.#writer, upTo, time);
    this.#noteArchived(upTo, begunAt);
    return true;
  }

  async #catchUpBriefly(): Promise<boolean> {
    try {
      return (await inTime(this.#ports.clock, CATCH_UP_MS, this.#ports.catchUp())) !== null;
    } catch (error) {
      if (!isBusy(error)) throw error;
      return false;
    }
  }

  async #appendUpTo(upTo: Slot, currentAt: number): Promise<void> {
    while (this.#writer !== null && this.#writer.end.slot < upTo)
      await this.#append(this.#writer, upTo, currentAt);
  }

  async #append(writer: ChainWriter, upTo: Slot, currentAt: number): Promise<void> {
    this.#stopping.signal.throwIfAborted();
    if (await writer.append(upTo, currentAt, this.#pieceBytes)) {
      this.#storedAt = this.#ports.clock.now();
      this.#archived = { ...this.#archived, upTo: writer.end.slot };
    } else this.#writer = null;
  }

  get #endSlot(): Slot {
    return this.#ports.log.end?.slot ?? 0;
  }

  #isLongAgo(at: number): boolean {
    return this.#ports.clock.now() - at >= CHECK_INTERVALS * this.#everyMs;
  }

  #noteArchived(upTo: Slot, at: number): void {
    this.#archived = { upTo, at };
    if (this.#failure === null || at < this.#failure.at) return;
    this.#failure = null;
    this.#hasYielded = false;
    this.#hasFruitlessBackup = false;
  }

  #fail(error: Error): void {
    // Without a leader, the archive becomes overdue, which has its own alarm.
    if (this.#stopping.signal.aborted || isBusy(error)) return;
    const { directory } = this.#plan;
    const text = `cannot archive the log in ${directory}: ${causeOfFailure(error, directory)}`;
    if (text !== this.#failure?.text) this.#ports.logger.warn({}, text);
    this.#failure = { text, at: this.#ports.clock.now() };
    // The piece may have been stored all the same.
    this.#writer = null;
  }

  get #overdueMs(): number {
    return OVERDUE_INTERVALS * this.#everyMs + GRACE_MS;
  }

  #overdueText(): string | undefined {
    if (this.ageMs < this.#overdueMs) return undefined;
    if (this.#ports.log.end === undefined)
      return "the log is not archived until the whole cluster runs Synod 0.6.0 or later";
    return "the log archive is behind, so the latest writes are not in any backup; check that the cluster has a leader, and the other alarms in the whole cluster";
  }
}
