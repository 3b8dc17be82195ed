// Machines that cannot serve, commands that are not well, and an operator's orders (M18 to M22): as faults among
// the others, and as trials on a calm cluster, where the outcome is certain.
import assert from "node:assert/strict";
import { removeInOrder, setCommandStopped } from "../../src/volume/ownership/orders.js";
import type { SupervisorPorts } from "../../src/volume/ownership/ports.js";
import { OrderFailed } from "../../src/volume/ownership/switchover.js";
import { FAILURES_PER_TURN, KILL_TIMEOUT_MS } from "../../src/volume/ownership/term-state.js";
import { TOUCH_TIMEOUT_MS } from "../../src/volume/ownership/touch-guard.js";
import { ROOT } from "../../src/volume/store/records.js";
import { injects } from "../search/current-run.js";
import { Flaws, USUAL_PATH } from "./flaws.js";
import { ABANDON_MS, type Commands, SICK_AFTER_MS, type SimulatedWorkplace } from "./simulated-workplace.js";
import type { Stage } from "./stage.js";

export const HEALTH_TIMEOUT_MS = 3000;
/** An orderly move, from its cause to the next start, with the longest cleanup. */
const MOVE_MS = 7000;
/** The longest timeout of any machine. An owner abstains for as long after its term. */
const TIMEOUT_MS = 5000;
/** After the owner's death, with an election and the longest cleanup. */
const FAILOVER_MS = 11_500;

