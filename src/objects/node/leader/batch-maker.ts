// Runs the first tasks of the leader's queue on a draft, for one batch, each within the time limit that it needs (O5).
import { StateCorrupt } from "../../../library/for-products/errors.js";
import type { Ending, SlowCommand } from "../../machine/batch.js";
import type { Draft } from "../../machine/draft.js";
import { memoryFor } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import type { Objects } from "../../machine/objects.js";
import { NeedsMoreTime, type TimeLimit } from "../../machine/run/run.js";
import { argumentOf, type TaskRun } from "../../machine/run/tasks.js";
import { TaskRandom } from "../../machine/seeds.js";
import type { Task } from "../../machine/tasks.js";
import { TookTooLong, within } from "../../machine/time-limit.js";
import type { ObjectReplica } from "../calls/group-log.js";

/** A batch ends with whichever of these is reached first. The time lets heartbeats through. */
export const BATCH = { tasks: 256, bytes: 1 << 20, ms: 5 };
/** More tasks than this share one time limit, because each limit has its cost. */
const FEW_TASKS = 8;
/** A command is given at least as long as a thread's watchdog gives it. */
const LEAST_FINAL_MS = 5000;
/** For how long a command that has been slow only runs with a time limit. */
const SUSPICION_MS = 3_600_000;

/** Receives the outcome of a task, once. A promise for each call would cost more than most commands do. */
export interface Asker {
  resolve(result: unknown): void;
  /** With `OutcomeUnknown`, or else the task has had no effect. */
  reject(error: unknown): void;
}

export interface Job {
  readonly task: Task;
  readonly deadline: number;
  readonly asker: Asker;
  /** An earlier leader may have run it, and never returned. */
  readonly isSuspect: boolean;
  /** It was among tasks that have reached their shared limit, and so gets a limit of its own. */
  wasStopped: boolean;
  /** It has reached the short time limit, or may have killed a leader: it gets a reservation and the final limit. */
  isSlow: boolean;
}

export interface Surroundings {
  readonly replica: ObjectReplica;
  readonly objects: Objects;
  readonly drawWord: () => number;
}

export function finalLimitMs({ options }: ObjectReplica): number {
  return Math.max(LEAST_FINAL_MS, options.requestTimeoutMs);
}

export class BatchMaker {
  /** The results of these jobs hold only if the batch is applied. Those in `failed` have had no effect. */
  readonly done: { readonly job: Job; readonly result: unknown }[] = [];
  readonly failed: { readonly job: Job; readonly error: unknown }[] = [];
  readonly endings: Ending[] = [];
  slow: SlowCommand | null = null;
  readonly #surroundings: Surroundings;
  readonly #common: Pick<TaskRun, "batch" | "draft" | "now" | "time">;
  /** A command that runs for this long does not cost the leadership. */
  readonly #shortMs: number;
  /** This says which commands get the short limit for themselves. It is `none` while they share one. */
  #limited: "suspects" | "all" | "none" = "suspects";
  #endingBytes = 0;

  constructor(surroundings: Surroundings, common: Pick<TaskRun, "batch" | "draft" | "now" | "time">) {
    this.#surroundings = surroundings;
    this.#common = common;
    this.#shortMs = surroundings.replica.options.electionMs / 4;
  }

