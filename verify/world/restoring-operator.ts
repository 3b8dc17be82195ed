// An operator restores a backup, and leaves that step in the settings of some machines, so that it runs again when one
// of them loses its disk. Machines then stop and start in any order. The invariant `oneHistory`: while a machine has
// newer data, no restored copy acknowledges a write, serves a read or saves a scheduled backup (G13).
//
// The cluster has three members and discovery, and may itself come from that backup. The operator also moves, wipes and
// cuts off machines, while DNS lists all of them or only those that run. At the end, the operator keeps either cluster,
// or replaces the rivals by machines with other names.
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import type { BackupMedium } from "../../src/library/node/backup/medium.js";
import type { BackupPlan } from "../../src/library/node/backup/plan.js";
import { RIVALS_NAME } from "../../src/library/replica/discovery/known-rivals.js";
import { Backup } from "../../src/library/replica/snapshots/backup.js";
import type { RestoreSource } from "../../src/library/replica/startup/restoring.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { Past } from "../archive/past.js";
import { SimStore } from "../archive/store.js";
import { type Dice, streamOf } from "../dice.js";
import { injects } from "../search/current-run.js";
import type { Machine } from "./machine.js";
import { RunLog } from "./run-log.js";
import { drawSettings, nameOf, type Settings } from "./settings.js";
import { originOf, type Site } from "./site.js";
import type { RestoreSituation } from "./situations.js";

const SIZE = 3;
const BACKUP_PLAN: BackupPlan = { directory: "backups", intervalMs: 2000, keep: 9 };
const STEP_MS = 250;
const TIMEOUT_MS = 60_000;
/** Longer than any memory of a rival that 0.7.0 had. */
const LONG_MS = 20_000;
const RIVAL_ALARM = /different clusters/;

/** What a product gets for its machines. */
export interface Surroundings {
  readonly log: RunLog;
  readonly dice: Dice;
  readonly settings: Settings;
  readonly backups: { readonly plan: BackupPlan; mediumOf(life: ProcessLife): BackupMedium };
}

/** Calls resolve with whether they have succeeded, unless the machine's process ends first. */
export interface RestoredProduct<Kind extends Machine> {
  readonly site: Site;
  /** A new machine of the site. */
  add(name: string): Kind;
  /** Leaves the machine stopped, with the data directory of a cluster of one. */
  restore(machine: Kind, backup: RestoreSource): Promise<void>;
  write(machine: Kind): Promise<boolean>;
  read(machine: Kind, isLocal: boolean): Promise<boolean>;
  alarmsOf(machine: Kind): readonly string[];
}

/** Resolves with the situations that the run has reached, and rejects at a violation. */
export async function restoreCarelessly<Kind extends Machine>(
  seed: number,
  productIn: (surroundings: Surroundings) => RestoredProduct<Kind>,
): Promise<RestoreSituation[]> {
  const dice = streamOf(seed, "restoring operator");
  if (!dice.decide("restoresCarelessly", 0.4) || !injects("a restore step stays in the settings")) return [];
  const log = new RunLog();
  const operator = new RestoringOperator(log, dice, productIn);
  await log.play(() => operator.play());
  operator.stopAll();
  if (log.violation !== null) throw new Error(log.violation);
  return [...operator.reached];
}

class RestoringOperator<Kind extends Machine> {
  readonly reached = new Set<RestoreSituation>();
  readonly #dice: Dice;
  readonly #store: SimStore;
  readonly #product: RestoredProduct<Kind>;
  readonly #site: Site;
  readonly #machines: Kind[] = [];
  /** The machines that restore the backup whenever they start with an empty disk. */
  readonly #withStep = new Set<Kind>();
  /** The machines whose disks have data that the backup lacks. */
  readonly #keepers = new Set<Kind>();
  /** The machines whose disks were restored after that data was written. */
  readonly #copies = new Set<Kind>();
  #backup!: RestoreSource;
  /** That of the cluster with the newer data. */
  #origin: string | null = null;

