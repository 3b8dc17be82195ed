// An attempt whose draft is in a worker, which runs tasks on it. The draft can first be lent to the program's thread.
import { assert } from "../../../base/assert.js";
import type { Progress } from "../../border/quick-transactions.js";
import type { Ran, Task } from "../../tasks/messages.js";
import type { TaskClient } from "../../tasks/signals.js";
import type { Thread } from "../workers/thread.js";
import { Attempt, type Turn } from "./attempt.js";
import type { Context } from "./context.js";
import { replay } from "./replay.js";

export class WorkerAttempt extends Attempt {
  readonly #context: Context;
  readonly thread: Thread;
  /** The first run sets this. Later runs do not send `ahead` to the worker again. */
  #hasRun = false;
  /** The worker has settled the draft by itself. Otherwise `end` has to tell it the outcome. */
  #isSettled = false;
  /** It is set while the program's thread has the draft. */
  #revokeLoan: (() => void) | null = null;
  /** What that thread has done, until the next run. */
  #progress: Progress | null = null;

  /** `home` is the worker that has the stream's temporary objects, if any. */
  constructor(context: Context, home: Thread | null) {
    super(context);
    this.#context = context;
    try {
      this.thread = context.threads.takeWriter(home);
    } catch (error) {
      super.end();
      throw error;
    }
  }

  /** It calls `revoke` if it ends before `takeBack`. */
  lend(revoke: () => void): void {
    assert(!this.#hasRun, "a draft is lent before a worker has it");
    this.#revokeLoan = revoke;
  }

  takeBack(progress: Progress): void {
    this.#revokeLoan = null;
    this.#progress = progress;
  }

  run(tasks: readonly Task[], clients: readonly TaskClient[]): Promise<Ran> {
    assert(
      !this.hasEnded && this.#revokeLoan === null,
      "an attempt runs only in its turn, and unless it is lent",
    );
    const progress = this.#progress;
    this.#progress = null;
    if (progress === null) return this.#runInWorker(tasks, clients);
    const next = tasks[0]!;
    if (progress.kind === "ended") {
      assert(
        next.queries[0]?.sql === progress.sql,
        "the program's thread has run the statement that is next",
      );
      return Promise.resolve(progress.ran);
    }
    const again = (task: Task, now: number): Promise<Ran> => this.#runInWorker([task], clients, now);
    return replay(progress.statements, next, again).then(() => this.#runInWorker(tasks, clients));
  }

  #runInWorker(tasks: readonly Task[], clients: readonly TaskClient[], now?: number): Promise<Ran> {
    const ahead = this.#hasRun ? [] : this.ahead;
    this.#hasRun = true;
    const running = this.thread.run(
      { kind: "run", snapshot: this.pinned, draft: this.id, ahead, tasks, ...(now !== undefined && { now }) },
      clients,
    );
    return clients.some(({ isUnlimited }) => isUnlimited)
      ? running.finally(this.#context.watchMigration())
      : running;
  }

  /** Commits the changes of the last run. */
  async finish(ran: Ran, turn: Turn): Promise<void> {
    this.#isSettled = ran.isSettled;
    await this.commit(ran, turn, { nextPiece: () => this.thread.nextPiece() });
  }

  override end(): void {
    if (this.hasEnded) return;
    this.#revokeLoan?.();
    if (!this.#isSettled) this.thread.tell({ kind: "settle", isApplied: this.isApplied });
    super.end();
    this.#context.threads.release(this.thread);
  }
}
