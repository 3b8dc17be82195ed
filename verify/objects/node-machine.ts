// A machine of the shared world that runs a node in place of a member. Its log is on the simulated disk.

import { sleep } from "../../src/base/wait.js";
import type { OwnOptions } from "../../src/library/check-replica.js";
import type { Platform } from "../../src/library/node/platform.js";
import { Unavailable } from "../../src/library/replica/calls/errors.js";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import { startNode } from "../../src/objects/create-node.js";
import {
  type EffectContext,
  MachineMismatch,
  type NodeOptions,
  ObjectFailed,
  type ObjectNode,
} from "../../src/objects/index.js";
import type { ObjectMachine } from "../../src/objects/object-machine.js";
import type { Simulated } from "../../src/objects/shards/assembly.js";
import type { Folders } from "../../src/objects/shards/host/copy-folders.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import type { PassingTime } from "../../src/testing/passing-time.js";
import type { SomeMachine } from "../../src/testing/some-machine.js";
import type { ArchiveCheck } from "../archive/archive-check.js";
import { Machine } from "../world/machine.js";
import { Process } from "../world/process.js";
import type { Site } from "../world/site.js";
import { type AccountRelease, accountOf } from "./careless/account.js";
import type { CountedRuns } from "./counted-runs.js";
import { Database } from "./database.js";
import type { Model } from "./model.js";
import { type Edition, type Invocation, type Observer, type Program, programOf } from "./program.js";
import { Thread } from "./thread.js";

const YEAR_MS = 365 * 86_400_000;
const CACHE_SIZES = [0, 1, 2, 4, 1000];

export interface Surroundings {
  readonly site: Site;
  readonly time: PassingTime;
  readonly model: Model;
  /** What an effect does besides taking time. It resolves with whether that has succeeded. */
  readonly inEffect: ((name: string, context: EffectContext, running: Running) => Promise<boolean>) | null;
  readonly runs: CountedRuns;
  /** Null with shards. */
  readonly archive: ArchiveCheck | null;
  /** The release of the accounts that a new machine gets, and one with which a node must not run. */
  readonly account: AccountRelease | null;
  readonly refusedAccount: AccountRelease | null;
  /** How many processes the accounts have killed. */
  crashes: number;
  /** The next process on which an effect succeeds dies before it can record that. */
  crashesAfterEffect: boolean;
  /** An endless command has frozen the process of a machine. */
  onFrozen(machine: NodeMachine, invocation: Invocation): void;
}

/** What a node gets from its machine. */
export interface Equipment {
  readonly platform: Platform;
  readonly folders: Folders;
  readonly simulated?: Simulated;
  readonly backing?: NonNullable<OwnOptions["backing"]>;
  readonly options?: Omit<NodeOptions<Program>, "objects" | "dataDir">;
}

/** A node from its start to its end. */
export interface Running {
  readonly node: ObjectNode<Program>;
  readonly machine: NodeMachine;
  readonly process: Process;
  readonly release: number;
  readonly account: AccountRelease | null;
  /** The name of its program's edition. */
  readonly edition: string;
}

export class NodeMachine extends Machine {
  readonly #world: Surroundings;
  #database: Database;
  /** What it starts the next time. */
  release: number;
  account: AccountRelease | null;
  /** It is not started before this time. */
  downUntil = 0;
  isLeaving = false;
  /** It never runs again, but keeps its address. */
  isGone = false;
  isUpgradedFirst = false;
  running: Running | null = null;
  /** Its clock has been so far from the others that it may have gone by theirs. */
  wasFarOff = false;
  /** How often its copies have begun to restore a snapshot. The status counts one only some time after it is in use. */
  restores = 0;
  #latestTime = 0;
  #starts = 0;
  #thread: Thread | null = null;
  /** By how much the clock of a process is wrong, apart from small moves. */
  readonly #clockErrors = new WeakMap<Process, number>();
  /** These have ended after their node had closed. Any other end is a crash. */
  readonly #closed = new WeakSet<Process>();

  constructor(world: Surroundings, name: string, release: number) {
    super(world.site, name, world.site.freeAddress(), world.site.settings.versions[1]);
    this.#world = world;
    this.#database = new Database(world.site, world.time, this.dice.fork("database"));
    this.release = release;
    this.account = world.account;
    if (world.site.machines.length < world.site.settings.size) this.version = world.site.settings.versions[0];
  }

