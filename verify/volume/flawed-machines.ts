// Machines that cannot serve, commands that are not well, and an operator's orders (M18 to M22): as faults among
// the others, and as trials on a calm cluster, where the outcome is certain.
//
// Machines get little disk, a user who cannot run the command, a taken port, an engine that hangs, or a mistyped path,
// also from the first start after an import. Commands hang, start slowly, leave a child that cannot be killed, or have
// their link moved. Once the flaws are mended, the command must come to rest.
import assert from "node:assert/strict";
import { PAGE_SIZES } from "../../src/database/blocks/sizes.js";
import { CANDIDATE_CHECK_MS } from "../../src/volume/ownership/candidates.js";
import { removeInOrder, setCommandStopped } from "../../src/volume/ownership/orders.js";
import { PORT_CHECK_MS } from "../../src/volume/ownership/port-watch.js";
import type { SupervisorPorts } from "../../src/volume/ownership/ports.js";
import type { Supervisor } from "../../src/volume/ownership/supervisor.js";
import { OrderFailed } from "../../src/volume/ownership/switchover.js";
import { KILL_TIMEOUT_MS } from "../../src/volume/ownership/term-state.js";
import { TOUCH_TIMEOUT_MS } from "../../src/volume/ownership/touch-guard.js";
import { ROOT } from "../../src/volume/store/records.js";
import { untilMended } from "../database/machine-checks.js";
import { injects } from "../search/current-run.js";
import { Flaws, START_FLAWS, USUAL_PATH } from "./flaws.js";
import { ABANDON_MS, type Commands, SICK_AFTER_MS, type SimulatedWorkplace } from "./simulated-workplace.js";
import type { Stage } from "./stage.js";

export const HEALTH_TIMEOUT_MS = 3000;
/** An orderly move, from its cause to the next start, with the longest cleanup. */
export const MOVE_MS = 7000;
/** The longest timeout of any machine. An owner abstains for as long after its term. */
export const TIMEOUT_MS = 5000;
/** After the owner's death, with an election and the longest cleanup. */
export const FAILOVER_MS = 11_500;

/** What this needs of the run with the supervisors. */
export interface Supervised {
  readonly stage: Stage;
  readonly commands: Commands;
  readonly hasHealthCheck: boolean;
  readonly hasCleanup: boolean;
  readonly startTimeoutMs: number | null;
  /** As in the quick start, all machines are one, so each sees the command at its own port. */
  readonly sharesPort: boolean;
  supervisorOn(machine: number): Supervisor;
  /** Whether the latest process of that machine has got as far as its supervisor. */
  isReady(machine: number): boolean;
  /** Whether the volume has the newest format, or will soon. */
  isUpgraded(): boolean;
  untilRunning(maxMs: number, otherwise: string): Promise<SimulatedWorkplace>;
  /** Resolves with false if it is refused or fails, or the machine that was asked dies. */
  order(via: number, give: (ports: SupervisorPorts) => Promise<unknown>): Promise<boolean>;
  switchOver(via: number, to: number): Promise<boolean>;
}

export class FlawedMachines {
  readonly #run: Supervised;
  readonly #flaws = new Map<number, Flaws>();
  /** As in the quick start, each machine may have a path of its own, and all are right. */
  readonly #hasOwnPaths: boolean;
  #mayBeStopped = false;
  /** Once this is set, supervisors start with it, and with the usual timeout. */
  batchBytes: number | null = null;
  /** Settles when the operator has given all orders. */
  #orders: Promise<unknown> = Promise.resolve();

  constructor(run: Supervised) {
    this.#run = run;
    this.#hasOwnPaths = run.stage.dice.decide("hasOwnPaths", 0.3);
  }

