// Whole replicas in virtual time, for tests that script their faults. Nothing takes time unless the test says so, and
// the disks are open to it.

import assert from "node:assert/strict";
import { isNoSpace } from "../../src/base/no-space.js";
import { Random } from "../../src/base/random.js";
import { type EmbeddedReplica, embed } from "../../src/library/api/embed.js";
import type { StateMachine } from "../../src/library/machine/machine.js";
import type { TuningOptions } from "../../src/library/replica/engine/options.js";
import type { Replica } from "../../src/library/replica/replica.js";
import { SNAPSHOT_BYTES } from "../../src/library/replica/snapshots/held-machine.js";
import { WitnessMachine } from "../../src/library/replica/state/witness-machine.js";
import type { Logger } from "../../src/library/replica/status.js";
import { noSpaceToCreate } from "../../src/library/wal/data-directory-error.js";
import type { Disk } from "../../src/library/wal/disk.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { DEFAULT_ALPHA, DEFAULT_DIGEST_INTERVAL } from "../../src/paxos/cluster/genesis.js";
import type { LeaderOptions } from "../../src/paxos/cluster/roster.js";
import type { QuorumRule } from "../../src/paxos/terms/quorum-sizes.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { diskOf } from "../../src/testing/virtual/disk.js";
import { VirtualHost } from "../../src/testing/virtual/host.js";
import { idealNetwork, type SimNetwork } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";

export interface MemoryClusterOptions<C, R, Q, A> {
  readonly replicas: number;
  /** How many more may join later. `startAll` does not start them. */
  readonly later?: number;
  readonly machine: (id: number) => StateMachine<C, R, Q, A> | Promise<StateMachine<C, R, Q, A>>;
  readonly seed?: number;
  readonly makeDisk?: (id: number) => MemoryDisk;
  /** How a life sees its disk; default: unchanged. */
  readonly view?: (id: number, disk: MemoryDisk) => Disk;
  readonly segmentBytes?: number;
  readonly tailBytes?: number;
  /** What differs at single replicas. */
  readonly differing?: ReadonlyMap<number, TuningOptions>;
  readonly snapshotBytes?: number;
  readonly digestInterval?: number;
  readonly quorum?: QuorumRule;
  /** This replica has no state. */
  readonly witness?: number;
  /** The names under which replicas start. */
  readonly names?: ReadonlyMap<number, string>;
  /** The newest protocol version that each program knows, from its next start on. */
  readonly knownVersions?: ReadonlyMap<number, number>;
  /** For each replica, from its next start on. */
  readonly leaderOptions?: ReadonlyMap<number, LeaderOptions>;
  readonly logger?: (id: number) => Logger;
}

interface Life<C, R, Q, A> {
  readonly replica: Replica<C, R, Q, A>;
  readonly faults: string[];
  embedded?: EmbeddedReplica<C, R, Q, A>;
}

export class MemoryCluster<C, R, Q, A> {
  readonly clock = new PassingTime();
  readonly ids: readonly number[];
  readonly network: SimNetwork;
  readonly disks = new Map<number, MemoryDisk>();
  readonly #options: MemoryClusterOptions<C, R, Q, A>;
  readonly #hosts: readonly VirtualHost[];
  readonly #lives = new Map<number, Life<C, R, Q, A>>();
  readonly #random: Random;

  constructor(options: MemoryClusterOptions<C, R, Q, A>) {
    this.#options = options;
    this.#random = new Random(options.seed ?? 1);
    this.ids = Array.from({ length: options.replicas }, (_, i) => i + 1);
    const all = Array.from({ length: options.replicas + (options.later ?? 0) }, (_, i) => i + 1);
    this.network = idealNetwork(this.clock.queue, all, options.seed);
    this.#hosts = all.map((id) => new VirtualHost(id, this.network, this.#random));
  }

