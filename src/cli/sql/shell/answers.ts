// Reads Hrana's answers to the shell, whose every pipeline begins with a batch and `get_autocommit`.

import { readValue } from "../../../sql/hrana/requests.js";
import type { HttpAnswer } from "../../../sql/hrana/service.js";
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

export interface Answer extends Ran {
  readonly baton: string | null;
  readonly baseUrl: string | null;
  readonly isAutocommit: boolean;
  /** The names of the columns, if the pipeline has ended with `describe`. */
  readonly described: readonly string[] | ShellError | undefined;
}

interface ErrorJson {
  message: string;
  code: string;
}

interface BatchJson {
  step_results: ({ cols: { name: string }[]; rows: unknown[][]; affected_row_count: number } | null)[];
  step_errors: (ErrorJson | null)[];
}

interface LastJson {
  error?: ErrorJson;
  response?: { result?: { cols: { name: string }[] } };
}

interface PipelineJson {
  baton: string | null;
  base_url: string | null;
  results: [{ response: { result: BatchJson } }, { response: { is_autocommit: boolean } }, LastJson?];
}

/** Returns an error if the database has refused the request. Throws if it is unknown what has become of it. */
export function readAnswer({ status, body }: HttpAnswer): Answer | ShellError {
  if (status === 401)
    return new ShellError(
      "the token is wrong: check SYNOD_TOKEN or --token-file, and that the URL names the SQL port, not the admin port",
    );
  try {
    if (status === 200) return readPipeline(JSON.parse(body));
    const { message, code } = JSON.parse(body) as Partial<ErrorJson>;
    if (message && code && (status < 500 || code === "CLOSED" || code === "SQLITE_BUSY"))
      return new ShellError(message, code);
  } catch (cause) {
    throw new Error(`HTTP status ${status}, from a proxy or another kind of server`, { cause });
  }
  throw new Error(`HTTP status ${status}`);
}

function readPipeline({ baton, base_url, results: [batch, state, last] }: PipelineJson): Answer {
  const { step_results, step_errors } = batch.response.result;
  const error = step_errors.find((one) => one !== null);
  return {
    baton,
    baseUrl: base_url,
    isAutocommit: state.response.is_autocommit,
    described: last?.error
      ? new ShellError(last.error.message, last.error.code)
      : last?.response?.result?.cols.map(({ name }) => name),
    error: error === undefined ? null : new ShellError(error.message, error.code),
    results: step_results
      .filter((result) => result !== null)
      .map(({ cols, rows, affected_row_count }) => ({
        columns: cols.map(({ name }) => name),
        rows: rows.map((row) => row.map(readValue)),
        changes: affected_row_count,
      })),
  };
}
