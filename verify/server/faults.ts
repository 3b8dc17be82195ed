// The faults of a run. They stay within what the cluster is meant to survive, or else within what G5 assumes: one disk
// always survives, and a DNS that lies never hides the cluster from enough empty machines to form another.

import type { Dice } from "../dice.js";
import { injects } from "../search/current-run.js";
import { pause } from "../world/faults.js";
import type { Machine } from "../world/machine.js";
import type { Dns, Site } from "../world/site.js";
import type { Operator } from "./operator.js";

const DNS: readonly Dns[] = ["true", "true", "any", "split", "split"];
export const FAULTS_MS = 10_000;

export class Faults {
  readonly #site: Site;
  readonly #operator: Operator;
  readonly #dice: Dice;
  readonly #dns: Dns;
  /** Whether more disks may be lost than the cluster survives. */
  readonly #isReckless: boolean;
  /** Then no disks are lost, since the two together could leave nobody with the state. */
  readonly #damagesStores: boolean;
  /** It never loses its disk: nothing could know of a cluster that has lost all. */
  #kept: Machine;
  /** Machines without the cluster's data: beyond its first members, and since it was last whole. */
  #spare = 0;
  #lost = 0;
  #damaged = 0;
  /** Counts the times that the faults have ended. */
  #healings = 0;

