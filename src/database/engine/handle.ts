// A bare connection of SQLite, with none of the rules for clients. Its methods throw `SqlError`.
import { isNoSpace } from "../../base/no-space.js";
import { isError, messageOf } from "../../base/thrown.js";
import { busy, SqlError } from "../../sql/queries/sql-error.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { Unreadable } from "../blocks/blocks.js";
import { Code, sqliteError } from "./codes.js";
import { COUNTERS, type Engine, type Hooks } from "./engine.js";
import { Prepared } from "./prepared.js";
import { isBlank } from "./sql-text.js";
import { withVectorAdvice } from "./vector-functions.js";
import type { VfsFile } from "./vfs.js";
import type { CApi, Pointer } from "./wasm.js";

/** READWRITE, CREATE and EXRESCODE. */
const OPEN_FLAGS = 0x2000006;
/** UTF8 and INNOCUOUS. */
const FUNCTION_FLAGS = 0x200001;
const DETERMINISTIC = 0x800;
/** Of `sqlite3_db_config`. */
const SWITCHES = { foreignKeys: [1002], defensive: [1010], doubleQuotes: [1013, 1014] } as const;
const CACHE_KIB = 8192;

export class Handle {
  readonly engine: Engine;
  readonly api: CApi;
  readonly db: Pointer;
  /** A file or the memory has failed, so a rollback may have failed too. */
  isBroken = false;

  constructor(engine: Engine, file: VfsFile) {
    this.engine = engine;
    this.api = engine.instance.api;
    engine.vfs.nextDatabase = file;
    const code = this.api.sqlite3_open_v2(engine.name("synod"), engine.out, OPEN_FLAGS, 0);
    this.db = engine.instance.wordAt(engine.out);
    try {
      this.check(code);
      this.#addFunction("regexp", 2, FUNCTION_FLAGS | DETERMINISTIC);
      this.#addFunction("uuid", 0, FUNCTION_FLAGS);
      this.check(engine.vectors.addTo(this.db, FUNCTION_FLAGS | DETERMINISTIC));
      // This build's defaults are those for browsers. On a file with other pages, VACUUM would convert them.
      if (file.size === 0) this.rows("PRAGMA page_size = 4096");
      this.rows("PRAGMA temp_store = FILE");
      this.rows(`PRAGMA cache_size = -${CACHE_KIB}`);
    } catch (error) {
      if (error instanceof SqlError) this.close();
      throw error;
    }
  }

  #addFunction(name: "regexp" | "uuid", parameters: number, flags: number): void {
    const { api, db, engine } = this;
    this.check(
      api.sqlite3_create_function(db, engine.name(name), parameters, flags, 0, engine.callbacks[name], 0, 0),
    );
  }

  get isAutocommit(): boolean {
    return this.api.sqlite3_get_autocommit(this.db) !== 0;
  }

  /** How many rows the last insert, update or delete has changed. */
  get changes(): number {
    return this.api.sqlite3_changes(this.db);
  }

  /** SQLite opens the database of temporary objects when a statement first names it. */
  get hasOpenedTemp(): boolean {
    return this.api.sqlite3_db_readonly(this.db, this.engine.name("temp")) >= 0;
  }

  /** `mustStop` is asked after every so many `instructions`. */
  setHooks(hooks: Hooks, instructions: number): void {
    const { api, db, engine } = this;
    const { authorize, mustStop, counter } = engine.callbacks;
    engine.hooks.set(db, hooks);
    api.sqlite3_set_authorizer(db, authorize, db);
    api.sqlite3_progress_handler(db, instructions, mustStop, db);
    for (const [index, name] of COUNTERS.entries())
      this.check(api.sqlite3_create_function(db, engine.name(name), 0, FUNCTION_FLAGS, index, counter, 0, 0));
  }

  turn(name: keyof typeof SWITCHES, isOn: boolean): void {
    for (const option of SWITCHES[name])
      this.check(this.api.sqlite3__wasm_db_config_ip(this.db, option, Number(isOn), 0));
  }

  /** `sql` must be one statement. */
  prepare(sql: string): Prepared {
    const { instance, out } = this.engine;
    // SQLite would silently take it for the end, which may cut off a WHERE.
    if (sql.includes("\0")) throw sqliteError(Code.ERROR, "unrecognized token: NUL");
    const text = instance.store(sql);
    const code = this.api.sqlite3_prepare_v3(this.db, text, -1, 0, out, out + 4);
    const pointer = instance.wordAt(out);
    const hasMore = code === Code.OK && !isBlank(instance.textAt(instance.wordAt(out + 4))!);
    this.api.free(text);
    const error = this.errorOf(code) ?? (hasMore ? severalStatements() : null);
    if (error === null && pointer !== 0) return new Prepared(this, pointer);
    this.api.sqlite3_finalize(pointer);
    throw error ?? new SqlError("SQL_NO_STATEMENT", "the SQL has no statement");
  }

  rows(sql: string, ...values: StoredValue[]): StoredValue[][] {
    const statement = this.prepare(sql);
    try {
      statement.bind(values);
      const rows: StoredValue[][] = [];
      while (statement.step()) rows.push(statement.row());
      return rows;
    } finally {
      statement.finalize();
    }
  }

  /** Call this with the result of every call that may use a file. */
  check(code: number): void {
    const error = this.errorOf(code);
    if (error !== null) throw error;
  }

  errorOf(code: number): SqlError | null {
    const failure = this.engine.vfs.takeFailure();
    this.isBroken ||= failure !== null || code === Code.NOMEM;
    if (failure !== null) return errorOfFile(failure.thrown);
    if (code === Code.OK || code === Code.ROW || code === Code.DONE) return null;
    return sqliteError(
      code,
      withVectorAdvice(this.engine.instance.textAt(this.api.sqlite3_errmsg(this.db))!),
    );
  }

  /** Rolls back an open transaction. Finalize all statements first. */
  close(): void {
    this.api.sqlite3_close_v2(this.db);
    this.engine.hooks.delete(this.db);
    // That rollback may fail without harm, and the next connection must not be blamed for it.
    this.engine.vfs.takeFailure();
  }
}

function severalStatements(): SqlError {
  return new SqlError(
    "SQL_MANY_STATEMENTS",
    "the SQL has several statements: send them as a batch, or with executeMultiple",
  );
}

/** For work that uses files outside a call of SQLite. It throws their errors as an `SqlError`. */
export function usingFiles<T>(work: () => T): T {
  try {
    return work();
  } catch (thrown) {
    throw errorOfFile(thrown);
  }
}

/** Throws again what is not an error of a file. */
export function errorOfFile(thrown: unknown): SqlError {
  const message = messageOf(thrown);
  if (isNoSpace(thrown))
    return sqliteError(
      Code.FULL,
      `the disk has no room for this transaction: free some space, or use smaller transactions (${message})`,
    );
  if (thrown instanceof Unreadable)
    return thrown.reason === "evicted" ? sqliteError(Code.FULL, message) : busy(message);
  if (isError(thrown) && "code" in thrown) return sqliteError(Code.IOERR, message);
  throw thrown;
}
