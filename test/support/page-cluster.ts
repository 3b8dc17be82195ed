// Replicas with the shipped page machine in virtual time. Log and pages share a virtual disk, and so its space and its
// power failures. The cluster notes what they execute, and fails if they differ, or if one stops without a reason.
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.js";
import type { Entry } from "../../src/database/pages/changes/entry.js";
import { Damaged, type PageDisk } from "../../src/database/pages/files/disk.js";
import { PageMachine, type PageReplica } from "../../src/database/pages/machine.js";
import { Pages } from "../../src/database/pages/pages.js";
import type { Inspector } from "../../src/database/pages/plain-files.js";
import { PAGE_SIZES, type PageSizes } from "../../src/database/pages/sizes.js";
import { StateCorrupt } from "../../src/library/machine/machine.js";
import { defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { VirtualDisk } from "../../src/testing/virtual/disk.js";
import { VirtualHost } from "../../src/testing/virtual/host.js";
import { GOOD_WIRE, SimNetwork, UNWATCHED, type Wire } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { MemoryPageDisk } from "./page-disk.js";

/** So short that a replica which was away for a moment needs a snapshot. */
const LOG_SIZES = { segmentBytes: 32 << 10, tailBytes: 32 << 10, mostHeldBytes: 96 << 10 };
/** No test damages that often, so with more, some damage is never mended. */
const MOST_DAMAGE_REPORTS = 12;

/** For machines that neither import a file nor check a backup. */
const NO_INSPECTOR: Inspector = {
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

export interface PageClusterOptions {
  readonly seed?: number;
  readonly replicas?: number;
  readonly sizes?: PageSizes;
  readonly requestTimeoutMs?: number;
  readonly archivesLog?: boolean;
  /** Gets each life, to build on it as the product does. */
  readonly onStart?: (life: PageLife) => void;
}

interface Host {
  readonly virtual: VirtualHost;
  readonly disk: VirtualDisk;
  life: PageLife | null;
  onEnd: () => void;
}

export class PageCluster {
  readonly time = new PassingTime();
  readonly ids: readonly number[];
  readonly sizes: PageSizes;
  /** The entries of the log, in its order. */
  readonly log: Executed[] = [];
  /** The replicas whose files a test has damaged. They may say so, and are then started again. */
  readonly damaged = new Set<number>();
  /** What they have said. */
  readonly damageReports: string[] = [];
  readonly #options: PageClusterOptions;
  readonly #random: Random;
  readonly #network: SimNetwork;
  readonly #hosts: readonly Host[];
  /** Whether each entry was applied, by its slot and its place in that. */
  readonly #results = new Map<string, boolean>();
  #fail = (_error: Error): void => {};

  constructor(options: PageClusterOptions = {}) {
    const { seed = 1, replicas = 3, sizes = PAGE_SIZES } = options;
    this.#options = options;
    this.sizes = sizes;
    this.#random = new Random(seed);
    this.ids = Array.from({ length: replicas }, (_, i) => i + 1);
    this.#network = new SimNetwork(this.time.queue, this.#random, this.ids, UNWATCHED, false);
    this.#hosts = this.ids.map((id) => ({
      virtual: new VirtualHost(id, this.#network, this.#random),
      disk: new VirtualDisk(this.time.queue, this.#random),
      life: null,
      onEnd: () => {},
    }));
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
    const formed = Promise.all(this.ids.map((id) => this.start(id).replica.ready()));
    try {
      await this.time.answer(Promise.race([failed, formed.then(work)]));
    } finally {
      for (const { virtual } of this.#hosts) virtual.halt();
    }
  }

  /** Ends `run` with the error. */
  fail(error: Error): void {
    this.#fail(error);
  }

  start(id: number): PageLife {
    const host = this.#hosts[id - 1]!;
    const process = new ProcessLife(this.time.queue, new Random(this.#random.below(2 ** 32)));
    const logDisk = host.disk.view(process);
    const disk = new MemoryPageDisk(host.disk.memory, process);
    const machine = new PageMachine({
      openDisk: async () => disk,
      sizes: this.sizes,
      inspector: NO_INSPECTOR,
    });
    const members = this.ids.map((each) => ({ id: each, address: `replica-${each}:1` }));
    const replica: PageReplica = host.virtual.boot(process, {
      cluster: defaultConfig("test", members),
      requestTimeoutMs: this.#options.requestTimeoutMs ?? 6000,
      openStorage: async (prepare) => {
        await prepare(logDisk);
        const tell = (fault: string): void => this.#noteStop(id, new StateCorrupt(fault));
        await machine.durable.openIn({ dataDir: "", mustSync: true, tell });
        return { disk: logDisk, machine, release: async () => {} };
      },
      archivesLog: this.#options.archivesLog,
      ...LOG_SIZES,
    });
    const ended = new Promise<void>((resolve) => {
      host.onEnd = resolve;
    });
    replica.start();
    const life: PageLife = { id, process, disk, machine, replica, pages: new Pages(replica), ended };
    host.life = life;
    this.#watch(life);
    this.#supervise(life).catch(this.#fail);
    this.#options.onStart?.(life);
    return life;
  }

  #watch({ id, machine, replica }: PageLife): void {
    let lastSlot = 0;
    let place = 0;
    replica.listenToExecution({
      replaced: () => {
        lastSlot = 0;
      },
      executed: (slot, payload, isApplied) => {
        this.time.queue.isStirred = true;
        place = slot === lastSlot ? place + 1 : 0;
        lastSlot = slot;
        const known = this.#results.get(`${slot}.${place}`);
        this.#results.set(`${slot}.${place}`, isApplied);
        if (known === undefined)
          this.log.push({ entry: machine.decode(payload), isApplied, at: this.time.now() });
        else if (known !== isApplied)
          this.fail(new Error(`agreement: replica ${id} differs in slot ${slot}`));
      },
    });
    replica.on("fault", () => {
      if (replica.fenceReason !== null) this.fail(new Error(`agreement: ${replica.fenceReason}`));
    });
  }

  async #supervise({ id, process, replica }: PageLife): Promise<void> {
    const error = await replica.crashed;
    if (!process.isAlive) return;
    this.#noteStop(id, error);
    await replica.close();
    if (!process.isAlive) return;
    this.kill(id);
    this.start(id);
  }

  #noteStop(id: number, error: Error): void {
    const isExplained = (error instanceof StateCorrupt || error instanceof Damaged) && this.damaged.has(id);
    if (isExplained && this.damageReports.length < MOST_DAMAGE_REPORTS)
      this.damageReports.push(error.message);
    else this.fail(new Error(`staysWell: replica ${id}: ${error.message}`, { cause: error }));
  }

  /** The process ends, and the kernel keeps what it has written. */
  kill(id: number): void {
    const host = this.#hosts[id - 1]!;
    host.virtual.halt();
    host.disk.endProcess();
    host.onEnd();
  }

  /** The power fails. Returns the file of the pages in which that has left garbage, if any. */
  crash(id: number): string | null {
    this.kill(id);
    this.disk(id).losePower();
    return this.life(id).disk.tear(this.#random);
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
