// TypeORM 1 has no driver for `sqlite3`, so we stand in for Expo's SQLite, whose API is asynchronous too. TypeORM also
// runs all transactions of SQLite on one connection, where concurrent ones would mix.
// Here each query runner has its own.

import { firstTokens, headOf } from "../../engine/sql-text.js";
import type { Sqlite3Database, Sqlite3Module } from "./api.js";
import { Pool, query } from "./pool.js";

/** What we use of TypeORM's. */
interface QueryRunner {
  readonly isTransactionActive: boolean;
  beforeMigration(): Promise<void>;
  connect(): Promise<object>;
  query(sql: string, values?: unknown[], isStructured?: boolean): Promise<unknown>;
  release(): Promise<void>;
}

/** By the empty list of rows that an insert has given. */
const insertedIds = new WeakMap<object, number>();

interface Driver {
  queryRunner: QueryRunner | undefined;
  createQueryRunner(): QueryRunner;
}

/**
 * Makes a data source of TypeORM from its class `DataSource` and its options, without `type` and `database`. Each
 * transaction has a connection of its own.
 */
export function typeormSource<Options, Source extends { readonly driver: object }>(
  database: { readonly sqlite3: Sqlite3Module },
  DataSource: new (options: Options) => Source,
  options: Omit<NoInfer<Options>, "type" | "database" | "driver">,
): Source {
  const pool = new Pool(database);
  // TypeORM uses this connection only to turn foreign keys on, which the pool does for all.
  const openDatabaseAsync = async (): Promise<object> => ({
    runAsync() {},
    closeAsync: () => pool.closeIdle(),
  });
  const source = new DataSource({
    ...options,
    type: "expo",
    database: "synod",
    driver: { openDatabaseAsync },
  } as Options);
  const driver = source.driver as Driver;
  const create = driver.createQueryRunner.bind(driver);
  driver.createQueryRunner = () => {
    driver.queryRunner = undefined;
    return withOwnConnection(withInsertedIds(create()), pool);
  };
  return source;
}

/** TypeORM's runner for Expo gives the id only if the SQL begins with exactly `INSERT INTO`. */
function withInsertedIds(runner: QueryRunner): QueryRunner {
  const run = runner.query.bind(runner);
  runner.query = async (sql, values, isStructured) => {
    const result = (await run(sql, values, true)) as { raw: unknown; records: object };
    result.raw = insertedIds.get(result.records) ?? result.raw;
    return isStructured ? result : result.raw;
  };
  return runner;
}

function isInsertWithoutRows(sql: string): boolean {
  if (!["INSERT", "REPLACE", "WITH"].includes(headOf(sql, 1))) return false;
  const words = firstTokens(sql, Number.POSITIVE_INFINITY).map((word) => word.toUpperCase());
  return words.includes("INTO") && !words.includes("RETURNING");
}

function withOwnConnection(runner: QueryRunner, pool: Pool): QueryRunner {
  const release = runner.release.bind(runner);
  let connection: Sqlite3Database | null = null;
  runner.connect = async () => {
    connection ??= pool.take();
    return expoConnectionOf(connection);
  };
  const beforeMigration = runner.beforeMigration.bind(runner);
  let hasMigrated = false;
  runner.beforeMigration = () => {
    hasMigrated = true;
    return beforeMigration();
  };
  runner.release = async () => {
    await release();
    const used = connection;
    // A runner for SQLite can go on after its release. If it does not, its transaction ends when it has been idle.
    if (used === null || runner.isTransactionActive) return;
    connection = null;
    await new Promise<void>((resolve) => used.wait(resolve));
    if (!used.inTransaction && used.hasForeignKeys) return pool.giveBack(used);
    used.close();
    // A migration that fails leaves foreign keys off, and has an error of its own.
    if (hasMigrated) return;
    throw new Error(
      "an open transaction or PRAGMA foreign_keys = OFF would affect other callers, so it was undone: use transaction(), or begin and end it on one query runner",
    );
  };
  return runner;
}

function expoConnectionOf(connection: Sqlite3Database): object {
  return {
    prepareAsync: (sql: string) => ({
      async executeAsync(values?: unknown[]): Promise<object> {
        const { rows, changes, lastID } = await query(connection, sql, values);
        if (isInsertWithoutRows(sql)) insertedIds.set(rows, lastID);
        return { changes, lastInsertRowId: lastID, getAllAsync: () => rows };
      },
      finalizeAsync() {},
    }),
  };
}