  constructor(log: RunLog, dice: Dice, productIn: (surroundings: Surroundings) => RestoredProduct<Kind>) {
    const settings: Settings = {
      ...drawSettings(dice.fork("settings")),
      size: SIZE,
      discovers: true,
      replaceAfterMs: undefined,
      witness: undefined,
      versions: [PROTOCOL_VERSION, PROTOCOL_VERSION],
      hasUsers: false,
      quotaBytes: 0,
      backupMs: BACKUP_PLAN.intervalMs,
    };
    const backups = { plan: BACKUP_PLAN, mediumOf: (life: ProcessLife) => this.#mediumOf(life) };
    log.tell("-", "a cluster of its own has an operator who leaves a restore step in");
    this.#dice = dice.fork("operator");
    this.#store = new SimStore(dice.fork("store"));
    this.#store.trouble = 0;
    this.#product = productIn({ log, dice, settings, backups });
    this.#site = this.#product.site;
    this.#site.mayHaveRivals = true;
  }

  async play(): Promise<void> {
    const dice = this.#dice;
    await this.#formCluster();
    this.#site.dns = dice.choose("listsPods", [true, false]) ? "running" : "true";
    this.#callEverywhere().catch(this.#site.log.fail);
    this.stopAll();
    this.#wipe(this.#machines[0]!);
    for (let steps = 3 + dice.below(8); steps > 0; steps -= 1) {
      await this.#act();
      await this.#site.log.sleep(dice.pick([0, 300, 3000, 7000]));
    }
    await this.#meet();
    const ways = { keepNewer: this.#keepers.size >= 2 ? 2 : 0, keepCopy: 1, forget: 1 };
    const wayOut = dice.chooseWeighted("wayOut", ways);
    if (wayOut === "keepNewer") await this.#keepNewer();
    else if (wayOut === "keepCopy") await this.#keepCopy();
    else await this.#outliveRivals();
  }

  stopAll(): void {
    for (const machine of this.#machines) machine.stop(false);
  }

  /** The cluster has begun empty, or from the same backup as its later copies. */
  async #formCluster(): Promise<void> {
    const machines = this.#machines;
    for (let i = 0; i < SIZE; i += 1) this.#add();
    await this.#startAll();
    await this.#untilAllServe("the cluster does not form");
    await this.#until("no backup is saved", () => this.#store.files.size > 0);
    const disk = new MemoryDisk();
    disk.put("backup", [...this.#store.files.values()][0]!.bytes);
    this.#backup = await Backup.open("backup", await disk.open("backup", false));
    this.#withStep.add(machines[0]!);
    if (this.#dice.decide("comesFromBackup", 0.6)) {
      for (const machine of machines) this.#wipe(machine);
      await this.#startAll();
      await this.#untilAllServe("a restored cluster does not form");
      this.reached.add("a restored copy has the id of the running cluster");
    }
    if (this.#dice.chance(0.2)) this.#withStep.add(machines[1]!);
    this.#copies.clear();
    for (const machine of machines) this.#keepers.add(machine);
    this.#origin = originOf(machines[0]!);
  }

  #add(): Kind {
    this.#machines.push(this.#product.add(nameOf(this.#machines.length)));
    return this.#machines.at(-1)!;
  }

  get #present(): Kind[] {
    return this.#machines.filter((machine) => this.#site.machines.includes(machine));
  }

  #wipe(machine: Kind): void {
    machine.wipe();
    this.#keepers.delete(machine);
    this.#copies.delete(machine);
  }

  async #start(machine: Kind): Promise<void> {
    if (machine.process !== null) return;
    if (this.#withStep.has(machine) && machine.disk.memory.names().length === 0) {
      await this.#product.restore(machine, this.#backup);
      this.#copies.add(machine);
    }
    machine.start();
    if (!this.#copies.has(machine) || ![...this.#keepers].some(({ process }) => process === null)) return;
    this.reached.add(
      this.#site.dns === "running"
        ? "a restored copy starts while DNS lacks a machine with newer data"
        : "a restored copy starts while a machine with newer data is down",
    );
  }

  async #startAll(): Promise<void> {
    for (const machine of this.#present) await this.#start(machine);
  }

  async #act(): Promise<void> {
    const dice = this.#dice;
    const site = this.#site;
    const machine = dice.pick(this.#machines);
    const acts = {
      start: () => this.#start(machine),
      startFirst: () => this.#start(this.#machines[0]!),
      stop: () => machine.stop(dice.chance(0.5)),
      move: () => {
        machine.stop(false);
        machine.address = site.freeAddress();
      },
      wipe: () => this.#wipe(machine),
      cut: () => site.partition([machine]),
    };
    const mayWipe = this.#keepers.size > Number(this.#keepers.has(machine));
    await acts[dice.weighted({ start: 4, startFirst: 3, stop: 2, move: 1, wipe: mayWipe ? 1 : 0, cut: 1 })]();
  }

  /** All machines run. The first one is a copy, since it has lost its disk and has the step. */
  async #meet(): Promise<void> {
    const { log } = this.#site;
    this.#site.endPartition();
    await this.#startAll();
    const bothSides = [...this.#copies, ...this.#keepers];
    await this.#until("two clusters have met without an alarm on both", () =>
      bothSides.every(this.#hasAlarm),
    );
    if (!this.#dice.decide("rivalsPart", 0.4)) return;
    // Neither a restart nor the other's silence is a reason to forget.
    const side = [...this.#dice.pick([this.#copies, this.#keepers])];
    await log.sleep(1000);
    this.stopAll();
    for (const machine of side) machine.start();
    await log.sleep(LONG_MS);
    const forgetful = side.find((machine) => !this.#hasAlarm(machine));
    if (forgetful !== undefined) log.violate(`keepsAlarm: ${forgetful.name} has forgotten the other cluster`);
    if (side.length >= 2 && this.#keepers.has(side[0]!))
      await this.#until("a rival has stopped a cluster that has grown", () => this.#writes(side[0]!));
    this.reached.add("two clusters that have met keep their alarms");
    await this.#startAll();
  }

  readonly #hasAlarm = (machine: Kind): boolean =>
    this.#product.alarmsOf(machine).some((alarm) => RIVAL_ALARM.test(alarm));

  async #keepNewer(): Promise<void> {
    this.#withStep.clear();
    for (const machine of [...this.#copies]) this.#wipe(machine);
    await this.#startAll();
    await this.#untilAllServe("the cluster with the newer data does not take the emptied machines");
    this.reached.add("the operator keeps the cluster with the newer data");
  }

  async #keepCopy(): Promise<void> {
    const [kept, ...others] = this.#machines;
    this.#withStep.clear();
    for (const machine of others) this.#wipe(machine);
    if (this.#dice.chance(0.5)) kept!.stop(false);
    await this.#startAll();
    await this.#untilAllServe("the restored copy does not serve although its rivals answer without data");
    this.reached.add("the operator keeps the restored copy");
  }

  /** The other machines vanish with their disks, and empty ones with other names come, as in an auto scaling group. */
  async #outliveRivals(): Promise<void> {
    const { log } = this.#site;
    const [kept, ...others] = this.#machines;
    await log.sleep(1000);
    this.stopAll();
    for (const machine of others) {
      this.#site.disconnect(machine);
      this.#add();
    }
    await this.#startAll();
    await log.sleep(LONG_MS);
    this.reached.add("a restored copy restarts beside new machines, and remembers its rivals");
    this.#keepers.clear();
    if (this.#dice.chance(0.5)) kept!.stop(false);
    kept!.tell("* is told to forget its rivals");
    if (kept!.disk.memory.has(RIVALS_NAME)) await kept!.disk.memory.remove(RIVALS_NAME);
    await this.#startAll();
    await this.#untilAllServe("the restored copy does not serve although it was told to forget its rivals");
    this.reached.add("the operator makes a restored copy forget its rivals");
  }

  async #callEverywhere(): Promise<void> {
    const { log } = this.#site;
    const product = this.#product;
    const dice = this.#dice.fork("callers");
    for (; ; await log.sleep(dice.below(2 * STEP_MS))) {
      // The callers of the cluster with the newer data prove nothing, and cost time.
      for (const machine of this.#present.filter((one) => one.process !== null && this.#isOfCopy(one))) {
        const calls = {
          "acknowledges a write": () => product.write(machine),
          "serves a read": () => product.read(machine, false),
          "serves a local read": () => product.read(machine, true),
        };
        const what = dice.pick(Object.keys(calls) as (keyof typeof calls)[]);
        calls[what]().then((isServed) => isServed && this.#onServed(machine, what), log.fail);
      }
    }
  }

  /** Whether the machine was restored from a backup, or has joined a restored machine. */
  #isOfCopy(machine: Kind): boolean {
    return this.#copies.has(machine) || (originOf(machine) ?? this.#origin) !== this.#origin;
  }

  #onServed(machine: Kind, what: string): void {
    const [keeper] = this.#keepers;
    if (keeper !== undefined && this.#isOfCopy(machine))
      this.#site.log.violate(
        `oneHistory: the copy on ${machine.name} ${what}, while ${keeper.name} has newer data`,
      );
  }

  #mediumOf(life: ProcessLife): BackupMedium {
    const medium = this.#store.mediumOf(new Past("a cluster"), life);
    return {
      ...medium,
      store: async (...backup) => {
        const stored = await medium.store(...backup);
        const machine = this.#machines.find(({ process }) => process?.life === life);
        if (machine !== undefined) this.#onServed(machine, "saves a scheduled backup");
        return stored;
      },
    };
  }

  #writes(machine: Kind): Promise<boolean> {
    return Promise.race([this.#product.write(machine), this.#site.log.sleep(1000).then(() => false)]);
  }

  /** Each machine has then executed a write that came after all earlier backups. */
  async #untilAllServe(otherwise: string): Promise<void> {
    for (const machine of this.#present) await this.#until(otherwise, () => this.#writes(machine));
    await this.#until("an alarm about rivals stays", () => !this.#present.some(this.#hasAlarm));
    // A new member gets its vote a moment after it has begun to serve.
    await this.#site.log.sleep(2000);
  }

  async #until(otherwise: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const { log } = this.#site;
    for (const end = log.now + TIMEOUT_MS; !(await isSo()); await log.sleep(STEP_MS)) {
      const alarms = (): string[] =>
        this.#present.map((one) => `${one.name}: ${this.#product.alarmsOf(one)}`);
      if (log.now > end) log.violate(`progress: ${otherwise}; the alarms of ${alarms().join("; ")}`);
    }
  }
}
