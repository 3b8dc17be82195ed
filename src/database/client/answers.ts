// Reads what a replica has answered, or what a proxy has answered in its place.

import { readValue } from "../../sql/hrana/requests.js";
import type { Result } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { PortConnectionState } from "../border/port-connection.js";
import { errorNamed } from "../engine/codes.js";
import { type Miss, missOfAnswer, missOfEnd } from "./misses.js";

interface ErrorJson {
  readonly code: string;
  readonly message: string;
}

/** That of `execute`, or that of `batch`. */
export interface ResultJson {
  readonly cols?: readonly { readonly name: string; readonly decltype: string | null }[];
  readonly rows?: readonly (readonly unknown[])[];
  readonly affected_row_count?: number;
  readonly last_insert_rowid?: string | null;
  readonly step_results?: readonly (ResultJson | null)[];
  readonly step_errors?: readonly (ErrorJson | null)[];
}

export interface Answer {
  readonly body: string;
  readonly baton: string | null;
  readonly base_url: string | null;
  /** A cursor has the result of one batch here, without rows. */
  readonly results: readonly {
    readonly error?: ErrorJson;
    readonly response?: { readonly result?: ResultJson; readonly is_autocommit?: boolean };
  }[];
  readonly connection?: PortConnectionState;
}

export function readAnswer(url: string, status: number, body: string): Answer | Miss {
  const [first = ""] = body.split("\n", 1);
  const json = objectIn(first);
  if (status === 200 && "baton" in json)
    return { ...json, results: json.results ?? [cursorResultIn(body)], body } as unknown as Answer;
  // A proxy may end an answer in good order when its replica has died.
  if (status === 200 && body.startsWith('{"baton"'))
    return missOfEnd(url, "the response is incomplete", true);
  return missOfAnswer(url, status, json);
}

function cursorResultIn(body: string): Answer["results"][number] {
  const results: (ResultJson | null)[] = [];
  const errors: (ErrorJson | null)[] = [];
  for (const line of body.split("\n").filter((each) => !each.startsWith('{"type":"row"'))) {
    const { type, step, error } = objectIn(line) as { type?: string; step: number; error: ErrorJson };
    if (type === "error") return { error };
    if (type === "step_begin") results[step] = {};
    if (type === "step_error") errors[step] = error;
  }
  return { response: { result: { step_results: results, step_errors: errors } } };
}

/** It is empty unless the text is the JSON of an object. */
function objectIn(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

export function errorsIn({ results }: Answer): ErrorJson[] {
  return results
    .flatMap(({ error, response }) => error ?? response?.result?.step_errors ?? [])
    .filter((error) => error !== null);
}

export function firstErrorIn(answer: Answer): SqlError | undefined {
  const [found] = errorsIn(answer);
  return found ? errorNamed(found.code, found.message) : undefined;
}

/** For a pipeline of one request, which has succeeded. */
export function resultIn({ results, body }: Answer): Result {
  const {
    cols = [],
    rows = [],
    affected_row_count: changes = 0,
    last_insert_rowid: rowid = null,
  } = results[0]?.response?.result ?? {};
  return {
    columns: cols.map(({ name, decltype }) => ({ name, type: decltype })),
    rows: rows.map((row) => row.map(readValue)),
    bytes: body.length,
    changes,
    rowid: rowid === null ? null : BigInt(rowid),
  };
}

/** For the routes that `extensions.ts` lists. */
export function tooOld(feature: string): SqlError {
  return new SqlError(
    "SQLITE_ERROR",
    `${feature} of connectDatabase needs openDatabase or synod sql serve of Synod 0.7.0 or later: upgrade all replicas, or use fetch`,
  );
}
