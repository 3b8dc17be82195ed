// `synod run`: runs one supervisor in this process until it stops.
//   1. `prepare`     checks all that it can before the replica joins: the settings, the command, and the mount
//   2. `serve`       opens the ports, and starts the replica
//   3. `supervise`   stands by, or runs the command, once the replica is ready
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { messageOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";
import type { ReplicatedDatabase } from "../../database/index.js";
import { openSupervisedDatabase } from "../../database/open-database.js";
import { peekInto } from "../../library/node/directory/whose-directory.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import { Forwarder } from "../../volume/forward/forwarder.js";
import { Relay } from "../../volume/forward/relay.js";
import { ASK_MS } from "../../volume/ownership/owner-watch.js";
import { type PeerDatabase, Peers } from "../../volume/ownership/peers.js";
import type { SupervisorPorts } from "../../volume/ownership/ports.js";
import { Supervisor } from "../../volume/ownership/supervisor.js";
import { connectionTo, MAX_AGE_MS } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { ROOT } from "../../volume/store/records.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { type CallC, openCLibrary } from "../daemon/c-library.js";
import { leaveLogBlocking } from "../daemon/log-output.js";
import type { AllSettings } from "../daemon/settings.js";
import { compileEarly, keepHeapSmall, memoryLimit } from "../daemon/v8-tuning.js";
import { CommandFailed } from "../failures.js";
import { type Daemon, runDaemon } from "../sql/server/run-daemon.js";
import { hasData } from "../stored/data-dir-failure.js";
import { openAdminPorts, type Supervised } from "./administration.js";
import { CLEANUP_TIMEOUT_MS, runCleanup } from "./cleanup.js";
import { RoutedClientAddresses } from "./client-addresses.js";
import { MountFailed, type MountPoint } from "./device.js";
import { refuseUnfinishedImport } from "./import-mark.js";
import type { Launch } from "./keeper-messages.js";
import { checkRunnable, prepareLaunch } from "./launch.js";
import { tryMount } from "./mount.js";
import { closeDescriptorsOnExec, useSystemPath } from "./own-process.js";
import { canWrite, only } from "./path-owners.js";
import { hidesFiles, notEmpty, realPlace } from "./places.js";
import { planRun, type RunPlan } from "./plan.js";
import { addVolumeMetrics, Reporter } from "./reporter.js";
import { passSignalsOn, statusOfSignal } from "./signals.js";
import { connectionsPerPort, socketControlWith } from "./sockets.js";
import { KeptWorkplace } from "./workplace.js";

const CHECK_MS = 1000;
const PROBE_MS = 3000;

const clock = new NodeClock();
/** That of the latest term. */
let workplace: KeptWorkplace | null = null;

interface Prepared extends RunPlan {
  readonly call: CallC;
  readonly cleanup: Launch | null;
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
  passSignalsOn((name) => workplace?.signal(name));
  const inherited = { ...process.env };
  useSystemPath(realPlace(settings.get("volume")?.text || "/"));
  const plan = planRun(settings, words, inherited);
  const call = await openCLibrary().catch((error: unknown) => {
    throw new CommandFailed(
      `synod run needs the optional package ffi-rs (${messageOf(error)}): reinstall Synod without --omit=optional`,
    );
  });
  closeDescriptorsOnExec(call);
  const { launch, cleanup } = await prepareLaunch(plan, plan.volume);
  checkRunnable(launch, plan.volume);
  tryMount(call, plan.mountPoint);
  const { dataDir, discover } = plan.database;
  refuseUnfinishedImport(dataDir);
  if (discover === undefined && ((await peekInto(dataDir))?.identity?.cluster?.members.length ?? 0) > 1)
    throw new CommandFailed(
      `${dataDir} belongs to a cluster: give --discover and the other settings that it had before`,
    );
  if (hidesFiles(plan.volume) && !(await hasData(dataDir))) throw notEmpty(plan.volume, dataDir);
  leaveLogBlocking(call);
  return { ...plan, call, cleanup };
}

async function serve(plan: Prepared, settings: AllSettings, daemon: Daemon): Promise<void> {
  const { logger, stop, systemd, peers: tls, metrics } = daemon;
  // Before the replica's thread starts, which is tuned too.
  keepHeapSmall(memoryLimit());
  compileEarly();
  const reporter = new Reporter(logger, plan.volume, (alarm, isRaised) => database.setAlarm(alarm, isRaised));
  const { forwards, call } = plan;
  const shared = { maxConnections: connectionsPerPort(forwards.length + 1), warn: reporter.warnRarely };
  const relay = plan.relay && (await Relay.open({ ...shared, place: plan.relay, tls: tls! }));
  const clientAddresses = plan.keepsClientAddress
    ? new RoutedClientAddresses(call, forwards, reporter.warnRarely)
    : null;
  const forwarder = new Forwarder({
    ...shared,
    forwards,
    relay,
    clock,
    shutdownTimeoutMs: plan.shutdownTimeoutMs,
    control: socketControlWith(call),
    clientAddresses,
  });
  await forwarder.listen();
  await clientAddresses?.open();
  // An engine may have restarted its container with the machine. If it is not up yet, the replica is needed anyway.
  const problem = plan.cleanup && (await runCleanup(plan.cleanup, { isDetached: true }));
  if (problem !== null) logger.warn({}, problem);
  const database = openSupervisedDatabase({ ...plan.database, maxAgeMs: MAX_AGE_MS, tls, logger, metrics });
  const supervised: Supervised = { database, ports: null, isStopping: false };
  const crashed = database.crashed.then((error) => Promise.reject(error));
  void stop.then((reason) => {
    logger.info({ reason }, "shutting down");
    void systemd.stopping();
    supervised.isStopping = true;
    forwarder.stopListening();
  });
  const untilReady = async (): Promise<void> => {
    await openAdminPorts(supervised, plan, settings, daemon);
    await database.ready();
    await untilReplicated(database, plan, reporter);
  };
  try {
    await Promise.race([stop, crashed, untilReady()]);
    if (supervised.isStopping) return;
    supervised.ports = portsOf(plan, database, relay?.port ?? 0, reporter);
    await Promise.race([crashed, supervise(plan, supervised.ports, forwarder, reporter, daemon)]);
    // A command that dies of its stop signal has done what it was asked to.
    if (supervised.isStopping && process.exitCode === statusOfSignal(plan.stopSignal)) process.exitCode = 0;
  } catch (error) {
    throw error instanceof NotAVolume
      ? new CommandFailed(`${plan.database.dataDir}: ${error.message}`)
      : error;
  } finally {
    await forwarder.close();
    await clientAddresses?.close();
    await database.close();
  }
}

/** After an import or a restore, one disk is a majority until another replica has copied the volume. */
async function untilReplicated(
  database: ReplicatedDatabase,
  plan: RunPlan,
  reporter: Reporter,
): Promise<void> {
  const leastVoters = Math.min(2, plan.database.discover?.size ?? 1);
  while (database.members().filter(({ isVoter }) => isVoter).length < leastVoters) {
    reporter.warnRarely(
      "the command waits until a second replica has copied the volume: start the others, or give --cluster-size 1",
    );
    await sleep(clock, ASK_MS);
  }
}

function portsOf(
  plan: Prepared,
  database: ReplicatedDatabase & PeerDatabase,
  relayPort: number,
  reporter: Reporter,
): SupervisorPorts {
  const { launch, failoverTimeoutMs, shutdownTimeoutMs } = plan;
  const isLone = plan.database.discover === undefined;
  const rootOwner = launch.user ?? { uid: process.getuid!(), gid: process.getgid!() };
  return {
    settings: {
      failoverTimeoutMs,
      shutdownTimeoutMs,
      cleanupTimeoutMs: plan.cleanup === null ? 0 : CLEANUP_TIMEOUT_MS,
      hostname: plan.hostname ?? hostname(),
      isLone,
      relayPort,
      rootOwner,
      sizes: VOLUME_SIZES,
    },
    clock,
    connection: connectionTo(database),
    peers: new Peers(database),
    runId: randomUUID(),
    disk: diskOf(plan.database.dataDir, clock),
    async open(files, recorded, giveUp) {
      reporter.checkHiddenFiles();
      const root = await files.contents.attributes(ROOT);
      if (launch.user && !canWrite(root, only(launch.user)))
        reporter.warnRarely(
          `${plan.volume} belongs to user ${root.uid}, so the command cannot create files there: on this machine, give it to the command's user with chown -R`,
        );
      const alarm = (text: string | null): void => reporter.alarm("listening", text);
      const name = plan.hostname ?? recorded.hostname;
      if (name === null)
        reporter.warnOnce(
          "this volume is from release 0.8.0, and has not recorded a host name, so the command has another one on each machine: give every supervisor --hostname, with the name that its files expect",
        );
      const { warnRarely: warn, warnOnce } = reporter;
      workplace = new KeptWorkplace({ ...plan, hostname: name, clock, warn, warnOnce, alarm }, files, giveUp);
      return workplace;
    },
    report: reporter.onEvent,
  };
}

async function supervise(
  plan: Prepared,
  ports: SupervisorPorts,
  forwarder: Forwarder,
  reporter: Reporter,
  daemon: Daemon,
): Promise<void> {
  const supervisor = new Supervisor(ports);
  forwarder.serve(supervisor, ports.peers);
  addVolumeMetrics(daemon.metrics, supervisor);
  void daemon.stop.then(() => supervisor.stop());
  daemon.logger.info({}, "ready to run the command, or to stand by");
  void daemon.systemd.ready();
  const watching = [watchMachine(plan, reporter, supervisor), watchRelay(reporter, forwarder)];
  process.exitCode = (await Promise.race([supervisor.ended, ...watching])) ?? 0;
  if (supervisor.hasStoppedBadly)
    throw new CommandFailed(
      "the command's last changes may not be committed, but no client was told of those: next time, stop the owner while the others still run",
    );
}

async function watchMachine(
  { call, mountPoint }: Prepared,
  reporter: Reporter,
  supervisor: Supervisor,
): Promise<never> {
  for (; ; await sleep(clock, CHECK_MS)) {
    reporter.checkFailures(supervisor);
    if (supervisor.term !== null) continue;
    reporter.checkHiddenFiles();
    if (reporter.hasAlarm("mount")) reporter.alarm("mount", obstacleToMounting(call, mountPoint));
  }
}

function obstacleToMounting(call: CallC, mountPoint: MountPoint): string | null {
  try {
    tryMount(call, mountPoint);
    return null;
  } catch (error) {
    if (error instanceof MountFailed) return error.message;
    throw error;
  }
}

/** One failure may be of an owner that has just died. */
async function watchRelay(reporter: Reporter, forwarder: Forwarder): Promise<never> {
  for (let last: string | null = null; ; await sleep(clock, PROBE_MS)) {
    const problem = await forwarder.probe();
    reporter.alarm("relay", problem === last ? problem : null);
    last = problem;
  }
}