  /**
   * Starts `id` on its disk, or on a new one if it has none. Resolves when it has started. `clusterId`: it joins, and
   * knows other addresses than the first members had.
   */
  async start(id: number, clusterId?: string): Promise<Replica<C, R, Q, A>> {
    const place = clusterId === undefined ? "memory" : "moved";
    const disk = this.disks.get(id) ?? this.#options.makeDisk?.(id) ?? new MemoryDisk();
    this.disks.set(id, disk);
    const life = new ProcessLife(this.clock.queue);
    // As in Node.js, promises run after every task.
    life.awaited = 1;
    const { witness } = this.#options;
    const name = this.#options.names?.get(id);
    const replica = this.#hosts[id - 1]!.boot<C, R, Q, A>(life, {
      cluster: {
        token: "test",
        members: this.ids.map((member) => ({ id: member, address: `${place}:${member}` })),
        alpha: DEFAULT_ALPHA,
        quorum: this.#options.quorum ?? "majority",
        ...(witness === undefined ? {} : { witness }),
        digestInterval: this.#options.digestInterval ?? DEFAULT_DIGEST_INTERVAL,
      },
      clusterId,
      ...(name === undefined ? {} : { about: { name } }),
      openStorage: async (prepare) => {
        const view = diskOf(life, this.#options.view?.(id, disk) ?? disk);
        await prepare(view).catch((error) => {
          // Like `node/directory/storage.ts`.
          throw isNoSpace(error) && !disk.names().includes("identity") ? noSpaceToCreate(error) : error;
        });
        return {
          disk: view,
          machine: id === witness ? new WitnessMachine() : await this.#options.machine(id),
          release: async () => {},
        };
      },
      segmentBytes: this.#options.segmentBytes ?? 1 << 18,
      tailBytes: this.#options.tailBytes ?? 1 << 20,
      snapshotBytes: this.#options.snapshotBytes ?? SNAPSHOT_BYTES,
      knownVersion: this.#options.knownVersions?.get(id),
      leaderOptions: this.#options.leaderOptions?.get(id),
      ...this.#options.differing?.get(id),
      logger: this.#options.logger?.(id),
    });
    const faults: string[] = [];
    replica.on("fault", ({ text }) => faults.push(text));
    this.#lives.set(id, { replica, faults });
    replica.start();
    await this.clock.settle(replica.started());
    return replica;
  }

  async startAll(): Promise<void> {
    for (const id of this.ids) await this.start(id);
    for (const id of this.ids) await this.clock.settle(this.replica(id).ready());
    await this.clock.until(() => this.ids.every((id) => this.replica(id).takesCommands));
  }

  replica(id: number): Replica<C, R, Q, A> {
    return this.#lives.get(id)!.replica;
  }

  /** The replica with everything that embedding programs get. */
  embedded(id: number): EmbeddedReplica<C, R, Q, A> {
    const life = this.#lives.get(id)!;
    const measurements = () => assert.fail("in-memory replicas measure nothing");
    life.embedded ??= embed(life.replica, { measurements });
    return life.embedded;
  }

  faults(id: number): string[] {
    return this.#lives.get(id)!.faults;
  }

  /** Waits until a running replica leads, and returns it. */
  async leader(): Promise<number> {
    let leader = 0;
    await this.clock.until(() => {
      leader = 0;
      for (const [id, { replica }] of this.#lives) if (replica.status().role === "leader") leader = id;
      return leader !== 0;
    });
    return leader;
  }

  async follower(): Promise<number> {
    const leader = await this.leader();
    return [...this.#lives.keys()].find((id) => id !== leader)!;
  }

  /** Power failure at `id`, whose calls never end. With `tears`, chance decides what is left of unsynced writes. */
  crash(id: number, tears = true): void {
    this.#hosts[id - 1]!.halt();
    this.#lives.delete(id);
    this.disks.get(id)!.crash(tears ? this.#random : null);
  }

  /** Waits until all running replicas, or these, have executed the same slots. */
  async level(ids: readonly number[] = [...this.#lives.keys()]): Promise<void> {
    await this.clock.until(() => {
      const slots = ids.map((id) => this.replica(id).status().appliedUpTo);
      return slots.every((slot) => slot === slots[0]);
    });
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#lives.values()].map(({ replica }) => this.clock.settle(replica.close())));
  }
}
