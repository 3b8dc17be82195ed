// The writers of `openDatabase`. Tasks that wait together travel to the worker in one message, and share an entry. They
// consist of values alone, so they can run again if that entry is certain to have no effect.
// Rule: no client learns of a result until its entry has been applied, or its base is known to be the latest state.
import { OutcomeUnknown } from "../../../library/for-products/errors.js";
import { busy, SqlError } from "../../../sql/queries/sql-error.js";
import { type Client, type WaitingBatch, WriterQueue } from "../../../sql/writers/writer-queue.js";
import { sizeOf, type Task, type TaskResult } from "../../tasks/messages.js";
import { MOST_TASKS } from "../../tasks/signals.js";
import { FatalTask, type Thread } from "../workers/thread.js";
import { Skipped } from "./attempt.js";
import type { Context } from "./context.js";
import { WorkerAttempt } from "./worker-attempt.js";

export const MOST_WAITING_WRITERS = 16_384;
/** A group takes no further task beyond this. */
const GROUP_BYTES = 1 << 20;

export interface Done {
  readonly result: TaskResult;
  /** Where it has run, if that worker keeps connections. */
  readonly thread: Thread | null;
}

type Waiting = WaitingBatch<Task, Done>;

export class Writers extends WriterQueue<Task, Done> {
  readonly #context: Context;
  /** The group that has the turn. */
  #served: readonly Waiting[] = [];
  /** The worker of the latest group. */
  #thread: Thread | undefined;

  constructor(context: Context) {
    super(context.replica, context.gate);
    this.#context = context;
  }

  /** Call this before `write` or `turn`. */
  checkRoom(): void {
    if (this.queue.length >= MOST_WAITING_WRITERS)
      throw busy(
        `${MOST_WAITING_WRITERS} writers are already waiting: start fewer at a time, or use batches`,
      );
  }

  protected mayBlock(): boolean {
    return false;
  }

  /** Whether the turn after this one will be that of a transaction here. Batches share their rounds anyway. */
  get isFollowed(): boolean {
    return this.queue[0]?.batch === null && !this.#context.gate.lock.isShareOver;
  }

  /** While one task of the group runs, the others only wait for it. */
  isServing(client: Client): boolean {
    const running = this.#thread?.runningClient ?? client;
    return running === client && this.#served.some((waiting) => waiting.client === client);
  }

  protected async writeGroup(): Promise<void> {
    const group = this.#takeGroup();
    this.#served = group;
    await new Promise<void>((leave, fail) => void this.#write(group, leave).then(leave, fail));
    this.#served = [];
  }

  async #write(group: Waiting[], leave: () => void): Promise<void> {
    let attempt: WorkerAttempt | undefined;
    let results: readonly TaskResult[] = [];
    try {
      attempt = new WorkerAttempt(this.#context, null);
      this.#thread = attempt.thread;
      const ran = await attempt.run(
        group.map(({ batch }) => batch),
        group.map(({ client }) => client),
      );
      results = ran.results;
      if (results.length < group.length) this.putBack(group.splice(results.length));
      if (ran.changes === null) await attempt.confirmLatest();
      else await attempt.finish(ran, { isFollowed: this.isFollowed, leave });
      for (const [i, { batch, resolve }] of group.entries())
        resolve(doneOn(attempt.thread, batch, results[i]!));
    } catch (error) {
      for (const { batch } of group) attempt?.thread.drop(batch.stream);
      this.#fail(group, results, error);
    } finally {
      attempt?.end();
    }
  }

  #takeGroup(): Waiting[] {
    const group: Waiting[] = [];
    let bytes = 0;
    for (const waiter of this.queue) {
      if (waiter.batch === null || group.length === MOST_TASKS) break;
      for (const query of waiter.batch.queries) bytes += sizeOf(query);
      if (group.length > 0 && (bytes > GROUP_BYTES || waiter.isAlone || group[0]!.isAlone)) break;
      group.push(waiter);
    }
    this.queue.splice(0, group.length);
    const { gate, observations } = this.#context;
    const deadlineOfNow = gate.deadline();
    for (const { deadline } of group) observations.noteLockWait(deadlineOfNow - deadline);
    return group;
  }

  #fail(group: readonly Waiting[], results: readonly TaskResult[], error: unknown): void {
    // Those that only delete may fit.
    const mustSplit = group.length > 1 && error instanceof SqlError && error.code === "SQLITE_FULL";
    const mayRunAgain = (index: number): boolean => {
      if (error instanceof OutcomeUnknown) return results[index]?.hasCommitted === false;
      if (error instanceof FatalTask) return index !== error.index;
      return error instanceof Skipped || mustSplit;
    };
    for (const [index, waiter] of group.entries()) {
      waiter.isAlone ||= mustSplit;
      if (!mayRunAgain(index)) waiter.reject(error);
    }
    this.putBack(group.filter((_, index) => mayRunAgain(index)));
  }
}

/** Call this before the thread is released, which could otherwise end with the stream's temporary objects. */
export function doneOn(thread: Thread, { stream }: Task, result: TaskResult): Done {
  if (result.binding === "temporary") thread.tenants.add(stream);
  else if (result.binding !== "transaction") thread.tenants.delete(stream);
  return { result, thread };
}
