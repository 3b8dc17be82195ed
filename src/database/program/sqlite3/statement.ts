// The class `Statement` of the package `sqlite3`. It keeps only SQL and arguments, since the engine has a cache.
import { EventEmitter } from "node:events";
import { NO_ARGUMENTS } from "../../../sql/queries/arguments.js";
import { orThrow, SqlError } from "../../../sql/queries/sql-error.js";
import { Code, sqliteError } from "../../engine/codes.js";
import { statementsOf } from "../../engine/sql-text.js";
import { kindOf } from "../../engine/statement-kind.js";
import type { Sqlite3Database, Sqlite3Statement } from "./api.js";
import { type Callback, type Calls, takeCallback, type Work } from "./calls.js";
import { argumentsOf, mapOf, type Row, rowsOf } from "./values.js";

export class Statement extends EventEmitter implements Sqlite3Statement {
  readonly #database: Sqlite3Database;
  readonly #calls: Calls;
  /** The package ignores what follows the first statement, and Sequelize's `truncate` counts on that. */
  readonly #first: string;
  #arguments = NO_ARGUMENTS;
  /** The rows that `get` has not given yet. */
  #cursor: Iterator<Row> | null = null;
  #isPrepared = false;
  #isFinalized = false;
  readonly sql: string;
  lastID = 0;
  changes = 0;

  constructor(database: Sqlite3Database, calls: Calls, sql: string) {
    super();
    if (typeof sql !== "string") throw new TypeError("the SQL must be a string");
    const [first = sql] = sql.includes(";") ? statementsOf(sql) : [];
    this.#database = database;
    this.#calls = calls;
    this.#first = first;
    this.sql = sql;
  }

  /** For `Database.prepare`. */
  compile(given: unknown[]): this {
    this.#isPrepared = true;
    return this.#call(given, async (connection) => {
      const outcome = await connection.check(this.#first);
      // Few programs listen for errors here. A fault of the cluster is reported when the statement runs.
      if (outcome instanceof SqlError && outcome.code === "SQLITE_ERROR") throw outcome;
      return [];
    });
  }

  bind(...given: unknown[]): this {
    return this.#call(given, () => []);
  }

  run(...given: unknown[]): this {
    return this.#call(given, () => this.#execute("none"));
  }

  get(...given: unknown[]): this {
    return this.#call(given, async () => {
      this.#cursor ??= (await this.#execute(this.#isPrepared ? "all" : "first")).values();
      const { done, value } = this.#cursor.next();
      return done ? [] : [value];
    });
  }

  all(...given: unknown[]): this {
    return this.#call(given, async () => [await this.#execute("all")]);
  }

  map(...given: unknown[]): this {
    return this.#call(given, async () => [mapOf(await this.#execute("all"))]);
  }

  each(...given: unknown[]): this {
    const onEnd = typeof given.at(-2) === "function" ? takeCallback(given) : undefined;
    const onRow = takeCallback(given);
    if (onRow === undefined) return this.all(...given);
    return this.all(...given, (error: Error | null, rows: Row[] = []) => {
      if (error !== null) Reflect.apply(onRow, this, [error]);
      for (const row of rows) Reflect.apply(onRow, this, [null, row]);
      if (onEnd !== undefined) Reflect.apply(onEnd, this, [error, rows.length]);
    });
  }

  reset(callback?: Callback): this {
    this.#calls.add(this, callback, () => {
      this.#cursor = null;
      return [];
    });
    return this;
  }

  finalize(callback?: Callback): Sqlite3Database {
    this.#isFinalized = true;
    this.reset(callback);
    return this.#database;
  }

  #call(given: unknown[], work: Work): this {
    const callback = takeCallback(given);
    const bound = argumentsOf(given);
    const isFinalized = this.#isFinalized;
    const bindAndWork: Work = (connection) => {
      if (isFinalized) throw sqliteError(Code.MISUSE, "Statement is already finalized");
      if (bound !== null) {
        this.#arguments = bound;
        this.#cursor = null;
      }
      return work(connection);
    };
    this.#calls.add(this, callback, bindAndWork, ["read", "pragma"].includes(kindOf(this.#first)));
    return this;
  }

  async #execute(rows: "none" | "first" | "all"): Promise<Row[]> {
    const { connection } = this.#calls;
    this.#cursor = null;
    const query = {
      ...this.#arguments,
      sql: this.#first,
      wantsRows: rows !== "none",
      stopsAtFirstRow: rows === "first",
      hasOptionalArguments: true,
    };
    const result = orThrow(await this.#calls.execute(query));
    const { rowid, changes } = connection.state.values;
    this.lastID = Number(rowid);
    this.changes = Number(changes);
    return rowsOf(result);
  }
}
