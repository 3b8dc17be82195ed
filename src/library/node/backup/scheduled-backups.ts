// Takes a backup when one is due and it is this member's turn, and keeps track of the age of the cluster's last one.
// The schedule follows from the names of the verified files, so it survives restarts.

import { assert } from "../../../base/assert.js";
import { every } from "../../../base/wait.js";
import { REPORT_MS, reportToLeader } from "../../replica/calls/leader-reports.js";
import type { Clock } from "../../replica/ports.js";
import type { ExecutedLog } from "../../replica/state/executed-log.js";
import type { Logger, StateSnapshot } from "../../replica/status.js";
import { Archiver } from "./archive/archiver.js";
import { Activity, BACKUPS, decodeTurn, encodeReport } from "./backup-turns.js";
import { causeOfFailure } from "./destination.js";
import { SKEW_MS } from "./names.js";
import type { BackupPlan, OnStored } from "./plan.js";
import type { BackupSeries } from "./series.js";

/** After a failure a member pauses for this long, or for the interval if that is shorter. */
const RETRY_MS = 60_000;
/** After this time with one backup, as on a network file system that hangs, a member leaves the turn to others. */
const STUCK_MS = 3_600_000;
/** Time to learn of the last backup after a start, or to pass on the turn, before the alarm is raised. */
const GRACE_MS = 15_000;

export type Directory = Pick<BackupSeries, "open" | "save"> &
  Partial<Pick<BackupSeries, "checkPredecessors" | "openArchive">>;

export interface BackupPorts {
  readonly replica: {
    readonly isLearner: boolean;
    readonly executedLog: ExecutedLog | null;
    readonly crashed: Promise<Error>;
    status(): { readonly id: number; readonly isServing: boolean };
    catchUp(): Promise<void>;
    snapshot(): Promise<StateSnapshot>;
    askLeader(question: Uint8Array, options: { readonly topic: number }): Promise<Uint8Array>;
  };
  /** In place of the replica's own. */
  readonly snapshot?: (() => Promise<StateSnapshot>) | undefined;
  /** Null until the member has joined its cluster. */
  readonly directory: () => Directory | null;
  /** The server's migration from etcd; undefined if none has begun. */
  readonly migration: () => { readonly isDone: boolean } | undefined;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
}

export class ScheduledBackups {
  readonly #plan: BackupPlan;
  readonly #ports: BackupPorts;
  readonly #stopping = new AbortController();
  readonly #startedAt: number;
  readonly #stopTicks: () => void;
  #directory: Directory | null = null;
  /** Null until there is a directory, and if the log is not archived. */
  #archiver: Archiver | null = null;
  /** Opening the directory or saving a backup, with the monotonic time of its start. */
  #work: { readonly done: Promise<void>; readonly since: number; readonly isSaving: boolean } | null = null;
  #failure: { readonly at: number; readonly text: string } | null = null;
  #lastAt = 0;
  #ownAt = 0;
  #wasOverdue = false;
  #predecessorAlarm: string | undefined;
  /** When to look for the backups of a predecessor, in monotonic time. */
  #lookAt = 0;
  #looking: Promise<void> | undefined;
  /** When a migration was last seen in progress, in monotonic time. */
  #migratingAt = Number.NEGATIVE_INFINITY;
  /** When it was last seen that no migration had ended, in milliseconds since 1970. */
  #beforeCutoverAt = 0;

  constructor(plan: BackupPlan, ports: BackupPorts) {
    this.#plan = plan;
    this.#ports = ports;
    this.#startedAt = ports.clock.now();
    this.#stopTicks = every(ports.clock, REPORT_MS, () => this.#tick());
    this.#tick();
  }

  /** Infinite during a migration, because no such backup can be restored. Alert rules then expect none either. */
  get intervalMs(): number {
    return this.#ports.migration()?.isDone === false ? Number.POSITIVE_INFINITY : this.#plan.intervalMs;
  }

  /** When the cluster's last verified backup was begun, in milliseconds since 1970; 0 if none is known. */
  get lastAt(): number {
    return this.#lastAt;
  }

