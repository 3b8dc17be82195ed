// A run in which the shipped supervisors choose the owner. Their operator has given the machines different timeouts.
// After the faults, a calm cluster must leave its owner alone (M7), replace a dead one in time, and outlive a release
// whose command fails at once (M8).
//
// Operators switch over at the same time, and to dead machines. In some runs the application outlives its command until
// the cleanup, or the machines are upgraded one by one, while the volume must keep its format. At the end, one bad link
// must not stop an owner whose timeout is 5 s, a switchover must succeed, or all machines must stop together without a
// loss.
import assert from "node:assert/strict";
import { newCancelController } from "../../src/base/cancel.js";
import { SINCE } from "../../src/base/protocol-versions.js";
import { nullIfBusy } from "../../src/library/replica/calls/errors.js";
import { answer } from "../../src/volume/fuse/answers.js";
import { watchUntilReady } from "../../src/volume/ownership/early-watch.js";
import { LeaseExpired } from "../../src/volume/ownership/lease.js";
import { Peers } from "../../src/volume/ownership/peers.js";
import type { OwnerEvent, SupervisorPorts } from "../../src/volume/ownership/ports.js";
import { Supervisor } from "../../src/volume/ownership/supervisor.js";
import { OrderFailed, switchOver } from "../../src/volume/ownership/switchover.js";
import { FAILURES_PER_TURN, QUICK_MS } from "../../src/volume/ownership/term-state.js";
import { TOUCH_TIMEOUT_MS } from "../../src/volume/ownership/touch-guard.js";
import { ROOT } from "../../src/volume/store/records.js";
import { NEWEST_FORMAT } from "../../src/volume/store/schema.js";
import { EpochLost } from "../../src/volume/store/tenure.js";
import type { Surroundings } from "../../src/volume/store/upgrade.js";
import { untilMended } from "../database/machine-checks.js";
import { injects, trace } from "../search/current-run.js";
import { cutOff } from "../world/faults.js";
import { outlastAilingMachine } from "./ailing-machine.js";
import { saveBackup } from "./backups.js";
import { DriftingClock } from "./drifting-clock.js";
import { FlawedMachines, HEALTH_TIMEOUT_MS, type Supervised } from "./flawed-machines.js";
import { Kernel } from "./kernel.js";
import type { Host } from "./machines.js";
import { neverOwnTrials } from "./never-own-trials.js";
import { type Commands, SimulatedWorkplace } from "./simulated-workplace.js";
import { type Backup, ROOMY_BYTES, type Stage } from "./stage.js";
import { checkLastEnd, START_TIMEOUT_MS, startTrials } from "./start-trials.js";
import { describeMount } from "./survival.js";
import { ThinLinkTrials } from "./thin-link-trials.js";

const FAULTS = 5;
const SHORT_TIMEOUT_MS = 1500;
const USUAL_TIMEOUT_MS = 5000;
const SHUTDOWN_TIMEOUT_MS = 500;
const CLEANUP_TIMEOUT_MS = 1500;
/** After the owner's death, with an election. */
const FAILOVER_MS = 8000;
/** Beside the time that the command has for ending. */
const SWITCHOVER_MS = 1500;
/** Nearly the half second that the reference allows between the signals, because clocks drift. */
const SIGNAL_SPREAD_MS = 480;
const CLOCK_RATES = [0.98, 1, 1.02];
const CANNOT_MOUNT = new Error("the mount has failed");

