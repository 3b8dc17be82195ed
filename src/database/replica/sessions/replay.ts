// Brings a worker to where a quick transaction was in the program's thread, by running its statements again on the
// same base, with the same times and seeds. Rule: the transaction goes on only if the results are the same.
import { type Result, type Row, unpacked } from "../../../sql/queries/results.js";
import { busy } from "../../../sql/queries/sql-error.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { NEW_STREAM } from "../../engine/stream-values.js";
import type { Ran, RecordedStatement, Task } from "../../tasks/messages.js";

/** Rule 8: it says nothing about the data, so it need not wait for the base. */
const NOT_REPEATED =
  "the transaction had to move to a worker thread, where its earlier statements failed or had other results: nothing was written, so run the transaction again";

/** `next` is the task that waits for this. Rejects with an `SqlError`, after which the transaction must be ended. */
export async function replay(
  statements: readonly RecordedStatement[],
  next: Task,
  run: (task: Task, now: number) => Promise<Ran>,
): Promise<void> {
  for (const [index, { query, now, seed, result }] of statements.entries()) {
    const task: Task = {
      ...next,
      values: NEW_STREAM,
      queries: [query],
      form: index === 0 ? "begin" : "plain",
      mostBytes: Number.POSITIVE_INFINITY,
      seed,
    };
    const { results, failure } = (await run(task, now)).results[0]!;
    if (failure !== null || !isSameResult(unpacked(results[0]!), result)) throw busy(NOT_REPEATED);
  }
}

/** The columns follow from the statement and the schema, which are the same. */
function isSameResult(a: Result, b: Result): boolean {
  return (
    a.changes === b.changes &&
    a.rowid === b.rowid &&
    a.rows.length === b.rows.length &&
    a.rows.every((row, i) => isSameRow(row, b.rows[i]!))
  );
}

function isSameRow(a: Row, b: Row): boolean {
  return a.every((value, i) => isSameValue(value, b[i] ?? null));
}

function isSameValue(a: StoredValue, b: StoredValue): boolean {
  return a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : Object.is(a, b);
}
