// Replicas with the shipped page machine in virtual time, for tests that script their faults. The cluster fails if they
// execute different entries, or if one stops. The searches have a world of their own, in `verify/database/world/`.

import assert from "node:assert/strict";
import type { Entry } from "../../src/database/blocks/changes/entry.js";
import type { PageDisk } from "../../src/database/blocks/files/disk.js";
import { PAGE_SIZES, type PageSizes } from "../../src/database/blocks/sizes.js";
import { PageMachine, type PageReplica } from "../../src/database/replica/pages/machine.js";
import { Pages } from "../../src/database/replica/pages/pages.js";
import type { Inspector } from "../../src/database/replica/pages/plain-files.js";
import { type ClusterConfig, defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { VirtualDisk } from "../../src/testing/virtual/disk.js";
import { VirtualHost } from "../../src/testing/virtual/host.js";
import { GOOD_WIRE, SimNetwork, UNWATCHED, type Wire } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { type Dice, streamOf } from "../../verify/dice.js";
import { MemoryPageDisk } from "./page-disk.js";

/** So short that a replica which was away for a moment needs a snapshot. */
export const LOG_SIZES = { segmentBytes: 32 << 10, tailBytes: 32 << 10, mostHeldBytes: 96 << 10 };

/** For machines that neither import a file nor check a backup. */
export const NO_INSPECTOR: Inspector = {
  adopt: () => Promise.reject(new Error("this test has no engine")),
  check: () => Promise.reject(new Error("this test has no engine")),
};

/** A machine outside any cluster. By default, damage that it finds at its start is an error. */
export async function openPageMachine(
  disk: PageDisk,
  sizes = PAGE_SIZES,
  tell: (fault: string) => void = assert.fail,
): Promise<PageMachine> {
  const machine = new PageMachine({ openDisk: async () => disk, sizes, inspector: NO_INSPECTOR });
  await machine.durable.openIn({ dataDir: "", mustSync: true, tell });
  return machine;
}

/** A replica from its start to its end. */
export interface PageLife {
  readonly id: number;
  /** Then its `machine` is never opened. */
  readonly isWitness: boolean;
  readonly process: ProcessLife;
  readonly disk: MemoryPageDisk;
  readonly machine: PageMachine;
  readonly replica: PageReplica;
  readonly pages: Pages;
  /** Resolves when the process ends. Its calls are never answered then. */
  readonly ended: Promise<void>;
}

export interface Executed {
  readonly entry: Entry;
  readonly isApplied: boolean;
  /** When the first replica has executed it. */
  readonly at: number;
}

/** Notes what replicas execute, and fails if they differ. */
export class ExecutedEntries {
  /** The entries of the log, in its order. */
  readonly log: Executed[] = [];
  readonly #time: PassingTime;
  readonly #fail: (error: Error) => void;
  /** Whether each entry was applied, by its slot and its place in that. */
  readonly #results = new Map<string, boolean>();

  constructor(time: PassingTime, fail: (error: Error) => void) {
    this.#time = time;
    this.#fail = fail;
  }

  follow({ id, machine, replica }: PageLife): void {
    replica.listenToExecution({
      replaced: () => {},
      executed: (slot, place, payload, isApplied) => {
        this.#time.queue.isStirred = true;
        const known = this.#results.get(`${slot}.${place}`);
        this.#results.set(`${slot}.${place}`, isApplied);
        if (known === undefined)
          this.log.push({ entry: machine.decode(payload), isApplied, at: this.#time.now() });
        else if (known !== isApplied)
          this.#fail(new Error(`agreement: replica ${id} differs in slot ${slot}`));
      },
    });
    replica.on("fault", () => {
      if (replica.fenceReason !== null) this.#fail(new Error(`agreement: ${replica.fenceReason}`));
    });
  }
}

export interface PageClusterOptions {
  readonly replicas?: number;
  readonly sizes?: PageSizes;
  /** Gets each life, to build on it as the product does. */
  readonly onStart?: (life: PageLife) => void;
}

interface Host {
  readonly dice: Dice;
  readonly virtual: VirtualHost;
  readonly disk: VirtualDisk;
  life: PageLife | null;
  onEnd: () => void;
}

export class PageCluster {
  readonly time = new PassingTime();
  readonly ids: readonly number[];
  readonly sizes: PageSizes;
  readonly #options: PageClusterOptions;
  readonly #config: ClusterConfig;
  readonly #network: SimNetwork;
  readonly #hosts: readonly Host[];
  readonly #executed = new ExecutedEntries(this.time, (error) => this.#fail(error));
  #fail = (_error: Error): void => {};

  constructor(options: PageClusterOptions = {}) {
    const { replicas = 3, sizes = PAGE_SIZES } = options;
    const { queue } = this.time;
    const ofCluster = streamOf(1, "cluster");
    this.#options = options;
    this.sizes = sizes;
    this.ids = Array.from({ length: replicas }, (_, i) => i + 1);
    const members = this.ids.map((id) => ({ id, address: `replica-${id}:1` }));
    this.#config = defaultConfig("test", members);
    this.#network = new SimNetwork(queue, ofCluster.fork("network"), [...this.ids], UNWATCHED, false);
    this.#hosts = this.ids.map((id) => {
      const dice = ofCluster.fork(`host ${id}`);
      const virtual = new VirtualHost(id, this.#network, dice);
      return { dice, virtual, disk: new VirtualDisk(queue, dice.fork("disk")), life: null, onEnd: () => {} };
    });
  }

  /** The entries of the log, in its order. */
  get log(): readonly Executed[] {
    return this.#executed.log;
  }

  /** The latest life of a replica, which may have ended. */
  life(id: number): PageLife {
    return this.#hosts[id - 1]!.life!;
  }

  disk(id: number): VirtualDisk {
    return this.#hosts[id - 1]!.disk;
  }

  /** The replicas that would answer a local read. */
  get serving(): PageLife[] {
    return this.ids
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
  async run(work: () => Promise<void>): Promise<void> {
    const failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    const formed = this.#form();
    try {
      await this.time.answer(Promise.race([failed, formed.then(work)]));
    } finally {
      for (const { virtual } of this.#hosts) virtual.halt();
    }
  }

  async #form(): Promise<void> {
    for (const id of this.ids) this.start(id);
    await Promise.all(this.ids.map((id) => this.life(id).replica.ready()));
  }

  start(id: number): PageLife {
    const host = this.#hosts[id - 1]!;
    const process = new ProcessLife(this.time.queue, host.dice.fork("process"));
    const logDisk = host.disk.view(process);
    const disk = new MemoryPageDisk(host.disk.memory, process);
    const machine = new PageMachine({
      openDisk: async () => disk,
      sizes: this.sizes,
      inspector: NO_INSPECTOR,
    });
    const replica: PageReplica = host.virtual.boot(process, {
      cluster: this.#config,
      openStorage: async (prepare) => {
        await prepare(logDisk);
        await machine.durable.openIn({ dataDir: "", mustSync: true, tell: assert.fail });
        return { disk: logDisk, machine, release: async () => {} };
      },
      ...LOG_SIZES,
    });
    const ended = new Promise<void>((resolve) => {
      host.onEnd = resolve;
    });
    replica.start();
    const life = { id, isWitness: false, process, disk, machine, replica, pages: new Pages(replica), ended };
    host.life = life;
    this.#executed.follow(life);
    void replica.crashed.then((error) => process.isAlive && this.#fail(error));
    this.#options.onStart?.(life);
    return life;
  }

  /** The process ends, and the kernel keeps what it has written. */
  kill(id: number): void {
    const host = this.#hosts[id - 1]!;
    host.virtual.halt();
    host.disk.endProcess();
    host.onEnd();
  }

  /** The power fails, and may leave garbage in a file of the pages. */
  crash(id: number): void {
    this.kill(id);
    this.disk(id).losePower();
    this.life(id).disk.tear(this.#hosts[id - 1]!.dice);
  }

  /** Changes the links between a replica and all others; by default, cuts them. */
  isolate(id: number, wire: Partial<Wire> = { blocked: true }): void {
    for (const other of this.ids.filter((each) => each !== id)) {
      Object.assign(this.#network.wire(id, other), wire);
      Object.assign(this.#network.wire(other, id), wire);
    }
    this.#network.changed();
  }

  heal(): void {
    for (const id of this.ids) this.isolate(id, GOOD_WIRE);
  }
}
