// A transaction whose statements all arrive at once, or a single statement. Its client has seen nothing until it is
// committed, so it can be tried any number of times, and together with others.
import { answerTooBig, type Outcome, type Outcomes } from "../../../sql/queries/results.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { LoggedTransaction, Step } from "../machine/entry.js";
import type { Access } from "./access.js";
import { type Call, runFirst, type Settings } from "./call.js";

export interface Batch extends Settings {
  readonly calls: readonly Call[];
  /** The rows of all results together may have this many bytes. */
  readonly mostBytes: number;
}

/** Runs a batch that does not write. */
export function readBatch(access: Access, state: DatabaseState, batch: Batch): Outcomes {
  state.endTrial();
  if (batch.calls.some(({ statement }) => statement.readsLastStatement)) state.beginTransaction(batch.rowid);
  return runCalls(access, state, batch, []);
}

/** Within a trial. If it fails, nothing has changed, and there is no `transaction`. */
export function tryBatch(
  access: Access,
  state: DatabaseState,
  batch: Batch,
): { readonly outcomes: Outcomes; readonly transaction: LoggedTransaction | null } {
  const steps: Step[] = [];
  let outcomes: Outcome[] = [];
  const hasFailed = (): boolean => outcomes.at(-1) instanceof SqlError;
  state.attempt(() => {
    state.beginTransaction(batch.rowid);
    outcomes = runCalls(access, state, batch, steps);
    const error = hasFailed() ? null : state.checkCommit(batch.acceptsFlaws);
    if (error !== null) outcomes.push(error);
    return !hasFailed();
  });
  return { outcomes, transaction: hasFailed() ? null : { rowid: batch.rowid, steps } };
}

/** Adds the steps for the log to `logged`. */
function runCalls(
  access: Access,
  state: DatabaseState,
  { calls, mostBytes }: Batch,
  logged: Step[],
): Outcome[] {
  const outcomes: Outcome[] = [];
  let leftBytes = mostBytes;
  for (const call of calls) {
    const { outcome, step, isLogged } = runFirst(access, state, call, leftBytes);
    if (outcome instanceof SqlError) return [...outcomes, outcome];
    const objection = call.check?.(outcome) ?? null;
    if (objection !== null) return [...outcomes, objection];
    leftBytes -= outcome.bytes;
    if (leftBytes < 0) return [...outcomes, answerTooBig()];
    outcomes.push(outcome);
    if (isLogged) logged.push(step!);
  }
  return outcomes;
}
