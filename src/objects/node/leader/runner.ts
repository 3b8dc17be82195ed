// Performs the tasks of a Paxos group on its leader: it runs them on a draft, and proposes their changes as a batch.
// The next batch is made on top of those in flight. Rules: a task is answered only when its batch has been applied
// here, even if it has changed nothing (O2). And if a batch is skipped, its tasks are run again, in order (O1).
import { assert } from "../../../base/assert.js";
import { Random } from "../../../base/random.js";
import { messageOf } from "../../../base/thrown.js";
import { inTime } from "../../../base/wait.js";
import { OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import { waitUntil } from "../../../library/for-products/replicas.js";
import { type Batch, writeOf } from "../../machine/batch.js";
import { Forgotten } from "../../machine/call-sessions.js";
import { type Change, Draft } from "../../machine/draft.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Objects } from "../../machine/objects.js";
import { noteReservation, noteSurvival } from "../../machine/run/attempts.js";
import { NotRun } from "../../machine/run/run.js";
import type { Task } from "../../machine/tasks.js";
import type { GroupLog } from "../calls/group-log.js";
import { type Asker, BATCH, BatchMaker, finalLimitMs, type Job } from "./batch-maker.js";
import type { Pace } from "./pace.js";

/** With this many batches in flight, or one in a saturated thread, the next waits until it is worth a round. */
const BUSY_BATCHES = 2;
const WORTHWHILE_TASKS = 64;
const MOST_BATCHES = 16;
const LAST_TASKS_MS = 500;
/** How often a runner looks again whose tasks wait for something. */
const RECHECK_MS = 50;
/** Only a slow command makes a batch take this long. */
const LONG_BATCH_MS = 4 * BATCH.ms;

interface Flight {
  readonly id: string;
  readonly now: number;
  readonly isReservation: boolean;
  readonly done: BatchMaker["done"];
  /** The batch was chosen but not applied. Its tasks run again when that is true of all flights. */
  isSkipped: boolean;
  /** The tasks of a batch before it have failed, and its own must not overtake their retries. */
  followsFailure: boolean;
}

/** Batches of which each follows the one before. */
interface Chain {
  readonly draft: Draft;
  readonly generation: number;
  /** This is the id of the last batch that is known to be applied. */
  applied: string;
}

export class Runner {
  /** These tasks show the next leader that this one has not crashed. It closes even if they fail. */
  readonly tasksBeforeClose = new Set<Task>();
  readonly #log: GroupLog;
  readonly #objects: Objects;
  readonly #report: (failure: ObjectFailed) => void;
  /** The shards of a thread share their pace. With one shard there is none. */
  readonly #pace: Pace | null;
  /** These jobs run next, in this order. An unanswered job is either here or in exactly one flight. */
  #queue: Job[] = [];
  /** These batches are proposed, oldest first. One stays until it is applied, fails, or is queued again. */
  #flights: Flight[] = [];
  /** The next batch continues this chain. If it is null, no batch is made until none is in flight. */
  #chain: Chain | null = null;
  /** The ids of this runner's batches begin with this random text, which is drawn for the first of them. */
  #prefix: string | null = null;
  #batches = 0;
  #random: Random | null = null;
  /** This is the last reservation in the log. The wait for another leader's counts from `seenAt`. */
  #reservation = { id: "", seenAt: 0 };
  /** Maps reservation ids to tasks. A timed-out reservation can still be applied, so several may be pending. */
  readonly #reservedTasks = new Map<string, Task>();
  /** Once this is set, no new reservation is made. */
  #isClosing = false;
  /** At most one turn is scheduled at a time. */
  #isScheduled = false;
  #timer: unknown = null;

  constructor(log: GroupLog, objects: Objects, report: (failure: ObjectFailed) => void, pace: Pace | null) {
    this.#pace = pace;
    this.#report = report;
    this.#log = log;
    this.#objects = objects;
    log.replica.waiters.observe(() => {
      this.#noteReservation();
      this.#schedule();
    });
  }

  /** Rejects with `OutcomeUnknown`, or else the task has had no effect. */
  perform(task: Task, isSuspect = false, isSlow = false): Promise<unknown> {
    return new Promise((resolve, reject) => this.submit(task, { resolve, reject }, isSuspect, isSlow));
  }

  /** `asker` is not called before this returns. `Job` describes the flags. */
  submit(task: Task, asker: Asker, isSuspect: boolean, isSlow = false): void {
    const { clock, options } = this.#log.replica;
    const deadline = clock.now() + options.requestTimeoutMs;
    this.#queue.push({ task, asker, deadline, isSuspect, wasStopped: false, isSlow });
    this.#schedule();
  }

  /** Calls `close` once this leader has no reservation, which the next one would wait for, and take for a crash. */
  async closeWith(close: () => Promise<void>): Promise<void> {
    const { replica } = this.#log;
    const isFree = (): boolean =>
      !this.#hasReservation && !this.#flights.some(({ isReservation }) => isReservation);
    this.#isClosing = true;
    const last = Array.from(this.tasksBeforeClose, (task) => this.perform(task));
    if (last.length > 0) await inTime(replica.clock, LAST_TASKS_MS, Promise.allSettled(last));
    if (!isFree()) await waitUntil(replica, isFree, { at: replica.clock.now() + finalLimitMs(replica) });
    return close();
  }

  /** The other tasks of this turn join the same batch. */
  #schedule(): void {
    if (this.#isScheduled || (this.#queue.length === 0 && !this.#hasReservation)) return;
    this.#isScheduled = true;
    this.#log.replica.clock.soon(() => {
      this.#isScheduled = false;
      if (this.#isWorthARound || this.#pace?.holdsBack(this.#resume) !== true) this.#turn();
    });
  }

  readonly #resume = (): void => this.#turn();

  get #isWorthARound(): boolean {
    return this.#queue.length >= WORTHWHILE_TASKS;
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
    // Nothing else runs until a reservation has ended, because its task would be blamed for a crash (O12).
    if (this.#flights.length > 0 && (isSlow || this.#hasReservation || !this.#mayFollow())) return;
    if (isSlow && !this.#hasReservation && this.#isClosing) return;
    if (this.#objects.lastBatch === null) this.#proposeFirst();
    else if (isSlow && !this.#hasReservation) this.#makeBatch(0, true);
    else if (this.#queue.length > 0 || this.#flights.length === 0)
      this.#makeBatch(isSlow ? 1 : BATCH.tasks, false);
  }

  get #hasReservation(): boolean {
    const last = this.#objects.lastBatch;
    return last?.isReservation === true && this.#prefix !== null && last.id.startsWith(this.#prefix);
  }

  #noteReservation(): void {
    const last = this.#objects.lastBatch;
    if (last?.isReservation === true && last.id !== this.#reservation.id)
      this.#reservation = { id: last.id, seenAt: this.#log.replica.clock.now() };
  }

  /** Why nothing can run now; null if something can. */
  #obstacle(): string | null {
    const { replica } = this.#log;
    if (!replica.isReadable) return "its state cannot be read";
    if (!replica.isTimeReady) return "no other node has confirmed the time";
    if (!this.#objects.mayLead)
      return "its program does not fit the migrations in force: finish the deploy of the newer one";
    const last = this.#objects.lastBatch;
    if (last?.isReservation !== true || this.#hasReservation) return null;
    const now = replica.clock.now();
    this.#noteReservation();
    const isOver = now > this.#reservation.seenAt + finalLimitMs(replica) + 2 * replica.options.electionMs;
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
    for (const { asker } of rejected)
      asker.reject(new Unavailable(`the node has not run the command: ${reason}`));
  }

  /** Whether to make a batch on top of those in flight. */
  #mayFollow(): boolean {
    const inFlight = this.#flights.length;
    const isBusy = inFlight >= BUSY_BATCHES || this.#pace?.isSaturated === true;
    return (!isBusy || this.#isWorthARound) && inFlight < MOST_BATCHES && this.#intactChain !== null;
  }

  /** Null if the log shows that no further batch of the chain would be applied. That only saves work. */
  get #intactChain(): Chain | null {
    const chain = this.#chain;
    const { lastBatch, catalogRevision, openStore } = this.#objects;
    if (chain === null || chain.generation !== catalogRevision || chain.draft.store !== openStore)
      return null;
    const isOwn = chain.applied === lastBatch?.id || this.#flights.some(({ id }) => id === lastBatch?.id);
    return isOwn ? chain : null;
  }

  #newChain(applied: string): Chain {
    const { store, sessions, effectCount, catalogRevision } = this.#objects;
    return { draft: new Draft(store, sessions.copy(), effectCount), generation: catalogRevision, applied };
  }

  /** It ends the time of logged calls, which change the state without a name that a batch could follow (O3). */
  #proposeFirst(): void {
    const generation = this.#objects.catalogRevision;
    const empty = { isReservation: false, effectCount: 0, writes: [], endings: [], slow: null };
    this.#chain = null;
    this.#propose({ ...empty, id: this.#newId(), after: null, generation }, 0, [], []);
  }

  #makeBatch(mostTasks: number, isReservation: boolean): void {
    const { replica } = this.#log;
    const chain = this.#intactChain ?? this.#newChain(this.#objects.lastBatch?.id ?? "");
    const { draft, generation } = chain;
    const previous = this.#flights.at(-1);
    const after = previous?.id ?? chain.applied;
    const time = Math.floor(replica.wallNow());
    const now = Math.max(time, previous?.now ?? 0, replica.control?.time?.now() ?? 0);
    const id = this.#newId();
    const surroundings = { replica, objects: this.#objects, drawWord: this.#drawWord };
    const maker = new BatchMaker(surroundings, { batch: id, draft, now, time });
    const [first] = this.#queue;
    const begun = replica.clock.now();
    const work = (): boolean => {
      const survived = this.#reservedTasks.get(after);
      if (survived !== undefined) noteSurvival(draft, survived);
      if (isReservation && first !== undefined) {
        this.#reservedTasks.set(id, first.task);
        noteReservation(draft, first.task);
      }
      return maker.run(this.#queue.slice(0, mostTasks));
    };
    this.#chain = this.#make(maker, work) ? chain : null;
    const tookLong = first?.isSlow === true || replica.clock.now() - begun >= LONG_BATCH_MS;
    if (tookLong && maker.done.some(({ job }) => job.task.kind !== "call")) this.#putCallsFirst();
    if (!isReservation && this.#queue.length > 0) this.#schedule();
    if (this.#chain === null) return;
    const { done, endings, slow } = maker;
    const changes = draft.seal();
    if (done.length + changes.length === 0 && !isReservation && !this.#hasReservation) return;
    const { effectCount } = draft;
    // A delta is of no use to a copy that differs, whereas a whole record repairs it.
    const writes = changes.map((change) => writeOf(change, replica.areStatesDivided));
    this.#propose(
      { id, after, generation, isReservation, effectCount, writes, endings, slow },
      now,
      done,
      changes,
    );
  }

  /** So a caller waits for one slow alarm or message, and not for all that are due (O12). */
  #putCallsFirst(): void {
    const isCall = ({ task }: Job): boolean => task.kind === "call";
    this.#queue = [...this.#queue.filter(isCall), ...this.#queue.filter((job) => !isCall(job))];
  }

  /** Takes the jobs that have run out of the queue. Returns false if the draft is spoiled. */
  #make(maker: BatchMaker, work: () => boolean): boolean {
    try {
      if (!this.#log.replica.withState(work)) return false;
    } catch (error) {
      for (const { asker } of this.#queue.splice(0)) asker.reject(error);
      return false;
    }
    this.#queue.splice(0, maker.done.length + maker.failed.length);
    for (const { job, error } of maker.failed) {
      if (error instanceof NotRun && error.cause instanceof ObjectFailed) this.#report(error.cause);
      job.asker.reject(errorForCaller(error));
    }
    return true;
  }

  #propose(batch: Batch, now: number, done: Flight["done"], changes: readonly Change[]): void {
    const flight: Flight = {
      id: batch.id,
      isReservation: batch.isReservation,
      now,
      done,
      isSkipped: false,
      followsFailure: false,
    };
    const chain = this.#chain;
    assert(
      this.#flights.length === 0 || !batch.isReservation,
      "a reservation follows no batch in flight (O12)",
    );
    assert(this.#flights.length < MOST_BATCHES, "the batches in flight are limited");
    this.#flights.push(flight);
    const endRound = this.#pace?.beginRound(done.length);
    const onApplied = (): void => {
      assert(this.#flights.includes(flight), "the tasks of an applied batch are not queued again (O1)");
      endRound?.();
      if (!batch.isReservation && this.#reservedTasks.size > 0) this.#reservedTasks.clear();
      chain?.draft.release(changes);
      if (chain !== null) chain.applied = batch.id;
      this.#flights = this.#flights.filter((other) => other !== flight);
      for (const { job, result } of done) job.asker.resolve(result);
    };
    const onFailed = (error: unknown): void => {
      this.#chain = null;
      for (const later of this.#flights.slice(this.#flights.indexOf(flight))) later.followsFailure = true;
      this.#flights = this.#flights.filter((other) => other !== flight);
      for (const { job } of done) job.asker.reject(error);
      // They must not overtake these either. And without a task to fail, the same batch would be proposed again at
      // once.
      this.#rejectWaiting(() => true, messageOf(error));
    };
    const onSkipped = (): void => {
      this.#chain = null;
      flight.isSkipped = true;
    };
    void this.#log
      .propose({ kind: "batch", batch })
      .then((isApplied) => (isApplied === true ? onApplied() : onSkipped()), onFailed)
      .then(() => this.#afterLanding());
  }

  #afterLanding(): void {
    if (this.#flights.length > 0 && this.#flights.every(({ isSkipped }) => isSkipped)) {
      const skipped = this.#flights.splice(0);
      this.#queue.unshift(...skipped.flatMap(({ done }) => done.map(({ job }) => job)));
      if (skipped.some(({ followsFailure }) => followsFailure))
        this.#rejectWaiting(() => true, "the commands before it have failed");
    }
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

function errorForCaller(error: unknown): unknown {
  if (error instanceof NotRun) return error.cause;
  return error instanceof Forgotten ? new OutcomeUnknown(error.message) : error;
}
