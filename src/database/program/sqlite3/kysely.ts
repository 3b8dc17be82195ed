// Kysely's dialect for SQLite on lasting connections. MikroORM needs those for its migrator, and savepoints too.
import { headOf } from "../../engine/sql-text.js";
import type { Sqlite3Database, Sqlite3Module } from "./api.js";
import { Pool, query } from "./pool.js";

interface CompiledQuery {
  readonly sql: string;
  readonly parameters: readonly unknown[];
}

/** Makes a dialect for Kysely or MikroORM from Kysely's class `SqliteDialect`. */
export function kyselyDialect<Dialect extends { createDriver(): object }>(
  database: { readonly sqlite3: Sqlite3Module },
  SqliteDialect: new (config: never) => Dialect,
): Dialect {
  const pool = new Pool(database);
  const dialect = new SqliteDialect({} as never);
  const createDriver = dialect.createDriver.bind(dialect);
  // The driver keeps its methods for transactions and savepoints, which only send SQL.
  dialect.createDriver = () =>
    Object.assign(createDriver(), {
      async init(): Promise<void> {},
      acquireConnection: async () => new KyselyConnection(pool.take()),
      releaseConnection: async ({ connection }: KyselyConnection) => pool.giveBack(connection),
      destroy: async () => pool.closeIdle(),
    });
  return dialect;
}

class KyselyConnection {
  readonly connection: Sqlite3Database;

  constructor(connection: Sqlite3Database) {
    this.connection = connection;
  }

  executeQuery(compiled: CompiledQuery): Promise<object> {
    return this.#run(compiled);
  }

  async *streamQuery(compiled: CompiledQuery): AsyncIterable<object> {
    yield await this.#run(compiled);
  }

  async #run({ sql, parameters }: CompiledQuery): Promise<object> {
    const { rows, changes, lastID } = await query(this.connection, sql, parameters);
    if (rows.length > 0 || headOf(sql, 1) === "SELECT") return { rows };
    return { rows, numAffectedRows: BigInt(changes), insertId: BigInt(lastID) };
  }
}