  /** With shards, of the placement group. */
  get isLeader(): boolean {
    return this.running?.node.status().role === "leader";
  }

  get isFrozen(): boolean {
    return this.process?.life.isAlive === false;
  }

  /** Returns the latest time that its clock has ever shown, apart from its error. */
  readClock(): number {
    const { process } = this;
    if (process !== null)
      this.#latestTime = Math.max(
        this.#latestTime,
        process.life.wallNow() - (this.#clockErrors.get(process) ?? 0),
      );
    return this.#latestTime;
  }

  /** Until `meanwhile` or the process ends, its clock is a year ahead. */
  async withWrongYear(meanwhile: () => Promise<void>): Promise<void> {
    const { process } = this;
    if (process === null) return;
    this.tell("* has a clock that is a year ahead");
    this.setClockError(YEAR_MS);
    await meanwhile();
    if (this.process === process) this.setClockError(0);
  }

  override setClockError(ms: number): void {
    const process = this.process!;
    this.wasFarOff = true;
    process.life.wallAhead += ms - (this.#clockErrors.get(process) ?? 0);
    this.#clockErrors.set(process, ms);
  }

  moveClock(ms: number): void {
    this.tell(`* has its clock moved by ${ms} ms`);
    this.wasFarOff ||= Math.abs(ms) > 1000;
    this.readClock();
    if (this.process !== null) this.process.life.wallAhead += ms;
  }

  override start(): void {
    const { site, model } = this.#world;
    const { release, account } = this;
    const process = new Process(site, this);
    const { replica, ownOptions } = this.replicaPlan();
    const cacheSize = this.dice.pick(CACHE_SIZES);
    const edition = this.#drawEdition();
    const objects = {
      ...this.#programIn(process, edition),
      ...(account && this.#accountsIn(process, account)),
    };
    this.tell(
      `* starts release ${release} with a cache of ${cacheSize} and protocol version ${this.version}`,
    );
    this.process = process;
    process.life.awaited = 1;
    const { options, ...equipment } = this.equipment(process);
    const node = startNode(
      { ...ownOptions, ...equipment },
      { ...replica, driver, ...options, dataDir: this.name, objects, cacheSize },
    );
    this.running = { node, machine: this, process, release, account, edition: edition.name };
    node.on("fault", ({ text, error }) => {
      this.tell(`warns: ${text}`);
      if (error instanceof ObjectFailed && error.code === "MESSAGE_REFUSED")
        model.reached.add("a refusal without onRefused is reported");
      const { name, stack } = (error ?? {}) as Partial<Error>;
      if (error !== undefined && name !== "ObjectFailed" && !this.expectsFault(error))
        site.log.violate(`staysUp: ${text}: ${stack}`);
    });
    node.on("leader", ({ leader }) => this.tell(`follows ${leader}`));
    const onFailed = (error: Error): void => {
      if (this.process !== process || process.isStopping) return;
      if (account !== null && account === this.#world.refusedAccount && error instanceof MachineMismatch) {
        model.reached.add("a migration that is merged late is refused");
        this.downUntil = site.log.now + 500;
        this.stop(false);
      } else if (this.expects(error)) this.stop(false);
      else site.log.fail(error);
    };
    node
      .started()
      .then(() => node.crashed)
      .then(onFailed, onFailed);
  }

  #drawEdition(): Edition {
    const dice = this.dice.fork("edition");
    this.#starts += 1;
    const name = `${this.name}${this.#starts}`;
    return { release: this.release, name, fee: dice.below(10), random: () => dice.below(2 ** 32) };
  }

  #programIn(process: Process, edition: Edition): Program {
    const world = this.#world;
    const thread = new Thread(process.life, world.site.log, (invocation) => world.onFrozen(this, invocation));
    this.#thread = thread;
    return programOf(edition, {
      onCommand(invocation) {
        world.runs.onCommand(invocation);
        thread.run(invocation);
      },
      onWrongShape: (text) => world.site.log.violate(`expectedShape: ${text}`),
      onEffect: this.#decodeEffect(process),
    });
  }

