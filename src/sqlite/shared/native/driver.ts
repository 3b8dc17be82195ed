// What `node:sqlite` and better-sqlite3 have in common, and how each reports an error.
import { messageOf } from "../../../base/thrown.js";
import { StateCorrupt } from "../../../library/for-products/errors.js";

/** A class whose instances are connections: `DatabaseSync` of `node:sqlite`, or what better-sqlite3 exports. */
export type SqliteDriver = new (
  path: string,
  options?: never,
) => { prepare(sql: string): unknown; close(): unknown };

export interface DriverConnection {
  exec(sql: string): void;
  prepare(sql: string): DriverStatement;
  function(name: string, options: object, body: (...values: never[]) => unknown): void;
  loadExtension(path: string): void;
  close(): void;
  /** Only better-sqlite3 has this. It does the opposite of `enableDefensive`. */
  unsafeMode?(isOn: boolean): void;
  /** The versions of `node:sqlite` without it are never defensive. */
  enableDefensive?(isOn: boolean): void;
}

export interface DriverStatement {
  run(...parameters: unknown[]): { readonly changes: number; readonly lastInsertRowid: number };
  get(...parameters: unknown[]): object | undefined;
  all(...parameters: unknown[]): object[];
  iterate(...parameters: unknown[]): Iterable<object>;
  /** `type` is the declared one. better-sqlite3 throws unless the statement is a `reader`. */
  columns(): readonly { readonly name: string; readonly type: string | null }[];
  /** Of later versions of `node:sqlite`. Without it, only the garbage collector frees a statement. */
  close?(): void;
  /** Of `node:sqlite`. */
  setReadBigInts?(isOn: boolean): void;
  /** The same, of better-sqlite3. */
  safeIntegers?(isOn: boolean): void;
  /** Of `node:sqlite`. */
  setReturnArrays?(isOn: boolean): void;
  /** The same, of better-sqlite3. */
  raw?(isOn: boolean): void;
  /** Of better-sqlite3, which refuses to look for rows unless it is true. */
  readonly reader?: boolean;
}

/**
 * For a statement without bigints. On Node.js 26, `run` throws whenever the connection's last rowid is beyond 2^53,
 * even for `RELEASE`, and after the statement has had its effect. This makes it round that rowid, as better-sqlite3
 * and earlier versions do, so all replicas and old logs get the same result.
 */
export function withRoundedRowids(statement: DriverStatement): DriverStatement {
  if (statement.setReadBigInts === undefined) return statement;
  return {
    run(...parameters) {
      statement.setReadBigInts!(true);
      try {
        const { changes, lastInsertRowid } = statement.run(...parameters);
        return { changes: Number(changes), lastInsertRowid: Number(lastInsertRowid) };
      } finally {
        statement.setReadBigInts!(false);
      }
    },
    get: (...parameters) => statement.get(...parameters),
    all: (...parameters) => statement.all(...parameters),
    iterate: (...parameters) => statement.iterate(...parameters),
    columns: () => statement.columns(),
    close: () => statement.close?.(),
  };
}

export function builtInDriverIfAny(): SqliteDriver | undefined {
  const sqlite = process.getBuiltinModule?.("node:sqlite") as
    | { readonly DatabaseSync: SqliteDriver }
    | undefined;
  // That came with 22.16. Earlier versions can lose an error that a function throws.
  return sqlite !== undefined && "backup" in sqlite ? sqlite.DatabaseSync : undefined;
}

/** Throws a `TypeError` if this Node.js has none. */
export function builtInDriver(caller = "sqliteMachine"): SqliteDriver {
  const driver = builtInDriverIfAny();
  if (driver !== undefined) return driver;
  throw new TypeError(
    `${caller} needs the node:sqlite of Node.js 26 or later, and this is ${process.version}: ` +
      `upgrade Node.js, or install better-sqlite3 and pass it: import driver from "better-sqlite3"; ${caller}({ driver, ... })`,
  );
}

export function checkDriver(driver: unknown): void {
  if (driver !== undefined && typeof driver !== "function") {
    throw new TypeError(
      'driver must be a class, not a module or an open database: import driver from "better-sqlite3"',
    );
  }
}

/** Errors that say nothing about the statement, so that other replicas would not have them. */
export type LocalError = "damaged" | "full" | "failing";

/** By SQLite's name and number. */
const LOCAL_ERRORS: readonly (readonly [string, number, LocalError])[] = [
  ["INTERNAL", 2, "failing"],
  ["PERM", 3, "failing"],
  ["BUSY", 5, "failing"],
  ["NOMEM", 7, "failing"],
  ["READONLY", 8, "failing"],
  ["INTERRUPT", 9, "failing"],
  ["IOERR", 10, "failing"],
  ["CORRUPT", 11, "damaged"],
  ["FULL", 13, "full"],
  ["CANTOPEN", 14, "failing"],
  ["PROTOCOL", 15, "failing"],
  ["NOTADB", 26, "damaged"],
];
/** A full-text index reports this on every replica if a program deletes from it what it has not inserted. */
const CORRUPT_VTAB = 267;

/** Null for an error that every replica has, such as a violated constraint. */
export function localErrorOf(error: unknown): LocalError | null {
  const { code, errcode = 0 } = (error ?? {}) as { readonly code?: unknown; readonly errcode?: number };
  if (errcode === CORRUPT_VTAB || code === "SQLITE_CORRUPT_VTAB") return null;
  const given = /^SQLITE_([A-Z]+)/.exec(String(code))?.[1];
  return LOCAL_ERRORS.find(([name, number]) => name === given || number === errcode % 256)?.[2] ?? null;
}

/** The error that stops a replica whose database at `path` has failed. */
export function unusable(path: string, cause: unknown): StateCorrupt {
  const advice = {
    damaged: "start the replica again, which rebuilds it from the log and the other replicas",
    full: "free some space on its disk, and start the replica again",
    failing: "remove the cause, and start the replica again",
  }[localErrorOf(cause) ?? "failing"];
  return new StateCorrupt(`cannot use ${path} (${messageOf(cause)}): ${advice}`, { cause });
}
