// The machines of one run of `pages` or `database`, which go by their numbers. The cluster notes what their replicas
// execute, and fails if they differ, or if one stops without a reason.
import { PROTOCOL_VERSION } from "../../../src/base/protocol-versions.js";
import { FIRST_ID, type StateId } from "../../../src/database/blocks/blocks.js";
import { Damaged } from "../../../src/database/blocks/files/disk.js";
import type { PageSizes } from "../../../src/database/blocks/sizes.js";
import { StateCorrupt } from "../../../src/library/machine/machine.js";
import { Unavailable } from "../../../src/library/replica/calls/errors.js";
import { MemberRemoved } from "../../../src/library/replica/members/member-error.js";
import { PassingTime } from "../../../src/testing/passing-time.js";
import type { Wire } from "../../../src/testing/virtual/network.js";
import { type Executed, ExecutedEntries } from "../../../test/support/page-cluster.js";
import type { Dice } from "../../dice.js";
import type { SimDisk } from "../../sim/world/disk.js";
import { sourceOf } from "../../world/backups.js";
import { RunLog } from "../../world/run-log.js";
import { drawSettings, nameOf, type Settings } from "../../world/settings.js";
import { NO_MEMBERS, Site } from "../../world/site.js";
import { type DatabaseLife, DatabaseMachine, type Deployment, type NewProcess } from "./machine.js";

/** No run damages that often, so with more, some damage is never mended. */
const MAX_DAMAGE_REPORTS = 12;
const SIZE = 3;

export interface ImportedFile extends Pick<Deployment, "inspect"> {
  readonly bytes: Uint8Array;
  /** Only if the bytes are the state in a backup, and not a plain file. */
  readonly slot?: number;
}

export interface ClusterOptions extends Pick<Deployment, "sizes" | "catchUpBytes" | "backups"> {
  readonly dice: Dice;
  readonly hasWitness: boolean;
  readonly imported?: ImportedFile | undefined;
  /** Runs the replica of each process, and builds on it as the product does. */
  launch(process: NewProcess): DatabaseLife;
}

/** The checks of SQL's time and of the archive need right clocks, so only a fault makes one wrong. */
export function drawDatabaseSettings(dice: Dice, hasWitness: boolean): Settings {
  return {
    ...drawSettings(dice),
    size: SIZE,
    witness: hasWitness ? nameOf(SIZE - 1) : undefined,
    replaceAfterMs: undefined,
    leaderLeaseMs: 0,
    hasExactClocks: true,
  };
}

export class DatabaseCluster {
  readonly time = new PassingTime();
  readonly site: Site;
  /** The machines that may find themselves removed. */
  readonly leaving = new Set<number>();
  /** The state with which the cluster has formed. */
  firstId: StateId = FIRST_ID;
  readonly sizes: PageSizes;
  /** The machines whose files a fault has damaged. They may say so, and are then started again. */
  readonly damaged = new Set<number>();
  /** What they have said. */
  readonly damageReports: string[] = [];
  readonly #options: ClusterOptions;
  readonly #executed = new ExecutedEntries(this.time, (error) => this.fail(error));
  /** With those that have been retired. */
  readonly #all: DatabaseMachine[] = [];
  #fail = (_error: Error): void => {};

  constructor(options: ClusterOptions) {
    const { dice, hasWitness, imported } = options;
    const drawn = drawDatabaseSettings(dice.fork("settings"), hasWitness);
    // A restore makes a data directory of the newest protocol version.
    const settings: Settings = imported
      ? { ...drawn, versions: [PROTOCOL_VERSION, PROTOCOL_VERSION] }
      : drawn;
    const log = new RunLog(this.time.queue);
    log.onViolation = (text) => this.fail(new Error(text));
    this.#options = options;
    this.sizes = options.sizes;
    this.site = new Site(log, dice, settings, NO_MEMBERS);
    for (let i = 0; i < SIZE; i += 1) this.add().version = settings.versions[0];
  }

  /** The entries of the log, in its order. */
  get log(): readonly Executed[] {
    return this.#executed.log;
  }

  /** A new machine with an empty disk, which does not run yet. It may take the name and address of a retired one. */
  add(predecessor?: DatabaseMachine): DatabaseMachine {
    const { sizes, catchUpBytes, backups, imported, launch } = this.#options;
    const number = this.#all.length + 1;
    const deployment = {
      sizes,
      catchUpBytes,
      backups,
      ...(imported?.inspect && { inspect: imported.inspect }),
    };
    const name = predecessor?.name ?? nameOf(number - 1);
    const machine = new DatabaseMachine(this.site, deployment, number, name, predecessor?.address);
    machine.onDamage = (fault) => this.#noteStop(number, new StateCorrupt(fault));
    machine.launch = (process) => {
      const life = launch(process);
      if (!life.isWitness) this.#executed.follow(life);
      this.#supervise(machine, life).catch(this.#fail);
      return life;
    };
    this.#all.push(this.site.connect(machine));
    return machine;
  }