  /** Adds the first machines to the site. */
  constructor(site: Site, operator: Operator) {
    const { log } = site;
    const dice = site.dice.fork("faults");
    const { size, discovers, replaceAfterMs, witness } = site.settings;
    this.#site = site;
    this.#operator = operator;
    this.#dice = dice;
    this.#dns = discovers ? dice.choose("dns", DNS) : "true";
    this.#isReckless = discovers && replaceAfterMs === undefined && dice.decide("isReckless", 0.5);
    this.#damagesStores = !this.#isReckless && size >= 3 && witness === undefined && dice.chance(0.2);
    if (discovers && dice.decide("hasSpareMachines", 0.6))
      this.#spare = dice.below(this.#dns === "true" ? 4 : Math.min(size, 3));
    for (let i = 0; i < size + this.#spare; i += 1) site.add(site.settings.versions[0]);
    if (this.#spare >= size) log.reach("twice as many machines start as a cluster needs");
    this.#kept = site.machines[dice.below(size)]!;
    this.#takeSides();
    site.onRemoved = (machine) => this.#onRemoved(machine);
    log.tell("-", `${site.machines.length} machines, DNS ${this.#dns}, reckless ${this.#isReckless}`);
  }

  /** Whether so many disks may be gone that the cluster cannot recover. */
  get mayHaveLostMajority(): boolean {
    return 2 * this.#lost >= this.#site.settings.size;
  }

  /** Whether the site is whole, and the operator has nothing left to do. */
  get isWhole(): boolean {
    const isOneStopping = this.#site.machines.some(({ process }) => process?.isStopping);
    return !isOneStopping && this.#operator.leaving === null && this.#site.isWhole && !this.#mayRemoveOne;
  }

  /** The next leader would remove a member to which it has had no connection for long. */
  get #mayRemoveOne(): boolean {
    const { machines, settings } = this.#site;
    if (settings.replaceAfterMs === undefined) return false;
    return machines.some(({ member }) => member!.replica.status().connected.length < machines.length - 1);
  }

  /** To be called often. Once the cluster is whole, it can lose disks again. */
  look(): void {
    if (!this.isWhole) return;
    if (this.#lost > 0 && this.#site.settings.discovers)
      this.#site.log.reach("a member takes the place of its lost disk");
    this.#spare = 0;
    this.#lost = 0;
    this.#kept = this.#dice.pick(this.#site.machines);
  }

  /** Within `ms`, unless the faults have ended by then. */
  #later(ms: number, task: () => void): void {
    const healings = this.#healings;
    this.#site.log.time.after(this.#dice.next() * ms, () => healings === this.#healings && task());
  }

  /** The machines start in any order, and some faults aim at the moment of the first pledge. */
  startMachines(): void {
    const site = this.#site;
    const dice = this.#dice;
    if (dice.chance(0.3)) this.#partition(6000);
    for (const machine of site.machines)
      this.#later(dice.chance(0.1) ? 8000 : 1500, () => this.#start(machine));
    site.onPledge = () => {
      site.onPledge = () => {};
      for (let i = dice.choose<number>("lossesAtPledge", [0, 1, 2, 3]); i > 0; i -= 1)
        this.#later(dice.pick([50, 600]), () => this.#loss());
    };
  }

  /** Plans the faults of the next `FAULTS_MS`. */
  begin(): void {
    const site = this.#site;
    const dice = this.#dice;
    if (
      this.#isReckless &&
      this.isWhole &&
      site.settings.size > 1 &&
      dice.decide("outnumbersSurvivor", 0.2)
    ) {
      this.#outnumber();
      return;
    }
    site.dns = this.#dns;
    if (dice.chance(0.4)) site.noise = { loss: 0.02, delayMs: 300 };
    // These need a cluster that is whole, and so would be rare.
    if (this.#damagesStores) this.#damageStore(dice.pick(site.machines));
    if (this.isWhole) this.#abandon(dice.pick(site.machines));
    if (this.isWhole && dice.chance(0.5)) this.#wipeMost();
    if (this.isWhole && dice.chance(0.5)) this.#changeMembers();
    for (let i = dice.below(7); i > 0; i -= 1) this.#later(FAULTS_MS, () => this.#loss());
    for (let i = dice.choose<number>("troubles", [0, 1, 2, 3, 4]); i > 0; i -= 1)
      this.#later(FAULTS_MS, () => this.#trouble());
  }

  end(): void {
    const site = this.#site;
    this.#healings += 1;
    site.onPledge = () => {};
    Object.assign(site, { dns: "true", isPartitioned: false, lagging: null, noise: { loss: 0, delayMs: 1 } });
    for (const machine of site.machines) this.#relieve(machine);
    site.rewire();
  }

  /** To be called often after `end`. Starts what is down, and upgrades one machine after the other. */
  supervise(): void {
    const { machines, settings } = this.#site;
    for (const machine of machines) this.#start(machine);
    const old = machines.find(({ version, process }) => process !== null && version < settings.versions[1]);
    // One that came too late is refused until it is upgraded.
    const isRefused = machines.some(({ member }) => member?.replica.roster?.version === settings.versions[1]);
    if (old === undefined || !(this.isWhole || isRefused)) return;
    old.process!.askToStop("an upgrade");
    old.version = settings.versions[1];
    if (machines.length > 2 && !isRefused) this.#site.log.reach("a cluster is upgraded while it serves");
  }

  #start(machine: Machine): void {
    if (
      !this.#site.machines.includes(machine) ||
      this.#operator.waiting.has(machine) ||
      machine.process !== null
    )
      return;
    if (this.#dice.chance(0.3)) machine.version = this.#site.settings.versions[1];
    machine.start();
  }

  /** Of a process, a disk, an address or links. */
  #loss(): void {
    if (!injects("a loss")) return;
    const machine = this.#dice.pick(this.#site.machines);
    const losses = {
      restart: () => this.#restart(machine),
      wipe: () => this.#wipe(machine),
      wipeMost: () => this.#wipeMost(),
      moveAll: () => this.#moveAll(),
      partition: () => this.#partition(4000),
      pause: () => this.#pause(machine),
      abandon: () => this.#abandon(machine),
      takeSides: () => this.#takeSides(),
    };
    const kind = this.#dice.chooseWeighted("loss", {
      restart: 2,
      wipe: 2,
      wipeMost: 1,
      moveAll: 1,
      partition: 1,
      pause: 1,
      abandon: 1,
      takeSides: 1,
    });
    losses[kind]();
  }

  /** Of a member that serves, and often of the leader. */
  #trouble(): void {
    if (!injects("a trouble")) return;
    const site = this.#site;
    const dice = this.#dice;
    const machine = (dice.chance(0.5) ? site.leaders[0] : undefined) ?? dice.pick(site.machines);
    if (!machine.process?.identity) return;
    const troubles = {
      stopInOrder: () => this.#stopInOrder(machine),
      restart: () => this.#restart(machine),
      isolate: () => this.#isolate(machine),
      pause: () => this.#pause(machine),
      lag: () => this.#lag(machine),
      fillDisk: () => this.#fillDisk(machine),
      fillMemory: () => this.#fillMemory(machine),
      damageStore: () => this.#damageStore(machine),
      changeMembers: () => this.#changeMembers(),
    };
    const kind = dice.chooseWeighted("trouble", {
      stopInOrder: 2,
      restart: 1,
      isolate: 2,
      pause: 1,
      lag: 2,
      fillDisk: 1,
      fillMemory: 1,
      damageStore: 1,
      changeMembers: 1,
    });
    troubles[kind]();
  }

  #restart(machine: Machine, moves = this.#dice.chance(0.5)): void {
    machine.stop(this.#dice.chance(0.5));
    if (moves && this.#site.settings.discovers) machine.address = this.#site.freeAddress();
    this.#later(this.#dice.pick([20, 2500]), () => this.#start(machine));
  }

  #stopInOrder(machine: Machine): void {
    const process = machine.process!;
    if (process.member!.replica.leadingBallot !== 0) this.#site.log.reach("a leader stops in order");
    machine.tell("* is asked to stop");
    process.askToStop("SIGTERM");
    for (const ms of [500, 3000, 6000]) this.#later(ms, () => this.#start(machine));
  }

  #moveAll(): void {
    const site = this.#site;
    if (this.isWhole && site.settings.discovers) site.log.reach("all addresses change at once");
    for (const machine of site.machines) machine.stop(false);
    for (const machine of site.machines) this.#restart(machine, true);
  }

  #takeSides(): void {
    this.#site.side = new Set(this.#site.machines.filter(() => this.#dice.chance(0.5)));
    this.#site.rewire();
  }

  #partition(ms: number): void {
    const site = this.#site;
    site.log.tell("-", "the network is partitioned");
    site.isPartitioned = true;
    this.#takeSides();
    this.#later(ms, () => site.endPartition());
  }

  #isolate(machine: Machine): void {
    this.#partition(6000);
    machine.tell("* is cut off");
    this.#site.partition([machine]);
  }

  #lag(machine: Machine): void {
    const site = this.#site;
    machine.tell("* cannot fill the gaps in its log");
    Object.assign(site, { lagging: machine }).rewire();
    this.#later(8000, () => Object.assign(site, { lagging: null }).rewire());
  }

  #pause(machine: Machine): void {
    void pause(this.#site, machine, this.#dice.next() * 3000);
  }

  #fillDisk(machine: Machine): void {
    const { memory } = machine.disk;
    machine.tell("* has a full disk");
    memory.quota = memory.used + this.#dice.below(4096);
    machine.medium.isFull = this.#dice.chance(0.5);
    this.#later(4000, () => {
      if (machine.member?.replica.status().isOutOfSpace) this.#site.log.reach("a member has a full disk");
      this.#relieve(machine);
    });
  }

  #fillMemory(machine: Machine): void {
    machine.process!.isShortOfMemory = true;
    this.#later(3000, () => this.#relieve(machine));
  }

  #relieve({ disk, medium, process }: Machine): void {
    disk.memory.quota = Number.POSITIVE_INFINITY;
    medium.isFull = false;
    if (process !== null) process.isShortOfMemory = false;
  }

  /** Once in a run. Clients find the damage, at the latest when they compare the members' histories. */
  #damageStore(machine: Machine): void {
    const row = machine.medium.records.rows.findLast(({ sealed }) => sealed !== undefined);
    if (!this.#damagesStores || this.#damaged > 0 || row === undefined || !this.isWhole) return;
    this.#damaged += 1;
    machine.tell(`* has a damaged record of revision ${row.main}`);
    machine.medium.damage(row.main, row.sub);
  }

  get #mayLose(): boolean {
    const { size, discovers } = this.#site.settings;
    const mayFormAnother = this.#site.dns !== "true" && this.#spare + this.#lost + 1 >= size;
    if (mayFormAnother || this.#damagesStores || !(discovers || this.isWhole)) return false;
    return this.#isReckless || 2 * (this.#lost + 1) < size;
  }

  #wipe(machine: Machine): void {
    const { log, clusterId, settings } = this.#site;
    if (machine === this.#kept || machine === this.#operator.leaving?.machine || !this.#mayLose) return;
    this.#lost += 1;
    if (clusterId === null) log.reach("a disk is lost while the cluster forms");
    else if (this.#lost === settings.size) log.reach("as many disks are lost as a new cluster needs");
    if (!settings.discovers) this.#operator.admit(machine, machine.process!.identity!.replica);
    machine.wipe();
    this.#restart(machine);
  }

  /** Meanwhile, the last one with data is down or cut off. */
  #wipeMost(): void {
    const site = this.#site;
    if (!this.#isReckless) return;
    for (const machine of site.machines) this.#wipe(machine);
    site.side = new Set([this.#kept]);
    site.isPartitioned = this.#dice.chance(0.5);
    if (!site.isPartitioned) this.#kept.stop(false);
    site.rewire();
  }

  /**
   * Enough empty machines for a new cluster run beside the last one with data. That one is down from the start but
   * listed, or disappears from DNS once they have seen it. Nothing else happens, since a restart forgets what was seen.
   */
  #outnumber(): void {
    const site = this.#site;
    const { size, versions } = site.settings;
    for (const machine of site.machines) this.#wipe(machine);
    if (site.machines.length === size) this.#start(site.add(versions[1]));
    site.side = new Set([this.#kept]);
    if (this.#dice.decide("isSurvivorDown", 0.5)) {
      this.#kept.stop(false);
      return;
    }
    site.log.time.after(FAULTS_MS / 2, () => {
      site.log.reach("a cluster that was seen disappears");
      site.dns = "split";
      this.#kept.stop(false);
    });
  }

  /** The machine is gone for good, and one with another name comes. */
  #abandon(machine: Machine): void {
    const site = this.#site;
    const { replaceAfterMs, witness, versions } = site.settings;
    const mayGo = replaceAfterMs !== undefined && machine !== this.#kept && this.#mayLose;
    if (!mayGo || !this.isWhole) return;
    this.#lost += 1;
    machine.tell(`* is gone for good${machine.name === witness ? ", and was the witness" : ""}`);
    machine.stop(false);
    site.disconnect(machine);
    const successor = site.add(versions[1]);
    this.#later(2 * replaceAfterMs, () => this.#start(successor));
    site.log.reach("a member that stays away is replaced");
  }

  /** The operator removes a member beyond the size, or adds one. */
  #changeMembers(): void {
    const site = this.#site;
    const { size, discovers, replaceAfterMs, witness, versions } = site.settings;
    if (!this.isWhole || replaceAfterMs !== undefined || this.#isReckless) return;
    const removable = site.machines.filter((one) => one !== this.#kept && one.name !== witness);
    if (site.machines.length > size && removable.length > 0)
      this.#operator.remove(this.#dice.pick(removable));
    else if (!discovers) this.#operator.admit(site.add(versions[1]));
  }

  #onRemoved(machine: Machine): void {
    const site = this.#site;
    if (machine === this.#operator.leaving?.machine) {
      this.#operator.retire(machine);
      return;
    }
    if (site.settings.replaceAfterMs === undefined)
      site.log.violate(`staysMember: ${machine.name} was removed, although it has its disk`);
    this.#spare += 1;
    machine.wipe();
    machine.start();
  }
}
