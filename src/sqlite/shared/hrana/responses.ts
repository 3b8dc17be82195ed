// Writes the responses of Hrana as JSON. `JSON.stringify` alone would turn infinity into null, and -0 into 0.
import type { StoredValue } from "../native/connection.js";
import type { Column, Outcome, Result } from "../queries/results.js";
import { SqlError } from "../queries/sql-error.js";

export interface Description {
  readonly parameters: readonly (string | null)[];
  readonly columns: readonly Column[];
  readonly isExplain: boolean;
  readonly isReadOnly: boolean;
}

export type StreamResponse =
  | { readonly type: "close" | "sequence" | "store_sql" | "close_sql" }
  | { readonly type: "execute"; readonly result: Result }
  /** Null for a step that was skipped. */
  | { readonly type: "batch"; readonly outcomes: readonly (Outcome | null)[] }
  | { readonly type: "describe"; readonly description: Description }
  | { readonly type: "get_autocommit"; readonly isAutocommit: boolean };

export interface PipelineResponse {
  /** Null if the stream is closed. */
  readonly baton: string | null;
  /** Where the client must send the baton, if only one replica knows it. */
  readonly baseUrl?: string | undefined;
  readonly results: readonly (StreamResponse | SqlError)[];
}

/** The first one; undefined if it has none. */
export function errorIn(result: StreamResponse | SqlError): SqlError | undefined {
  if (result instanceof SqlError) return result;
  return result.type === "batch" ? result.outcomes.find((one) => one instanceof SqlError) : undefined;
}

export function pipelineJson({ baton, baseUrl, results }: PipelineResponse): string {
  const resultJson = (result: StreamResponse | SqlError): string =>
    result instanceof SqlError
      ? `{"type":"error","error":${errorJson(result)}}`
      : `{"type":"ok","response":{"type":"${result.type}"${fieldsOf(result)}}}`;
  return `{"baton":${JSON.stringify(baton)},"base_url":${JSON.stringify(baseUrl ?? null)},"results":[${results.map(resultJson)}]}`;
}

/** The answer to a pipeline of one batch, as the lines of a cursor. */
export function cursorJson({ baton, baseUrl, results: [result] }: PipelineResponse): string {
  const lines = [`{"baton":${JSON.stringify(baton)},"base_url":${JSON.stringify(baseUrl ?? null)}}`];
  if (result instanceof SqlError) lines.push(`{"type":"error","error":${errorJson(result)}}`);
  const outcomes = result instanceof SqlError || result?.type !== "batch" ? [] : result.outcomes;
  for (const [step, outcome] of outcomes.entries()) {
    if (outcome instanceof SqlError)
      lines.push(`{"type":"step_error","step":${step},"error":${errorJson(outcome)}}`);
    else if (outcome !== null) {
      lines.push(`{"type":"step_begin","step":${step},"cols":${columnsJson(outcome.columns)}}`);
      for (const row of outcome.rows) lines.push(`{"type":"row","row":${rowJson(row)}}`);
      lines.push(`{"type":"step_end",${changesOf(outcome)}}`);
    }
  }
  return `${lines.join("\n")}\n`;
}

function errorJson({ message, code, extendedCode }: SqlError): string {
  return JSON.stringify({ message, code: extendedCode ?? code });
}

function fieldsOf(response: StreamResponse): string {
  switch (response.type) {
    case "execute":
      return `,"result":${resultJson(response.result)}`;
    case "batch": {
      const results = response.outcomes.map((one) =>
        one === null || one instanceof SqlError ? "null" : resultJson(one),
      );
      const errors = response.outcomes.map((one) => (one instanceof SqlError ? errorJson(one) : "null"));
      return `,"result":{"step_results":[${results}],"step_errors":[${errors}]}`;
    }
    case "describe": {
      const { parameters, columns, isExplain, isReadOnly } = response.description;
      const params = JSON.stringify(parameters.map((name) => ({ name })));
      return `,"result":{"params":${params},"cols":${columnsJson(columns)},"is_explain":${isExplain},"is_readonly":${isReadOnly}}`;
    }
    case "get_autocommit":
      return `,"is_autocommit":${response.isAutocommit}`;
    default:
      return "";
  }
}

function resultJson(result: Result): string {
  return `{"cols":${columnsJson(result.columns)},"rows":[${result.rows.map(rowJson)}],${changesOf(result)}}`;
}

function changesOf({ changes, rowid }: Result): string {
  return `"affected_row_count":${changes},"last_insert_rowid":${rowid === null ? "null" : `"${rowid}"`}`;
}

function columnsJson(columns: readonly Column[]): string {
  return JSON.stringify(columns.map(({ name, type }) => ({ name, decltype: type })));
}

function rowJson(row: readonly StoredValue[]): string {
  return `[${row.map(valueJson)}]`;
}

function valueJson(value: StoredValue): string {
  if (value === null) return '{"type":"null"}';
  if (typeof value === "bigint") return `{"type":"integer","value":"${value}"}`;
  if (typeof value === "string") return `{"type":"text","value":${JSON.stringify(value)}}`;
  if (typeof value === "number") return `{"type":"float","value":${numberJson(value)}}`;
  const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64");
  // Without padding, as libSQL's server writes it. The client for Go would read a padded blob as NULL.
  return `{"type":"blob","base64":"${base64.slice(0, Math.ceil((4 * value.length) / 3))}"}`;
}

/** SQLite has no NaN. */
function numberJson(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "1e999" : "-1e999";
  return Object.is(value, -0) ? "-0.0" : String(value);
}
