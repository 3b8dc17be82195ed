// Reads what a replica has answered, or what a proxy has answered in its place.
import { readValue } from "../../sql/hrana/requests.js";
import type { Result } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { PortConnectionState } from "../border/port-connection.js";
import { errorNamed } from "../engine/codes.js";

interface ErrorJson {
  readonly code: string;
  readonly message: string;
}

/** That of `execute`, or that of `batch`. */
interface ResultJson {
  readonly cols?: readonly { readonly name: string; readonly decltype: string | null }[];
  readonly rows?: readonly (readonly unknown[])[];
  readonly affected_row_count?: number;
  readonly last_insert_rowid?: string | null;
  readonly step_results?: readonly (object | null)[];
  readonly step_errors?: readonly (ErrorJson | null)[];
}

export interface Answer {
  readonly body: string;
  readonly baton: string | null;
  readonly base_url: string | null;
  /** It is empty for a cursor, of which only the first line is read. */
  readonly results: readonly {
    readonly error?: ErrorJson;
    readonly response?: { readonly result?: ResultJson };
  }[];
  readonly connection?: PortConnectionState;
}

/** A request that has got no answer with results. */
export interface Miss {
  readonly error: SqlError;
  readonly mayHaveRun: boolean;
  /** Otherwise the request itself is at fault, and no other replica would take it. */
  readonly isOfReplica: boolean;
}

/** The port gives these only before it has run anything. */
const REFUSALS_OF_REPLICA = ["CLOSED", "SQLITE_BUSY", "UNAUTHORIZED"];

export function readAnswer(url: string, status: number, body: string): Answer | Miss {
  const json = objectIn(body.split("\n", 1)[0]!);
  if (status === 200 && "baton" in json) return { results: [], ...json, body } as unknown as Answer;
  const { code, message } = json;
  if (typeof code !== "string" || typeof message !== "string") {
    const error = new SqlError(
      "SQLITE_BUSY",
      `${url} returned HTTP status ${status} with a body that is not a database response`,
    );
    return { error, mayHaveRun: true, isOfReplica: true };
  }
  const isRefusal = REFUSALS_OF_REPLICA.includes(code);
  return {
    error: new SqlError(code, `${url}: ${message}`),
    mayHaveRun: status >= 500 && !isRefusal,
    isOfReplica: status >= 500 || isRefusal,
  };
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
