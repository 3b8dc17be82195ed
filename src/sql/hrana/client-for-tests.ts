// A client of Hrana that sends what `@libsql/client` sends, for the tests that run without that package.

import assert from "node:assert/strict";
import { clientHasGone } from "../queries/sql-error.js";
import type { StoredValue } from "../queries/stored-value.js";
import type { HttpAnswer } from "./service.js";

export type Send = (path: string, body: string, gone?: AbortSignal) => Promise<HttpAnswer>;
type Values = readonly StoredValue[] | Readonly<Record<string, StoredValue>>;
export type Query = string | { readonly sql: string; readonly args: Values };

export interface Rows {
  readonly columns: readonly { readonly name: string; readonly decltype: string | null }[];
  readonly rows: readonly (readonly StoredValue[])[];
  readonly changes: number;
  readonly rowid: bigint | null;
}

export class Failure extends Error {
  readonly code: string;

  constructor({ code, message }: { code: string; message: string }) {
    super(message);
    this.code = code;
  }
}

type Json = ReturnType<typeof JSON.parse>;

/** One stream. Like a connection, it keeps its transaction between calls. */
export class TestStream {
  readonly #send: Send;
  baton: string | null = null;

  constructor(send: Send) {
    this.#send = send;
  }

  /** Rejects with the first error. */
  async pipeline(...requests: object[]): Promise<Json[]> {
    const { status, body } = await this.#send(
      "/v2/pipeline",
      JSON.stringify({ baton: this.baton, requests }).replaceAll('"value":"-0.0"', '"value":-0.0'),
    );
    const answer = JSON.parse(body);
    if (status !== 200) throw new Failure(answer);
    this.baton = answer.baton;
    return answer.results.map((result: Json) => {
      if (result.type === "error") throw new Failure(result.error);
      return result.response;
    });
  }

  async execute(query: Query, ...after: object[]): Promise<Rows> {
    const [response] = await this.pipeline({ type: "execute", stmt: stmtOf(query) }, ...after);
    return rowsOf(response.result);
  }

  async close(): Promise<void> {
    await this.pipeline({ type: "close" });
  }
}

export class TestClient {
  readonly send: Send;

  constructor(send: Send) {
    this.send = send;
  }

  stream(): TestStream {
    return new TestStream(this.send);
  }

  execute(query: Query): Promise<Rows> {
    return this.stream().execute(query, { type: "close" });
  }

  async rows(query: Query): Promise<Rows["rows"]> {
    return (await this.execute(query)).rows;
  }

  async script(sql: string): Promise<void> {
    await this.stream().pipeline({ type: "sequence", sql }, { type: "close" });
  }

  async begin(how = "BEGIN IMMEDIATE"): Promise<TestStream> {
    const stream = this.stream();
    await stream.execute(how);
    return stream;
  }

  /** The outcomes of the queries up to the first error, which may be that of the commit. Rejects if `BEGIN` fails. */
  batch(queries: readonly Query[], hasForeignKeys = true): Promise<(Rows | Failure)[]> {
    return this.#batch(queries, hasForeignKeys, false);
  }

  /** The same between two pragmas, whose errors the real client would leave as unhandled rejections. */
  migrate(queries: readonly Query[]): Promise<(Rows | Failure)[]> {
    return this.#batch(queries, false, true);
  }

  async #batch(
    queries: readonly Query[],
    hasForeignKeys: boolean,
    restoresKeys: boolean,
  ): Promise<(Rows | Failure)[]> {
    const before = hasForeignKeys ? [] : [{ stmt: stmtOf("PRAGMA foreign_keys=off") }];
    const begin = before.length;
    const ok = (step: number) => ({ type: "ok", step });
    const steps = [
      ...before,
      { stmt: stmtOf("BEGIN DEFERRED") },
      ...[...queries, "COMMIT"].map((query, i) => ({ condition: ok(begin + i), stmt: stmtOf(query) })),
      { condition: { type: "not", cond: ok(begin + queries.length + 1) }, stmt: stmtOf("ROLLBACK") },
      ...(restoresKeys ? [{ stmt: stmtOf("PRAGMA foreign_keys=on") }] : []),
    ];
    const [{ result }] = await this.stream().pipeline({ type: "batch", batch: { steps } }, { type: "close" });
    if (restoresKeys) {
      result.step_results.pop();
      const failure = result.step_errors.pop() ?? result.step_errors[0];
      // When a token is removed, all further steps fail, so none runs with the wrong setting.
      const isCutOff =
        failure?.message === clientHasGone().message &&
        (result.step_errors[0] === null || !result.step_results.some(Boolean));
      if (!isCutOff) assert.equal(failure, null, "switchesKeys: a pragma of migrate() fails");
    }
    const errors: Json[] = result.step_errors.slice(begin, -1);
    if (errors[0] !== null) throw new Failure(errors[0]);
    const results: Json[] = result.step_results.slice(begin + 1, -2);
    return [
      ...results.filter(Boolean).map(rowsOf),
      ...errors.filter(Boolean).map((error) => new Failure(error)),
    ];
  }
}

export function stmtOf(query: Query): object {
  const { sql, args } = typeof query === "string" ? { sql: query, args: [] } : query;
  if (Array.isArray(args)) return { sql, args: args.map(jsonOf), want_rows: true };
  return { sql, named_args: Object.entries(args).map(([name, value]) => ({ name, value: jsonOf(value) })) };
}

function jsonOf(value: StoredValue): object {
  if (value === null) return { type: "null" };
  if (typeof value === "bigint") return { type: "integer", value: String(value) };
  // `JSON.stringify` would write 0.
  if (typeof value === "number") return { type: "float", value: Object.is(value, -0) ? "-0.0" : value };
  if (typeof value === "string") return { type: "text", value };
  return { type: "blob", base64: Buffer.from(value).toString("base64") };
}

export function rowsOf({ cols, rows, affected_row_count, last_insert_rowid }: Json): Rows {
  const storedOf = ({ type, value, base64 }: Json): StoredValue => {
    if (type === "blob") return Uint8Array.from(Buffer.from(base64, "base64"));
    return type === "integer" ? BigInt(value) : (value ?? null);
  };
  return {
    columns: cols,
    rows: rows.map((row: Json[]) => row.map(storedOf)),
    changes: affected_row_count,
    rowid: last_insert_rowid === null ? null : BigInt(last_insert_rowid),
  };
}
