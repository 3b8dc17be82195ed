// A machine whose node has shards. The placement group is on its own disk, and each copy's folder on another one.

import { basename, dirname } from "node:path";
import { isNoSpace } from "../../../src/base/no-space.js";
import { sleep } from "../../../src/base/wait.js";
import { MachineMismatch } from "../../../src/library/machine/machine.js";
import type { Platform } from "../../../src/library/node/platform.js";
import { MemberRemoved } from "../../../src/library/replica/members/member-error.js";
import { DataDirectoryError } from "../../../src/library/wal/data-directory-error.js";
import type { BundleMessage } from "../../../src/library/wire/peer-message.js";
import type { Simulated } from "../../../src/objects/shards/assembly.js";
import { type Folders, KEPT } from "../../../src/objects/shards/host/copy-folders.js";
import { decodeBundle } from "../../../src/objects/shards/mesh/bundle-format.js";
import type { NodeReport } from "../../../src/objects/shards/mesh/reports.js";
import { failingDriver } from "../../../src/sqlite/machines-for-tests.js";
import type { SomeMachine } from "../../../src/testing/some-machine.js";
import { demand } from "../../server/checks/answers.js";
import { type DiskAilment, SimDisk } from "../../sim/world/disk.js";
import type { Process } from "../../world/process.js";
import { Database } from "../database.js";
import { type Equipment, NodeMachine, type Surroundings } from "../node-machine.js";
import type { Situation } from "../situations.js";
import { partSource, restoreInto, type SplitBackup } from "./split-backup.js";

/** `ShardCluster` describes these. */
interface ShardSurroundings
  extends Surroundings,
    Omit<Simulated, "hosts">,
    Readonly<Record<"shards" | "copies" | "zones" | "replaceAfterMs" | "placementOutages", number>> {
  readonly isCalm: boolean;
  readonly mayLackSpace: boolean;
  readonly machines: readonly ShardMachine[];
  readonly backup: SplitBackup | null;
  readonly onReport: ((report: NodeReport) => void) | null;
  createdCopies: number;
  reach(situation: Situation): void;
  onDeleted(shard: number): void;
}

export interface CopyFolder {
  readonly shard: number;
  readonly disk: SimDisk;
  readonly database: Database;
  /** A fault has made its disk fail. */
  mayFail: boolean;
}

export class ShardMachine extends NodeMachine {
  readonly #cluster: ShardSurroundings;
  /** May be changed before the first start. */
  zone: string | undefined;
  /** By path. */
  readonly copies = new Map<string, CopyFolder>();
  /** Of its node; 0 until that has one. */
  id = 0;
  /** The value of the option `shards` that it starts with, if that is not the cluster's. */
  wrongShards: number | undefined;
  /** Those on its volume, while that is not mounted. */
  absentCopies: readonly CopyFolder[] = [];
  /** The paths of deleted copies that had voted. Their members must never start again. */
  lostVoters: readonly string[] = [];
  slownessOfNewCopies: number | undefined;
  #isFull = false;
  /** While the disk is full: the statement that finds no room. SQLite may also get by with the space that it has. */
  #failingStatement: string | null = null;
  #readyProcess: Process | null = null;

  constructor(cluster: ShardSurroundings, name: string, release: number) {
    super(cluster, name, release);
    const zones = Array.from({ length: cluster.zones }, (_, i) => `zone ${i}`);
    this.#cluster = cluster;
    this.zone = zones.length === 0 ? undefined : this.dice.choose("zone", zones);
  }

  copyOf(shard: number): CopyFolder | undefined {
    return [...this.copies.values()].find((copy) => copy.shard === shard);
  }

  /** The placement group and the copies can then use only the space that they free themselves. */
  override setFull(isFull: boolean): void {
    this.#isFull = isFull;
    const statement = isFull
      ? this.dice.choose("failingStatement", ["COMMIT", "wal_checkpoint", "none"])
      : "none";
    this.#failingStatement = statement === "none" ? null : statement;
    for (const { memory } of [this.disk, ...Array.from(this.copies.values(), ({ disk }) => disk)])
      memory.quota = isFull ? memory.used : Number.POSITIVE_INFINITY;
  }

  override setDiskAilment(ailment: DiskAilment | null): void {
    super.setDiskAilment(ailment);
    for (const { disk } of this.copies.values()) disk.setAilment(ailment);
  }

  #checkSpace(sql: string, path: string): void {
    const { workDir } = this.#cluster;
    if (this.#failingStatement === null || !sql.includes(this.#failingStatement) || path.startsWith(workDir))
      return;
    this.#cluster.reach("a database finds its disk full");
    throw Object.assign(new Error("database or disk is full"), { code: "SQLITE_FULL" });
  }

