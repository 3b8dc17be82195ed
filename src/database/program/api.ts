// The options of `openDatabase`, and what it returns. Types here name nothing of Node.js, whose types a program may
// lack.

/// <reference lib="esnext.disposable" preserve="true" />

import type { EmbeddedReplica, ReplicaEvents, ReplicaOptions } from "../../library/for-products/replicas.js";
import type { DatabaseListener, ListenOptions } from "../../sql/api/listen-options.js";
import type { DatabaseFetch } from "../../sql/hrana/fetch-type.js";
import type { BetterSqlite3Module, SyncDatabase, SyncOptions } from "./better-sqlite3/api.js";
import type { Sqlite3Module } from "./sqlite3/api.js";
import type { DatabaseWatchOptions } from "./watch-options.js";

/**
 * Those of `createReplica`, without `machine`. Without `id`, `members`, `join` and `discover`, the database has one
 * replica, and opens no port. `restore` also takes any SQLite file, and the backups of `synod/sqlite`.
 */
export interface DatabaseOptions extends Omit<ReplicaOptions<never>, "machine" | "storage"> {
  /**
   * A directory for this replica alone. Created if it does not exist. With `":memory:"`, each call gives a new database
   * without files, for tests.
   */
  readonly dataDir: string;
  /**
   * The only file name that `sqlite3` and `betterSqlite3` may open, compared as a resolved path. No such file is made.
   * Without it, every name means this database, and a second name raises a process warning.
   */
  readonly fileName?: string | undefined;
  /** Milliseconds that a writer waits for the others, before it fails with `SQLITE_BUSY`. Default: 15,000. */
  readonly busyTimeoutMs?: number | undefined;
  /** Milliseconds without a statement after which a transaction that may write is rolled back. Default: 5,000. */
  readonly idleTransactionMs?: number | undefined;
  /** Milliseconds after which a statement fails with `SQLITE_INTERRUPT`, except in `exclusively`. Default: 30,000. */
  readonly statementTimeoutMs?: number | undefined;
  /**
   * Lets reads of this process miss what other replicas have committed in the last so many milliseconds, and so need no
   * round trip; see `catchUp`. Not for the port, transactions that may write, or `exclusively`. Default: 0.
   */
  readonly maxAgeMs?: number | undefined;
  /** A statement that runs for so many milliseconds is reported to `logger`, without its values. Default: 1,000. */
  readonly slowStatementMs?: number | undefined;
  /**
   * Takes a word in double quotes for a text if no column has that name, as the package `sqlite3` does. A misspelled
   * column is then no error, so set it only for SQL that you cannot change. Default: false.
   */
  readonly doubleQuotedText?: boolean | undefined;
}

/** What the work of `exclusively` is called with. */
export interface ExclusiveConnection {
  /**
   * Like the database's `fetch`, but all its calls share one connection, with its pragmas, its temporary tables and its
   * transaction. While that has foreign keys off, this replica's other writers wait too. It ends with the work.
   */
  readonly fetch: DatabaseFetch;
}

/** One replica of a database. It is started, observed, changed and closed like any other. */
export interface ReplicatedDatabase
  extends Omit<
    EmbeddedReplica<never, never, never, never>,
    "propose" | "proposeAll" | "read" | "watch" | "applied" | "resetTime" | "on" | "once" | "off"
  > {
  /** Give this to `createClient` of `@libsql/client`, with any `http:` URL. It uses no socket. */
  readonly fetch: DatabaseFetch;
  /**
   * `fetch` for Prisma's adapter, with which violated constraints get their codes, such as P2002. As on PostgreSQL,
   * such an error ends the transaction.
   */
  readonly prismaFetch: DatabaseFetch;
  /** The API of the package `sqlite3`, which Knex, Sequelize and Keyv take as their driver. */
  readonly sqlite3: Sqlite3Module;
  /**
   * Opens a connection with the API of better-sqlite3. A write returns when it is committed, and blocks the process
   * until then. Throws a `TypeError` with the option `network`, and while the start needs `restore.credentials`.
   */
  connectSync(options?: SyncOptions): SyncDatabase;
  /** The constructor of such connections, for libraries that take better-sqlite3 as their driver. */
  readonly betterSqlite3: BetterSqlite3Module;
  /**
   * Calls `work` while no other replica writes, and no other call of this method runs on any replica. Use it for your
   * ORM's migrator: until it ends, statements that this process has begun meanwhile have no time limit. If this
   * replica loses the write lock and another one writes, the later writes of `work` fail with `SQLITE_BUSY`, or with
   * `SQLITE_ABORT` if they are synchronous; if none of them had been committed, `work` is called again, up to three
   * times in all.
   */
  exclusively<Result>(
    work: (connection: ExclusiveConnection) => Result | PromiseLike<Result>,
  ): Promise<Result>;
  /**
   * Runs those migrations in Prisma's folder that have not run, each in one transaction, and resolves with their
   * names. Replicas take turns.
   */
  applyPrismaMigrations(folder: string | { readonly href: string }): Promise<string[]>;
  /**
   * For `maxAgeMs`: resolves when all later reads on this replica see what was committed before the call. Rejects with
   * `Unavailable` if there is no majority.
   */
  catchUp(): Promise<void>;
  /**
   * The results of `query`: one now, and one after each commit on any replica that may have changed one of `tables`.
   * It runs only while you wait for the next result, so you may miss states, but never the latest one. The same result
   * can come twice. It waits out a loss of the majority, throws any other error of `query`, and ends with `close`.
   */
  watch<Result>(
    query: () => Result | PromiseLike<Result>,
    options?: DatabaseWatchOptions,
  ): AsyncIterableIterator<Result>;
  /**
   * Serves the database on a port too. Another call with the same options gives the same listener. Rejects with a
   * `TypeError` if an option is invalid.
   */
  listen(options: ListenOptions): Promise<DatabaseListener>;
  /** Calls `listener` for each event: `leader` when the leader changes, `fault` for problems that need attention. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
}
