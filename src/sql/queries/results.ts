// What a client gets for a statement, and how large that is in an answer.

import { type Chunk, copyOf, freeChunks, type LentValue, unpack } from "./packed-rows.js";
import { type SqlError, tooBig } from "./sql-error.js";
import type { StoredValue } from "./stored-value.js";

export interface Column {
  readonly name: string;
  /** As the table declares it; null for an expression. */
  readonly type: string | null;
}

export type Row = readonly StoredValue[];

export interface Result {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  /** The rows after `rows`. Only a query with `takesPacked` gets them so. */
  readonly packed?: readonly Chunk[] | undefined;
  /** What it counts for in the budget of all answers, if there is one. */
  readonly memoryBytes?: number | undefined;
  /** About how long the rows are in an answer. */
  readonly bytes: number;
  readonly changes: number;
  /** Null unless the statement changes rows. */
  readonly rowid: bigint | null;
}

export type Outcome = Result | SqlError;

/** Those of the calls up to the first error. If only the commit has failed, its error follows the last result. */
export type Outcomes = readonly Outcome[];

export const NO_RESULT: Result = { columns: [], rows: [], bytes: 0, changes: 0, rowid: null };

/** What the protocol adds to each value. */
export const VALUE_BYTES = 32;

export function answerTooBig(): SqlError {
  return tooBig("the answer would be too large: ask for fewer rows at a time");
}

export function bytesOf(values: Row): number {
  let bytes = VALUE_BYTES * values.length;
  for (const value of values)
    if (value !== null && (typeof value === "string" || typeof value === "object")) bytes += value.length;
  return bytes;
}

export function* lentRowsOf({ columns, rows, packed = [] }: Result): Generator<readonly LentValue[]> {
  yield* rows;
  yield* unpack(packed, columns.length);
}

/** The same result with all rows as values. Its chunks are freed. */
export function unpacked(result: Result): Result {
  if (result.packed === undefined) return result;
  const { packed, ...rest } = result;
  const rows = Array.from(lentRowsOf(result), (row) => row.map(copyOf));
  freeChunks(packed);
  return { ...rest, rows };
}

export function memoryOf(results: readonly Result[]): number {
  return results.reduce((sum, { memoryBytes = 0 }) => sum + memoryBytes, 0);
}
