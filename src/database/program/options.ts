// Checks the options of `openDatabase` in the program's thread, so that a mistake throws a `TypeError` at once.
import { resolve } from "node:path";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { shown } from "../../library/for-products/files.js";
import {
  checkReplica,
  providersIn,
  REPLICA_OPTIONS,
  sendable,
  withProviders,
} from "../../library/for-products/threads.js";
import { wholeNumber } from "../../sql/api/listen-options.js";
import { IN_MEMORY, NO_ADDRESS, type Setup, type SqlOptions } from "../border/setup.js";
import type { EngineSettings } from "../engine/settings.js";
import type { DatabaseOptions } from "./api.js";
import { FileNames } from "./file-names.js";

export const OPTIONS = [
  ...REPLICA_OPTIONS.filter((name) => name !== "machine" && name !== "storage"),
  "busyTimeoutMs",
  "idleTransactionMs",
  "statementTimeoutMs",
  "maxAgeMs",
  "slowStatementMs",
  "doubleQuotedText",
  "fileName",
];

/** With any of these, a missing `members` is a mistake, and each process would silently get a database of its own. */
const OF_CLUSTERS = [
  "id",
  "members",
  "join",
  "discover",
  "address",
  "listen",
  "network",
  "tls",
  "secret",
] as const;

export type OptionsOfReplica = Omit<DatabaseOptions, keyof SqlOptions | keyof EngineSettings | "fileName">;

export interface SplitOptions {
  readonly sql: SqlOptions;
  readonly fileNames: FileNames;
  readonly rest: OptionsOfReplica;
}

/** Checks those that are about SQL, and `dataDir`. */
export function splitOptions(options: DatabaseOptions): SplitOptions {
  const {
    busyTimeoutMs = 15_000,
    idleTransactionMs = 5000,
    statementTimeoutMs = 30_000,
    maxAgeMs = 0,
    slowStatementMs = 1000,
    doubleQuotedText = false,
    fileName,
    ...rest
  } = options;
  if (typeof rest.dataDir !== "string" || rest.dataDir === "")
    throw new TypeError(
      `dataDir must be the path of a directory for this replica, not ${shown(rest.dataDir)}`,
    );
  if (typeof doubleQuotedText !== "boolean")
    throw new TypeError(`doubleQuotedText must be true or false, not ${shown(doubleQuotedText)}`);
  const sql = {
    engine: { doubleQuotedText },
    busyTimeoutMs: wholeNumber("busyTimeoutMs", busyTimeoutMs, MAX_TIMER_MS),
    idleTransactionMs: wholeNumber("idleTransactionMs", idleTransactionMs, MAX_TIMER_MS),
    statementTimeoutMs: wholeNumber("statementTimeoutMs", statementTimeoutMs, MAX_TIMER_MS),
    maxAgeMs: maxAgeMs === 0 ? 0 : wholeNumber("maxAgeMs", maxAgeMs, MAX_TIMER_MS),
    slowStatementMs: wholeNumber("slowStatementMs", slowStatementMs, MAX_TIMER_MS),
  };
  return { sql, fileNames: new FileNames(fileName), rest };
}

/** The result lacks `logger`, `metrics` and `credentials`, which stay with the program. */
export function checkReplicaOptions(options: OptionsOfReplica): Pick<Setup, "replica" | "isLone" | "lent"> {
  const needsDisk = [...OF_CLUSTERS, "backups" as const].find((name) => options[name] !== undefined);
  if (options.dataDir === IN_MEMORY && needsDisk !== undefined)
    throw new TypeError(
      `a database in ${IN_MEMORY} has one replica, and is lost when its process exits: remove the ${needsDisk} option, or set dataDir to a directory`,
    );
  const isLone = OF_CLUSTERS.every((name) => options[name] === undefined);
  const {
    own: _own,
    machine: _machine,
    logger: _logger,
    metrics: _metrics,
    network,
    ...checked
  } = checkReplica(
    {},
    { ...options, ...(isLone && { id: 1, members: { 1: NO_ADDRESS } }), machine: machineOfOtherThread },
  );
  const dataDir = options.dataDir === IN_MEMORY ? IN_MEMORY : resolve(options.dataDir);
  const lent = [...providersIn(options).keys()];
  const { backups, restore } = withProviders(
    { backups: checked.backupPlan, restore: checked.restore },
    lent,
    () => undefined,
  );
  return {
    replica: { ...sendable("the options", { ...checked, dataDir, backupPlan: backups, restore }), network },
    isLone,
    lent,
  };
}

function machineOfOtherThread(): never {
  throw new Error("only the replica's thread opens the machine");
}
