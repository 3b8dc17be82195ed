// `synod run`: runs one supervisor in this process until it stops.
//   1. `prepare`     checks all that it can before the replica joins: the settings, the command, and the mount
//   2. `serve`       opens the ports, starts the replica, and once that is ready, the supervisor
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Clock } from "../../base/clock.js";
import { messageOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";
import { openSupervisedDatabase } from "../../database/open-database.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import { Forwarder } from "../../volume/forward/forwarder.js";
import { Relay } from "../../volume/forward/relay.js";
import { Peers } from "../../volume/ownership/peers.js";
import type { SupervisorPorts } from "../../volume/ownership/ports.js";
import { Supervisor } from "../../volume/ownership/supervisor.js";
import { connectionTo, MAX_AGE_MS } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { type CallC, openCLibrary } from "../daemon/c-library.js";
import type { AllSettings } from "../daemon/settings.js";
import { compileEarly, keepHeapSmall, memoryLimit } from "../daemon/v8-tuning.js";
import { CommandFailed } from "../failures.js";
import { type Daemon, runDaemon } from "../sql/server/run-daemon.js";
import { hasData } from "../stored/data-dir-failure.js";
import { openAdminPorts, type Supervised } from "./administration.js";
import { tryMount } from "./mount.js";
import { hidesFiles, notEmpty } from "./places.js";
import { planRun, type RunPlan } from "./plan.js";
import { addVolumeMetrics, Reporter } from "./reporter.js";
import { KeptWorkplace } from "./workplace.js";

const CHECK_MS = 1000;
const PROBE_MS = 3000;
const MAX_CONNECTIONS = 10_000;
/** For the replica's files and its peers. */
const RESERVED_DESCRIPTORS = 512;

interface Prepared extends RunPlan {
  readonly call: CallC;
}

export function runSupervisor(settings: AllSettings, words: readonly string[]): Promise<void> {
  return runDaemon(
    settings,
    () => prepare(settings, words),
    (plan, daemon) => serve(plan, settings, daemon),
  );
}

async function prepare(settings: AllSettings, words: readonly string[]): Promise<Prepared> {
  if (process.platform !== "linux" || !["x64", "arm64"].includes(process.arch))
    throw new CommandFailed(
      "synod run needs FUSE on Linux for x86-64 or Arm64: run it in such a virtual machine or container",
    );
  const plan = planRun(settings, words);
  const call = await openCLibrary().catch((error: unknown) => {
    throw new CommandFailed(
      `synod run needs the optional package ffi-rs (${messageOf(error)}): reinstall Synod without --omit=optional`,
    );
  });
  tryMount(call, plan.volume);
  const { dataDir } = plan.database;
  if (hidesFiles(plan.volume) && !(await hasData(dataDir))) throw notEmpty(plan.volume, dataDir);
  return { ...plan, call };
}

async function serve(plan: Prepared, settings: AllSettings, daemon: Daemon): Promise<void> {
  const { logger, stop, systemd, peers: tls, metrics } = daemon;
  // Before the replica's thread starts, which is tuned too.
  keepHeapSmall(memoryLimit());
  compileEarly();
  const clock = new NodeClock();
  const reporter = new Reporter(logger, plan.volume, (alarm, isRaised) => database.setAlarm(alarm, isRaised));
  const shared = { maxConnections: connectionsPerPort(plan), warn: reporter.warnRarely };
  const relay = plan.relay && (await Relay.open({ ...shared, place: plan.relay, tls: tls! }));
  const forwarder = new Forwarder({ ...shared, forwards: plan.forwards, relay, clock });
  await forwarder.listen();
  const database = openSupervisedDatabase({ ...plan.database, maxAgeMs: MAX_AGE_MS, tls, logger, metrics });
  const supervised: Supervised = { database, ports: null, isStopping: false };
  const crashed = database.crashed.then((error) => Promise.reject(error));
  void stop.then((reason) => {
    logger.info({ reason }, "shutting down");
    void systemd.stopping();
    supervised.isStopping = true;
    forwarder.stopListening();
  });
  try {
    await Promise.race([
      stop,
      crashed,
      openAdminPorts(supervised, plan, settings, daemon).then(() => database.ready()),
    ]);
    if (supervised.isStopping) return;
    const { call, launch, failoverTimeoutMs, shutdownTimeoutMs } = plan;
    const isLone = plan.database.discover === undefined;
    const rootOwner = launch.user ?? { uid: process.getuid!(), gid: process.getgid!() };
    const ports: SupervisorPorts = {
      settings: {
        failoverTimeoutMs,
        shutdownTimeoutMs,
        isLone,
        relayPort: relay?.port ?? 0,
        rootOwner,
        sizes: VOLUME_SIZES,
      },
      clock,
      connection: connectionTo(database),
      peers: new Peers(database),
      runId: randomUUID(),
      disk: diskOf(plan.database.dataDir, clock),
      async open(files, giveUp) {
        reporter.checkHiddenFiles();
        return new KeptWorkplace(
          { ...plan, call, clock, warn: (text) => logger.warn({}, text) },
          files,
          giveUp,
        );
      },
      report: reporter.onEvent,
    };
    const supervisor = new Supervisor(ports);
    supervised.ports = ports;
    forwarder.serve(supervisor, ports.peers);
    addVolumeMetrics(metrics, supervisor);
    void stop.then(() => supervisor.stop());
    logger.info({}, "ready to run the command, or to stand by");
    void systemd.ready();
    const watching = Promise.all([
      watchMachine(reporter, supervisor, clock),
      watchRelay(reporter, forwarder, clock),
    ]);
    const status = await Promise.race([crashed, supervisor.ended, watching.then(([never]) => never)]);
    process.exitCode = supervised.isStopping ? 0 : (status ?? 0);
  } catch (error) {
    throw error instanceof NotAVolume
      ? new CommandFailed(`${plan.database.dataDir}: ${error.message}`)
      : error;
  } finally {
    await forwarder.close();
    await database.close();
  }
}

async function watchMachine(reporter: Reporter, supervisor: Supervisor, clock: Clock): Promise<never> {
  for (; ; await sleep(clock, CHECK_MS)) {
    reporter.checkFailures(supervisor);
    if (supervisor.term === null) reporter.checkHiddenFiles();
  }
}

/** One failure may be of an owner that has just died. */
async function watchRelay(reporter: Reporter, forwarder: Forwarder, clock: Clock): Promise<never> {
  for (let last: string | null = null; ; await sleep(clock, PROBE_MS)) {
    const problem = await forwarder.probe();
    reporter.alarm("relay", problem === last ? problem : null);
    last = problem;
  }
}

/** A connection takes two descriptors, and the replica must never lack one. The relay's port counts too. */
function connectionsPerPort({ forwards }: RunPlan): number {
  const limit = Number(
    /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1] ?? Infinity,
  );
  const share = Math.floor((limit - RESERVED_DESCRIPTORS) / 2 / (forwards.length + 1));
  return Math.max(1, Math.min(MAX_CONNECTIONS, share));
}
