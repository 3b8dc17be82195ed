// Performs the tasks of a Paxos group on its leader: it runs them on a draft, and proposes their changes as a batch.
// The next batch is made on top of those in flight. Rules: a task is answered only when its batch has been applied here,
// even if it has changed nothing (O2). And if a batch is skipped, its tasks are run again, in order (O1).
import { Random } from "../../../base/random.js";
import { StateCorrupt } from "../../../library/machine/machine.js";
import { OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import type { Batch, Ending, SlowCommand } from "../../machine/batch.js";
import { writeOf } from "../../machine/batch.js";
import { Forgotten } from "../../machine/call-sessions.js";
import { type Change, Draft } from "../../machine/draft.js";
import { typeIn } from "../../machine/ids.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Objects } from "../../machine/objects.js";
import { NeedsMoreTime, NotRun, type TimeLimit } from "../../machine/run/run.js";
import { argumentOf, type TaskRun } from "../../machine/run/tasks.js";
import { TaskRandom } from "../../machine/seeds.js";
import type { Task } from "../../machine/tasks.js";
import type { GroupLog } from "./group-log.js";

/** A batch ends with whichever of these is reached first. The time lets heartbeats through. */
const BATCH = { tasks: 256, bytes: 1 << 20, ms: 5 };
/** With this many batches in flight, the next waits until it is worth a round of its own. */
const BUSY_BATCHES = 2;
const WORTHWHILE_TASKS = 64;
const MOST_BATCHES = 16;
/** A command is given at least as long as a thread's watchdog gives it. */
const LEAST_FINAL_MS = 5000;
/** For how long a command that has been slow only runs with a time limit. */
const SUSPICION_MS = 3_600_000;
/** How often a runner looks again whose tasks wait for something. */
const RECHECK_MS = 50;

interface Job {
  readonly task: Task;
  /** An earlier leader may have run it, and never returned. */
  readonly isSuspect: boolean;
  readonly deadline: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** It has reached the short time limit, and so gets a reservation and the final limit. */
  isSlow: boolean;
  result: unknown;
}

interface Flight {
  readonly id: string;
  readonly now: number;
  readonly jobs: readonly Job[];
  /** Null while it is not known whether the batch is applied. */
  isSkipped: boolean | null;
}

/** Batches of which each follows the one before. */
interface Chain {
  readonly draft: Draft;
  readonly generation: number;
  /** The id of the last batch that is known to be applied. */
  applied: string;
}

export class Runner {
  readonly #log: GroupLog;
  readonly #objects: Objects;
  readonly #report: (failure: ObjectFailed) => void;
  #queue: Job[] = [];
  /** In the order of their proposals. */
  #flights: Flight[] = [];
  /** Null if no batch may follow those in flight. */
  #chain: Chain | null = null;
  /** The ids of this runner's batches begin with it. Null until the first. */
  #prefix: string | null = null;
  #batches = 0;
  #random: Random | null = null;
  /** The last reservation of another leader, and when it was first seen here. */
  #reservation = { id: "", seenAt: 0 };
  #isScheduled = false;
  #timer: unknown = null;

  constructor(log: GroupLog, objects: Objects, report: (failure: ObjectFailed) => void) {
    this.#report = report;
    this.#log = log;
    this.#objects = objects;
    log.replica.waiters.observe(() => this.#schedule());
  }

  /** Rejects with `OutcomeUnknown`, or else the task has had no effect. */
  perform(task: Task, isSuspect = false): Promise<unknown> {
    const { clock, options } = this.#log.replica;
    const deadline = clock.now() + options.requestTimeoutMs;
    return new Promise((resolve, reject) => {
      this.#queue.push({ task, isSuspect, deadline, resolve, reject, isSlow: false, result: undefined });
      this.#schedule();
    });
  }

  /** The other tasks of this turn join the same batch. */
  #schedule(): void {
    if (this.#isScheduled || (this.#queue.length === 0 && !this.#hasReservation)) return;
    this.#isScheduled = true;
    this.#log.replica.clock.soon(() => {
      this.#isScheduled = false;
      this.#turn();
    });
  }

  #turn(): void {
    const { replica } = this.#log;
    // A leader that is deposed while it has a reservation still uses it.
    if (!replica.isOpen || (replica.leadingBallot === 0 && !this.#hasReservation)) {
      this.#rejectWaiting(() => true, "it does not lead");
      return;
    }
    const obstacle = this.#obstacle();
    if (obstacle !== null) {
      this.#wait(obstacle);
      return;
    }
    const isSlow = this.#queue[0]?.isSlow === true;
    if (this.#flights.length > 0 && (isSlow || !this.#mayFollow())) return;
    if (this.#objects.lastBatch === null) this.#proposeFirst();
    else if (isSlow && !this.#hasReservation) this.#makeBatch(0, true);
    else if (this.#queue.length > 0 || this.#flights.length === 0)
      this.#makeBatch(isSlow ? 1 : BATCH.tasks, false);
  }

  get #hasReservation(): boolean {
    const last = this.#objects.lastBatch;
    return last?.isReservation === true && this.#prefix !== null && last.id.startsWith(this.#prefix);
  }

  /** Why nothing can run now; null if something can. */
  #obstacle(): string | null {
    const { replica } = this.#log;
    if (!replica.isReadable) return "its state cannot be read";
    if (!replica.isTimeReady) return "no other member has confirmed the time";
    const last = this.#objects.lastBatch;
    if (last?.isReservation !== true || this.#hasReservation) return null;
    const now = replica.clock.now();
    if (this.#reservation.id !== last.id) this.#reservation = { id: last.id, seenAt: now };
    const isOver = now > this.#reservation.seenAt + this.#finalMs + 2 * replica.options.electionMs;
    return isOver ? null : "an earlier leader is running a slow command";
  }

  #wait(reason: string): void {
    const { clock } = this.#log.replica;
    const now = clock.now();
    this.#rejectWaiting(({ deadline }) => deadline <= now, reason);
    this.#timer ??= clock.at(now + RECHECK_MS, () => {
      this.#timer = null;
      this.#schedule();
    });
  }

  #rejectWaiting(isRejected: (job: Job) => boolean, reason: string): void {
    const rejected = this.#queue.filter(isRejected);
    if (rejected.length === 0) return;
    this.#queue = this.#queue.filter((job) => !isRejected(job));
    for (const { reject } of rejected) reject(new Unavailable(`the node has not run the command: ${reason}`));
  }

  /** Whether to make a batch on top of those in flight. */
  #mayFollow(): boolean {
    const inFlight = this.#flights.length;
    const isWorthIt = inFlight < BUSY_BATCHES || this.#queue.length >= WORTHWHILE_TASKS;
    return isWorthIt && inFlight < MOST_BATCHES && this.#intactChain !== null;
  }

  /** Null if the log shows that no further batch of the chain would be applied. That only saves work. */
  get #intactChain(): Chain | null {
    const chain = this.#chain;
    const { lastBatch, catalog, openStore } = this.#objects;
    if (chain === null || chain.generation !== catalog.generation || chain.draft.store !== openStore)
      return null;
    const isOwn = chain.applied === lastBatch?.id || this.#flights.some(({ id }) => id === lastBatch?.id);
    return isOwn ? chain : null;
  }

  #newChain(applied: string): Chain {
    const { store, sessions, effectCount, catalog } = this.#objects;
    return { draft: new Draft(store, sessions.copy(), effectCount), generation: catalog.generation, applied };
  }

  /** It ends the time of logged calls, which change the state without a name that a batch could follow (O3). */
  #proposeFirst(): void {
    const { generation } = this.#objects.catalog;
    const empty = { isReservation: false, effectCount: 0, writes: [], endings: [], slow: null };
    this.#chain = null;
    this.#propose({ ...empty, id: this.#newId(), after: null, generation }, 0, [], []);
  }

  #makeBatch(mostTasks: number, isReservation: boolean): void {
    const { replica } = this.#log;
    const chain = this.#intactChain ?? this.#newChain(this.#objects.lastBatch?.id ?? "");
    const { draft, generation } = chain;
    const previous = this.#flights.at(-1);
    const time = Math.floor(replica.wallNow());
    const now = Math.max(time, previous?.now ?? 0, replica.control?.time?.now() ?? 0);
    const making: Making = { id: this.#newId(), draft, now, time, endings: [], jobs: [], slow: null };
    this.#chain = chain;
    try {
      replica.withState(() => this.#runJobs(making, mostTasks));
    } catch (error) {
      this.#chain = null;
      for (const { reject } of [...making.jobs, ...this.#queue.splice(0)]) reject(error);
      return;
    }
    const { id, endings, jobs, slow } = making;
    const changes = draft.seal();
    if (jobs.length + changes.length > 0 || isReservation || this.#hasReservation) {
      const after = previous?.id ?? chain.applied;
      const { effectCount } = draft;
      const writes = changes.map(writeOf);
      this.#propose(
        { id, after, generation, isReservation, effectCount, writes, endings, slow },
        now,
        jobs,
        changes,
      );
    }
    if (!isReservation && this.#queue.length > 0) this.#schedule();
  }

  #runJobs(making: Making, mostTasks: number): void {
    const { clock } = this.#log.replica;
    const until = clock.now() + BATCH.ms;
    let taken = 0;
    try {
      for (const job of this.#queue) {
        if (taken === mostTasks || (job.isSlow && taken > 0)) break;
        if (!this.#run(job, making)) break;
        taken += 1;
        if (making.draft.writtenBytes >= BATCH.bytes || clock.now() >= until) break;
      }
    } finally {
      this.#queue.splice(0, taken);
    }
  }

  /** Returns false if the job is to stay in the queue. */
  #run(job: Job, making: Making): boolean {
    const { id: batch, draft, now, time, endings } = making;
    const { clock } = this.#log.replica;
    const seeds = new TaskRandom(this.#drawWord);
    let limitedName: string | null = null;
    const limitOf = (id: string, command: string): TimeLimit | null => {
      const { slowCommands } = this.#objects;
      if (!job.isSuspect && !job.isSlow && slowCommands.size === 0) return null;
      limitedName = `${typeIn(id)} ${command}`;
      if (job.isSlow) return { ms: this.#finalMs, isFinal: true };
      const isSuspect = job.isSuspect || (slowCommands.get(limitedName) ?? 0) > now;
      return isSuspect ? { ms: this.#shortMs, isFinal: false } : null;
    };
    const { random } = seeds;
    const program = this.#objects;
    const run: TaskRun = {
      program,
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
    const begun = job.isSlow ? clock.now() : 0;
    try {
      this.#checkSpace(job.task);
      job.result = program.perform(run, job.task);
      making.jobs.push(job);
    } catch (error) {
      if (error instanceof StateCorrupt) throw error;
      if (error instanceof NotRun && error.cause instanceof ObjectFailed) this.#report(error.cause);
      if (error instanceof NeedsMoreTime) job.isSlow = true;
      else job.reject(errorForCaller(error));
      return !(error instanceof NeedsMoreTime);
    }
    // A pause of the process may have been all that stopped it the first time.
    if (job.isSlow && limitedName !== null && clock.now() - begun >= this.#shortMs)
      making.slow = { name: limitedName, until: now + SUSPICION_MS };
    return true;
  }

  /** Alarms and messages wait for space, but an effect that has run should not run again because of a full disk. */
  #checkSpace(task: Task): void {
    const refusal = this.#log.replica.lackOfSpace;
    if (refusal !== null && grows(this.#objects, task)) throw refusal;
  }

  /** Too short to lose the leadership. */
  get #shortMs(): number {
    return this.#log.replica.options.electionMs / 4;
  }

  get #finalMs(): number {
    return Math.max(LEAST_FINAL_MS, this.#log.replica.options.requestTimeoutMs);
  }

  #propose(batch: Batch, now: number, jobs: readonly Job[], changes: readonly Change[]): void {
    const flight: Flight = { id: batch.id, now, jobs, isSkipped: null };
    const chain = this.#chain;
    this.#flights.push(flight);
    const onApplied = (): void => {
      chain?.draft.release(changes);
      if (chain !== null) chain.applied = batch.id;
      this.#flights = this.#flights.filter((other) => other !== flight);
      for (const { resolve, result } of jobs) resolve(result);
    };
    const onFailed = (error: unknown): void => {
      this.#chain = null;
      this.#flights = this.#flights.filter((other) => other !== flight);
      // Without a task to fail, the same batch would be proposed again at once.
      for (const { reject } of jobs.length > 0 ? jobs : this.#queue.splice(0)) reject(error);
    };
    const onSkipped = (): void => {
      this.#chain = null;
      flight.isSkipped = true;
    };
    void this.#log
      .propose({ kind: "outcomes", batch })
      .then((isApplied) => (isApplied === true ? onApplied() : onSkipped()), onFailed)
      .then(() => this.#afterLanding());
  }

  #afterLanding(): void {
    if (this.#flights.every(({ isSkipped }) => isSkipped === true))
      this.#queue.unshift(...this.#flights.splice(0).flatMap(({ jobs }) => jobs));
    this.#schedule();
  }

  #newId(): string {
    this.#prefix ??= `${this.#log.replica.options.randomHex(8)}.`;
    this.#batches += 1;
    return this.#prefix + this.#batches.toString(36);
  }

  readonly #drawWord = (): number => {
    const word = (): number => Number.parseInt(this.#log.replica.options.randomHex(4), 16);
    this.#random ??= Random.ofState([word(), word(), word(), word()]);
    return this.#random.next() * 2 ** 32;
  };
}

/** A batch while its tasks run. */
interface Making {
  readonly id: string;
  readonly draft: Draft;
  readonly now: number;
  readonly time: number;
  readonly endings: Ending[];
  readonly jobs: Job[];
  slow: SlowCommand | null;
}

function errorForCaller(error: unknown): unknown {
  if (error instanceof NotRun) return error.cause;
  return error instanceof Forgotten ? new OutcomeUnknown(error.message) : error;
}

/** Whether the task is refused while disks are full. */
export function grows({ types }: Objects, task: Task): boolean {
  if (task.kind === "call")
    return types.get(typeIn(task.id))?.grows?.({ [task.command]: argumentOf(task) }) ?? true;
  return task.kind === "alarm" || task.kind === "receive" || task.kind === "accept";
}
