// `database.sqlite3`: the package `sqlite3`, in which each `Database` is a lasting connection to one replica.
import { EventEmitter } from "node:events";
import { queueMicrotask } from "../../../runtime/timers.js";
import { orThrow, refused } from "../../../sql/queries/sql-error.js";
import { Code, sqliteError } from "../../engine/codes.js";
import type { StreamValues } from "../../engine/stream-values.js";
import { FileNames } from "../file-names.js";
import type { Sqlite3Database, Sqlite3Module } from "./api.js";
import { type Callback, Calls, type Sqlite3Connection, takeCallback } from "./calls.js";
import { Statement } from "./statement.js";

const MODES = {
  OPEN_READONLY: 0x1,
  OPEN_READWRITE: 0x2,
  OPEN_CREATE: 0x4,
  OPEN_URI: 0x40,
  OPEN_FULLMUTEX: 0x10000,
  OPEN_SHAREDCACHE: 0x20000,
  OPEN_PRIVATECACHE: 0x40000,
};
const MISSING_EVENTS: readonly unknown[] = ["trace", "profile", "change"];

interface ConnectionSource {
  connect(pragmas: StreamValues["pragmas"]): Sqlite3Connection;
  /** As in `KeepAlive`. A client has no thread that would keep its process alive. */
  holdForConnection?(): () => void;
}

export function sqlite3Of(source: ConnectionSource, fileNames = new FileNames()): Sqlite3Module {
  const sqlite3: Sqlite3Module = {
    ...Code,
    ...MODES,
    Database: class extends Database {
      constructor(filename: string, ...rest: unknown[]) {
        super(source, fileNames, filename, rest);
      }
    },
    verbose: () => sqlite3,
  };
  return sqlite3;
}

/** A test would take the real data for its own, and Sequelize would run all transactions on one connection. */
function refusalOfPrivate(filename: string): string | null {
  return filename === ":memory:" || filename === ""
    ? `"${filename}" would be a private database, but this is the replicated one: give any other file name, such as "synod" (in Sequelize, as storage)`
    : null;
}

class Database extends EventEmitter implements Sqlite3Database {
  readonly #calls: Calls;
  readonly #release: (() => void) | undefined;
  readonly filename: string;
  open = false;

  constructor(source: ConnectionSource, fileNames: FileNames, filename: string, rest: unknown[]) {
    super();
    const callback = takeCallback(rest);
    const [mode] = rest;
    const isReadOnly = typeof mode === "number" && (mode & MODES.OPEN_READONLY) !== 0;
    this.filename = filename;
    this.#calls = new Calls(source.connect({ foreign_keys: 0, ...(isReadOnly && { query_only: 1 }) }));
    const refusal = refusalOfPrivate(filename) ?? fileNames.admit(filename);
    if (refusal !== null) this.#calls.refusal = sqliteError(Code.CANTOPEN, refusal);
    else this.#release = source.holdForConnection?.();
    this.on("newListener", (event) => {
      if (MISSING_EVENTS.includes(event))
        throw new TypeError(`database.sqlite3 has no event ${event}: use database.watch or slowStatementMs`);
    });
    this.#calls.add(this, callback, () => this.#become("open"));
  }

  get inTransaction(): boolean {
    return !this.#calls.connection.state.isAutocommit;
  }

  get hasForeignKeys(): boolean {
    return this.#calls.connection.state.values.pragmas.foreign_keys !== 0;
  }

  prepare(sql: string, ...given: unknown[]): Statement {
    return this.#statementOf(sql).compile(given);
  }

  run(sql: string, ...given: unknown[]): this {
    this.#statementOf(sql).run(...given);
    return this;
  }

  get(sql: string, ...given: unknown[]): this {
    this.#statementOf(sql).get(...given);
    return this;
  }

  all(sql: string, ...given: unknown[]): this {
    this.#statementOf(sql).all(...given);
    return this;
  }

  each(sql: string, ...given: unknown[]): this {
    this.#statementOf(sql).each(...given);
    return this;
  }

  map(sql: string, ...given: unknown[]): this {
    this.#statementOf(sql).map(...given);
    return this;
  }

  exec(script: string, callback?: Callback): this {
    if (typeof script !== "string") throw new TypeError("the SQL must be a string");
    this.#calls.add(this, callback, async (connection) => {
      orThrow(await connection.script(script));
      return [];
    });
    return this;
  }

  /** Calls always run in their order. */
  serialize(work?: () => void): this {
    work?.call(this);
    return this;
  }

  parallelize(work?: () => void): this {
    return this.serialize(work);
  }

  wait(callback?: Callback): this {
    void this.#calls.untilEmpty().then(() => this.#calls.add(this, callback, () => []));
    return this;
  }

  configure(option: string, value: number): this {
    if (option !== "busyTimeout") throw new TypeError(`database.sqlite3 cannot configure ${option}`);
    if (typeof value === "number" && !Number.isNaN(value)) this.#calls.connection.setPatience(value);
    return this;
  }

  interrupt(): this {
    this.#calls.connection.interrupt();
    return this;
  }

  loadExtension(_path: string, callback?: Callback): this {
    this.#calls.add(this, callback, () => Promise.reject(refused("this SQLite cannot load extensions")));
    return this;
  }

  backup(): never {
    throw new TypeError(
      "database.sqlite3 cannot make backups: use database.snapshot() or the backups option",
    );
  }

  close(callback?: Callback): this {
    const calls = this.#calls;
    const close = (): [] => {
      calls.refusal = sqliteError(Code.MISUSE, "Database is closed");
      calls.connection.close();
      this.#release?.();
      return this.#become("close");
    };
    void calls.untilEmpty().then(() => calls.add(this, callback, close));
    return this;
  }

  #become(event: "open" | "close"): [] {
    this.open = event === "open";
    queueMicrotask(() => this.emit(event));
    return [];
  }

  #statementOf(sql: string): Statement {
    return new Statement(this, this.#calls, sql);
  }
}
