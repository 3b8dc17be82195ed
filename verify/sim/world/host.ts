// The machine on which a replica runs. Its disk and store survive the process, which can be started, paused, killed or
// lose its power. The replica itself is the one that real servers run, on simulated disk, network and clock.
import { AssertionFailed } from "../../../src/base/assert.js";
import { bytesEqual } from "../../../src/base/bytes.js";
import { Random } from "../../../src/base/random.js";
import { FENCE_NAME } from "../../../src/library/replica/health/fence-file.js";
import { MemberRemoved } from "../../../src/library/replica/members/member-error.js";
import type { Replica } from "../../../src/library/replica/replica.js";
import { REPLICA_SIZES, type ReplicaSizes } from "../../../src/library/replica/sizes.js";
import { WitnessMachine } from "../../../src/library/replica/state/witness-machine.js";
import { GENESIS_NAME } from "../../../src/library/wal/identity.js";
import { type ClusterConfig, clusterIdOf } from "../../../src/paxos/cluster/genesis.js";
import { Paxos } from "../../../src/paxos/paxos.js";
import type { ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import { LeaseTimes } from "../../../src/server/kv/expiry/lease-times.js";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { decodeHead } from "../../../src/server/kv/persistence/head.js";
import { MemoryMedium, MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import { STORE_SIZES } from "../../../src/server/kv/sizes.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../../src/server/kv/state/commands.js";
import type { Watches } from "../../../src/server/kv/watch/watches.js";
import type { EventQueue } from "../../../src/testing/virtual/event-queue.js";
import { VirtualHost } from "../../../src/testing/virtual/host.js";
import type { SimNetwork } from "../../../src/testing/virtual/network.js";
import type { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import { drawReplicaSizes, drawStoreSizes, withMoreEarlyVotes } from "../../sizes.js";
import { CoreWatch } from "../observer/core-watch.js";
import { type Ghost, type GhostReplica, InvariantBroken } from "../observer/ghost.js";
import { onRecovered, recoveryPaths } from "../observer/recovery-watch.js";
import type { CrashImage } from "../observer/shadow-recovery.js";
import type { StateRot } from "../observer/state-rot.js";
import type { StoredStates } from "../observer/stored-states.js";
import { type Executions, WatchedMachine } from "../observer/watched-machine.js";
import { SimDisk } from "./disk.js";
import type { InstalledRelease } from "./installed-release.js";
import { WorkingLife } from "./working-life.js";

/** Small checkpoints of the key index, so that a run has several, each in several parts. */
const CHECKPOINTS = {
  checkpointRecords: 40,
  checkpointKeys: 4,
  checkpointKeysPerRecord: 4,
  checkpointChunkKeys: 3,
};
/** Short enough for the leases of this world, which last a second or two. */
const LEASE_CHECKPOINT_MS = 300;
/** Replicas pause at different places: after every key, after a few, and only where a server would. */
const SLICES = [STORE_SIZES.commandBudget, 1, 50];

const SNAPSHOT = "snapshot-";

const TOO_OLD = /release of Synod is too old/;

export type KvReplica = Replica<KvCommand, KvResult, KvQuery, KvAnswer>;

export interface HostOptions {
  readonly cluster: ClusterConfig;
  readonly queue: EventQueue;
  readonly network: SimNetwork;
  readonly ghost: Ghost;
  readonly executions: Executions;
  readonly storedStates: StoredStates;
  readonly rot: StateRot;
  readonly random: Random;
  /** Draws other sizes at each start. Null: the usual ones. */
  readonly sizes: Random | null;
  readonly fixedSizes: ReplicaSizes | undefined;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly segmentBytes: number;
  readonly tailBytes: number;
  /** The state is kept in snapshot files, not in a store. */
  readonly isVolatile: boolean;
  readonly snapshotBytes: number;
  readonly release: InstalledRelease;
  violate(broken: Error): void;
  reached(what: string): void;
  /** Adds a line to the trace. */
  tell(id: ReplicaId, text: string): void;
}

interface Running {
  readonly life: ProcessLife;
  /** Null until the machine is open. */
  leases: LeaseTimes | null;
  readonly replica: KvReplica;
  readonly store: MemoryRecordStore;
  readonly cluster: ClusterConfig;
  isClosing: boolean;
  /** How far the time of day was set back since the last sleep. */
  steppedBackMs: number;
  core: CoreWatch | null;
  /** Null until the state has been read. */
  watches: Watches | null;
}

export class Host {
  readonly id: ReplicaId;
  readonly disk: SimDisk;
  readonly #options: HostOptions;
  readonly #host: VirtualHost;
  #medium: MemoryMedium;
  #running: Running | null;
  #starts: number;
  /** Called when a snapshot has replaced the state in memory. */
  onRestored: () => void;
  /** Local milliseconds per millisecond of true time. */
  clockRate: number;
  /** It has no state, and serves no clients (W1). */
  isWitness: boolean;
  /** A fault has damaged data on its disk. */
  isDamaged: boolean;
  /**
   * It refuses to start or never votes, because its disk is damaged beyond what a replica can repair alone; or it is
   * not a member of the cluster.
   */
  isLost: boolean;
  isDownAfterIoError = false;
  /** How long each command takes, during which the process does nothing else. It outlasts a restart. */
  commandMs = 0;

  constructor(id: ReplicaId, options: HostOptions) {
    this.id = id;
    this.#options = options;
    this.#host = new VirtualHost(id, options.network, options.random);
    this.disk = new SimDisk(options.random, options.reached, options.queue);
    this.#medium = new MemoryMedium();
    this.#running = null;
    this.#starts = 0;
    this.onRestored = () => {};
    this.clockRate = 1;
    this.isWitness = false;
    this.isDamaged = false;
    this.isLost = false;
  }

  get isUp(): boolean {
    return this.#running !== null;
  }

  /** Whether clients can use it. */
  get isServer(): boolean {
    return this.isUp && !this.isWitness;
  }

  get isPaused(): boolean {
    return this.#running?.life.isPaused ?? false;
  }

  /** What the ghost remembers about this replica. */
  get ghost(): GhostReplica {
    return this.#options.ghost.replica(this.id);
  }

  /** An orderly shutdown is in progress. */
  get isClosing(): boolean {
    return this.#running?.isClosing ?? false;
  }

  /** Null while it is down. */
  get replica(): KvReplica | null {
    return this.#running?.replica ?? null;
  }

  /** Null until the replica has joined its cluster. */
  get core(): CoreWatch | null {
    return this.#running?.core ?? null;
  }

  /** Null until the state has been read. */
  get leases(): LeaseTimes | null {
    return this.#running?.leases ?? null;
  }

  /** The watches on its present state; null while it is down or has not read the state yet. */
  get watches(): Watches | null {
    return this.#running?.watches ?? null;
  }

  /** The slot of the newest snapshot on its disk; 0: there is none. */
  get snapshotSlot(): Slot {
    const name = this.#newestSnapshot;
    return name === undefined ? 0 : Number(name.slice(SNAPSHOT.length));
  }

  get snapshotBytes(): number {
    const name = this.#newestSnapshot;
    return name === undefined ? 0 : this.disk.memory.bytesOf(name).length;
  }

  get #newestSnapshot(): string | undefined {
    const names = this.disk.memory.names();
    return names
      .filter((name) => name.startsWith(SNAPSHOT) && /\d$/.test(name))
      .sort()
      .at(-1);
  }

  get starts(): number {
    return this.#starts;
  }

  /** `differing`: settings that the operator got wrong. */
  start(differing: Partial<ClusterConfig> = {}): void {
    const { cluster, queue, ghost, random, executions, rot } = this.#options;
    this.#starts += 1;
    this.isDownAfterIoError = false;
    const { release } = this.#options;
    release.change();
    this.#options.tell(this.id, `* starts with protocol version ${release.knownVersion}`);
    const life = new WorkingLife(
      queue,
      new Random(random.below(2 ** 32)),
      this.clockRate,
      random.below(1_000_000),
    );
    life.awaited += 1;
    const { isVolatile, sizes } = this.#options;
    const medium = isVolatile ? new MemoryMedium() : this.#medium;
    const store = new MemoryRecordStore(medium, () => this.#turn(life));
    this.#guard(() => this.#options.storedStates.onStart(this.id, store));
    const own = { ...cluster, ...differing };
    const replica: KvReplica = this.#host.boot(life, {
      cluster: this.isWitness ? { ...own, witness: this.id } : own,
      clusterId: clusterIdOf(own),
      openStorage: async (prepare) => {
        const disk = this.disk.view(life);
        const { isWitness } = await prepare(disk);
        if (isWitness !== this.isWitness)
          this.#options.violate(
            new InvariantBroken(`role: ${this.id} starts as ${isWitness ? "" : "no "}witness`),
          );
        if (isWitness) return { disk, machine: new WitnessMachine(), release: async () => {} };
        const usual = {
          ...CHECKPOINTS,
          commandBudget: SLICES[this.id % SLICES.length]!,
        };
        const machine = await KvMachine.open(store, sizes === null ? usual : drawStoreSizes(sizes));
        const watched = new WatchedMachine(machine, this.id, executions, isVolatile, {
          onUse: () => {
            life.mayAnswer();
            // A tiny queue is refilled from the log after almost every command, which begins with a promise.
            if (sizes !== null) queue.isStirred = true;
          },
          onCommand: (at) => {
            if (this.commandMs === 0) return;
            if (at > 0 && !life.isBusy) this.#options.reached("a slot pauses between two commands");
            life.work(this.commandMs);
          },
          onRestored: () => this.onRestored(),
          wrongly: (slot) => rot.timesOf(this.id, slot),
        });
        const { requestTimeoutMs: timeoutMs } = this.#options;
        // The members' settings differ, as while checkpoints are being turned on.
        const checkpointMs = this.id === 2 ? undefined : LEASE_CHECKPOINT_MS;
        running.leases = new LeaseTimes({ replica, clock: life, state: machine, timeoutMs, checkpointMs });
        running.watches = machine.watches;
        return { disk, machine: watched, release: async () => {} };
      },
      makeCore: (options) => {
        this.#guard(() => staysOut(this));
        this.#guard(() => oneGenesis(ghost, this));
        // An earlier life may have learned that its state is good again, and died before it deleted the fence file.
        if (this.disk.memory.has(FENCE_NAME)) ghost.fenced.add(this.id);
        this.#guard(() =>
          onRecovered(ghost, this.id, options.recovered, options.incarnation, this.isDamaged),
        );
        for (const path of recoveryPaths(options.recovered)) this.#options.reached(path);
        life.awaited -= 1;
        const core = new CoreWatch(
          new Paxos(options),
          this.id,
          ghost,
          this.disk.unsynced,
          this.#options.reached,
        );
        // Reading the log begins with a promise, which would otherwise wait for many events of an idle cluster.
        core.onServeLog = () => {
          queue.isStirred = true;
        };
        if (running.life.isAlive) running.core = core;
        return core;
      },
      heartbeatMs: this.#options.heartbeatMs,
      electionMs: this.#options.electionMs,
      requestTimeoutMs: this.#options.requestTimeoutMs,
      segmentBytes: this.#options.segmentBytes,
      sizes: withMoreEarlyVotes(
        sizes === null ? (this.#options.fixedSizes ?? REPLICA_SIZES) : drawReplicaSizes(sizes),
        this.id,
      ),
      tailBytes: this.#options.tailBytes,
      snapshotBytes: this.#options.snapshotBytes,
      knownVersion: release.knownVersion,
    });
    const running: Running = {
      life,
      leases: null,
      replica,
      store,
      cluster: own,
      isClosing: false,
      steppedBackMs: 0,
      core: null,
      watches: null,
    };
    this.#running = running;
    void replica.crashed.then((error) => this.#onCrashed(running, error));
    replica.on("fault", ({ text }) => {
      const isMeant = text.includes(`refuses replica ${this.id} `) && TOO_OLD.test(text);
      if (isMeant && this.#running === running) this.#upgrade("a release that is too old is refused");
    });
    replica.start();
    queue.isStirred = true;
  }

  #guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.#options.violate(error as Error);
    }
  }

  /** Waits until other events have had a chance to run. */
  #turn(life: ProcessLife): Promise<void> {
    const { queue } = this.#options;
    return new Promise((resolve) => {
      life.after(0.1, () => {
        queue.isStirred = true;
        resolve();
      });
    });
  }

  /** The replica has stopped by itself: expected right after an injected fault, otherwise a violation. */
  #onCrashed(running: Running, error: Error): void {
    if (this.#running !== running) return;
    this.#options.tell(this.id, `has stopped: ${error.message}`);
    if (error instanceof InvariantBroken || error instanceof AssertionFailed) this.#options.violate(error);
    else if (error.message.startsWith("EIO")) {
      this.#options.reached("a replica stops at an i/o error");
      this.isDownAfterIoError = true;
    } else if (error instanceof MemberRemoved) {
      this.#options.reached("a removed member stops");
      this.isLost = true;
    } else if (TOO_OLD.test(error.message)) {
      this.#upgrade("a release that is too old stops");
      return;
    } else
      this.#options.violate(new InvariantBroken(`staysUp: replica ${this.id} has stopped: ${error.message}`));
    this.kill();
  }

  /** The operator has read why this replica was refused. */
  #upgrade(why: string): void {
    const { queue, reached, release } = this.#options;
    reached(why);
    release.upgrade();
    this.kill();
    queue.after(1, () => {
      if (!this.isUp && !this.isLost) this.start();
    });
  }

  /** Ends the process at once; the page cache keeps what it wrote. */
  kill(): void {
    this.#end("ends");
    this.disk.end(false, false);
  }

  /** Power failure: unsynced writes are lost, with `tears` only some of their sectors, at random. */
  losePower(tears: boolean): void {
    this.#end("loses its power");
    this.disk.end(true, tears);
  }

  /**
   * The disk as a start would find it after a power failure right now. The real disk is not changed. Null: the replica
   * is down, or could not start because its disk has lost writes.
   */
  crashImage(random: Random): CrashImage | null {
    const running = this.#running;
    if (running === null || this.isLost || this.disk.hasLiedUnseen) return null;
    const { disk, lost } = this.disk.memory.crashImage(random);
    const head = this.#options.isVolatile ? undefined : new MemoryRecordStore(this.#medium).head();
    return {
      id: this.id,
      clusterId: clusterIdOf(running.cluster),
      disk,
      lost,
      executedUpTo: head === undefined ? 0 : decodeHead(head).slot,
      isVolatile: this.#options.isVolatile,
      isWitness: this.isWitness,
      isDamaged: this.isDamaged,
    };
  }

  #end(how: string): void {
    const running = this.#running;
    if (running === null) return;
    this.#options.tell(this.id, `* ${how}`);
    this.#running = null;
    this.#host.halt();
    running.store.crash();
    if (this.disk.hasLiedUnseen) {
      this.isLost = true;
      this.#options.tell(this.id, "is lost: its disk has lied about the end of its log");
    }
  }

  /**
   * Leaves room for this many more bytes in the data directory; the store has either no room at all or as much as it
   * needs.
   */
  fill(bytes: number, isStoreFull: boolean): void {
    const { memory } = this.disk;
    memory.quota = memory.used + bytes;
    this.#medium.isFull = isStoreFull;
  }

  /** Ends the shortage of disk space. */
  free(): void {
    this.disk.memory.quota = Number.POSITIVE_INFINITY;
    this.#medium.isFull = false;
  }

  /** Deletes the data directory and starts the replica again as if nothing had happened. */
  wipe(): void {
    this.kill();
    this.free();
    this.disk.wipe();
    this.#medium = new MemoryMedium();
    this.isLost = true;
    this.start();
  }

  /** Orderly shutdown: the replica hands over leadership and the process ends; then `then` is called. */
  close(then: () => void): void {
    const running = this.#running;
    if (running === null) return;
    running.isClosing = true;
    running.life.awaited += 1;
    this.#options.queue.isStirred = true;
    running.replica.close().then(
      () => {
        if (this.#running !== running) return;
        this.kill();
        then();
      },
      (error: Error) => this.#onCrashed(running, error),
    );
  }

  /** Changes the number of answers that clients await from this replica; `more` may be negative. */
  ask(more: number): void {
    if (this.#running !== null) this.#running.life.asked += more;
  }

  /** Changes the number of promises that somebody awaits from this replica; `more` may be negative. */
  await(more: number): void {
    if (this.#running !== null) this.#running.life.awaited += more;
  }

  pause(): void {
    if (this.#running === null) return;
    this.#options.tell(this.id, "* is paused");
    this.#running.life.isPaused = true;
  }

  /** Like `pause`, but the monotonic clock stands still, too. */
  sleep(): void {
    const running = this.#running;
    if (running === null) return;
    this.#options.tell(this.id, "* sleeps");
    // A step back that the replica has not seen yet would hide the sleep, and nothing can help that (R7).
    this.stepTimeOfDay(running.steppedBackMs);
    running.steppedBackMs = 0;
    running.life.sleep();
  }

  stepTimeOfDay(ms: number): void {
    if (this.#running === null) return;
    this.#running.life.wallAhead += ms;
    if (ms < 0) this.#running.steppedBackMs -= ms;
  }

  resume(): void {
    if (this.isPaused) this.#options.tell(this.id, "* goes on");
    this.#running?.life.resume();
  }
}

/** All replicas that ever join a cluster, in any life, have the same genesis (G1). */
function oneGenesis(ghost: Ghost, { id, disk }: Host): void {
  const bytes = disk.memory.bytesOf(GENESIS_NAME);
  if (ghost.joined.size === 0) ghost.genesis = bytes.slice();
  ghost.joined.add(id);
  if (!bytesEqual(ghost.genesis, bytes)) {
    throw new InvariantBroken(`oneGenesis: ${id} joins with another genesis than those who have joined`);
  }
}

/** Amnesia (2, 9): a replica that has lost its disk never votes again under its old id (F15). */
function staysOut({ id, isLost }: Host): void {
  if (isLost) throw new InvariantBroken(`staysOut: ${id} joins with a disk that has forgotten its votes`);
}
