// One attempt to make the next state, in a writer's turn: it pins the present state, runs tasks on a draft of it in a
// worker, proposes the changes, and tells the worker how that has ended.
import { assert } from "../../base/assert.js";
import { SqlError } from "../../sqlite/database/statements/sql-error.js";
import type { Snapshot, StateId } from "../pages/blocks.js";
import type { Changes } from "../pages/changes/overlay.js";
import type { Ran, Task } from "../threads/messages.js";
import type { TaskClient } from "../threads/signals.js";
import type { Thread } from "../threads/thread.js";
import type { Context } from "./context.js";

/** The entry has not been applied, and never will be. */
export class Skipped extends SqlError {
  constructor() {
    super(
      "SQLITE_BUSY",
      "another replica has written meanwhile, because this one had lost the write lock: nothing was written, so run the transaction again",
    );
  }
}

const ID_BYTES = 8;
const LONG_MIGRATION =
  "a statement in exclusively() has run for longer than statementTimeoutMs, and all writers wait for it: if it is stuck, restart this process";

export class Attempt {
  readonly #context: Context;
  readonly id: StateId;
  readonly base: Snapshot;
  readonly thread: Thread;
  #isApplied = false;
  #hasEnded = false;

  /** `home` is the worker that has the stream's temporary objects, if any. Call `end` in any case. */
  constructor(context: Context, home: Thread | null) {
    this.#context = context;
    this.id = context.replica.options.randomHex(ID_BYTES);
    this.base = context.pages.pin();
    try {
      this.thread = context.threads.takeWriter(home);
    } catch (error) {
      context.pages.release(this.base);
      throw error;
    }
  }

  run(tasks: readonly Task[], clients: readonly TaskClient[]): Promise<Ran> {
    assert(!this.#hasEnded, "an attempt runs only in its turn");
    const running = this.thread.run({ kind: "run", snapshot: this.base, draft: this.id, tasks }, clients);
    if (!clients.some(({ isUnlimited }) => isUnlimited)) return running;
    const context = this.#context;
    const { clock } = context.replica;
    const timer = clock.at(clock.now() + context.timeouts.statementTimeoutMs, () =>
      context.raiseAlarm(LONG_MIGRATION),
    );
    return running.finally(() => {
      clock.cancel(timer);
      context.alarms.delete(LONG_MIGRATION);
    });
  }

  /** Resolves when the entry has been applied here. After any error but `OutcomeUnknown`, nothing is written. */
  commit(changes: Changes, tables: string[] | null): Promise<void> {
    return this.#context.gate.refreshing(this.#propose(changes, tables));
  }

  async #propose(changes: Changes, tables: string[] | null): Promise<void> {
    const { gate, pages } = this.#context;
    const exclusion = gate.exclusionFor({ base: this.base.id });
    const outcome = await pages.commit({
      changes,
      id: this.id,
      tables,
      nextPiece: () => this.thread.nextPiece(),
    });
    if (outcome.kind === "skipped") throw new Skipped();
    if (outcome.kind === "noRoom") throw new SqlError("SQLITE_FULL", outcome.message);
    if (outcome.kind === "refused") throw outcome.error;
    if (exclusion !== null) exclusion.mayHaveWritten = true;
    if (outcome.kind === "unknown") throw outcome.error;
    if (exclusion !== null) exclusion.expected = this.id;
    this.#isApplied = true;
  }

  end(): void {
    assert(!this.#hasEnded, "an attempt ends once");
    this.#hasEnded = true;
    this.thread.tell({ kind: "settle", isApplied: this.#isApplied });
    this.#context.pages.release(this.base);
    this.#context.threads.release(this.thread);
  }
}
