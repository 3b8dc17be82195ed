// The machines of one run, and the model that follows their logs.
import { PassingTime } from "../../src/testing/passing-time.js";
import type { ArchiveCheck } from "../archive/archive-check.js";
import type { Dice } from "../dice.js";
import { demand } from "../server/checks/answers.js";
import { RunLog } from "../world/run-log.js";
import { drawSettings, nameOf, type Settings } from "../world/settings.js";
import { NO_MEMBERS, Site } from "../world/site.js";
import type { AccountRelease } from "./careless/account.js";
import { CountedRuns } from "./counted-runs.js";
import { Model } from "./model.js";
import { NodeMachine, type Running, type Surroundings } from "./node-machine.js";
import type { Address, Invocation } from "./program.js";

const LOOK_MS = 50;
/** A node that goes by the others' clocks reads them only every ten seconds, and its own drifts in between. */
const ESTIMATE_MS = 500;
/** Long enough for the backoff of an alarm that has failed during all faults. */
const PATIENCE_MS = 120_000;

export class Cluster implements Surroundings {
  readonly time = new PassingTime();
  readonly model = new Model();
  readonly site: Site;
  /** Whether a call may be served by another node, with another release. */
  readonly isRouted: boolean = false;
  readonly runs: CountedRuns;
  archive: ArchiveCheck | null = null;
  inEffect: Surroundings["inEffect"] = null;
  /** Whether somebody notices a frozen process. */
  restartsFrozen = true;
  /** A disk has been full, so a call may be refused with `NoSpace`. */
  mayLackSpace = false;
  /** `Surroundings` describes these four. */
  account: AccountRelease | null = null;
  refusedAccount: AccountRelease | null = null;
  crashes = 0;
  crashesAfterEffect = false;
  /** With those that have been removed. */
  readonly #all: NodeMachine[] = [];
  /** The ids of the actions that have frozen a process. */
  readonly #endless = new Set<number>();

  constructor(dice: Dice, drawOwn?: (dice: Dice) => Partial<Settings>) {
    const log = new RunLog(this.time.queue);
    const settings = {
      ...drawSettings(dice.fork("settings")),
      replaceAfterMs: undefined,
      ...drawOwn?.(dice.fork("own settings")),
    };
    this.site = new Site(log, dice, settings, NO_MEMBERS);
    this.runs = new CountedRuns(this.site, this.model, () => this.#latestTime);
  }

  get hasCatalog(): boolean {
    return this.runs.hasCatalog;
  }

  get newestRelease(): number {
    return Math.max(...this.#all.map(({ release }) => release));
  }

  /** Whether every object is served while any one node is down. */
  get hasSpareCopy(): boolean {
    return this.withState.length >= 3;
  }

  /** How many nodes every group can do without. */
  get spareNodes(): number {
    return Math.floor((this.machines.length - 1) / 2);
  }

  shardOf(_address: Address): number {
    return 0;
  }

  hasCopy(_machine: NodeMachine, _address: Address): boolean {
    return true;
  }

  onFrozen(machine: NodeMachine, { action: { id } }: Invocation): void {
    machine.tell(`* is frozen by action ${id}`);
    if (this.#endless.has(id)) this.site.log.violate(`costsOneNode: action ${id} freezes a second process`);
    this.#endless.add(id);
    this.model.reached.add("an endless command freezes a node");
  }

  get #latestTime(): number {
    const shown = Math.max(...this.#all.map((machine) => machine.readClock()));
    return this.#all.some(({ wasFarOff }) => wasFarOff) ? shown + ESTIMATE_MS : shown;
  }

  protected newMachine(name: string, release: number): NodeMachine {
    return new NodeMachine(this, name, release);
  }

  add(release: number): NodeMachine {
    this.#all.push(this.site.connect(this.newMachine(nameOf(this.#all.length), release)));
    return this.#all.at(-1)!;
  }

  get machines(): NodeMachine[] {
    return this.#all.filter((machine) => !machine.isGone && this.site.machines.includes(machine));
  }

  get withState(): NodeMachine[] {
    return this.machines.filter(({ name }) => name !== this.site.settings.witness);
  }

  /** The nodes that a client can call now. */
  get serving(): Running[] {
    return this.withState.flatMap(({ running, isFrozen }) =>
      running?.process.life.isPaused === false && !isFrozen ? running : [],
    );
  }

  /** Whether all machines run, and know each other as the only voters. */
  get isWhole(): boolean {
    const ids = this.machines.map(({ process }) => process?.identity?.replica);
    return this.machines.every(({ running }) => {
      if (running === null || running.process.isStopping || running.node.status().leader === 0) return false;
      const members = running.node.members();
      return members.length === ids.length && members.every(({ id, isVoter }) => isVoter && ids.includes(id));
    });
  }

  /** Starts the machines that are down, and after a while those that are frozen, for ever. */
  async supervise(): Promise<void> {
    const dice = this.site.dice.fork("supervisor");
    for (const { log } = this.site; ; await log.sleep(LOOK_MS)) {
      for (const machine of this.machines) {
        if (machine.isFrozen && this.restartsFrozen && dice.chance(0.03)) machine.stop(false);
        if (machine.running === null && machine.downUntil <= log.now) machine.start();
      }
    }
  }

  /** No process is frozen, or busy with a slow command. */
  get isAwake(): boolean {
    return this.machines.every(({ process, isFrozen }) => !isFrozen && process?.life.isBusy !== true);
  }

  async until(isSo: () => boolean | Promise<boolean>, violation: () => string): Promise<void> {
    const { log } = this.site;
    for (const end = log.now + PATIENCE_MS; !(await isSo()); await log.sleep(LOOK_MS))
      demand(log.now < end, violation);
  }

  /** Settles like `work`, but resolves with null if the node dies first, since it would never reply. */
  async unlessEnded<Result>({ process }: Running, work: Promise<Result>): Promise<Result | null> {
    let isSettled = false;
    const ending = async (): Promise<null> => {
      while (!isSettled && process.life.isAlive) await this.site.log.sleep(LOOK_MS);
      return null;
    };
    return Promise.race([work, ending()]).finally(() => {
      isSettled = true;
    });
  }

  /** Does nothing if no node serves. */
  async withAnyNode(use: (running: Running) => Promise<unknown>): Promise<void> {
    if (this.serving.length === 0) return;
    const running = this.site.dice.fork("any node").pick(this.serving);
    await this.unlessEnded(running, use(running));
  }

  whole(): Promise<void> {
    return this.until(
      () => this.isAwake && this.isWhole,
      () => "progress: the cluster is not whole",
    );
  }
}