  #accountsIn({ life }: Process, release: AccountRelease): Program {
    const world = this.#world;
    const account = accountOf(release, {
      onWrongShape: (text) => world.site.log.violate(`expectedShape: ${text}`),
      onEffect: (id) => world.model.otherEffects.add(id),
      onCrash: () => {
        this.tell("* is killed by a command");
        if (life.isAlive) world.crashes += 1;
        life.die();
      },
    });
    return { account } as unknown as Program;
  }

  /** Connects a copy that the running process has opened to the model, and to virtual time. */
  protected follow(machine: SomeMachine, shard: number, replica: number): void {
    (machine as ObjectMachine).objects.stopwatch = this.#thread!.stopwatch;
    const process = this.process!;
    const hasCrashed = (): boolean => !process.life.isAlive && !this.#closed.has(process);
    this.#world.runs.follow(machine as ObjectMachine, shard, replica, hasCrashed);
    this.#world.archive?.past.follow(machine, () => this.#world.time.wallNow());
    const { restore } = machine;
    machine.restore = (chunks, meta) => {
      this.restores += 1;
      return restore(chunks, meta);
    };
  }

  /** Whether the node may report this error, which is not the program's. */
  protected expectsFault(_error: unknown): boolean {
    return false;
  }

  /** Whether the node may stop with this error. */
  protected expects(error: Error): boolean {
    return error instanceof MemberRemoved ? this.isLeaving : this.joins && error instanceof Unavailable;
  }

  #decodeEffect({ life }: Process): Observer["onEffect"] {
    const { model, site } = this.#world;
    const dice = this.dice.fork("effects");
    return async (name, context) => {
      try {
        model.beginEffect(name, context);
      } catch (error) {
        site.log.fail(error);
      }
      await sleep(life, dice.choose("effectMs", [1, 30, 600]));
      // The process may have died in the instant in which its timer fired.
      if (!life.isAlive) return new Promise(() => {});
      const hasWorked = await this.#world.inEffect?.(name, context, this.running!).catch(site.log.fail);
      if (hasWorked === false || context.signal.aborted || dice.chance(0.05))
        throw new Error("the effect fails");
      model.endEffect(name);
      if (!this.#world.crashesAfterEffect || !life.isAlive) return;
      this.#world.crashesAfterEffect = false;
      // The supervisor restarts it.
      this.tell("* dies as soon as an effect has succeeded");
      life.die();
      return new Promise(() => {});
    };
  }

  protected equipment(process: Process): Equipment {
    const { platform } = process.host();
    const replica = this.#world.site.machines.indexOf(this) + 1;
    const storage: Platform["storage"] = (options) => {
      const machine = options.machine as SomeMachine;
      const open = () => this.#database.open(process.life, machine, () => this.follow(machine, 0, replica));
      return platform.storage({ ...options, machine: open as typeof options.machine });
    };
    const { archive } = this.#world;
    return {
      platform: { ...platform, storage, backupMedium: archive?.mediumOf(process.life) },
      ...(archive?.isOn && {
        // Copying the rows of a snapshot takes real time, so `checkArchive` does that.
        backing: {},
        options: {
          backups: {
            to: "backups",
            everyMs: archive.plan.intervalMs,
            keep: archive.plan.keep,
            logEveryMs: archive.plan.logEveryMs,
          },
        },
      }),
      folders: { list: async () => [], remove: async () => {}, rename: async () => {} },
    };
  }

  /** Stops as a program would. */
  close(): void {
    if (this.running === null || this.running.process.isStopping) return;
    const { node, process } = this.running;
    const { model, site } = this.#world;
    const exit = (): void => {
      if (this.process !== process) return;
      model.reached.add("a node stops in order");
      this.#closed.add(process);
      this.stop(false);
    };
    process.askToStop("SIGTERM");
    process.stopAsked.then(() => node.close()).then(exit, site.log.fail);
  }

  override stop(losesPower: boolean): void {
    const { model } = this.#world;
    if (this.running?.node.status().counters.snapshotsInstalled)
      model.reached.add("a node installs a snapshot");
    this.readClock();
    this.#database.end();
    super.stop(losesPower);
    this.running = null;
  }

  override wipe(): void {
    super.wipe();
    this.#database = new Database(this.#world.site, this.#world.time, this.dice.fork("database"));
  }
}
