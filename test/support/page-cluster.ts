// Replicas with the shipped page machine in virtual time. Log and pages share a virtual disk, and so its space and its
// power failures. The cluster notes what they execute, and fails if they differ, or if one stops without a reason.

import assert from "node:assert/strict";
import { FIRST_ID, type StateId } from "../../src/database/blocks/blocks.js";
import type { Entry } from "../../src/database/blocks/changes/entry.js";
import { Damaged, type PageDisk } from "../../src/database/blocks/files/disk.js";
import { PAGE_SIZES, type PageSizes } from "../../src/database/blocks/sizes.js";
import { PageMachine, type PageReplica } from "../../src/database/replica/pages/machine.js";
import { Pages } from "../../src/database/replica/pages/pages.js";
import type { Inspector } from "../../src/database/replica/pages/plain-files.js";
import { StateCorrupt, type StateMachine } from "../../src/library/machine/machine.js";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import { type RestoreSource, restore } from "../../src/library/replica/startup/restoring.js";
import { WitnessMachine } from "../../src/library/replica/state/witness-machine.js";
import {
  type ClusterConfig,
  clusterIdOf,
  defaultConfig,
  restoredConfig,
} from "../../src/paxos/cluster/genesis.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { VirtualDisk } from "../../src/testing/virtual/disk.js";
import { VirtualHost } from "../../src/testing/virtual/host.js";
import { GOOD_WIRE, SimNetwork, UNWATCHED, type Wire } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { type Dice, streamOf } from "../../verify/dice.js";
import { MemoryPageDisk } from "./page-disk.js";

/** So short that a replica which was away for a moment needs a snapshot. */
const LOG_SIZES = { segmentBytes: 32 << 10, tailBytes: 32 << 10, mostHeldBytes: 96 << 10 };
/** No test damages that often, so with more, some damage is never mended. */
const MOST_DAMAGE_REPORTS = 12;
const IMPORT_SUM = "ab".repeat(32);
/** No multiple of a block. */
const IMPORT_CHUNK_BYTES = 10_000;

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

export interface ImportedFile {
  readonly bytes: Uint8Array;
  /** Gets each replica's copy, in place of the engine. */
  inspect?(bytes: Uint8Array): Promise<void>;
}

export function addressOf(id: number): string {
  return `replica-${id}:1`;
}

function sourceOf({ bytes }: ImportedFile): RestoreSource {
  return {
    path: "imported.db",
    slot: 1,
    sum: IMPORT_SUM,
    database: { migrations: undefined },
    check: async () => {},
    async *state() {
      for (let at = 0; at < bytes.length; at += IMPORT_CHUNK_BYTES)
        yield bytes.subarray(at, at + IMPORT_CHUNK_BYTES);
    },
  };
}

export interface PageClusterOptions {
  readonly witness?: number;
  /** The first members start from it, and keep that option at every restart. */
  readonly imported?: ImportedFile;
  readonly seed?: number;
  readonly replicas?: number;
  readonly sizes?: PageSizes;
  readonly requestTimeoutMs?: number;
  readonly archivesLog?: boolean;
  /** Gets each life, to build on it as the product does. */
  readonly onStart?: (life: PageLife) => void;
}

interface Host {
  readonly dice: Dice;
  readonly isWitness: boolean;
  readonly virtual: VirtualHost;
  readonly disk: VirtualDisk;
  life: PageLife | null;
  onEnd: () => void;
}

export class PageCluster {
  readonly time = new PassingTime();
  /** The members whose machines are in use. */
  ids: readonly number[];
  /** Those that may find themselves removed. */
  readonly leaving = new Set<number>();
  /** The state with which the cluster has formed. */
  firstId: StateId = FIRST_ID;
  readonly sizes: PageSizes;
  /** The entries of the log, in its order. */
  readonly log: Executed[] = [];
  /** The replicas whose files a test has damaged. They may say so, and are then started again. */
  readonly damaged = new Set<number>();
  /** What they have said. */
  readonly damageReports: string[] = [];
  readonly #options: PageClusterOptions;
  readonly #dice: Dice;
  readonly #config: ClusterConfig;
  readonly #network: SimNetwork;
  readonly #hosts: Host[];
  /** Whether each entry was applied, by its slot and its place in that. */
  readonly #results = new Map<string, boolean>();
  #fail = (_error: Error): void => {};

