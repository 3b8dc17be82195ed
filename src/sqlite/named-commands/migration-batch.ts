// Runs the migrations of one release. Rule: they give the rows that they would give in a release each, and either all
// of them take effect or none does.
import { rmSync } from "node:fs";
import { messageOf } from "../../base/thrown.js";
import { StateCorrupt } from "../../library/for-products/errors.js";
import { type CommandContext, MigrationFailed } from "../../library/for-products/machines.js";
import type { SqlState } from "./sql-state.js";

export interface Batch {
  /** The last one leads to the version of the context. */
  readonly texts: readonly string[];
  /** Each call gives the same random numbers anew. */
  readonly context: () => CommandContext;
  /** False for a dry run. */
  readonly keeps: boolean;
  /** Where a copy of the database may be made. */
  readonly trialPath: string;
}

/** Throws `MigrationFailed` if one fails as it does on every replica. Nothing has changed then. */
export function runBatch(state: SqlState, batch: Batch): void {
  const { texts, keeps } = batch;
  if (!state.needSeparateTransactions(texts)) {
    const context = batch.context();
    const runAll = (): void => {
      for (const index of texts.keys()) runOne(state, texts, index, context);
    };
    state.changeSchema(runAll, context, texts, keeps);
    return;
  }
  // A commit cannot be undone, so a copy shows first that none of them fails.
  tryOnCopy(state, batch);
  if (!keeps) return;
  try {
    runSeparately(state, batch);
  } catch (cause) {
    if (!(cause instanceof MigrationFailed)) throw cause;
    throw new Error(`${messageOf(cause)}. It has succeeded on a copy, so a function is not deterministic`, {
      cause,
    });
  }
}

function tryOnCopy(state: SqlState, batch: Batch): void {
  const remove = (): void => {
    for (const ending of ["", "-wal", "-journal"]) rmSync(batch.trialPath + ending, { force: true });
  };
  remove();
  try {
    const copy = state.copyTo(batch.trialPath);
    try {
      runSeparately(copy, batch);
    } finally {
      copy.close();
    }
  } finally {
    remove();
  }
}

function runSeparately(state: SqlState, batch: Batch): void {
  const { texts } = batch;
  const context = batch.context();
  for (const [index, text] of texts.entries())
    state.changeSchema(() => runOne(state, texts, index, context), context, [text]);
}

function runOne(state: SqlState, texts: readonly string[], index: number, context: CommandContext): void {
  try {
    state.migrate(texts[index]!);
  } catch (error) {
    if (error instanceof StateCorrupt) throw error;
    throw new MigrationFailed(context.version - texts.length + 1 + index, error);
  }
}
