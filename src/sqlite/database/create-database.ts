// `createDatabase`: a replica whose log has SQL, and which libSQL's clients can talk to.

/// <reference lib="esnext.disposable" preserve="true" />
import { checkKnown } from "../../base/known-options.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { type EmbeddedReplica, embed } from "../../library/api/embed.js";
import { checkReplica, type ReplicaOptions, startReplica } from "../../library/create-replica.js";
import { REPLICA_OPTIONS } from "../../library/node/replica-options.js";
import type { ReplicaEvents } from "../../library/replica/status.js";
import { builtInDriver, checkDriver, type SqliteDriver } from "../driver.js";
import { fetchOf, prismaFetchOf } from "./hrana/fetch.js";
import type { DatabaseFetch } from "./hrana/fetch-type.js";
import { HranaService } from "./hrana/service.js";
import {
  checkListenOptions,
  type DatabaseListener,
  type ListenOptions,
  MOST_ANSWER_BYTES,
  wholeNumber,
} from "./listen-options.js";
import { listen } from "./listener.js";
import { databaseMachine } from "./machine/machine.js";
import { applyPrismaMigrations } from "./prisma-migrations.js";
import { sessionsOf } from "./sessions/sessions.js";

/** Those of `createReplica`, without `machine`. `restore` also takes any SQLite file, as it is. */
export interface DatabaseOptions extends Omit<ReplicaOptions<never>, "machine" | "storage"> {
  /** A directory for this replica alone. Created if it does not exist. */
  readonly dataDir: string;
  /** What better-sqlite3 exports. Default: `node:sqlite`, which needs Node.js 22.16 or later. */
  readonly driver?: SqliteDriver | undefined;
  /** Milliseconds that a writer waits for the others, before it fails with `SQLITE_BUSY`. Default: 15,000. */
  readonly busyTimeoutMs?: number | undefined;
  /** Milliseconds without a statement after which a transaction is rolled back. Default: 5,000. */
  readonly idleTransactionMs?: number | undefined;
}

type OfCommands = "propose" | "proposeAll" | "read" | "watch" | "applied" | "resetTime";

/** One replica of a database. It is started, observed, changed and closed like any other. */
export interface ReplicatedDatabase
  extends Omit<EmbeddedReplica<never, never, never, never>, OfCommands | "on" | "once" | "off"> {
  /** Give this to `createClient` of `@libsql/client`, with any `http:` URL. It uses no socket. */
  readonly fetch: DatabaseFetch;
  /**
   * `fetch` for Prisma's adapter, with which violated constraints get their codes, such as P2002. As on PostgreSQL,
   * such an error ends the transaction.
   */
  readonly prismaFetch: DatabaseFetch;
  /**
   * Calls `work` while no other replica writes, and no other call of this method runs on any replica. Use it for your
   * ORM's migrator. If this replica loses the write lock and another one writes, the later writes of `work` fail with
   * `SQLITE_BUSY`; if none of them had been committed, `work` is called again, up to three times in all.
   */
  exclusively<Result>(work: () => Result | PromiseLike<Result>): Promise<Result>;
  /**
   * Runs those migrations in Prisma's folder that have not run, each in one transaction, and resolves with their
   * names. Replicas take turns.
   */
  applyPrismaMigrations(folder: string | { readonly href: string }): Promise<string[]>;
  /** Serves the database on a port too. Rejects with a `TypeError` if an option is invalid. */
  listen(options: ListenOptions): Promise<DatabaseListener>;
  /** Calls `listener` for each event: `leader` when the leader changes, `fault` for problems that need attention. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
}

const OPTIONS = [
  ...REPLICA_OPTIONS.filter((name) => name !== "machine" && name !== "storage"),
  "driver",
  "busyTimeoutMs",
  "idleTransactionMs",
];
/** The program decides how many calls it makes. */
const OWN_LIMITS = { maxAnswerBytes: MOST_ANSWER_BYTES, maxStreams: Number.POSITIVE_INFINITY };

/**
 * Starts a replica of an SQLite database. Throws a `TypeError` if an option is invalid. Other problems reject
 * `started()` and `ready()`, or resolve `crashed`.
 */
export function createDatabase(options: DatabaseOptions): ReplicatedDatabase {
  checkKnown("createDatabase", options, OPTIONS);
  const {
    driver = builtInDriver("createDatabase"),
    busyTimeoutMs = 15_000,
    idleTransactionMs = 5000,
    ...rest
  } = options;
  checkDriver(driver);
  const timeouts = {
    busyTimeoutMs: wholeNumber("busyTimeoutMs", busyTimeoutMs, MAX_TIMER_MS),
    idleTransactionMs: wholeNumber("idleTransactionMs", idleTransactionMs, MAX_TIMER_MS),
  };
  const machine = databaseMachine(driver, (fault): void => started.replica.report(fault));
  const started = startReplica(
    checkReplica({ waitsForLock: true, checksReplay: true }, { ...rest, machine }),
  );
  const replica = embed(started.replica, started);
  const sessions = sessionsOf(started.replica, timeouts);
  const service = new HranaService(sessions, OWN_LIMITS);
  const listeners: DatabaseListener[] = [];
  const closeListeners = () => Promise.all(listeners.map((listener) => listener.close()));
  void replica.crashed.then(closeListeners);
  const close = async (): Promise<void> => {
    sessions.writers.releaseLock();
    await Promise.all([replica.close(), closeListeners()]);
  };
  const chained =
    (method: "on" | "once" | "off"): ReplicatedDatabase["on"] =>
    (name, listener) => {
      replica[method](name, listener);
      return database;
    };
  const database: ReplicatedDatabase = {
    ...withoutCommands(replica),
    fetch: fetchOf(service),
    prismaFetch: prismaFetchOf(service),
    async exclusively(work) {
      if (typeof work !== "function")
        throw new TypeError(
          "exclusively needs a function that starts the work: exclusively(() => migrate(db, options))",
        );
      return sessions.writers.exclusively(work);
    },
    applyPrismaMigrations: (folder) => applyPrismaMigrations(sessions, folder, driver),
    async listen(given) {
      const listener = await listen(sessions, checkListenOptions(given));
      listeners.push(listener);
      if (!started.replica.isOpen) await listener.close();
      started.replica.checkOpen();
      return listener;
    },
    on: chained("on"),
    once: chained("once"),
    off: chained("off"),
    close,
    [Symbol.asyncDispose]: close,
  };
  return database;
}

function withoutCommands<Replica extends object>(replica: Replica): Omit<Replica, OfCommands> {
  const hidden = ["propose", "proposeAll", "read", "watch", "applied", "resetTime", "commands", "queries"];
  return Object.fromEntries(Object.entries(replica).filter(([name]) => !hidden.includes(name))) as Replica;
}