  of(machine: number): Flaws {
    if (!this.#flaws.has(machine)) this.#flaws.set(machine, new Flaws(this.#pathOf(machine)));
    return this.#flaws.get(machine)!;
  }

  async inflict(): Promise<void> {
    const { stage, commands } = this.#run;
    const { world, dice } = stage;
    const { running } = commands;
    const machine = running !== null && dice.chance(0.6) ? running.host.life.id : dice.pick(world.ids);
    const flaws = this.of(running?.host.life.id ?? machine);
    const faults = {
      unfit: () => this.makeUnfit(machine),
      mistype: () => this.#mistype(machine),
      neverOwn: () => this.restartNeverOwning(machine),
      flawedStart: () => {
        this.of(machine).ofStart = dice.pick(START_FLAWS);
        if (dice.chance(0.5)) running?.crash();
      },
      takenPort: () => {
        this.of(machine).isPortTaken = true;
      },
      hungEngine: () => {
        flaws.failsCleanup = this.#run.hasCleanup;
      },
      hang: () => running?.hang(),
      slowStart() {
        commands.startMs = 4000;
        running?.crash();
      },
      unkillable() {
        if (running === null) return;
        running.hasUnkillableChild = true;
        flaws.hasHadStuckProcess = true;
        running.crash();
      },
      move() {
        if (running !== null) running.hasMoved = true;
      },
      // These two go on beside the next faults.
      stop: () => this.#inBackground(() => this.#stopFor(dice.pick([0, 3000, 12_000]))),
      remove: () =>
        this.#inBackground(() => this.remove(machine, () => Promise.reject(new OrderFailed("it is needed")))),
    };
    const fault = dice.choose("flaw", Object.keys(faults) as (keyof typeof faults)[]);
    if (injects(`${fault}, aimed at machine ${machine}`)) await faults[fault]();
  }

  /** As the alarms say. The cluster must be mended before and afterwards. */
  async mend(): Promise<void> {
    const { stage, commands } = this.#run;
    await this.#orders;
    commands.startMs = 0;
    const hasHadNeverOwner = [...this.#flaws.values()].some(({ neverOwns }) => neverOwns);
    for (const [machine, flaws] of this.#flaws) {
      const needsRestart =
        flaws.neverOwns ||
        flaws.isMistyped ||
        flaws.isBeingRemoved ||
        flaws.hasHadStuckProcess ||
        flaws.hasHadUnhealthyCommand ||
        flaws.ofStart === "keeperHangs";
      Object.assign(flaws, new Flaws(this.#pathOf(machine)));
      if (needsRestart && stage.world.ids.includes(machine)) await this.#restart(machine);
    }
    if (hasHadNeverOwner) await stage.world.sleep(CANDIDATE_CHECK_MS);
    if (commands.running?.isHung || commands.running?.isReady === false) commands.running.crash();
    for (let attempts = 0; this.#mayBeStopped; attempts += 1) {
      assert.ok(attempts < 10, "obeys: the command cannot be started");
      await this.setStopped(false);
      await stage.world.sleep(500);
    }
  }

  /** Each begins with a command that has run for a while on a calm cluster. */
  readonly trials = {
    unfitOwner: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.settle();
      const fit = dice.pick(standbys);
      for (const other of standbys.filter((id) => id !== fit))
        if (dice.chance(0.5)) this.makeUnfit(other);
        else this.of(other).freeBytes = 1.5 * this.#run.stage.sizes.reservedBytes;
      this.of(owner).freeBytes = 0;
      await world.sleep(MOVE_MS + 10_000);
      assert.deepEqual(this.startedOn(), [fit], "handsOver: the command is to move once, to the fit machine");
      assert.ok(!(await this.#run.switchOver(fit, owner)), "handsOver: an unfit machine takes a switchover");
      reach("an unfit owner hands over");
    },
    unfitStandby: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.settle();
      const fit = dice.pick(standbys);
      for (const other of standbys.filter((id) => id !== fit)) this.makeUnfit(other);
      world.crash(owner);
      await world.sleep(FAILOVER_MS + 3000);
      assert.deepEqual(this.startedOn(), [fit], "fitGoesFirst: the fit machine is to take over");
      reach("a fit machine takes over before an unfit one");
    },
    allUnfit: async (): Promise<void> => {
      const { world, reach } = this.#run.stage;
      const [owner] = await this.settle();
      for (const machine of world.ids) this.makeUnfit(machine);
      await world.sleep(8000);
      assert.deepEqual(this.startedOn(), [], "leavesAlone: the command moves although no machine is fit");
      world.crash(owner);
      await world.sleep(FAILOVER_MS + TIMEOUT_MS + 8000);
      assert.ok(this.startedOn().length > 0, "anyoneTakesOver: no machine tries to start the command");
      reach("an unfit machine takes over, since all are unfit");
    },
    harmless: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const [owner] = await this.settle();
      const { running } = commands;
      const flaws = this.of(owner);
      if (dice.chance(0.7)) flaws.cannotRun = true;
      else flaws.stuckUntil = Number.POSITIVE_INFINITY;
      await world.sleep(4 * PORT_CHECK_MS);
      assert.ok(
        running!.isCommandRunning && this.startedOn().length === 0,
        "leavesAlone: what concerns only the next start has stopped the command",
      );
      reach("a command runs on while its next start would fail");
    },
    takenPort: async (): Promise<void> => {
      const { stage, sharesPort, supervisorOn, switchOver } = this.#run;
      const { world, dice, reach } = stage;
      const [owner, ...standbys] = await this.settle();
      const taken = sharesPort ? null : dice.pick(standbys);
      const isUnfit = (id: number): boolean => supervisorOn(id).judgement.againstOwning.length > 0;
      if (taken !== null) this.of(taken).isPortTaken = true;
      await world.sleep(3 * PORT_CHECK_MS);
      assert.deepEqual(
        world.holders.filter(isUnfit),
        taken === null ? [] : [taken],
        "seesTakenPort: only a machine whose port another program has is unfit",
      );
      if (taken === null) return reach("supervisors that share a port are all fit");
      assert.ok(!(await switchOver(owner, taken)), "seesTakenPort: that machine takes a switchover");
      this.of(taken).isPortTaken = false;
      await world.sleep(2 * PORT_CHECK_MS);
      assert.ok(await switchOver(owner, taken), "seesTakenPort: that machine stays unfit");
      reach("a standby whose port is taken is unfit until it is free");
    },
    hungEngine: async (): Promise<void> => {
      const { stage, commands, hasCleanup } = this.#run;
      const { world, dice, reach } = stage;
      if (!hasCleanup) return;
      const [owner, ...standbys] = await this.settle();
      this.of(owner).failsCleanup = true;
      if (dice.chance(0.5)) commands.running!.crash();
      else await this.#run.switchOver(owner, dice.pick(standbys));
      await world.sleep(MOVE_MS + 5000);
      assert.notEqual(commands.running?.host.life.id ?? owner, owner, "leavesBehind: the command is to move");
      reach("an application outlives its cleanup beside its successor");
    },
    unkillable: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const [owner] = await this.settle();
      commands.running!.hasUnkillableChild = true;
      commands.running!.crash();
      await stage.world.sleep(KILL_TIMEOUT_MS + ABANDON_MS + MOVE_MS);
      assert.notEqual(this.startedOn()[0] ?? owner, owner, "leavesBehind: the command is to start elsewhere");
      stage.reach("a process that cannot be killed is left behind");
    },
    mistype: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const [owner, ...standbys] = await this.settle();
      const typo = dice.pick(standbys);
      await this.#mistype(typo);
      await world.sleep(3000);
      const { program } = commands.running!;
      if (!(await this.#run.switchOver(owner, typo))) return;
      const hasFiles = program.history.at(-1)!.node(ROOT).entries.size > 0;
      if (!hasFiles) return;
      await world.sleep(TOUCH_TIMEOUT_MS + MOVE_MS + TIMEOUT_MS);
      assert.notEqual(
        commands.running?.host.life.id ?? typo,
        typo,
        "noAnswerFromOutside: the command stays there",
      );
      assert.ok(
        !(await this.#run.switchOver(owner, typo)),
        "handsOver: that machine takes another switchover",
      );
      reach("a mistyped volume is noticed");
    },
    move: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      await this.settle();
      commands.running!.hasMoved = true;
      await stage.world.sleep(MOVE_MS);
      assert.equal(commands.running?.hasMoved, false, "mountsAnew: the command is to run on a new mount");
      stage.reach("a volume whose path has moved is remounted");
    },
    stop: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.settle();
      assert.ok(await this.setStopped(true), "obeys: a stop fails on a calm cluster");
      assert.ok(await this.#run.switchOver(owner, standbys[0]!), "obeys: a stopped volume cannot be moved");
      world.crash(standbys[0]!);
      await world.sleep(FAILOVER_MS + TIMEOUT_MS);
      assert.ok(
        await this.setStopped(false, dice.pick([owner, ...standbys.slice(1)])),
        "obeys: it does not start",
      );
      await this.#run.untilRunning(0, "obeys: the command does not run");
      reach("a stopped command stays so through a failover");
    },
    remove: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const [owner] = await this.settle();
      const { running } = commands;
      const remove = async (): Promise<void> =>
        assert.ok(running!.isReleased, "removesInOrder: it has not released");
      assert.ok(await this.remove(owner, remove), "removesInOrder: it fails on a calm cluster");
      await stage.world.sleep(MOVE_MS);
      assert.notEqual(
        commands.running?.host.life.id ?? owner,
        owner,
        "removesInOrder: the command is to move",
      );
      stage.reach("an owner hands over before it is removed");
    },
  };

  /** Waits until the command has run for so long that no machine abstains, and no quick failure is remembered. */
  async untilSteady(): Promise<void> {
    const { stage, commands } = this.#run;
    const { time } = stage.world;
    const deadline = time.now() + 90_000;
    // `settle` empties the list of starts, once the last of them is that old.
    const isSteady = (): boolean =>
      commands.running?.isReady === true &&
      commands.starts.every(({ at }) => time.now() > at + SICK_AFTER_MS);
    for (; !isSteady(); await stage.world.sleep(200))
      assert.ok(time.now() < deadline, "comesToRest: the command does not keep running on sound machines");
  }

  /** So that a backup records it. */
  stop(): Promise<boolean> {
    return this.setStopped(true);
  }

  #pathOf(machine: number): string {
    return this.#hasOwnPaths ? `/volume${machine}` : USUAL_PATH;
  }

  /** Returns the owner, and then the standbys. */
  async settle(): Promise<[number, ...number[]]> {
    const { stage, commands } = this.#run;
    await this.untilSteady();
    const owner = commands.running!.host.life.id;
    commands.starts.length = 0;
    commands.owners.length = 0;
    return [owner, ...stage.world.holders.filter((id) => id !== owner)];
  }

  startedOn(): number[] {
    return this.#run.commands.starts.map(({ machine }) => machine);
  }

  makeUnfit(machine: number): void {
    if (this.#run.stage.dice.chance(0.5)) this.of(machine).cannotRun = true;
    else this.of(machine).freeBytes = 0;
  }

  /** It takes effect when that machine's supervisor next starts. */
  mistypePathOf(machine: number): void {
    Object.assign(this.of(machine), { volumePath: `/srv/app/date${machine}`, isMistyped: true });
  }

  async #mistype(machine: number): Promise<void> {
    this.mistypePathOf(machine);
    await this.#restart(machine);
  }

  async restartForThinLinks(batchBytes: number): Promise<void> {
    const { world } = this.#run.stage;
    this.batchBytes = batchBytes;
    // As with the real sizes, a batch then travels in one piece, and nothing can pass it on a link.
    Object.assign(world.sizes, { pieceBytes: PAGE_SIZES.pieceBytes, pieceBlocks: PAGE_SIZES.pieceBlocks });
    for (const machine of world.ids) {
      await this.#restart(machine);
      await untilMended(world, () => {});
    }
  }

  async restartNeverOwning(machine: number): Promise<void> {
    this.of(machine).neverOwns = true;
    await this.#restart(machine);
  }

  async #restart(machine: number): Promise<void> {
    const { world } = this.#run.stage;
    world.kill(machine);
    await world.sleep(100);
    world.start(machine);
  }