  /** How long ago the archive last lacked nothing; undefined if there is none. It is 0 while none is expected. */
  get archiveAgeMs(): number | undefined {
    return this.#plan.logEveryMs === undefined ? undefined : (this.#activeArchiver?.ageMs ?? 0);
  }

  /** As with backups, nothing from the time of a migration could be restored. */
  get #activeArchiver(): Archiver | null {
    return Number.isFinite(this.intervalMs) ? this.#archiver : null;
  }

  alarms(): string[] {
    const ofArchive = this.#activeArchiver?.alarms() ?? [];
    return [this.#overdueText(), this.#failure?.text, this.#predecessorAlarm, ...ofArchive].filter(
      (text) => text !== undefined,
    );
  }

  /** Abandons a backup in progress, and resolves when its file is deleted. The archive ends with the replica. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#stopTicks();
    await Promise.all([this.#work?.done, this.#looking]);
  }

  #tick(): void {
    const { logger } = this.#ports;
    // The clock may have been set back.
    this.#lastAt = this.#latest([this.#lastAt]);
    this.#noteMigration();
    const overdue = this.#overdueText();
    if (overdue !== undefined && !this.#wasOverdue) logger.warn({}, overdue);
    if (overdue === undefined && this.#wasOverdue) logger.info({}, "backups are on schedule again");
    this.#wasOverdue = overdue !== undefined;
    if (this.#directory === null) {
      const directory = this.#ports.directory();
      if (directory === null) return;
      this.#directory = directory;
      this.#begin(false, () => this.#open(directory));
      this.#archiver = this.#archiverFor(directory);
    }
    if (this.#activeArchiver === null) this.#archiver?.rest();
    else this.#activeArchiver.tick();
    void this.#report(this.#directory);
    if (this.#ports.clock.now() >= this.#lookAt) this.#looking = this.#lookForPredecessors(this.#directory);
  }

  #archiverFor(directory: Directory): Archiver | null {
    if (this.#plan.logEveryMs === undefined) return null;
    const { replica, clock, logger } = this.#ports;
    const log = replica.executedLog;
    const open = directory.openArchive?.bind(directory);
    assert(log !== null && open !== undefined, "the replica and the directory support an archive");
    const archiver = new Archiver(this.#plan, { log, clock, logger, open, catchUp: () => replica.catchUp() });
    void replica.crashed.then(() => archiver.abort());
    return archiver;
  }

  async #lookForPredecessors(directory: Directory): Promise<void> {
    const { clock, logger } = this.#ports;
    this.#lookAt = Number.POSITIVE_INFINITY;
    try {
      const alarm = await directory.checkPredecessors?.(this.#stopping.signal);
      if (alarm && alarm !== this.#predecessorAlarm) logger.warn({}, alarm);
      this.#predecessorAlarm = alarm ?? undefined;
      if (alarm !== null)
        this.#lookAt = clock.now() + (alarm === undefined ? 0 : Math.min(RETRY_MS, this.intervalMs));
    } catch (error) {
      this.#fail(error as Error);
      this.#lookAt = clock.now() + this.#plan.intervalMs;
    }
  }

  #noteMigration(): void {
    const { clock, migration } = this.#ports;
    const isDone = migration()?.isDone;
    if (isDone === false) this.#migratingAt = clock.now();
    // It must not stay in the future if the clock is set back.
    this.#beforeCutoverAt = isDone ? Math.min(this.#beforeCutoverAt, clock.wallNow()) : clock.wallNow();
  }

  async #report(directory: Directory): Promise<void> {
    const { replica } = this.#ports;
    const ofBackups = {
      id: replica.status().id,
      activity: this.#activity(),
      isDue: this.#isDue(),
      lastAt: this.#lastAt,
      ownAt: this.#ownAt,
      failedAt: this.#failure?.at ?? 0,
    };
    const report = this.#archiver?.addTo(ofBackups) ?? ofBackups;
    // Without a leader there are no backups, which the alarm reports in time.
    const answer = await reportToLeader(replica, BACKUPS, encodeReport(report));
    if (answer === null || this.#stopping.signal.aborted) return;
    const { isYours, lastTimes, archive } = decodeTurn(answer, report);
    if (archive !== undefined) this.#archiver?.onTurn(archive);
    this.#learn(lastTimes);
    if (isYours && this.#isDue()) this.#begin(true, () => this.#save(directory));
  }

  #activity(): number {
    const { clock, replica } = this.#ports;
    if (this.#work !== null) {
      return this.#work.isSaving && clock.now() - this.#work.since < STUCK_MS
        ? Activity.saving
        : Activity.unable;
    }
    const sinceFailure = Math.abs(clock.wallNow() - (this.#failure?.at ?? 0));
    const isPausing = sinceFailure < Math.min(RETRY_MS, this.intervalMs);
    return isPausing || replica.isLearner || !replica.status().isServing ? Activity.unable : Activity.idle;
  }

  /** Also after a cutover, because a backup from before the migration has no keys. */
  #isDue(): boolean {
    const { clock, migration } = this.#ports;
    if (this.#activity() !== Activity.idle) return false;
    if (migration()?.isDone && this.#lastAt < this.#beforeCutoverAt) return true;
    // Names have whole seconds.
    const pauseMs = this.#activeArchiver?.wantsBackup === true ? 1000 : this.intervalMs;
    return clock.wallNow() - this.#lastAt >= pauseMs;
  }

  #begin(isSaving: boolean, work: () => Promise<void>): void {
    const done = work()
      .catch((error: Error) => this.#fail(error))
      .finally(() => {
        this.#work = null;
      });
    this.#work = { done, since: this.#ports.clock.now(), isSaving };
  }

  async #open(directory: Directory): Promise<void> {
    const files = await directory.open(this.#stopping.signal);
    this.#ownAt = this.#latest(files.filter(({ isOwn }) => isOwn).map(({ at }) => at));
    this.#learn(files.map(({ at }) => at));
  }

  async #save(directory: Directory): Promise<void> {
    const { replica, clock, logger, snapshot = () => replica.snapshot() } = this.#ports;
    const at = Math.floor(clock.wallNow() / 1000) * 1000;
    // After this, the state has every write that was acknowledged before the time in the name.
    await replica.catchUp();
    const save = (onStored?: OnStored): Promise<object> =>
      directory.save(at, snapshot, this.#stopping.signal, onStored);
    const saved = await (this.#archiver?.aroundBackup(save) ?? save());
    this.#ownAt = at;
    this.#failure = null;
    this.#learn([at]);
    logger.info(saved, "saved and verified a backup");
  }

  #fail(error: Error): void {
    if (this.#stopping.signal.aborted) return;
    const { directory } = this.#plan;
    const text = `cannot save a backup in ${directory}: ${causeOfFailure(error, directory)}`;
    if (text !== this.#failure?.text) this.#ports.logger.warn({}, text);
    this.#failure = { at: Math.floor(this.#ports.clock.wallNow()), text };
  }

  #learn(times: readonly number[]): void {
    const last = this.#latest([this.#lastAt, ...times]);
    // Another member has taken over. Times of backups are rounded down to seconds.
    if (this.#failure !== null && last > this.#lastAt && last + 1000 > this.#failure.at) this.#failure = null;
    this.#lastAt = last;
  }

  /** A time from a wrong clock must not postpone the next backup. */
  #latest(times: readonly number[]): number {
    const limit = this.#ports.clock.wallNow() + SKEW_MS;
    return times.reduce((latest, at) => (at > latest && at <= limit ? at : latest), 0);
  }

  #overdueText(): string | undefined {
    const { clock } = this.#ports;
    const runningMs = clock.now() - this.#startedAt;
    const ageMs = this.#lastAt === 0 ? runningMs : clock.wallNow() - this.#lastAt;
    const dueForMs = Math.min(ageMs, clock.now() - this.#migratingAt);
    if (runningMs < GRACE_MS || dueForMs < 2 * this.intervalMs + GRACE_MS) return undefined;
    const since = this.#lastAt === 0 ? "this process started" : new Date(this.#lastAt).toISOString();
    return `no backup has succeeded since ${since}; check that the cluster has a leader, and the other alarms in the whole cluster`;
  }
}
