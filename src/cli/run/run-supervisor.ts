// `synod run`: runs one supervisor in this process until it stops.
//   1. `prepare`     checks all that it can before the replica joins: the settings, the command, and the mount
//   2. `serve`       opens the ports, and starts the replica
//   3. `supervise`   stands by, or runs the command, once the replica is ready
import { newCancelController } from "../../base/cancel.js";
import { messageOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";
import type { ReplicatedDatabase } from "../../database/index.js";
import { openSupervisedDatabase } from "../../database/open-database.js";
import { peekInto } from "../../library/node/directory/whose-directory.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { Forwarder } from "../../volume/forward/forwarder.js";
import { Relay } from "../../volume/forward/relay.js";
import { watchUntilReady } from "../../volume/ownership/early-watch.js";
import { ASK_MS } from "../../volume/ownership/owner-watch.js";
import { Supervisor } from "../../volume/ownership/supervisor.js";
import { MAX_AGE_MS } from "../../volume/store/database-connection.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { type CallC, openCLibrary } from "../daemon/c-library.js";
import { useFastChecksums } from "../daemon/fast-checksums.js";
import { leaveLogBlocking } from "../daemon/log-output.js";
import { type Daemon, runDaemon } from "../daemon/replica/run-daemon.js";
import { type AllSettings, isOn } from "../daemon/settings.js";
import { compileEarly, keepHeapSmall, memoryLimit } from "../daemon/v8-tuning.js";
import { CommandFailed, UsageError } from "../failures.js";
import { hasData } from "../stored/data-dir-failure.js";
import { openAdminPorts, type Supervised } from "./administration.js";
import type { Launch } from "./command/keeper-messages.js";
import { prepareLaunch } from "./command/launch.js";
import { checkRunnable } from "./command/runnable.js";
import { runCleanup } from "./command/shell-lines.js";
import { refuseUnfinishedImport } from "./import-mark.js";
import { MachineChecks } from "./machine-checks.js";
import { MountFailed } from "./mount/device.js";
import { tryMount } from "./mount/mount.js";
import { OperationMetrics } from "./mount/operation-metrics.js";
import { resolveMountPoint } from "./mount/volume-place.js";
import { closeDescriptorsOnExec, leaveVolume, useSystemPath } from "./own-process.js";
import { type MemberPlan, planNeverOwning, planRun, type RunPlan } from "./plan.js";
import { RelayCheck } from "./relay-check.js";
import { addVolumeMetrics, Reporter } from "./reporter.js";
import { type Application, portsOf } from "./supervisor-ports.js";
import { RoutedClientAddresses } from "./system/client-addresses.js";
import { volumeAt } from "./system/mount-table.js";
import { hidesFiles, isInside, notEmpty, realPlace } from "./system/places.js";
import { passSignalsOn, statusOfSignal } from "./system/signals.js";
import { connectionsPerPort, socketControlWith } from "./system/sockets.js";
import type { KeptWorkplace } from "./workplace.js";

const CHECK_MS = 1000;
/** The replica has a thread of its own, so nothing else would wake this one more often. */
const LOOP_SAMPLE_MS = 100;

const clock = new NodeClock();
/** That of the latest term. */
let workplace: KeptWorkplace | null = null;

interface Prepared extends MemberPlan {
  readonly call: CallC;
  readonly settings: AllSettings;
  /** Null with `--never-own`. */
  readonly command: PreparedCommand | null;
}

interface PreparedCommand extends RunPlan {
  readonly cleanup: Launch | null;
  readonly cannotMount: string | null;
}

export function runSupervisor(settings: AllSettings, words: readonly string[]): Promise<void> {
  return runDaemon(settings, () => prepare(settings, words), serve, LOOP_SAMPLE_MS);
}

async function prepare(given: AllSettings, words: readonly string[]): Promise<Prepared> {
  if (process.platform !== "linux" || !["x64", "arm64"].includes(process.arch))
    throw new CommandFailed(
      "synod run needs FUSE on Linux for x86-64 or Arm64: run it in such a virtual machine or container",
    );
  passSignalsOn((name) => workplace?.signal(name));
  const neverOwn = given.get("never-own");
  return neverOwn !== undefined && isOn(neverOwn)
    ? prepareNeverOwning(given)
    : prepareCandidate(given, words);
}

async function prepareNeverOwning(settings: AllSettings): Promise<Prepared> {
  useSystemPath(null);
  const plan = planNeverOwning(settings);
  const call = await openSystemCalls();
  refuseUnfinishedImport(plan.database.dataDir);
  leaveLogBlocking(call);
  return { ...plan, call, settings, command: null };
}

async function prepareCandidate(given: AllSettings, words: readonly string[]): Promise<Prepared> {
  const env = { ...process.env };
  if (!given.get("volume")?.text)
    throw new UsageError("--volume is missing: name the directory in which the program keeps its files");
  const volume = realPlace(given.get("volume")!.text);
  const hasStartedInVolume = isInside(".", volume);
  const settings = hasStartedInVolume ? leaveVolume(given, env) : given;
  useSystemPath(volume);
  const plan = planRun(settings, words, { env, hasStartedInVolume });
  const call = await openSystemCalls();
  const { dataDir, discover } = plan.database;
  const knownMembers = (await peekInto(dataDir))?.identity?.cluster?.members.length ?? 0;
  const isMember = discover !== undefined && knownMembers >= leastVotersOf(plan);
  const cleanup = await checkLaunch(plan, volume, isMember);
  const cannotMount = checkMount(call, plan, isMember);
  refuseUnfinishedImport(dataDir);
  if (discover === undefined && knownMembers > 1)
    throw new CommandFailed(
      `${dataDir} belongs to a cluster: give --discover and the other settings that it had before`,
    );
  if (hidesFiles(volume) && !(await hasData(dataDir))) throw notEmpty(volume, dataDir);
  leaveLogBlocking(call);
  return { ...plan, call, settings, command: { ...plan, cleanup, cannotMount } };
}

async function openSystemCalls(): Promise<CallC> {
  const call = await openCLibrary().catch((error: unknown) => {
    throw new CommandFailed(
      `synod run needs the optional package ffi-rs (${messageOf(error)}): reinstall Synod without --omit=optional`,
    );
  });
  closeDescriptorsOnExec(call);
  return call;
}

/**
 * Resolves with the cleanup, if there is one and its variables can be read. The cluster needs a member's vote even
 * while the application is being installed there, so a member goes on, and `MachineChecks` finds it unfit (M18).
 */
async function checkLaunch(plan: RunPlan, volume: string, isMember: boolean): Promise<Launch | null> {
  let prepared: Awaited<ReturnType<typeof prepareLaunch>> | undefined;
  try {
    prepared = await prepareLaunch(plan, volume);
    checkRunnable(prepared.launch, volume);
  } catch (error) {
    if (!isMember || !(error instanceof UsageError || error instanceof CommandFailed)) throw error;
  }
  return prepared?.cleanup ?? null;
}

/** Returns why a member cannot mount, as when its mount point cannot be created on a full disk. It goes on too. */
function checkMount(call: CallC, plan: RunPlan, isMember: boolean): string | null {
  const point = resolveMountPoint(plan);
  try {
    tryMount(call, point);
    return null;
  } catch (error) {
    // A second copy of a running supervisor must not get as far as the cleanup.
    if (!isMember || !(error instanceof MountFailed) || volumeAt(point.path) !== null) throw error;
    return error.message;
  }
}

async function serve(plan: Prepared, daemon: Daemon): Promise<void> {
  const { logger, stop, systemd, peers: tls, metrics } = daemon;
  // Before the replica's thread starts, which is tuned too.
  keepHeapSmall(memoryLimit());
  compileEarly();
  const checksumModule = await useFastChecksums().catch(
    (error: unknown) => void logger.debug({ error }, "using zlib for checksums, which is slower"),
  );
  const { forwards, call, command } = plan;
  const reporter = new Reporter(logger, command?.volume ?? "", (alarm, isRaised) =>
    database.setAlarm(alarm, isRaised),
  );
  const shared = { maxConnections: connectionsPerPort(forwards.length + 1), warn: reporter.warnRarely };
  const relay = plan.relay && (await Relay.open({ ...shared, place: plan.relay, tls: tls! }));
  const clientAddresses = command?.keepsClientAddress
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
  const application = command && (await openApplication(command, call, reporter));
  const relayCheck = new RelayCheck(forwarder, clock);
  const database = openSupervisedDatabase(
    { ...plan.database, maxAgeMs: MAX_AGE_MS, tls, logger, metrics },
    checksumModule,
  );
  const supervised: Supervised = { database, ports: null, supervisor: null, isStopping: false };
  const crashed = database.crashed.then((error) => Promise.reject(error));
  void stop.then((reason) => {
    logger.info({ reason }, "shutting down");
    // First the command has that time, and then its last answers.
    void systemd.stopping(2 * plan.shutdownTimeoutMs + plan.failoverTimeoutMs);
    supervised.isStopping = true;
    forwarder.stopListening();
  });
  const untilReady = async (): Promise<void> => {
    application?.checks.clearMountPoint();
    await openAdminPorts(supervised, plan, plan.settings, daemon);
    await application?.checks.checkCommand();
    await database.ready();
    await untilReplicated(database, plan, reporter);
  };
  const early = newCancelController();
  try {
    const watched = watchUntilReady({ clock, database, settings: plan }, early.signal);
    await Promise.race([stop, crashed, untilReady(), watched]).finally(() => early.abort());
    if (supervised.isStopping) return;
    const onMounted = (mounted: KeptWorkplace): void => {
      workplace = mounted;
    };
    const ports = portsOf(plan, application, {
      call,
      clock,
      database,
      relayPort: relay?.port ?? 0,
      relayCheck,
      reporter,
      observer: new OperationMetrics(clock, metrics, {
        warn: reporter.warnRarely,
        info: (text) => logger.info({}, text),
      }),
      onMounted,
    });
    const supervisor = new Supervisor(ports);
    supervised.ports = ports;
    supervised.supervisor = supervisor;
    forwarder.serve(supervisor, ports.peers);
    const watching = [
      keepReporting(supervisor, application, relayCheck, reporter, forwarder),
      relayCheck.watch(),
      ...(application === null ? [] : [application.checks.watchCommand()]),
    ];
    await Promise.race([crashed, supervise(supervisor, daemon), ...watching]);
    // A command that dies of its stop signal has done what it was asked to.
    if (supervised.isStopping && command !== null && process.exitCode === statusOfSignal(command.stopSignal))
      process.exitCode = 0;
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

/** Runs the first cleanup, because an engine may have restarted its container with the machine. */
async function openApplication(
  plan: PreparedCommand,
  call: CallC,
  { warnOnce }: Reporter,
): Promise<Application> {
  // If the engine is not up yet, the replica is needed anyway.
  const problem = plan.cleanup && (await runCleanup(plan.cleanup, { isDetached: true }));
  if (problem !== null) warnOnce(problem);
  const isCleanupLeftOut = plan.cleanup === null && plan.cleanupLine !== null;
  if (isCleanupLeftOut)
    warnOnce("--cleanup has not run yet, because the command's variables or directory cannot be read");
  const checks = new MachineChecks(plan, call, clock, warnOnce);
  checks.cannotMount = plan.cannotMount;
  checks.isCleanupOwed = problem !== null || isCleanupLeftOut;
  return { plan, checks };
}

function leastVotersOf(plan: MemberPlan): number {
  return Math.min(2, plan.database.discover?.size ?? 1);
}

/** After an import or a restore, one disk is a majority until another replica has copied the volume. */
async function untilReplicated(
  database: ReplicatedDatabase,
  plan: MemberPlan,
  reporter: Reporter,
): Promise<void> {
  while (database.members().filter(({ isVoter }) => isVoter).length < leastVotersOf(plan)) {
    reporter.warnRarely(
      "the command waits until a second replica has copied the volume: start the others, or give --cluster-size 1",
    );
    await sleep(clock, ASK_MS);
  }
}

async function supervise(supervisor: Supervisor, daemon: Daemon): Promise<void> {
  addVolumeMetrics(daemon.metrics, supervisor);
  void daemon.stop.then(() => supervisor.stop());
  daemon.logger.info(
    {},
    supervisor.report().neverOwns
      ? "ready to keep a copy and to vote, and never to run the command"
      : "ready to run the command, or to stand by",
  );
  void daemon.systemd.ready();
  process.exitCode = (await supervisor.ended) ?? 0;
  if (supervisor.hasStoppedBadly)
    throw new CommandFailed(
      "the command's last changes may not be committed, but no client was told of those: next time, stop the owner while the others still run",
    );
}

async function keepReporting(
  supervisor: Supervisor,
  application: Application | null,
  relayCheck: RelayCheck,
  reporter: Reporter,
  forwarder: Forwarder,
): Promise<never> {
  for (; ; await sleep(clock, CHECK_MS)) {
    if (application !== null) await recheckMachine(supervisor, application.checks, reporter);
    reporter.check(supervisor, application !== null && application.plan.healthCheck !== null);
    reporter.alarm("forwards", relayCheck.mismatch);
    reporter.alarm("firewall", forwarder.firewallAlarm);
  }
}

async function recheckMachine(
  supervisor: Supervisor,
  checks: MachineChecks,
  reporter: Reporter,
): Promise<void> {
  checks.recheckStuck();
  if (supervisor.term !== null) return;
  checks.recheckMount();
  checks.clearMountPoint();
  reporter.checkHiddenFiles();
  if (supervisor.isPortTaken) await checks.retryCleanup();
}