export class SupervisedRun {
  readonly #stage: Stage;
  readonly #commands: Commands = {
    running: null,
    latest: null,
    isBroken: false,
    startMs: 0,
    isStopped: false,
    upload: null,
    starts: [],
    owners: [],
  };
  readonly #supervisors = new Map<Host, Supervisor>();
  readonly #ports = new Map<Host, SupervisorPorts>();
  #runs = 0;
  #mayFailMounts = false;
  /** The latest epoch whose owner has begun to mount. */
  #mountedEpoch = 0;
  /** The workplace that was mounted last. */
  #mounted: SimulatedWorkplace | null = null;
  /** It is 0 unless the application runs in a container. */
  readonly #cleanupTimeoutMs: number;
  readonly #supervised: Supervised;
  readonly #machines: FlawedMachines;
  /** The one that the volume has recorded, once a command has got it from there. */
  #hostname: string | null = null;
  readonly #isImported: boolean;
  backup: Backup | null = null;

  constructor(stage: Stage, { isImported = false } = {}) {
    this.#stage = stage;
    this.#isImported = isImported;
    this.#cleanupTimeoutMs = stage.dice.decide("hasCleanup", 0.3) ? CLEANUP_TIMEOUT_MS : 0;
    this.#supervised = {
      stage,
      commands: this.#commands,
      hasHealthCheck: stage.dice.decide("hasHealthCheck", 0.5),
      hasCleanup: this.#cleanupTimeoutMs > 0,
      startTimeoutMs: stage.dice.decide("hasStartTimeout", 0.5) ? START_TIMEOUT_MS : null,
      sharesPort: stage.dice.decide("sharesPort", 0.3),
      supervisorOn: (machine) => this.#supervisors.get(stage.hosts.get(machine)!)!,
      isReady: (machine) => this.#supervisors.has(stage.hosts.get(machine)!),
      isUpgraded: () => !stage.world.ids.some((id) => this.#isOld(id)),
      untilRunning: (maxMs, otherwise) => this.#untilRunning(maxMs, otherwise),
      order: (via, give) => this.#order(via, give),
      switchOver: (via, to) => this.#switchOver(via, to),
    };
    this.#machines = new FlawedMachines(this.#supervised);
    // An operator mistypes the path on one machine, or copies that mistake to the others. None of them runs yet.
    if (isImported)
      for (let id = 1; id <= stage.world.site.settings.size; id += 1)
        if (stage.dice.decide("mistypesAfterImport", 0.7)) this.#machines.mistypePathOf(id);
    const setUp = stage.dice.fork("third machine");
    if (setUp.decide("hasNeverOwner", 0.2))
      this.#machines.of(1 + setUp.below(stage.world.site.settings.size)).neverOwns = true;
    stage.onLaunch = (host) => {
      const { process, replica } = host.life;
      const onFailure = (error: Error): void => {
        if (process.isAlive && replica.isOpen)
          stage.world.fail(new Error(`outlives: a supervisor stops for ${error}`, { cause: error }));
      };
      // The cluster judges a replica that does not start.
      const isReady = host.database.ready().then(
        () => true,
        () => false,
      );
      const early = newCancelController();
      const ports = {
        clock: host.thread,
        database: host.database,
        settings: { failoverTimeoutMs: USUAL_TIMEOUT_MS },
      };
      watchUntilReady(ports, early.signal).catch(onFailure);
      isReady
        .then(host.inThread)
        .finally(() => early.abort())
        .then((is) => is && this.#supervise(host))
        .catch(onFailure);
    };
  }

  async all(): Promise<void> {
    const { world, dice, faults } = this.#stage;
    await this.#untilRunning(20_000, "starts: no command runs on a new cluster");
    if (this.#isImported) {
      await world.sleep(TOUCH_TIMEOUT_MS + 3000);
      await this.#mend();
    }
    this.#mayFailMounts = true;
    const backupRound = dice.decide("takesBackup", 0.25) ? dice.below(FAULTS) : -1;
    const hasFlaws = dice.decide("hasFlaws", 0.5);
    for (let i = 0; i < FAULTS; i += 1) {
      await world.sleep(dice.pick([0, 500, 3000, 8000]));
      if (hasFlaws && dice.chance(0.7)) {
        await this.#machines.inflict();
        await world.sleep(dice.pick([0, 300, 3000, 12_000]));
      }
      await (dice.decide("aimsAtOwner", 0.6) ? this.#hitOwner() : faults.some());
      if (i === backupRound) await this.#backUp();
    }
    this.#mayFailMounts = false;
    await this.#mend();
    await this.#untilRunning(45_000, "starts: no command runs long after the last fault");
    await world.sleep(2000);
    if (hasFlaws) await this.#machines.untilSteady();
    const trials = {
      badLink: () => this.#leavesAlone(),
      death: () => this.#failsOver(),
      ailing: () => outlastAilingMachine(this.#supervised, FAILOVER_MS + this.#cleanupTimeoutMs + 2000),
      release: () => this.#outlivesRelease(),
      switchover: () => this.#switchesOver(),
      stopAll: () => this.#stopsTogether(),
      ...this.#machines.trials,
      ...startTrials(this.#supervised, this.#machines),
      ...neverOwnTrials(this.#supervised, this.#machines),
      ...new ThinLinkTrials(this.#supervised, this.#machines, FAILOVER_MS + this.#cleanupTimeoutMs + 2000)
        .trials,
    };
    await this.#untilRunning(20_000, "starts: the command does not keep running");
    this.#checkFormat();
    await trials[dice.choose("lastTrial", Object.keys(trials) as (keyof typeof trials)[])]();
  }

  async #mend(): Promise<void> {
    await untilMended(this.#stage.world, () => {});
    await this.#machines.mend();
    await untilMended(this.#stage.world, () => {});
  }

  /** V7: the standbys show the format that they have read last. */
  #checkFormat(): void {
    const { world, hosts, reach } = this.#stage;
    const formats = world.holders.map((id) => this.#supervisors.get(hosts.get(id)!)?.tenure?.format);
    const isUpgraded = formats.includes(NEWEST_FORMAT);
    if (world.ids.some((id) => this.#isOld(id)))
      assert.ok(!isUpgraded, "waitsForAll: the volume has a format that a member cannot read");
    else if (isUpgraded && this.#hasHadOldRelease) reach("a volume gets the newest format after an upgrade");
  }

  get #hasHadOldRelease(): boolean {
    return this.#stage.world.site.settings.versions[0] < SINCE.volumeFormat3;
  }

  #isOld(machine: number): boolean {
    return this.#stage.world.machine(machine).version < SINCE.volumeFormat3;
  }

  /** M11. */
  #checkHostname({ hostname }: Surroundings, own: string): void {
    const { world, reach } = this.#stage;
    this.#hostname ??= hostname;
    if (hostname === null || hostname !== this.#hostname)
      world.fail(new Error(`oneHostname: the command gets ${hostname}, and has had ${this.#hostname}`));
    if (hostname !== own) reach("the command has the host name of another machine");
  }

  /** The backup names an owner that has not released, and whose member may now be another machine, or none. */
  async afterRestore(): Promise<void> {
    await this.#untilRunning(20_000, "starts: no command runs on a restored cluster");
    this.#stage.reach("a backup of a busy volume is restored on new machines");
    await this.#hitOwner();
    await this.#stage.world.sleep(200);
    await this.#untilRunning(45_000, "starts: the command does not keep running on a restored cluster");
  }

  /** Any replica may take it while the command works. It must have all that was confirmed before it has caught up. */
  async #backUp(): Promise<void> {
    const { world, dice, hosts } = this.#stage;
    await this.#mend();
    const workplace = await this.#untilRunning(45_000, "starts: no command runs long after a fault");
    await world.sleep(dice.below(1000));
    const isStopped = dice.chance(0.3) && (await this.#machines.stop());
    const epoch = this.#mountedEpoch;
    const { synced } = workplace.program;
    const host = hosts.get(dice.pick(world.holders))!;
    const { life } = host;
    const saved = await saveBackup(host).catch((error: unknown) =>
      life.process.isAlive && life.replica.isOpen ? nullIfBusy(error) : null,
    );
    const { history, unanswered } = workplace.program;
    if (saved !== null && this.#mountedEpoch === epoch && this.#mounted === workplace) {
      this.backup = { ...saved, past: { history: [...history], unanswered, synced } };
      if (isStopped) this.#stage.reach("a backup is taken while the command is stopped");
    }
    await this.#mend();
  }

  async #switchOver(via: number, to: number): Promise<boolean> {
    const { world, reach } = this.#stage;
    const hasMoved = await this.#order(via, (ports) => switchOver(ports, world.life(to).replica.options.id));
    if (!hasMoved) reach("a switchover is refused");
    return hasMoved;
  }

  /** Resolves with false if it is refused or fails, or the machine that was asked dies. */
  async #order(via: number, give: (ports: SupervisorPorts) => Promise<unknown>): Promise<boolean> {
    const host = this.#stage.hosts.get(via)!;
    const ports = this.#ports.get(host);
    if (ports === undefined) return false;
    try {
      await host.thread.call(() => give(ports));
      return true;
    } catch (error) {
      if (!(error instanceof OrderFailed) && host.life.process.isAlive && host.life.replica.isOpen)
        throw error;
      return false;
    }
  }

  /** Each process exits when its supervisor has ended. */
  async #stopsTogether(): Promise<void> {
    const { world, dice, hosts, reach } = this.#stage;
    const { running } = this.#commands;
    const standbys = world.holders.filter((id) => id !== running!.host.life.id);
    const late = dice.decide("isOneSignalLate", 0.5) ? dice.pick(standbys) : null;
    const stop = async (id: number): Promise<void> => {
      const host = hosts.get(id)!;
      const supervisor = this.#supervisors.get(host)!;
      if (late === null) await world.sleep(dice.below(SIGNAL_SPREAD_MS));
      else if (id === late) await world.sleep(SIGNAL_SPREAD_MS);
      await host.thread.call(async () => supervisor.stop());
      const maySleep =
        host === running!.host && this.#ports.get(host)!.settings.failoverTimeoutMs === USUAL_TIMEOUT_MS;
      if (maySleep && dice.chance(0.5))
        await host.thread.block().then((unblock) => world.sleep(2000).then(unblock));
      await supervisor.ended;
      // One that gets its signal late may have taken over meanwhile.
      assert.ok(!supervisor.hasStoppedBadly, `stopsTogether: machine ${id} is left without a majority`);
      world.kill(id);
    };
    await Promise.all(world.ids.map(stop));
    assert.ok(running!.isReleased, "stopsTogether: the owner loses its majority before it has released");
    reach("all are stopped at once");
  }

  async #switchesOver(): Promise<void> {
    const { world, dice, reach } = this.#stage;
    const { running } = this.#commands;
    const to = dice.pick(world.holders.filter((id) => id !== running!.host.life.id));
    // The successor has to have caught up.
    await world.sleep(2000);
    const since = world.time.now();
    assert.ok(await this.#switchOver(dice.pick(world.ids), to), "switchesOver: it fails on a calm cluster");
    const ms = world.time.now() - since;
    assert.ok(
      ms < SHUTDOWN_TIMEOUT_MS + this.#cleanupTimeoutMs + SWITCHOVER_MS,
      `switchesOver: it takes ${ms} ms`,
    );
    assert.equal(this.#commands.running?.host.life.id, to, "switchesOver: the command runs elsewhere");
    for (let waitedMs = 0; world.leader !== to; waitedMs += 100) {
      assert.ok(waitedMs < 8000, "leadsToo: the leadership does not follow the owner");
      await world.sleep(100);
    }
    reach("a switchover moves the command and the leadership");
  }

  async #untilRunning(maxMs: number, otherwise: string): Promise<SimulatedWorkplace> {
    const { world } = this.#stage;
    const deadline = world.time.now() + maxMs;
    while (this.#commands.running?.isCommandRunning !== true) {
      assert.ok(world.time.now() < deadline, otherwise);
      await world.sleep(50);
    }
    return this.#commands.running;
  }

  /** The host whose supervisor holds the lease, or is waiting for it. */
  get #owner(): Host | undefined {
    const { hosts, world } = this.#stage;
    const alive = world.ids.map((id) => hosts.get(id)!).filter(({ life }) => life.process.isAlive);
    return alive.find((host) => this.#supervisors.get(host)?.term?.signal.aborted === false);
  }

  async #hitOwner(): Promise<void> {
    const { world, dice, hosts } = this.#stage;
    const host = this.#owner;
    const fault = dice.choose("ownerFault", [
      "stall",
      "cut",
      "kill",
      "killTwice",
      "crash",
      "switchover",
      "stop",
    ]);
    if (host === undefined || !injects(`${fault}, aimed at the owner on machine ${host.life.id}`)) return;
    const supervisor = this.#supervisors.get(host)!;
    const ms = dice.pick([1500, 4000, 9000]);
    const restart = async ({ life: { id } }: Host): Promise<void> => {
      world.kill(id);
      await world.sleep(dice.pick([100, 3000]));
      world.start(id);
    };
    const stall = (): Promise<void> => host.thread.block().then((unblock) => world.sleep(ms).then(unblock));
    const switchAnywhere = (): Promise<boolean> =>
      this.#switchOver(dice.pick(world.ids), dice.pick(world.ids));
    const faults = {
      stall,
      cut: () => cutOff(world.site, [world.machine(host.life.id)], ms),
      kill: () => restart(host),
      // The successor dies while it waits, and the first command may still run.
      killTwice: async () => {
        const stalled = host.thread.block().then((unblock) => world.sleep(9000).then(unblock));
        await world.sleep(2000);
        const [next] =
          [...this.#supervisors].findLast(
            ([other, { term }]) => other !== host && other.life.process.isAlive && term !== null,
          ) ?? [];
        await Promise.all([stalled, next && restart(next)]);
      },
      crash: async () => this.#commands.running?.crash(),
      // Two operators act at once, and name any machine, even one that is just being killed.
      async switchover() {
        const meddle = async (): Promise<unknown> => {
          await world.sleep(dice.pick([0, 20, 400]));
          return switchAnywhere();
        };
        const victim = dice.chance(0.3) ? hosts.get(dice.pick(world.ids))! : null;
        await Promise.all([
          switchAnywhere(),
          meddle(),
          victim && world.sleep(dice.below(300)).then(() => restart(victim)),
        ]);
      },
      async stop() {
        supervisor.stop();
        await supervisor.ended;
        await restart(host);
      },
    };
    await faults[fault]();
  }

  async #leavesAlone(): Promise<void> {
    const { world, dice, reach } = this.#stage;
    const { running, starts } = this.#commands;
    if (this.#ports.get(running!.host)!.settings.failoverTimeoutMs !== USUAL_TIMEOUT_MS) return;
    const before = starts.length;
    const own = running!.host.life;
    const other = world.life(dice.pick(world.holders.filter((id) => id !== own.id)));
    const { network } = world.site;
    network.wire(own.replica.options.id, other.replica.options.id).blocked = true;
    network.wire(other.replica.options.id, own.replica.options.id).blocked = true;
    network.changed();
    await world.sleep(2 * USUAL_TIMEOUT_MS);
    world.heal();
    assert.ok(
      starts.length === before && this.#commands.running === running,
      "leavesAlone: one bad link restarts the command",
    );
    reach("one bad link restarts nothing");
  }

  async #failsOver(): Promise<void> {
    const { world, reach } = this.#stage;
    const { running } = this.#commands;
    // A machine that has just been the owner would not try yet.
    await world.sleep(USUAL_TIMEOUT_MS);
    world.crash(running!.host.life.id);
    await world.sleep(200);
    await this.#untilRunning(
      FAILOVER_MS + this.#cleanupTimeoutMs + 2000,
      "failsOver: no command runs ten seconds after the owner's death",
    );
    reach("a dead owner is replaced in time");
    await checkLastEnd(this.#supervised, running!.host.life.id, "ownerLost");
  }

  async #outlivesRelease(): Promise<void> {
    const { world, reach } = this.#stage;
    const commands = this.#commands;
    await world.sleep(QUICK_MS);
    commands.starts.length = 0;
    commands.isBroken = true;
    commands.running!.crash();
    await world.sleep(10_000 + FAILURES_PER_TURN * this.#cleanupTimeoutMs);
    const machines = commands.starts.map(({ machine }) => machine);
    assert.notEqual(
      machines[FAILURES_PER_TURN] ?? machines[0],
      machines[0],
      `takesTurns: the command has started on ${machines}`,
    );
    assert.ok(
      machines.length < 10,
      `pausesGrow: the command has started ${machines.length} times in ten seconds`,
    );
    commands.isBroken = false;
    await this.#untilRunning(30_000, "starts: a mended release does not run");
    reach("a broken release goes round the machines");
  }

  #supervise(host: Host): Promise<unknown> {
    const { world, dice, sizes } = this.#stage;
    const { batchBytes } = this.#machines;
    const { hasHealthCheck, startTimeoutMs, sharesPort } = this.#supervised;
    const flaws = this.#machines.of(host.life.id);
    const { volumePath, isMistyped, neverOwns } = flaws;
    const clock = new DriftingClock(host.thread, dice.pick(CLOCK_RATES));
    const failoverTimeoutMs =
      batchBytes !== null
        ? USUAL_TIMEOUT_MS
        : dice.choose("failoverTimeoutMs", [SHORT_TIMEOUT_MS, USUAL_TIMEOUT_MS, USUAL_TIMEOUT_MS]);
    const commands = this.#commands;
    let epoch = 0;
    let workplace: SimulatedWorkplace | null = null;
    this.#runs += 1;
    const hostname = `machine-${host.life.id}`;
    const ports: SupervisorPorts = {
      settings: {
        failoverTimeoutMs,
        shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
        cleanupTimeoutMs: this.#cleanupTimeoutMs,
        healthTimeoutMs: hasHealthCheck ? HEALTH_TIMEOUT_MS : null,
        startTimeoutMs,
        hostname,
        volumePath,
        isLone: false,
        neverOwns,
        relayPort: 0,
        rootOwner: { uid: 0, gid: 0 },
        sizes: { ...sizes, batchBytes: batchBytes ?? sizes.batchBytes },
      },
      clock,
      connection: host.connect(),
      peers: new Peers(host.database),
      runId: `run ${this.#runs}`,
      disk() {
        if (workplace !== null && flaws.freeBytes < ROOMY_BYTES) workplace.program.isDiskFull = true;
        return { totalBytes: ROOMY_BYTES, freeBytes: flaws.freeBytes };
      },
      suspendedMs: () => 0,
      problems: () => ({ ...flaws.problemsAt(world.time.now()), relay: this.#relayProblemOf(host) }),
      commandPorts: [
        {
          address: "127.0.0.1:3000",
          key: sharesPort ? "the one machine" : hostname,
          isInUse() {
            const { running } = commands;
            return host.inThread(
              flaws.isPortTaken || (running !== null && (sharesPort || running.host === host)),
            );
          },
        },
      ],
      open: async (files, recorded) => {
        const term = supervisor.term!;
        if (flaws.ofStart === "mountFails" || (this.#mayFailMounts && dice.chance(0.2))) throw CANNOT_MOUNT;
        const kernel = new Kernel((request) => host.thread.call(() => answer(files, request)));
        this.#mountedEpoch = Math.max(this.#mountedEpoch, epoch);
        const found = await describeMount(kernel);
        if (this.#mountedEpoch > epoch) throw new Error("a later owner has mounted meanwhile");
        this.#checkHostname(recorded, hostname);
        const program = this.#successorOn(kernel, found);
        const hasFiles = program.history[0]!.node(ROOT).entries.size > 0;
        workplace = new SimulatedWorkplace({
          stage: this.#stage,
          commands: this.#commands,
          host,
          clock,
          term,
          program,
          flaws,
          settings: ports.settings,
          isBeside: isMistyped,
          isGuarded: hasFiles && (this.#isImported || recorded.path !== null),
        });
        this.#mounted = workplace;
        return workplace;
      },
      report: (event) => {
        if (neverOwns)
          world.fail(new Error(`neverOwns: machine ${host.life.id} begins a term: ${event.kind}`));
        if (event.kind === "tookOver") epoch = event.epoch;
        if ("cause" in event && this.#mountedEpoch <= epoch) this.#checkCause(host, event.cause);
        if (event.kind === "besideVolume" && !isMistyped && !workplace?.hasMoved)
          world.fail(new Error("leavesAlone: a command that uses the volume is said not to"));
        const mayHandOver = isMistyped || flaws.freeBytes === 0 || flaws.isBeingRemoved;
        if (event.kind === "handsOver" && workplace?.isCommandRunning && !mayHandOver && !workplace.hasMoved)
          world.fail(new Error(`leavesAlone: a running command is moved, because ${event.reasons[0]!.text}`));
        if (event.kind === "besideVolume" && this.#isImported && this.#mountedEpoch === 2)
          this.#stage.reach("a mistyped volume is noticed at the first start after an import");
        this.#note(host, event, workplace);
        if (event.kind === "released" || event.kind === "gaveUp") workplace = null;
      },
    };
    const supervisor = new Supervisor(ports);
    this.#supervisors.set(host, supervisor);
    this.#ports.set(host, ports);
    return supervisor.ended;
  }

  /** A standby probes the owner that it has read of, and finds no answer at a machine that is down. */
  #relayProblemOf(host: Host): string | null {
    const tenure = this.#supervisors.get(host)?.tenure;
    const isUp = this.#stage.world.serving.some(({ replica }) => replica.options.id === tenure?.member);
    return isUp ? null : "the owner's relay port cannot be reached";
  }

  /** A supervisor would take the error for that of a mount. */
  #successorOn(kernel: Kernel, found: string): SimulatedWorkplace["program"] {
    try {
      return this.#stage.survival.successorOn(kernel, found);
    } catch (error) {
      this.#stage.world.fail(error as Error);
      throw error;
    }
  }

  #checkCause({ life }: Host, cause: unknown): void {
    const isExplained =
      cause === CANNOT_MOUNT ||
      cause instanceof EpochLost ||
      cause instanceof LeaseExpired ||
      !life.process.isAlive ||
      !life.replica.isOpen;
    if (!isExplained) this.#stage.world.fail(new Error(`goesOn: an owner gives up for ${cause}`, { cause }));
  }

  #note({ life }: Host, event: OwnerEvent, workplace: SimulatedWorkplace | null): void {
    const { world, reach } = this.#stage;
    const cause = "cause" in event ? `: ${event.cause}` : "";
    trace?.(`${world.time.now().toFixed(0)}: machine ${life.id}: ${JSON.stringify(event)}${cause}`);
    if (event.kind === "tookOver" && event.waitMs > 0) reach("a successor waits for the lease to end");
    if (event.kind === "unhealthy" && !workplace?.isHung)
      world.fail(new Error("leavesAlone: a healthy command is stopped"));
    if (event.kind === "unhealthy") this.#machines.of(life.id).hasHadUnhealthyCommand = true;
    if (event.kind === "slowStart" && !workplace?.hasMissedStartLimit)
      world.fail(new Error("leavesAlone: a start is stopped within its limit"));
    if (event.kind === "tookOver") this.#commands.owners.push(life.id);
    if (event.kind === "mountFailed") reach("a mount fails");
    if (event.kind === "gaveUp") reach("an owner gives up");
    if (event.kind === "gaveUp" && workplace?.holdsAnswers) reach("the gate holds back an answer for good");
    if (event.kind !== "released" || workplace === null) return;
    // A release keeps everything, even what no client was told.
    workplace.isReleased = true;
    workplace.program.synced = workplace.program.history.length - 1;
    reach("an owner releases the volume");
  }
}