/** What this needs of the run with the supervisors. */
export interface Supervised {
  readonly stage: Stage;
  readonly commands: Commands;
  readonly hasHealthCheck: boolean;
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
      unfit: () => this.#makeUnfit(machine),
      mistype: () => this.#mistype(machine),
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
        this.#inBackground(() =>
          this.#remove(machine, () => Promise.reject(new OrderFailed("it is needed"))),
        ),
    };
    const fault = dice.choose("flaw", Object.keys(faults) as (keyof typeof faults)[]);
    if (injects(`${fault}, aimed at machine ${machine}`)) await faults[fault]();
  }

  /** As the alarms say. The cluster must be mended before and afterwards. */
  async mend(): Promise<void> {
    const { stage, commands } = this.#run;
    await this.#orders;
    commands.startMs = 0;
    for (const [machine, flaws] of this.#flaws) {
      const needsRestart = flaws.isMistyped || flaws.isBeingRemoved || flaws.hasHadStuckProcess;
      Object.assign(flaws, new Flaws(this.#pathOf(machine)));
      if (needsRestart && stage.world.ids.includes(machine)) await this.#restart(machine);
    }
    if (commands.running?.isHung) commands.running.crash();
    for (let attempts = 0; this.#mayBeStopped; attempts += 1) {
      assert.ok(attempts < 10, "obeys: the command cannot be started");
      await this.#setStopped(false);
      await stage.world.sleep(500);
    }
  }

  /** Each begins with a command that has run for a while on a calm cluster. */
  readonly trials = {
    unfitOwner: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.#settle();
      const fit = dice.pick(standbys);
      for (const other of standbys.filter((id) => id !== fit))
        if (dice.chance(0.5)) this.#makeUnfit(other);
        else this.of(other).freeBytes = 1.5 * this.#run.stage.sizes.reservedBytes;
      this.#makeUnfit(owner);
      await world.sleep(MOVE_MS + 10_000);
      assert.deepEqual(
        this.#startedOn(),
        [fit],
        "handsOver: the command is to move once, to the fit machine",
      );
      assert.ok(!(await this.#run.switchOver(fit, owner)), "handsOver: an unfit machine takes a switchover");
      reach("an unfit owner hands over");
    },
    unfitStandby: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.#settle();
      const fit = dice.pick(standbys);
      for (const other of standbys.filter((id) => id !== fit)) this.#makeUnfit(other);
      world.crash(owner);
      await world.sleep(FAILOVER_MS + 3000);
      assert.deepEqual(this.#startedOn(), [fit], "fitGoesFirst: the fit machine is to take over");
      reach("a fit machine takes over before an unfit one");
    },
    allUnfit: async (): Promise<void> => {
      const { world, reach } = this.#run.stage;
      const [owner] = await this.#settle();
      for (const machine of world.ids) this.#makeUnfit(machine);
      await world.sleep(8000);
      assert.deepEqual(this.#startedOn(), [], "leavesAlone: the command moves although no machine is fit");
      world.crash(owner);
      await world.sleep(FAILOVER_MS + TIMEOUT_MS + 8000);
      assert.equal(this.#startedOn().length, 1, "anyoneTakesOver: the command is to start once more");
      reach("an unfit machine takes over, since all are unfit");
    },
    sickMachine: async (): Promise<void> => {
      const { stage, commands, hasHealthCheck } = this.#run;
      if (!hasHealthCheck) return;
      const [owner] = await this.#settle();
      this.of(owner).isSick = true;
      commands.running!.hang();
      await stage.world.sleep(FAILURES_PER_TURN * (SICK_AFTER_MS + HEALTH_TIMEOUT_MS + 4000));
      assert.notEqual(
        commands.running?.host.life.id ?? owner,
        owner,
        "restartsHung: a sick machine keeps the command",
      );
      stage.reach("a command that keeps hanging goes to another machine");
    },
    slowStart: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      await this.#settle();
      commands.startMs = 25_000;
      commands.running!.crash();
      await stage.world.sleep(commands.startMs + 8000);
      assert.equal(this.#startedOn().length, 1, "leavesAlone: a command is restarted while it starts");
      stage.reach("a slow start is waited for");
    },
    unkillable: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const [owner] = await this.#settle();
      commands.running!.hasUnkillableChild = true;
      commands.running!.crash();
      await stage.world.sleep(KILL_TIMEOUT_MS + ABANDON_MS + MOVE_MS);
      assert.notEqual(
        this.#startedOn()[0] ?? owner,
        owner,
        "leavesBehind: the command is to start elsewhere",
      );
      stage.reach("a process that cannot be killed is left behind");
    },
    mistype: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const [owner, ...standbys] = await this.#settle();
      const typo = dice.pick(standbys);
      await this.#mistype(typo);
      await world.sleep(3000);
      const { program } = commands.running!;
      if (!(await this.#run.switchOver(owner, typo))) return;
      const hasFiles = program.history.at(-1)!.node(ROOT).entries.size > 0;
      if (!hasFiles || !this.#run.isUpgraded()) return;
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
      await this.#settle();
      commands.running!.hasMoved = true;
      await stage.world.sleep(MOVE_MS);
      assert.equal(commands.running?.hasMoved, false, "mountsAnew: the command is to run on a new mount");
      stage.reach("a volume whose path has moved is remounted");
    },
    stop: async (): Promise<void> => {
      const { world, dice, reach } = this.#run.stage;
      const [owner, ...standbys] = await this.#settle();
      const isObeyed = await this.#setStopped(true);
      assert.equal(
        isObeyed,
        this.#run.isUpgraded(),
        "obeys: a stop works once all members know it, and only then",
      );
      if (!isObeyed) return;
      assert.ok(await this.#run.switchOver(owner, standbys[0]!), "obeys: a stopped volume cannot be moved");
      world.crash(standbys[0]!);
      await world.sleep(FAILOVER_MS + TIMEOUT_MS);
      assert.ok(
        await this.#setStopped(false, dice.pick([owner, ...standbys.slice(1)])),
        "obeys: it does not start",
      );
      await this.#run.untilRunning(0, "obeys: the command does not run");
      reach("a stopped command stays so through a failover");
    },
    remove: async (): Promise<void> => {
      const { stage, commands } = this.#run;
      const [owner] = await this.#settle();
      const { running } = commands;
      const remove = async (): Promise<void> =>
        assert.ok(running!.isReleased, "removesInOrder: it has not released");
      assert.ok(await this.#remove(owner, remove), "removesInOrder: it fails on a calm cluster");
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
    const deadline = time.now() + 60_000;
    const isSteady = (): boolean =>
      commands.running?.isCommandRunning === true && time.now() > commands.starts.at(-1)!.at + SICK_AFTER_MS;
    for (; !isSteady(); await stage.world.sleep(200))
      assert.ok(time.now() < deadline, "comesToRest: the command does not keep running on sound machines");
  }

  /** So that a backup records it. */
  stop(): Promise<boolean> {
    return this.#setStopped(true);
  }

  #pathOf(machine: number): string {
    return this.#hasOwnPaths ? `/volume${machine}` : USUAL_PATH;
  }

  /** Returns the owner, and then the standbys. */
  async #settle(): Promise<[number, ...number[]]> {
    const { stage, commands } = this.#run;
    await this.untilSteady();
    const owner = commands.running!.host.life.id;
    commands.starts.length = 0;
    return [owner, ...stage.world.holders.filter((id) => id !== owner)];
  }

  #startedOn(): number[] {
    return this.#run.commands.starts.map(({ machine }) => machine);
  }

  #makeUnfit(machine: number): void {
    if (this.#run.stage.dice.chance(0.5)) this.of(machine).cannotRun = true;
    else this.of(machine).freeBytes = 0;
  }

  async #mistype(machine: number): Promise<void> {
    Object.assign(this.of(machine), { volumePath: `/srv/app/date${machine}`, isMistyped: true });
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
    await this.#setStopped(true);
    await this.#run.stage.world.sleep(ms);
    await this.#setStopped(false);
  }

  async #setStopped(isStopped: boolean, via?: number): Promise<boolean> {
    const { stage, commands } = this.#run;
    // Whatever an operator hears, the order may have had its effect.
    this.#mayBeStopped = this.#run.isUpgraded();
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
  #remove(machine: number, remove: () => Promise<void>): Promise<boolean> {
    const { world, dice } = this.#run.stage;
    if (!world.ids.includes(machine)) return Promise.resolve(false);
    const member = world.life(machine).replica.options.id;
    this.of(machine).isBeingRemoved = true;
    return this.#run.order(dice.pick(world.ids), (ports) => removeInOrder(ports, member, remove));
  }
}
