// The baseline of the database: as little of Hrana as the benchmark needs, on one SQLite file that syncs each
// commit. Transactions queue for its one connection.

import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import type { DriverStatement } from "../../src/sqlite/shared/native/driver.js";

interface Value {
  readonly type: string;
  readonly value?: string | number;
}

interface Stmt {
  readonly sql?: string;
  readonly sql_id?: number;
  readonly args?: readonly Value[];
}

interface StreamRequest {
  readonly type: string;
  readonly stmt: Stmt;
  readonly batch: { readonly steps: readonly { readonly stmt: Stmt }[] };
  readonly sql_id: number;
  readonly sql: string;
}

export function plainFetch(path: string): (request: Request) => Promise<Response> {
  const db = plainDatabase(path);
  db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -32768");
  const prepared = new Map<string, { statement: DriverStatement; cols: object[] }>();
  /** Of the one open transaction. */
  const stored = new Map<number, string>();
  /** Null while no transaction is open. */
  let waiting: (() => void)[] | null = null;

  const prepare = (sql: string) => {
    const statement = db.prepare(sql);
    statement.setReturnArrays!(true);
    prepared.set(sql, {
      statement,
      cols: statement.columns().map(({ name, type }) => ({ name, decltype: type })),
    });
    return prepared.get(sql)!;
  };
  const execute = ({ sql_id, sql = stored.get(sql_id!)!, args = [] }: Stmt): object => {
    const { statement, cols } = prepared.get(sql) ?? prepare(sql);
    const values = args.map(({ value }) => value);
    if (cols.length > 0) {
      const rows = (statement.all(...values) as (string | number)[][]).map((row) => row.map(jsonOf));
      return { cols, rows, affected_row_count: 0, last_insert_rowid: null };
    }
    const { changes, lastInsertRowid } = statement.run(...values);
    return { cols, rows: [], affected_row_count: changes, last_insert_rowid: String(lastInsertRowid) };
  };
  const answer = ({ type, stmt, batch, sql_id, sql }: StreamRequest): object => {
    if (type === "store_sql") stored.set(sql_id, sql);
    if (type === "execute") return { type, result: execute(stmt) };
    if (type !== "batch") return { type };
    const step_results = batch.steps.map((step) => execute(step.stmt));
    return { type, result: { step_results, step_errors: step_results.map(() => null) } };
  };

  return async (request) => {
    const { baton, requests } = (await request.json()) as {
      baton?: string | null;
      requests: StreamRequest[];
    };
    const closes = requests.at(-1)!.type === "close";
    if (!baton && !closes) {
      if (waiting === null) waiting = [];
      else await new Promise<void>((resolve) => waiting!.push(resolve));
    }
    const results = requests.map((one) => ({ type: "ok", response: answer(one) }));
    if (baton && closes) {
      const next = waiting!.shift();
      if (next === undefined) waiting = null;
      else next();
    }
    const body = JSON.stringify({ baton: closes ? null : "open", base_url: null, results });
    return new Response(body, { headers: { "content-type": "application/json" } });
  };
}

function jsonOf(value: string | number): Value {
  return typeof value === "string" ? { type: "text", value } : { type: "integer", value: String(value) };
}
