// Runs all checks of a history, one after the other: first by replay, in the order of revisions or of execution,
// then by search, which relies on neither. Rule: the first verdict other than `linearizable` is the result.
import type { Executed, HistoryOperation, Result } from "./operation.js";
import { searchRegisters } from "./register-search.js";
import { checkByReplay } from "./replay-check.js";
import { searchStore } from "./store-search.js";

export interface CheckOptions {
  /** The commands that took effect, each once, in the order of execution, starting with an empty store. */
  readonly executionOrder?: readonly Executed[];
  /** How many operations to search at most. Keys are left out as a whole to stay below it. Default 100,000. */
  readonly maxSearched?: number;
}

const MAX_SEARCHED = 100_000;
/** Histories with up to this many operations are also searched on the whole store. */
const SMALL = 60;

/** Checks a history that began with an empty store at revision 1, to which no one else wrote. */
export function checkHistory(operations: readonly HistoryOperation[], options: CheckOptions = {}): Result {
  const { executionOrder, maxSearched = MAX_SEARCHED } = options;
  const checks = [() => checkByReplay(operations, executionOrder === undefined ? {} : { executionOrder })];
  // The searches do not know about writes in the execution order that are not in the history.
  if (executionOrder?.every(({ operation }) => operation !== null) ?? true) {
    if (operations.length <= SMALL) checks.push(() => searchStore(operations));
    checks.push(() => searchRegisters(operations, { maxSearched }));
  }
  const evidence: string[] = [];
  for (const check of checks) {
    const result = check();
    if (result.verdict !== "linearizable") return result;
    evidence.push(result.evidence);
  }
  return { verdict: "linearizable", evidence: evidence.join("; ") };
}