  speedUpCopies(): void {
    for (const { disk } of this.copies.values()) disk.manners.slowness = 1;
  }

  /** Its next start finds an empty disk. Returns the function that puts the volume back in place of that one. */
  unmount(): () => void {
    this.stop(false);
    const { disk, id, joins } = this;
    const copies = [...this.copies];
    this.absentCopies = [...this.copies.values()];
    this.wipe();
    return () => {
      this.stop(false);
      this.tell("* gets its volume back");
      Object.assign(this, { disk, id, joins, absentCopies: [] });
      for (const [path, copy] of copies) this.copies.set(path, copy);
      this.setFull(this.#isFull);
    };
  }

  /** Whether `ready()` of the node that runs now has resolved. */
  get isReady(): boolean {
    return this.process !== null && this.process === this.#readyProcess;
  }

  override start(): void {
    super.start();
    if (this.running === null) return;
    const { node, process } = this.running;
    const onReady = (): void => {
      this.tell("is ready");
      this.#readyProcess = process;
      const { id, placement } = node.status();
      for (const [shard, { nodes, serving }] of (placement?.shards ?? []).entries())
        demand(
          !nodes.includes(id) || serving.includes(id) || 2 * serving.length <= nodes.length,
          () => `readyMeansServing: ${this.name} is ready without its copy of shard ${shard}`,
        );
    };
    // A node that fails or is closed is never ready. `NodeMachine` judges the reason.
    void Promise.allSettled([node.ready()])
      .then(([{ status }]) => status === "fulfilled" && onReady())
      .catch(this.#cluster.site.log.fail);
  }

  protected override equipment(process: Process): Equipment {
    const { copies, replaceAfterMs, windowBytes, workDir } = this.#cluster;
    const shards = this.wrongShards ?? this.#cluster.shards;
    if (shards === 1) {
      const plain = super.equipment(process);
      const network: Platform["network"] = (options) => this.#network(plain.platform.network(options));
      return { ...plain, platform: { ...plain.platform, network } };
    }
    const driver = failingDriver((sql, path) => this.#checkSpace(sql, path));
    const hosts = Math.min(shards, this.dice.pick([1, 1, 2, 3]));
    if (hosts > 1) this.#cluster.reach("a node has several hosts");
    const { platform } = process.host();
    return {
      options: { shards, copies, replaceAfterMs, zone: this.zone, priority: undefined, driver },
      simulated: { hosts, windowBytes, workDir, isSaturated: this.dice.chance(0.3) },
      folders: this.#folders(process),
      platform: {
        ...platform,
        network: (options) => this.#network(platform.network(options)),
        storage: (options) =>
          (options.dataDir === this.name ? this.#placementStorage(platform) : this.#storage(process))(
            options,
          ),
      },
    };
  }

  #network(network: ReturnType<Platform["network"]>): ReturnType<Platform["network"]> {
    return {
      ...network,
      start: (identity, handlers) => {
        this.id = identity.replica;
        return network.start(identity, handlers);
      },
      send: (to, message) => {
        const isOfPlacementGroup = !["bundle", "genesis", "history"].includes(message.kind);
        if (message.kind === "bundle") this.#onBundle(message);
        if (!isOfPlacementGroup || this.#cluster.placementOutages === 0) network.send(to, message);
      },
    };
  }

  #onBundle({ isBulk, bytes }: BundleMessage): void {
    const { windowBytes, onReport } = this.#cluster;
    if (isBulk) this.#cluster.reach("a copy is sent a snapshot");
    if (windowBytes === undefined && onReport === null) return;
    const { size, messages } = decodeBundle(bytes);
    for (const message of messages) if (message.kind === "report") onReport?.(message.report);
    if (windowBytes && size >= windowBytes) this.#cluster.reach("requests fill the window between two nodes");
  }

  #placementStorage(platform: Platform): Platform["storage"] {
    const { backup, site } = this.#cluster;
    const isFirst = !this.joins && site.machines.indexOf(this) < site.settings.size;
    if (backup === null || !isFirst) return platform.storage;
    return (options) => (prepare, wait) =>
      platform.storage(options)(async (disk) => {
        await restoreInto(disk, backup.placement, { ...options, site, open: async () => options.machine });
        return prepare(disk);
      }, wait);
  }

  #storage(process: Process): Platform["storage"] {
    const { life } = process;
    const cluster = this.#cluster;
    const { site, time } = cluster;
    return (options) => async (prepare) => {
      const { dataDir, machine } = options;
      await sleep(life, 0);
      const shard = Number.parseInt(basename(dataDir), 10);
      if (!this.copies.has(dataDir)) {
        this.tell(`* creates ${dataDir}`);
        cluster.createdCopies += 1;
        if (site.machines.every((other) => other === this || other.version > this.version))
          cluster.reach("a copy moves to the last node with the old Synod");
        if (this.lostVoters.includes(dataDir))
          site.log.violate(`keepsRightDisk: the lost ${dataDir} starts again with an empty folder`);
        const dice = this.dice.fork(`copy of shard ${shard}`);
        const disk = new SimDisk(dice.fork("disk"), () => {}, site.log.queue);
        disk.manners.slowness = this.slownessOfNewCopies ?? disk.manners.slowness;
        if (this.#isFull) {
          disk.memory.quota = 0;
          cluster.reach("a copy arrives on a full disk");
        }
        this.copies.set(dataDir, {
          shard,
          disk,
          database: new Database(site, time, dice.fork("database")),
          mayFail: false,
        });
      }
      const { database, disk: drive } = this.copies.get(dataDir)!;
      const disk = drive.view(life);
      const follow = (): void => this.follow(machine as SomeMachine, shard, this.id);
      const open = () => database.open(life, machine as SomeMachine, follow);
      const part = partSource(cluster.backup, shard, options.restore);
      const isOpen = part !== null && (await restoreInto(disk, part, { ...options, site, open }));
      await prepare(disk);
      if (!isOpen) await open();
      process.pace(machine as SomeMachine);
      return { disk, machine: machine as never, release: async () => database.end() };
    };
  }

