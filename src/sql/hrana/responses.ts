// Writes the responses of Hrana as JSON. `JSON.stringify` alone would turn infinity into null, and -0 into 0.

import { StringDecoder } from "node:string_decoder";
import type { LentValue } from "../queries/packed-rows.js";
import { type Column, lentRowsOf, type Outcome, type Result } from "../queries/results.js";
import { SqlError } from "../queries/sql-error.js";
import type { StoredValue } from "../queries/stored-value.js";

/** A multiple of three, so that the slices of a blob can be encoded one by one. */
const SLICE_BYTES = 6 << 10;

type PlainValue = Exclude<LentValue, object>;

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
  /** See `extensions.ts`. */
  readonly connection?: object | undefined;
}

/** The first one; undefined if it has none. */
export function errorIn(result: StreamResponse | SqlError): SqlError | undefined {
  if (result instanceof SqlError) return result;
  return result.type === "batch" ? result.outcomes.find((one) => one instanceof SqlError) : undefined;
}

/** In parts. Packed rows come one by one, and their long values in slices. */
export function* pipelineJson({ baton, baseUrl, results, connection }: PipelineResponse): Generator<string> {
  yield `{"baton":${JSON.stringify(baton)},"base_url":${JSON.stringify(baseUrl ?? null)},"results":[`;
  yield* listOf(results, responseJson);
  yield connection === undefined ? "]}" : `],"connection":${JSON.stringify(connection)}}`;
}

/** The answer to a pipeline of one batch, as the lines of a cursor. */
export function* cursorJson({ baton, baseUrl, results: [result] }: PipelineResponse): Generator<string> {
  yield `{"baton":${JSON.stringify(baton)},"base_url":${JSON.stringify(baseUrl ?? null)}}\n`;
  if (result instanceof SqlError) yield `{"type":"error","error":${errorJson(result)}}\n`;
  const outcomes = result instanceof SqlError || result?.type !== "batch" ? [] : result.outcomes;
  for (const [step, outcome] of outcomes.entries()) {
    if (outcome instanceof SqlError)
      yield `{"type":"step_error","step":${step},"error":${errorJson(outcome)}}\n`;
    else if (outcome !== null) {
      yield `{"type":"step_begin","step":${step},"cols":${columnsJson(outcome.columns)}}\n`;
      for (const row of lentRowsOf(outcome)) {
        yield '{"type":"row","row":';
        yield* rowJson(row);
        yield "}\n";
      }
      yield `{"type":"step_end",${changesOf(outcome)}}\n`;
    }
  }
}

function* listOf<T>(items: Iterable<T>, jsonOf: (item: T) => Iterable<string>): Generator<string> {
  let comma = "";
  for (const item of items) {
    for (const part of jsonOf(item)) {
      yield comma + part;
      comma = "";
    }
    comma = ",";
  }
}

function errorJson({ message, code, extendedCode }: SqlError): string {
  return JSON.stringify({ message, code: extendedCode ?? code });
}

function* responseJson(response: StreamResponse | SqlError): Generator<string> {
  if (response instanceof SqlError) {
    yield `{"type":"error","error":${errorJson(response)}}`;
    return;
  }
  yield `{"type":"ok","response":{"type":"${response.type}"`;
  switch (response.type) {
    case "execute":
      yield ',"result":';
      yield* resultJson(response.result);
      break;
    case "batch": {
      yield ',"result":{"step_results":[';
      yield* listOf(response.outcomes, (one) =>
        one === null || one instanceof SqlError ? ["null"] : resultJson(one),
      );
      const errors = response.outcomes.map((one) => (one instanceof SqlError ? errorJson(one) : "null"));
      yield `],"step_errors":[${errors}]}`;
      break;
    }
    case "describe": {
      const { parameters, columns, isExplain, isReadOnly } = response.description;
      const params = JSON.stringify(parameters.map((name) => ({ name })));
      yield `,"result":{"params":${params},"cols":${columnsJson(columns)},"is_explain":${isExplain},"is_readonly":${isReadOnly}}`;
      break;
    }
    case "get_autocommit":
      yield `,"is_autocommit":${response.isAutocommit}`;
  }
  yield "}}";
}

function* resultJson(result: Result): Generator<string> {
  yield `{"cols":${columnsJson(result.columns)},"rows":[`;
  const { rows, packed } = result;
  if (packed === undefined && rows.every(isPlainRow)) yield rows.map(plainRowJson).join();
  else yield* listOf(lentRowsOf(result), rowJson);
  yield `],${changesOf(result)}}`;
}

function changesOf({ changes, rowid }: Result): string {
  return `"affected_row_count":${changes},"last_insert_rowid":${rowid === null ? "null" : `"${rowid}"`}`;
}

function columnsJson(columns: readonly Column[]): string {
  return JSON.stringify(columns.map(({ name, type }) => ({ name, decltype: type })));
}

function rowJson(row: readonly LentValue[]): Iterable<string> {
  return isPlainRow(row) ? [plainRowJson(row)] : slicedRowJson(row);
}

function isPlainRow(row: readonly LentValue[]): row is readonly PlainValue[] {
  return row.every(isPlain);
}

function plainRowJson(row: readonly PlainValue[]): string {
  return `[${row.map(valueJson)}]`;
}

function isPlain(value: LentValue): value is PlainValue {
  return value === null || typeof value !== "object";
}

function* slicedRowJson(row: readonly LentValue[]): Generator<string> {
  yield "[";
  yield* listOf(row, (value) => {
    if (isPlain(value)) return [valueJson(value)];
    return "utf8" in value ? textJson(value.utf8) : blobJson(value);
  });
  yield "]";
}

function* textJson(utf8: Uint8Array): Generator<string> {
  const decoder = new StringDecoder();
  yield '{"type":"text","value":"';
  for (const slice of slicesOf(utf8)) yield JSON.stringify(decoder.write(slice)).slice(1, -1);
  yield `${decoder.end()}"}`;
}

function* blobJson(blob: Uint8Array): Generator<string> {
  yield '{"type":"blob","base64":"';
  // Without padding, as libSQL's server writes it. The client for Go would read a padded blob as NULL.
  for (const slice of slicesOf(blob))
    yield slice.toString("base64").slice(0, Math.ceil((4 * slice.length) / 3));
  yield '"}';
}

function* slicesOf({ buffer, byteOffset, length }: Uint8Array): Generator<Buffer> {
  for (let at = 0; at < length; at += SLICE_BYTES)
    yield Buffer.from(buffer, byteOffset + at, Math.min(SLICE_BYTES, length - at));
}

/** For an argument. As in SQLite, NaN is NULL. */
export function storedValueJson(value: StoredValue): string {
  return isPlain(value) ? valueJson(Number.isNaN(value) ? null : value) : [...blobJson(value)].join("");
}

function valueJson(value: PlainValue): string {
  if (value === null) return '{"type":"null"}';
  if (typeof value === "bigint") return `{"type":"integer","value":"${value}"}`;
  if (typeof value === "string") return `{"type":"text","value":${JSON.stringify(value)}}`;
  return `{"type":"float","value":${numberJson(value)}}`;
}

/** SQLite has no NaN. */
function numberJson(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "1e999" : "-1e999";
  return Object.is(value, -0) ? "-0.0" : String(value);
}
