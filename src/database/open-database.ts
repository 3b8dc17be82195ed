// `openDatabase`: a replica whose log has the pages that SQLite has changed, and which libSQL's clients can talk to.

/// <reference lib="esnext.disposable" preserve="true" />
import { resolve } from "node:path";
import { checkKnown } from "../base/known-options.js";
import { MAX_TIMER_MS } from "../base/timer-limit.js";
import { shown } from "../library/for-products/files.js";
import {
  type CheckedReplica,
  checkReplica,
  type EmbeddedReplica,
  embed,
  type OwnOptions,
  REPLICA_OPTIONS,
  type ReplicaEvents,
  type ReplicaOptions,
  startReplica,
} from "../library/for-products/replicas.js";
import { facadeOf } from "../sql/api/facade.js";
import { type DatabaseListener, type ListenOptions, wholeNumber } from "../sql/api/listen-options.js";
import { fetchOf } from "../sql/hrana/fetch.js";
import type { DatabaseFetch } from "../sql/hrana/fetch-type.js";
import type { Entry } from "./blocks/changes/entry.js";
import { pagesFolder } from "./blocks/files/node-disk.js";
import { Listeners } from "./program/listeners.js";
import { addSqlMetrics } from "./program/metrics.js";
import { isNextWorker, standIn } from "./program/next-workers.js";
import { type Opened, openOnce } from "./program/open-databases.js";
import type { Sqlite3Module } from "./program/sqlite3/api.js";
import { sqlite3Of } from "./program/sqlite3/module.js";
import { checkWatch, type DatabaseWatchOptions } from "./program/watch-options.js";
import { IN_MEMORY, replicaInMemory } from "./replica/in-memory.js";
import { isLone, LONE_OPTIONS, platformCheckingMembers, refuseMember } from "./replica/lone-replica.js";
import { storeOf } from "./replica/pages/machine.js";
import { nodePageMachine } from "./replica/pages/node-machine.js";
import { Pages } from "./replica/pages/pages.js";
import { watchRoom } from "./replica/room-alarm.js";
import type { SessionTimeouts } from "./replica/sessions/context.js";
import { watch } from "./replica/sessions/live-query.js";
import { prismaMigrator } from "./replica/sessions/prisma-migrator.js";
import { MOST_OWN_STREAMS, Sessions } from "./replica/sessions/sessions.js";
import { nodeInspector, nodeThreads, processBudget } from "./replica/workers/node-threads.js";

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
   * Calls `work` while no other replica writes, and no other call of this method runs on any replica. Use it for your
   * ORM's migrator: until it ends, statements that this process has begun meanwhile have no time limit. If this
   * replica loses the write lock and another one writes, the later writes of `work` fail with `SQLITE_BUSY`; if none of
   * them had been committed, `work` is called again, up to three times in all.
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

const OPTIONS = [
  ...REPLICA_OPTIONS.filter((name) => name !== "machine" && name !== "storage"),
  "busyTimeoutMs",
  "idleTransactionMs",
  "statementTimeoutMs",
  "maxAgeMs",
  "slowStatementMs",
  "doubleQuotedText",
];

/**
 * Starts a replica of an SQLite database, or returns the one that this process already runs on that directory. Throws a
 * `TypeError` if an option is invalid, or names another replica than that. Other problems reject `started()` and
 * `ready()`, or resolve `crashed`. In `next build` it starts nothing, migrations are skipped, and queries fail.
 */
