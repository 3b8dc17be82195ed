// An attempt whose draft is in a worker, which runs tasks on it.
import { assert } from "../../../base/assert.js";
import type { Ran, Task } from "../../tasks/messages.js";
import type { TaskClient } from "../../tasks/signals.js";
import type { Thread } from "../workers/thread.js";
import { Attempt, type Turn } from "./attempt.js";
import type { Context } from "./context.js";

export class WorkerAttempt extends Attempt {
  readonly #context: Context;
  readonly thread: Thread;
  /** The first run sets this. Later runs do not send `ahead` to the worker again. */
  #hasRun = false;
  /** The worker has settled the draft by itself. Otherwise `end` has to tell it the outcome. */
  #isSettled = false;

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

  run(tasks: readonly Task[], clients: readonly TaskClient[]): Promise<Ran> {
    assert(!this.hasEnded, "an attempt runs only in its turn");
    const ahead = this.#hasRun ? [] : this.ahead;
    this.#hasRun = true;
    const running = this.thread.run(
      { kind: "run", snapshot: this.pinned, draft: this.id, ahead, tasks },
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
    if (!this.#isSettled) this.thread.tell({ kind: "settle", isApplied: this.isApplied });
    super.end();
    this.#context.threads.release(this.thread);
  }
}
