// Tells the history on which states a synchronous connection has run, because no message to a worker shows that. It
// also checks that the connection sees its own writes, and all that it has read before (`neverGoesBack`, Y1).
import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import { Draft, type View } from "../../../src/database/engine/views.js";
import type { StatementRunner } from "../../../src/database/program/sync/statement-runner.js";
import { NO_RESULT } from "../../../src/sql/queries/results.js";
import type { SqlError } from "../../../src/sql/queries/sql-error.js";
import type { Sighting, Transaction } from "./history.js";
import type { Stage } from "./stage.js";

type Run = Pick<Sighting, "base" | "draft" | "result">;

export class SyncRuns {
  readonly #stage: Stage;
  /** These belong to the present call. */
  #runs: Run[] = [];
  /** The present call has begun on a draft that has another's commit. */
  #followsCommit = false;
  /** The connection knows of this many commits. */
  #known = 0;

  constructor(stage: Stage, runner: StatementRunner) {
    this.#stage = stage;
    const run = runner.run.bind(runner);
    runner.run = (view, statement, execution) => {
      const { state } = view;
      if (this.#runs.length === 0) this.#followsCommit = view instanceof Draft && view.commits > 0;
      const failure = run(view, statement, execution);
      this.note(view, failure, view.state !== state);
      return failure;
    };
  }

  note(view: View, failure: SqlError | null = null, hasCommitted = false): void {
    const place =
      view instanceof Draft
        ? { base: view.overlay.base.id, draft: view.id }
        : { base: view.state, draft: null };
    this.#runs.push({
      ...place,
      result: { hasCommitted, failure, results: failure === null ? [NO_RESULT] : [] },
    });
  }

  /** For a call that native SQLite does not repeat. */
  discard(): void {
    this.#runs = [];
  }

  /** Call this when a callback of `async` has run. Its caller has yet to learn anything. */
  reportCallback(transaction: Transaction): void {
    const { history, reach } = this.#stage;
    for (const run of this.#runs.splice(0)) history.noteSighting(transaction, run);
    if (this.#followsCommit) reach("callbacks of async share an entry");
  }

  /** Call this when a call has ended. Returns its last run. */
  report(transaction: Transaction | undefined, standing: NonNullable<Sighting["standing"]>): Run | undefined {
    const { history } = this.#stage;
    const runs = this.#runs.splice(0);
    for (const run of runs) history.noteSighting(transaction, { ...run, standing });
    const last = runs.at(-1);
    if (last === undefined || standing === "provisional") return last;
    const commits = history.commitsUntil();
    const countAt = (state: StateId | null): number => 1 + commits.findIndex(({ id }) => id === state);
    const seen = countAt(last.base);
    assert.ok(
      last.draft !== null || seen >= this.#known,
      `neverGoesBack: a synchronous connection reads commit ${seen} after ${this.#known}`,
    );
    this.#known = Math.max(this.#known, seen, countAt(last.draft));
    return last;
  }
}