export function openDatabase(options: DatabaseOptions): ReplicatedDatabase {
  checkKnown("openDatabase", options, OPTIONS);
  // Before the values are checked, because a build seldom has the variables that they come from.
  if (isNextWorker() && options.dataDir !== IN_MEMORY) {
    const database: Record<keyof ReplicatedDatabase, unknown> = standIn();
    return database as ReplicatedDatabase;
  }
  const {
    busyTimeoutMs = 15_000,
    idleTransactionMs = 5000,
    statementTimeoutMs = 30_000,
    maxAgeMs = 0,
    slowStatementMs = 1000,
    doubleQuotedText = false,
    ...rest
  } = options;
  if (typeof rest.dataDir !== "string" || rest.dataDir === "")
    throw new TypeError(
      `dataDir must be the path of a directory for this replica, not ${shown(rest.dataDir)}`,
    );
  if (typeof doubleQuotedText !== "boolean")
    throw new TypeError(`doubleQuotedText must be true or false, not ${shown(doubleQuotedText)}`);
  const timeouts = {
    doubleQuotedText,
    busyTimeoutMs: wholeNumber("busyTimeoutMs", busyTimeoutMs, MAX_TIMER_MS),
    idleTransactionMs: wholeNumber("idleTransactionMs", idleTransactionMs, MAX_TIMER_MS),
    statementTimeoutMs: wholeNumber("statementTimeoutMs", statementTimeoutMs, MAX_TIMER_MS),
    maxAgeMs: maxAgeMs === 0 ? 0 : wholeNumber("maxAgeMs", maxAgeMs, MAX_TIMER_MS),
    slowStatementMs: wholeNumber("slowStatementMs", slowStatementMs, MAX_TIMER_MS),
  };
  if (rest.dataDir === IN_MEMORY) return start(rest, timeouts).database;
  return openOnce(rest, () => start(rest, timeouts));
}

function start(
  options: Omit<DatabaseOptions, keyof SessionTimeouts>,
  timeouts: SessionTimeouts & { readonly slowStatementMs: number },
): Opened<ReplicatedDatabase> {
  const isAlone = isLone(options);
  const closing = new AbortController();
  const isInMemory = options.dataDir === IN_MEMORY;
  const own = {
    moreAlarms: (): string[] => [...sessions.context.alarms, ...(storeOf(replica)?.alarms ?? [])],
  };
  const started = startReplica(
    isInMemory ? replicaInMemory(own, options) : replicaOnDisk(own, options, closing.signal),
  );
  const { replica } = started;
  const pages = new Pages(replica);
  const sessions = new Sessions(
    replica,
    pages,
    nodeThreads(pages, isInMemory ? null : pagesFolder(resolve(options.dataDir))),
    { ...timeouts, memory: processBudget() },
  );
  if (!isAlone)
    watchRoom(replica, sessions.context, resolve(options.dataDir)).catch((error: unknown) =>
      replica.report("the free space of the disk is no longer watched", error),
    );
  const { logger, metrics } = options;
  if (metrics) addSqlMetrics(metrics, sessions.context);
  if (logger)
    sessions.context.observations.slowLog = {
      thresholdMs: timeouts.slowStatementMs,
      quotes: timeouts.doubleQuotedText ? `'"` : "'",
      write: (statement) => logger.warn({ replica: replica.options.id, ...statement }, "slow statement"),
    };
  const listeners = new Listeners(sessions.backend("port"));
  const embedded = embed(replica, started);
  const status: typeof embedded.status = () => {
    const found = embedded.status();
    return { ...found, alarms: [...found.alarms, ...own.moreAlarms()] };
  };
  const facade = facadeOf(
    { ...embedded, status, addMember: isAlone ? refuseMember : embedded.addMember },
    {
      backend: sessions.backend("program"),
      migrator: prismaMigrator(sessions),
      maxStreams: MOST_OWN_STREAMS,
      exclusively: <T>(work: (connection: ExclusiveConnection) => T | PromiseLike<T>) =>
        sessions.exclusively((connection) => work({ fetch: fetchOf(connection) })),
      listen: (checked) => listeners.listen(checked),
      async close() {
        closing.abort(new Error("the database was closed before the file had been checked"));
        sessions.writers.releaseLock();
        await Promise.all([sessions.context.threads.close(), embedded.close()]);
      },
    },
  );
  const database = Object.assign(facade, {
    sqlite3: sqlite3Of(sessions),
    catchUp: () => sessions.context.catchUp(),
    watch<T>(query: () => T | PromiseLike<T>, given: DatabaseWatchOptions = {}) {
      checkWatch(query, given);
      return watch(sessions.context, query, given.tables ?? null, given.signal);
    },
  });
  return { database, isOpen: () => replica.isOpen && !replica.isClosing };
}

function replicaOnDisk(
  own: OwnOptions,
  options: Omit<ReplicaOptions<never>, "machine">,
  closing: AbortSignal,
): CheckedReplica<Entry, boolean, never, never> {
  return checkReplica(
    { ...own, waitsForLock: true, checksReplay: true, platform: platformCheckingMembers(options) },
    { ...options, ...(isLone(options) && LONE_OPTIONS), machine: nodePageMachine(nodeInspector(closing)) },
  );
}
