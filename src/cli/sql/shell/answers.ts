// The shell's results and errors, and how they are read from the answer to a batch.

import type { Answer } from "../../../database/client/answers.js";
import { readValue } from "../../../sql/hrana/requests.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";

/** What the user is told, as opposed to a bug. */
export class ShellError extends Error {
  /** The database's, if the error is from there. */
  readonly code: string | undefined;

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

export interface Rows {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly StoredValue[])[];
  readonly changes: number;
}

export interface Ran {
  /** The results up to the first error. */
  readonly results: readonly Rows[];
  readonly error: ShellError | null;
}

/** For a pipeline that begins with a batch. */
export function ranIn({ results: [batch] }: Answer): Ran {
  const { step_results = [], step_errors = [] } = batch?.response?.result ?? {};
  const error = batch?.error ?? step_errors.find((one) => one !== null);
  return {
    error: error ? new ShellError(error.message, error.code) : null,
    results: step_results
      .filter((result) => result !== null)
      .map(({ cols = [], rows = [], affected_row_count: changes = 0 }) => ({
        columns: cols.map(({ name }) => name),
        rows: rows.map((row) => row.map(readValue)),
        changes,
      })),
  };
}