  #folders({ life }: Process): Folders {
    const remove = async (path: string): Promise<void> => {
      await sleep(life, 5);
      const { shard } = this.copies.get(path)!;
      this.tell(`* deletes ${path}`);
      this.copies.delete(path);
      this.#cluster.onDeleted(shard);
    };
    return {
      list: async (parent) => {
        await sleep(life, 0.1);
        return [...this.copies.keys()]
          .filter((path) => dirname(path) === parent)
          .map((path) => basename(path));
      },
      // No disk goes back in time here, so no history forks, and the cluster must do without the files that are kept.
      rename: (path, to) =>
        to.endsWith(KEPT)
          ? remove(path)
          : Promise.resolve(this.#cluster.site.log.violate(`keepsRightDisk: ${path} is set aside`)),
      remove,
    };
  }

  protected override expectsFault(error: unknown): boolean {
    // A new copy cannot be created on a full disk, and tries again.
    if (this.#cluster.mayLackSpace && error instanceof DataDirectoryError && isNoSpace(error.cause))
      return true;
    const mayFail = [...this.copies.values()].some((copy) => copy.mayFail);
    if (mayFail) this.#cluster.reach("a copy fails on a live node");
    return mayFail;
  }

  /** Faults can keep any node away for longer than `replaceAfterMs`. */
  protected override expects(error: Error): boolean {
    // A new node cannot know whether it is wrong itself, or the node that it has asked.
    const hasWrongOptions = this.#cluster.machines.some(({ wrongShards }) => wrongShards !== undefined);
    const mayBeRefused = this.wrongShards !== undefined || (this.id === 0 && hasWrongOptions);
    if (mayBeRefused && error.message.includes("option shards")) return true;
    // A data directory cannot be created on a full disk, and the node says so. The operator starts it again.
    if (this.#cluster.mayLackSpace && error instanceof DataDirectoryError && isNoSpace(error.cause))
      return true;
    // Once it is removed, the others may raise their version, or that of their program, before it stops.
    const hasOldProgram = error instanceof MachineMismatch && this.account !== this.#cluster.account;
    const isOutdated = hasOldProgram
      ? this.running!.node.members().every(({ id, goal }) => id !== this.id || goal === "gone")
      : error instanceof DataDirectoryError && this.running!.node.members().every(({ id }) => id !== this.id);
    if (!(error instanceof MemberRemoved || isOutdated)) return super.expects(error);
    if (!this.isLeaving) this.#cluster.reach("a node comes back after its removal");
    this.isGone = true;
    return this.isLeaving || !this.#cluster.isCalm;
  }

  override stop(losesPower: boolean): void {
    if (this.process === null) return;
    super.stop(losesPower);
    for (const { disk, database } of this.copies.values()) {
      database.end();
      disk.end(losesPower, true);
    }
  }

  override wipe(): void {
    super.wipe();
    this.copies.clear();
    this.id = 0;
  }
}
