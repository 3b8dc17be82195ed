// `connectSync` and `database.betterSqlite3`: the class `Database` of that package, on a synchronous session.
import { MAX_TIMER_MS } from "../../../base/timer-limit.js";
import { IN_MEMORY } from "../../border/setup.js";
import type { UserFunction } from "../../engine/user-functions.js";
import type { FileNames } from "../file-names.js";
import type { SyncAccess } from "../sync/node-sync.js";
import { SyncSession } from "../sync/sync-session.js";
import type { BetterSqlite3Module, SyncDatabase } from "./api.js";
import { aggregateOf, scalarOf } from "./functions.js";
import { Link, SqliteError } from "./link.js";
import { type RowForm, RowTaker } from "./rows.js";
import { Statement } from "./statement.js";
import { transactionOf } from "./transaction.js";
import { booleanOption, checkText, functionOption, optionsOf, switchOf } from "./values.js";

const DEFAULT_TIMEOUT_MS = 5000;
/** `Database` has no private members, because programs call its methods on a `Proxy`, which would lack them. */
const LINK = Symbol("link");

export function betterSqlite3Of(access: () => SyncAccess, fileNames: FileNames): BetterSqlite3Module {
  // Like the package, it can be called with or without `new`, and be extended.
  function BetterSqlite3(filename?: unknown, options?: unknown): Database {
    const opened = access();
    if (ArrayBuffer.isView(filename))
      throw new TypeError(
        "a replicated database cannot be opened from a buffer: write it to a file, and pass the path in the restore option",
      );
    // A test would take the real data for its own.
    if ((filename === IN_MEMORY || filename === "") && opened.dataDir !== IN_MEMORY)
      throw new SqliteError(
        `"${filename}" would be a private database, but this is the replicated one: give any other file name, such as "synod"`,
        "SQLITE_CANTOPEN",
      );
    const refusal = fileNames.admit(filename);
    if (refusal !== null) throw new SqliteError(refusal, "SQLITE_CANTOPEN");
    return Reflect.construct(Database, [opened, options], new.target ?? Database);
  }
  BetterSqlite3.prototype = Database.prototype;
  return Object.assign(BetterSqlite3, { SqliteError }) as unknown as BetterSqlite3Module;
}

export class Database implements SyncDatabase {
  declare readonly [LINK]: Link;
  readonly name: string;
  readonly readonly: boolean;
  readonly memory: boolean;

  constructor({ context, callbacks, sleeper, dataDir }: SyncAccess, given: unknown) {
    const options = optionsOf(given ?? {});
    if ("readOnly" in options) throw new TypeError('Misspelled option "readOnly" should be "readonly"');
    const verbose = functionOption(options, "verbose");
    this.name = dataDir;
    this.readonly = booleanOption(options, "readonly");
    this.memory = dataDir === IN_MEMORY;
    const session = new SyncSession(context, callbacks, {
      isReadOnly: this.readonly,
      timeoutMs: timeoutOf(options.timeout),
    });
    const link = new Link(sleeper, session, verbose?.bind(this) ?? null, context.program.holdForConnection());
    Object.defineProperty(this, LINK, { value: link });
  }

  get open(): boolean {
    return this[LINK].isOpen;
  }

  get inTransaction(): boolean {
    return this[LINK].session.isInTransaction;
  }

  prepare<Prepared>(sql: string): Prepared {
    checkText(sql);
    return new Statement(this, this[LINK], sql) as Prepared;
  }

  exec(sql: string): this {
    const link = this[LINK];
    checkText(sql);
    link.checkMayWrite();
    link.run(link.session.script(sql, (statement) => link.verbose?.(statement.trimStart())));
    return this;
  }

  pragma(sql: string, options?: unknown): unknown {
    checkText(sql);
    const isSimple = booleanOption(optionsOf(options ?? {}), "simple");
    this[LINK].checkMayWrite();
    const rows = rowsOf(this[LINK], `PRAGMA ${sql}`, isSimple ? "pluck" : "object");
    return isSimple ? rows[0] : rows;
  }

  /** Its parameters need no values. */
  explain(sql: string): unknown[] {
    checkText(sql);
    return rowsOf(this[LINK], `EXPLAIN ${sql}`, "object");
  }

  transaction<Wrapped>(work: unknown): Wrapped {
    return transactionOf(this, this[LINK], work) as Wrapped;
  }

  function(name: string, second: unknown, third?: unknown): this {
    const [options, call] = typeof second === "function" ? [{}, second] : [second, third];
    define(this[LINK], scalarOf(name, options, call, this[LINK].hasSafeIntegers));
    return this;
  }

  aggregate(name: string, options: unknown): this {
    define(this[LINK], aggregateOf(name, options, this[LINK].hasSafeIntegers));
    return this;
  }

  defaultSafeIntegers(isOn?: boolean): this {
    this[LINK].hasSafeIntegers = switchOf(isOn);
    return this;
  }

  unsafeMode(isOn?: boolean): this {
    this[LINK].isUnsafe = switchOf(isOn);
    return this;
  }

  close(): this {
    this[LINK].close();
    return this;
  }

  loadExtension(): never {
    throw new TypeError(
      "this SQLite cannot load extensions: FTS5, R-trees, JSON and vectors are built in, and function() adds your own functions",
    );
  }

  table(): never {
    throw new TypeError(
      "user-defined virtual tables are not supported: pass the rows to json_each(?), or put them into a temporary table",
    );
  }

  serialize(): never {
    throw new TypeError(
      "a replicated database cannot be serialized: save database.snapshot(), and convert it to an SQLite file with extractDatabase",
    );
  }

  backup(): never {
    throw new TypeError("a connection cannot make backups: use database.snapshot() or the backups option");
  }
}

function rowsOf(link: Link, sql: string, shape: RowForm["shape"]): unknown[] {
  const taker = new RowTaker([], { shape, hasSafeIntegers: link.hasSafeIntegers }, Number.POSITIVE_INFINITY);
  link.log(sql);
  link.run(link.session.execute({ sql, kind: "pragma" }, taker));
  return taker.rows;
}

function define(link: Link, defined: UserFunction): void {
  link.checkNoIterator();
  link.run(link.session.define(defined));
}

function timeoutOf(timeout: unknown = DEFAULT_TIMEOUT_MS): number {
  if (typeof timeout !== "number" || !Number.isInteger(timeout) || timeout < 0)
    throw new TypeError('Expected the "timeout" option to be a positive integer');
  if (timeout > MAX_TIMER_MS) throw new RangeError(`Option "timeout" cannot be greater than ${MAX_TIMER_MS}`);
  return timeout;
}