  /** Switches a machine off for good. */
  retire(id: number): void {
    this.kill(id);
    this.site.disconnect(this.machine(id));
  }

  machine(id: number): DatabaseMachine {
    return this.#all[id - 1]!;
  }

  /** The machines that are in use, once they have been started. */
  get ids(): number[] {
    return this.#all.flatMap((one) =>
      one.life !== null && this.site.machines.includes(one) ? one.number : [],
    );
  }

  /** Those that have the pages, which a witness has not. */
  get holders(): number[] {
    return this.ids.filter((id) => !this.machine(id).isWitness);
  }

  /** The latest life of a machine's replica, which may have ended. */
  life(id: number): DatabaseLife {
    return this.machine(id).life!;
  }

  disk(id: number): SimDisk {
    return this.machine(id).disk;
  }

  /** The replicas that would answer a local read. */
  get serving(): DatabaseLife[] {
    return this.holders
      .map((id) => this.life(id))
      .filter(({ process, replica }) => process.isAlive && replica.isReadable);
  }

  /** 0 if none leads. */
  get leader(): number {
    return this.serving.find(({ replica }) => replica.leadingBallot !== 0)?.id ?? 0;
  }

  /** Time passes only within `run`, so whatever sleeps when that has failed never wakes. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.time.after(ms, () => resolve()));
  }

  /** Forms the cluster, lets time pass while `work` runs, and ends all processes. */
  async run(work: () => Promise<void>, whileForming: () => Promise<void>): Promise<void> {
    const failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    process.on("unhandledRejection", this.#fail);
    try {
      await this.time.answer(Promise.race([failed, this.#form(whileForming).then(work)]));
    } finally {
      for (const machine of this.#all) machine.stop(false);
      process.off("unhandledRejection", this.#fail);
    }
  }

  /** With discovery, the file is imported on one machine, which the others join. Otherwise each imports it. */
  async #form(meanwhile: () => Promise<void>): Promise<void> {
    const { imported } = this.#options;
    const source = imported && {
      ...sourceOf(imported.bytes, imported.slot ?? 1),
      ...(imported.slot === undefined && { database: { migrations: undefined } }),
    };
    if (source && this.site.settings.discovers) await this.machine(1).restoreAlone(source);
    else for (const machine of this.#all) machine.restore = source ?? null;
    for (const machine of this.#all) machine.start();
    await meanwhile();
    await Promise.all(this.ids.map((id) => this.life(id).replica.ready()));
    this.firstId = this.serving[0]!.machine.durable.state.current.id;
  }

  /** Ends `run` with the error. */
  fail(error: Error): void {
    this.#fail(error);
  }

  start(id: number): DatabaseLife {
    this.machine(id).start();
    return this.life(id);
  }

  async #supervise(machine: DatabaseMachine, { id, process, replica }: DatabaseLife): Promise<void> {
    const error = await replica.crashed;
    if (!process.isAlive) return;
    const hasLeft = error instanceof MemberRemoved && this.leaving.has(id);
    // Nobody has told it its place in time.
    const isUnplaced = machine.joins && error instanceof Unavailable;
    if (!hasLeft && !isUnplaced) this.#noteStop(id, error);
    await replica.close();
    if (!process.isAlive) return;
    this.kill(id);
    if (!hasLeft) this.start(id);
  }

  #noteStop(id: number, error: Error): void {
    const isExplained = (error instanceof StateCorrupt || error instanceof Damaged) && this.damaged.has(id);
    if (isExplained && this.damageReports.length < MAX_DAMAGE_REPORTS) this.damageReports.push(error.message);
    else this.fail(new Error(`staysWell: replica ${id}: ${error.message}`, { cause: error }));
  }

  /** The process ends, and the kernel keeps what it has written. */
  kill(id: number): void {
    this.machine(id).stop(false);
  }

  /** The power fails. Returns the file of the pages in which that has left garbage, if any. */
  crash(id: number): string | null {
    const machine = this.machine(id);
    machine.stop(true);
    return this.life(id).disk.tear(machine.dice);
  }

  /** Changes the links between a machine and all others; by default, cuts them. */
  isolate(id: number, wire?: Partial<Wire>): void {
    if (wire === undefined) this.site.partition([this.machine(id)]);
    else this.site.degradeLinks(this.machine(id), wire);
  }

  heal(): void {
    this.site.mendLinks();
  }
}
