// `createDatabase`: a replica whose log has SQL, and which libSQL's clients can talk to.

/// <reference lib="esnext.disposable" preserve="true" />

import { checkKnown } from "../../base/known-options.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { withAbsolutePaths } from "../../library/for-products/files.js";
import {
  checkReplica,
  embed,
  REPLICA_OPTIONS,
  type ReplicaOptions,
  startReplica,
} from "../../library/for-products/replicas.js";
import { wholeNumber } from "../../sql/api/listen-options.js";
import { listen } from "../../sql/api/listener.js";
import { builtInDriver, checkDriver, type SqliteDriver } from "../shared/native/driver.js";
import { facadeOf } from "./facade.js";
import { databaseMachine } from "./machine/machine.js";
import type { ReplicatedDatabase } from "./replicated-database.js";
import { sessionsOf } from "./sessions/sessions.js";
import { statementBackend } from "./statement-backend.js";
import { statementMigrator } from "./statement-migrator.js";

/** Those of `createReplica`, without `machine` and `admin`. `restore` also takes any SQLite file, as it is. */
export interface DatabaseOptions extends Omit<ReplicaOptions<never>, "machine" | "storage" | "admin"> {
  /** A directory for this replica alone. Created if it does not exist. */
  readonly dataDir: string;
  /** What better-sqlite3 exports. Default: `node:sqlite`. */
  readonly driver?: SqliteDriver | undefined;
  /** Milliseconds that a writer waits for the others, before it fails with `SQLITE_BUSY`. Default: 15,000. */
  readonly busyTimeoutMs?: number | undefined;
  /** Milliseconds without a statement after which a transaction is rolled back. Default: 5,000. */
  readonly idleTransactionMs?: number | undefined;
}

const OPTIONS = [
  ...REPLICA_OPTIONS.filter((name) => !["machine", "storage", "admin"].includes(name)),
  "driver",
  "busyTimeoutMs",
  "idleTransactionMs",
];

/**
 * Starts a replica of an SQLite database. Throws a `TypeError` if an option is invalid. Other problems reject
 * `started()` and `ready()`, or resolve `crashed`.
 *
 * @deprecated Use `openDatabase` of `synod/database`. The data moves with a backup: see
 * docs/other-sql/create-database.md.
 */
export function createDatabase(options: DatabaseOptions): ReplicatedDatabase {
  checkKnown("createDatabase", options, OPTIONS);
  const {
    driver = builtInDriver("createDatabase"),
    busyTimeoutMs = 15_000,
    idleTransactionMs = 5000,
    ...rest
  } = withAbsolutePaths(options);
  checkDriver(driver);
  const timeouts = {
    busyTimeoutMs: wholeNumber("busyTimeoutMs", busyTimeoutMs, MAX_TIMER_MS),
    idleTransactionMs: wholeNumber("idleTransactionMs", idleTransactionMs, MAX_TIMER_MS),
  };
  const machine = databaseMachine(driver, (fault): void => started.replica.report(fault));
  const started = startReplica(
    checkReplica({ waitsForLock: true, checksReplay: true, reportsBlockedLoop: true }, { ...rest, machine }),
  );
  const replica = embed(started.replica, started);
  const sessions = sessionsOf(started.replica, timeouts);
  const backend = statementBackend(sessions);
  return facadeOf(replica, {
    backend,
    migrator: statementMigrator(sessions, driver),
    // The program decides how many calls it makes.
    maxStreams: Number.POSITIVE_INFINITY,
    exclusively: (work) => sessions.writers.exclusively(work),
    listen: (checked) => listen(backend, checked),
    close() {
      sessions.writers.releaseLock();
      return replica.close();
    },
  });
}