  /**
   * Runs the jobs in order, until the batch is full. Returns false if they were stopped together: then none has run,
   * and the draft must not be used again.
   */
  run(jobs: readonly Job[]): boolean {
    const { replica, objects } = this.#surroundings;
    // That voter may hang in a command, which the next caller is about to try here.
    const isWary = replica.hasSilentVoter;
    // A purge writes to the database, and must not be stopped in the middle of that.
    const mayShare = jobs.every(
      ({ wasStopped, isSlow, task }) => !wasStopped && !isSlow && task.kind !== "purge",
    );
    const needsLimit = isWary || jobs.some(({ isSuspect }) => isSuspect);
    if (!needsLimit || !mayShare || jobs.length <= FEW_TASKS) {
      if (isWary) this.#limited = "all";
      this.#runInOrder(jobs);
      return true;
    }
    try {
      this.#limited = "none";
      within(objects.stopwatch, this.#shortMs, () => this.#runInOrder(jobs));
      return true;
    } catch (error) {
      if (!(error instanceof TookTooLong)) throw error;
      forgetValues(objects, this.#common.draft);
      for (const job of jobs) job.wasStopped = true;
      return false;
    }
  }

  #runInOrder(jobs: readonly Job[]): void {
    const { clock } = this.#surroundings.replica;
    const until = clock.now() + BATCH.ms;
    for (const [i, job] of jobs.entries()) {
      if ((job.isSlow && i > 0) || !this.#runOne(job)) return;
      if (this.#common.draft.writtenBytes + this.#endingBytes >= BATCH.bytes || clock.now() >= until) return;
    }
  }

  /** Returns false if the job needs more time. */
  #runOne(job: Job): boolean {
    const { replica, objects, drawWord } = this.#surroundings;
    const { batch, draft, now, time } = this.#common;
    const { endings } = this;
    const seeds = new TaskRandom(drawWord);
    const { random } = seeds;
    let slowName: string | null = null;
    const limitOf = (id: string, command: string): TimeLimit | null => {
      if (job.isSlow) slowName = nameOf(id, command);
      return this.#limitOf(job, id, command);
    };
    const run: TaskRun = {
      program: objects,
      draft,
      now,
      time,
      random,
      seeds,
      isLogged: false,
      limitOf,
      batch,
      endings,
    };
    const begun = job.isSlow ? replica.clock.now() : 0;
    const earlierEndings = endings.length;
    try {
      const refusal = replica.lackOfSpace;
      if (refusal !== null && grows(objects, job.task)) throw refusal;
      this.done.push({ job, result: objects.perform(run, job.task) });
    } catch (error) {
      if (error instanceof StateCorrupt) throw error;
      if (error instanceof NeedsMoreTime) {
        job.isSlow = true;
        return false;
      }
      this.failed.push({ job, error });
    }
    const ending = endings[earlierEndings];
    if (ending !== undefined)
      this.#endingBytes += memoryFor(ending.outcome) + (ending.rerun?.delta?.length ?? 0);
    // A pause of the process may have been all that stopped it the first time.
    if (slowName !== null && replica.clock.now() - begun >= this.#shortMs)
      this.slow = { name: slowName, until: now + SUSPICION_MS };
    return true;
  }

  #limitOf({ isSlow, isSuspect, wasStopped }: Job, id: string, command: string): TimeLimit | null {
    const { replica, objects } = this.#surroundings;
    if (isSlow) return { shortMs: this.#shortMs, finalMs: finalLimitMs(replica) };
    if (this.#limited === "none") return null;
    const wasSlow =
      objects.slowCommands.size > 0 &&
      (objects.slowCommands.get(nameOf(id, command)) ?? 0) > this.#common.now;
    const isLimited = this.#limited === "all" || isSuspect || wasStopped || wasSlow;
    return isLimited ? { shortMs: this.#shortMs, finalMs: null } : null;
  }
}

function nameOf(id: string, command: string): string {
  return `${typeIn(id)} ${command}`;
}

/** The work was stopped anywhere, so only records can be trusted. */
function forgetValues(objects: Objects, draft: Draft): void {
  objects.recording = objects.recording.renewed();
  draft.forgetValues();
}

/** Whether the task is refused while disks are full. An effect that has run should not run again because of that. */
export function grows({ types }: Objects, task: Task): boolean {
  if (task.kind === "call")
    return types.get(typeIn(task.id))?.grows?.({ [task.command]: argumentOf(task) }) ?? true;
  return ["alarm", "receive", "accept", "beginAttempt"].includes(task.kind);
}