  /** One operator gives one order after the other. */
  #inBackground(order: () => Promise<unknown>): void {
    this.#orders = this.#orders.then(order).catch((error: Error) => this.#run.stage.world.fail(error));
  }

  async #stopFor(ms: number): Promise<void> {
    await this.setStopped(true);
    await this.#run.stage.world.sleep(ms);
    await this.setStopped(false);
  }

  async setStopped(isStopped: boolean, via?: number): Promise<boolean> {
    const { stage, commands } = this.#run;
    // Whatever an operator hears, the order may have had its effect.
    this.#mayBeStopped = true;
    commands.isStopped = false;
    const isObeyed = await this.#run.order(via ?? stage.dice.pick(stage.world.ids), (ports) =>
      setCommandStopped(ports, isStopped),
    );
    if (!isObeyed) return false;
    this.#mayBeStopped = isStopped;
    commands.isStopped = isStopped;
    if (isStopped) assert.equal(commands.running, null, "staysStopped: the command runs after its stop");
    return true;
  }

  /** The database's own faults remove members for real. */
  remove(machine: number, remove: () => Promise<void>): Promise<boolean> {
    const { world, dice } = this.#run.stage;
    if (!world.ids.includes(machine)) return Promise.resolve(false);
    const member = world.life(machine).replica.options.id;
    this.of(machine).isBeingRemoved = true;
    return this.#run.order(dice.pick(world.ids), (ports) => removeInOrder(ports, member, remove));
  }
}