  constructor(options: PageClusterOptions = {}) {
    const { seed = 1, replicas = 3, sizes = PAGE_SIZES } = options;
    this.#options = options;
    this.sizes = sizes;
    this.#dice = streamOf(seed, "cluster");
    this.ids = Array.from({ length: replicas }, (_, i) => i + 1);
    const members = this.ids.map((id) => ({ id, address: addressOf(id) }));
    this.#config = defaultConfig("test", members, "majority", options.witness);
    this.#network = new SimNetwork(
      this.time.queue,
      this.#dice.fork("network"),
      [...this.ids],
      UNWATCHED,
      false,
    );
    this.#hosts = this.ids.map((id) => this.#newHost(id, id === options.witness));
  }

  #newHost(id: number, isWitness: boolean): Host {
    const dice = this.#dice.fork(`host ${id}`);
    return {
      dice,
      isWitness,
      virtual: new VirtualHost(id, this.#network, dice),
      disk: new VirtualDisk(this.time.queue, dice.fork("disk")),
      life: null,
      onEnd: () => {},
    };
  }

  /** Starts a member that has just been added. */
  join(id: number, isWitness: boolean): void {
    assert.equal(id, this.#hosts.length + 1);
    this.#network.add(id);
    this.#hosts.push(this.#newHost(id, isWitness));
    this.start(id);
    this.ids = [...this.ids, id];
  }

  /** Switches a machine off for good. */
  retire(id: number): void {
    this.kill(id);
    this.ids = this.ids.filter((each) => each !== id);
  }

  /** The members that have the pages, which a witness has not. */
  get holders(): number[] {
    return this.ids.filter((id) => !this.#hosts[id - 1]!.isWitness);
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
  async run(work: () => Promise<void>, whileForming?: () => Promise<void>): Promise<void> {
    const failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    const formed = this.#form(whileForming);
    try {
      await this.time.answer(Promise.race([failed, formed.then(work)]));
    } finally {
      for (const { virtual } of this.#hosts) virtual.halt();
    }
  }

  async #form(meanwhile?: () => Promise<void>): Promise<void> {
    for (const id of this.ids) this.start(id);
    await meanwhile?.();
    await Promise.all(this.ids.map((id) => this.life(id).replica.ready()));
    this.firstId = this.serving[0]!.machine.durable.state.current.id;
  }

  /** Ends `run` with the error. */
  fail(error: Error): void {
    this.#fail(error);
  }

  start(id: number): PageLife {
    const host = this.#hosts[id - 1]!;
    const { isWitness } = host;
    const { imported } = this.#options;
    const process = new ProcessLife(this.time.queue, host.dice.fork("process"));
    const logDisk = host.disk.view(process);
    const disk = new MemoryPageDisk(host.disk.memory, process);
    const machine = new PageMachine({
      openDisk: async () => disk,
      sizes: this.sizes,
      inspector: {
        ...NO_INSPECTOR,
        adopt: async (path) => imported?.inspect?.(host.disk.memory.bytesOf(path)),
      },
    });
    const isFounder = id <= this.#config.members.length;
    const running = imported === undefined ? this.#config : restoredConfig(this.#config, IMPORT_SUM);
    const cluster = isFounder ? this.#config : { ...running, ...(isWitness && { witness: id }) };
    const openMachine = async (): Promise<StateMachine<Entry, boolean, never, never>> => {
      if (isWitness) return new WitnessMachine();
      const tell = (fault: string): void => this.#noteStop(id, new StateCorrupt(fault));
      await machine.durable.openIn({ dataDir: "", mustSync: true, tell });
      return machine;
    };
    const replica: PageReplica = host.virtual.boot(process, {
      cluster,
      clusterId: isFounder ? undefined : clusterIdOf(running),
      requestTimeoutMs: this.#options.requestTimeoutMs ?? 6000,
      openStorage: async (prepare) => {
        const options = { id, cluster, now: process.wallNow(), randomHex: host.dice.hex, openMachine };
        const restored =
          isFounder && imported !== undefined ? await restore(logDisk, sourceOf(imported), options) : null;
        await prepare(logDisk);
        return { disk: logDisk, machine: restored ?? (await openMachine()), release: async () => {} };
      },
      archivesLog: this.#options.archivesLog,
      ...LOG_SIZES,
    });
    const ended = new Promise<void>((resolve) => {
      host.onEnd = resolve;
    });
    replica.start();
    const life: PageLife = {
      id,
      isWitness,
      process,
      disk,
      machine,
      replica,
      pages: new Pages(replica),
      ended,
    };
    host.life = life;
    if (!isWitness) this.#watch(life);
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
    const hasLeft = error instanceof MemberRemoved && this.leaving.has(id);
    if (!hasLeft) this.#noteStop(id, error);
    await replica.close();
    if (!process.isAlive) return;
    this.kill(id);
    if (!hasLeft) this.start(id);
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
    return this.life(id).disk.tear(this.#hosts[id - 1]!.dice);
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
