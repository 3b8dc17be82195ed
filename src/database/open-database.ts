// `openDatabase`: a replica whose log has the pages that SQLite has changed, and which libSQL's clients can talk to.

import { checkKnown } from "../base/known-options.js";
import type { Administered } from "../library/for-products/admin.js";
import { NodeClock, withAbsolutePaths } from "../library/for-products/files.js";
import { firstReadings, providersIn, queueChannel, withRegistry } from "../library/for-products/threads.js";
import { setImmediate } from "../runtime/timers.js";
import { attachFile } from "./blocks/sharing/attached-file.js";
import { PAGE_SIZES } from "./blocks/sizes.js";
import { IN_MEMORY, type Setup } from "./border/setup.js";
import { SharedState } from "./border/shared-state.js";
import { sqliteModule } from "./engine/sqlite-module.js";
import type { DatabaseOptions, ReplicatedDatabase } from "./program/api.js";
import { isBuildWorker, standIn } from "./program/build-workers.js";
import { facadeOf } from "./program/facade.js";
import { addMetrics } from "./program/metrics.js";
import { processBudget, readClock } from "./program/node-program.js";
import { type Opened, openOnce } from "./program/open-databases.js";
import { checkReplicaOptions, OPTIONS, type SplitOptions, splitOptions } from "./program/options.js";
import { ProgramSide } from "./program/program-side.js";
import { RemoteReplica, type ReplicaHost } from "./program/remote-replica.js";
import { startInThread } from "./program/replica-thread.js";
import type { SupervisorCalls } from "./program/supervisor-api.js";
import { supervisorCallsOf } from "./program/supervisor-calls.js";
import { syncAccessOf } from "./program/sync/node-sync.js";
import { NODE_HOST } from "./tasks/node-host.js";
import { slowLogOf } from "./tasks/observations.js";

/**
 * Starts a replica of an SQLite database, or returns the one that this process already runs on that directory. Throws a
 * `TypeError` if an option is invalid, or names another replica than that. Other problems reject `started()` and
 * `ready()`, or resolve `crashed`. In the builds of Next.js and SvelteKit it starts nothing, migrations are skipped,
 * and queries fail.
 *
 * @example
 * ```ts
 * import { openDatabase } from "synod/database";
 *
 * const members = { 1: "10.0.0.1:7000", 2: "10.0.0.2:7000", 3: "10.0.0.3:7000" };
 * const secret = process.env.CLUSTER_SECRET;
 * const database = openDatabase({ id: 1, members, secret, dataDir: "data" });
 * await database.ready();
 *
 * const db = database.connectSync(); // the better-sqlite3 API
 * await database.exclusively(() => db.exec("CREATE TABLE IF NOT EXISTS notes (text TEXT)"));
 * db.prepare("INSERT INTO notes VALUES (?)").run("hello");
 * ```
 */
export function openDatabase(options: DatabaseOptions): ReplicatedDatabase {
  checkKnown("openDatabase", options, OPTIONS);
  // Before the values are checked, because a build seldom has the variables that they come from.
  if (isBuildWorker() && options.dataDir !== IN_MEMORY) {
    const database: Record<keyof ReplicatedDatabase, unknown> = standIn();
    return database as ReplicatedDatabase;
  }
  const split = splitOptions(withRegistry(withAbsolutePaths(options, IN_MEMORY)));
  const { rest } = split;
  // The methods of a network cannot go to another thread.
  const startHost = rest.network ? startInThisThread : startInThread;
  const open = (followsOwnReplica = false): Opened<ReplicatedDatabase> =>
    start(split, (setup) => startHost({ ...setup, followsOwnReplica }));
  return rest.dataDir === IN_MEMORY ? open().database : openOnce(rest, open);
}

export interface ServedDatabase extends ReplicatedDatabase {
  /** For the admin routes on the server's own ports. */
  administered(): Promise<Administered>;
  setAlarm(alarm: string, isRaised: boolean): void;
  /** As `PRAGMA application_id`, but it asks no other replica. */
  applicationId(): Promise<number>;
}

/** For `synod sql serve`, whose event loop has no other work. */
export function openServedDatabase(options: DatabaseOptions): ServedDatabase {
  let host: LocalHost;
  const { database, replica } = start(splitOptions(options), (setup) => {
    host = startInThisThread(setup);
    return host;
  });
  return Object.assign(database, {
    administered: () => host.administered,
    setAlarm: (alarm: string, isRaised: boolean) => replica.port.tell("setAlarm", alarm, isRaised),
    applicationId: () => replica.port.ask("applicationId"),
  });
}

/** For `synod run`, whose synchronous reads need the replica in another thread. */
export function openSupervisedDatabase(
  options: DatabaseOptions,
  checksumModule?: string,
): ReplicatedDatabase & SupervisorCalls {
  const split = splitOptions(withAbsolutePaths(options, IN_MEMORY));
  const { database, replica } = start(split, (setup) => startInThread({ ...setup, checksumModule }));
  return Object.assign(database, supervisorCallsOf(replica));
}

interface LocalHost extends ReplicaHost {
  readonly administered: Promise<Administered>;
}

function startInThisThread(setup: Setup): LocalHost {
  const [programEnd, replicaEnd] = queueChannel((receive) => setImmediate(receive));
  // Most programs never need the replica's code in this thread.
  const administered = import("./replica/run-replica.js").then(
    ({ runReplica }) => runReplica(setup, replicaEnd, null).administered,
  );
  const died = new Promise<Error>((onDeath) => void administered.catch(onDeath));
  return { end: programEnd, died, administered };
}

function start(
  { sql, fileNames, rest: options }: SplitOptions,
  startHost: (setup: Setup) => ReplicaHost,
): Opened<ReplicatedDatabase> & { readonly replica: RemoteReplica } {
  const checked = checkReplicaOptions(options);
  const { logger, metrics } = options;
  const shared = new SharedState();
  const memory = processBudget().newPart();
  const module = sqliteModule();
  const setup: Setup = {
    ...checked,
    sql,
    module,
    hasLogger: Boolean(logger),
    clock: readClock(),
    words: shared.words,
    budget: memory.shared,
  };
  const host = startHost(setup);
  void host.died?.then(() => memory.forfeit());
  const readings = firstReadings(checked.replica);
  const replica = new RemoteReplica(
    { clock: new NodeClock(), readClock, shared, readings, logger, metrics, providers: providersIn(options) },
    host,
  );
  // B5: others count on such a replica, whatever its program does.
  if (!checked.isLone || checked.replica.admin !== null || checked.replica.backupPlan !== null)
    replica.keepAlive.hold();
  const program = new ProgramSide(replica, {
    memory,
    host: () => ({ ...NODE_HOST, module, settings: sql.engine, sizes: PAGE_SIZES }),
    attach: (file) => attachFile(file, options.dataDir !== IN_MEMORY),
  });
  if (logger)
    program.quickReads.observations.slowLog = slowLogOf(sql, (fields, text) =>
      logger.warn({ replica: replica.status().id, ...fields }, text),
    );
  try {
    if (metrics) addMetrics(metrics, program);
  } catch (error) {
    // The registry has other metrics with these names, and nobody else could close the database.
    void program.close();
    throw error;
  }
  const sync = syncAccessOf(program, setup, host.takeDelivery);
  return {
    database: facadeOf(program, sync, checked.isLone, fileNames),
    isOpen: () => replica.isOpen,
    hasDirectory: () => replica.port.isOpen,
    replica,
  };
}
