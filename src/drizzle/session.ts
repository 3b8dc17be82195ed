// Drizzle's driver for the database of the running command or query.
import type {
  ExtractTablesWithRelations,
  Query,
  RelationalSchemaConfig,
  SQL,
  TablesRelationalConfig,
} from "drizzle-orm";
import type { BaseSQLiteDatabase, SelectedFieldsOrdered, SQLiteExecuteMethod } from "drizzle-orm/sqlite-core";
import { messageOf } from "../base/thrown.js";
import { checkSynchronous, isPromise } from "../library/for-products/machines.js";
import type { RunResult, SqlStatement, SqlValue } from "../sqlite/named-commands/sql-database.js";
import { type Call, runningCall, stopReplica } from "./call.js";
import type { Dialect } from "./dialect.js";
import {
  createTableRelationsHelpers,
  extractTablesRelationalConfig,
  fillPlaceholders,
  type Joins,
  mapResultRow,
  SQLiteDatabase,
  SQLitePreparedQuery,
  SQLiteSession,
  SQLiteTransaction,
} from "./internals.js";
import type { Tables } from "./tables.js";

/** Drizzle's synchronous database: end each statement with `.run()`, `.get()`, `.all()` or `.sync()`. */
export type DrizzleDatabase<Schema extends Record<string, unknown> = Record<string, never>> =
  BaseSQLiteDatabase<"sync", RunResult, Schema, ExtractTablesWithRelations<Schema>>;

type AnySchema = Record<string, unknown>;
type Placeholders = Record<string, unknown>;
type MapRows = (rows: unknown[][]) => unknown;

/** Drizzle's builders run when they are awaited, so they look like promises. */
export function finished<T>(name: string, result: T): T {
  if (result instanceof Promise || !isPromise(result)) return result;
  throw new TypeError(
    `${name} returned a statement that has not run: end it with .run(), .get(), .all() or .sync()`,
  );
}

export const NO_AWAIT =
  "remove async and await, and end each statement with .run(), .get(), .all() or .sync()";

export function databaseOf<Schema extends AnySchema>(
  schema: Schema,
  dialect: Dialect,
): DrizzleDatabase<Schema> {
  const { tables, tableNamesMap } = extractTablesRelationalConfig(schema, createTableRelationsHelpers);
  const relations = { fullSchema: schema, schema: tables, tableNamesMap };
  const db = new SQLiteDatabase("sync", dialect, new Session(dialect, relations), relations);
  return db as unknown as DrizzleDatabase<Schema>;
}

class Session extends SQLiteSession<"sync", RunResult, AnySchema, TablesRelationalConfig> {
  readonly #dialect: Dialect;
  /** Savepoints are counted by the database, so one serves every depth. */
  readonly #transaction: Transaction;

  constructor(dialect: Dialect, relations: RelationalSchemaConfig<TablesRelationalConfig>) {
    super(dialect);
    this.#dialect = dialect;
    this.#transaction = new Transaction("sync", dialect, this, relations);
  }

  prepareQuery(
    query: Query,
    fields: SelectedFieldsOrdered | undefined,
    method: SQLiteExecuteMethod,
    _hasArrays: boolean,
    mapRows?: MapRows,
  ): Statement {
    return new Statement(this.#dialect, query, fields, method, mapRows);
  }

  /** Drizzle's own hides SQLite's message in a `cause`, where the other methods do not. */
  override run(source: SQL): RunResult {
    return this.prepareQuery(this.#dialect.sqlToQuery(source), undefined, "run", false).run();
  }

  transaction<T>(run: (tx: Transaction) => T): T {
    return this.#transaction.transaction(run);
  }
}

class Transaction extends SQLiteTransaction<"sync", RunResult, AnySchema, TablesRelationalConfig> {
  override transaction<T>(run: (tx: Transaction) => T): T {
    checkSynchronous("the callback of transaction", run, NO_AWAIT);
    return runningCall().db.transaction(() => finished("the callback of transaction", run(this)));
  }
}

class Statement extends SQLitePreparedQuery<{
  type: "sync";
  run: RunResult;
  all: unknown;
  get: unknown;
  values: unknown[][];
  execute: unknown;
}> {
  /** Drizzle sets this. */
  declare readonly joinsNotNullableMap: Joins;
  readonly #dialect: Dialect;
  readonly #fields: SelectedFieldsOrdered | undefined;
  readonly #mapRows: MapRows | undefined;
  #kept: { readonly tables: Tables; readonly query: Query } | null = null;

  constructor(
    dialect: Dialect,
    query: Query,
    fields: SelectedFieldsOrdered | undefined,
    method: SQLiteExecuteMethod,
    mapRows: MapRows | undefined,
  ) {
    super("sync", method, query);
    this.#dialect = dialect;
    this.#fields = fields;
    this.#mapRows = mapRows;
  }

  run(given?: Placeholders): RunResult {
    return this.#execute("run", false, given) as RunResult;
  }

  values(given?: Placeholders): unknown[][] {
    return this.#execute("all", true, given) as unknown[][];
  }

  all(given?: Placeholders): unknown {
    if (this.#mapRows !== undefined) return this.#mapRows(this.values(given));
    if (this.#fields === undefined) return this.#execute("all", false, given);
    return this.#objectsOf(this.values(given));
  }

  get(given?: Placeholders): unknown {
    if (this.#mapRows === undefined && this.#fields === undefined) return this.#execute("get", false, given);
    const row = this.#execute("get", true, given) as unknown[] | undefined;
    if (row === undefined) return undefined;
    return this.#mapRows === undefined ? this.#objectsOf([row])[0] : this.#mapRows([row]);
  }

  #objectsOf(rows: unknown[][]): unknown[] {
    const fields = this.#dialect.present(this.#fields!);
    return rows.map((row) => mapResultRow(fields, row, this.joinsNotNullableMap));
  }

  #execute(method: keyof SqlStatement, arrays: boolean, given: Placeholders = {}): unknown {
    const call = runningCall();
    const { sql, params } = this.#queryFor(call);
    const values = fillPlaceholders(params, given) as SqlValue[];
    try {
      return call.db.prepare(sql, { arrays, buffers: true })[method](...values);
    } catch (error) {
      if (call.command !== null) stopIfMissing(messageOf(error), call);
      throw error;
    }
  }

  #queryFor({ tables }: Call): Query {
    if (this.#kept?.tables === tables) return this.#kept.query;
    const query = this.#dialect.write(this.query);
    this.#kept = query.isReusable ? { tables, query } : null;
    return query;
  }
}

/** An older program does not name what only this one's migrations make, and so may execute the same command. */
function stopIfMissing(message: string, call: Call): void {
  const { tables, newest, isBehind } = call;
  const [, path] =
    /(?:no such (?:table|column):|has no column named) (.*?)(?: - should .*)?$/.exec(message) ?? [];
  if (path === undefined) return;
  const name = path.replaceAll('"', "").split(".").at(-1)!.toLowerCase();
  const isMissing = [...newest].some(([table, columns]) =>
    table === name ? !tables.has(table) : columns.has(name) && tables.get(table)?.has(name) !== true,
  );
  if (!isMissing) return;
  const { version } = call.command!;
  stopReplica(
    isBehind
      ? `the command ${call.name} at version ${version} uses ${name}, which a later migration makes. If the release before has that command, ` +
          `let it do what it did while \`version\` in its third parameter is ${version}; if it is new, begin it with: if (version <= ${version}) throw new Error("too early")`
      : `a command uses ${name}, which the cluster's tables lack, because a migration was changed after it had run: put it back, and generate a new one`,
  );
}
