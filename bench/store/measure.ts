// Measures one system, starting with an empty folder: a member that misses the whole load, a backup while puts
// continue, and kills. Synod and etcd get the same calls, so that their results can be compared as ratios.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@grpc/grpc-js";
import { connect } from "../../src/client/index.js";
import { metricOf, type RealCluster } from "../../test/support/real-cluster.js";
import { pagesOf } from "../against/objects/pages.js";
import { bringBack, fillWithoutOne, SETTLE_MS } from "./catch-up.js";
import { KEY_PREFIX, type PutFigures, type PutsOptions, putUntil } from "./load.js";
import { clientOf, takeSnapshot } from "./member-calls.js";
import type { StoreRun } from "./plan.js";
import { diskBytes, type Memory, MemoryWatch, readDiskWritten, readMemory } from "./process-figures.js";

const IN_FLIGHT = 100;

export interface Phase extends PutFigures {
  /**
   * The longest sampled event loop delay in seconds, on the member that sends the snapshot; NaN if it does not report
   * it.
   */
  readonly longest: number;
  readonly seconds: number;
}

export interface StoreFigures {
  readonly fillSeconds: number;
  readonly catchUpSeconds: number;
  readonly isCaughtUpBySnapshot: boolean;
  readonly listSeconds: number;
  readonly diskAfterFill: ReadonlyMap<string, number>;
  readonly full: { readonly before: Phase; readonly during: Phase; readonly after: Phase };
  /** Each round adds one phase of each kind, both equally long. */
  readonly paced: { readonly without: readonly Phase[]; readonly during: readonly Phase[] };
  readonly writtenPerPut: number;
  readonly snapshotBytes: number;
  readonly steady: readonly Memory[];
  readonly peak: { readonly anonymous: number; readonly file: number; readonly both: number };
  readonly diskAtEnd: ReadonlyMap<string, number>;
  readonly restartSeconds: readonly number[];
  readonly restarted: readonly Memory[];
}

export class StoreMeasurement {
  readonly #plan: StoreRun;
  readonly #cluster: RealCluster;
  readonly #clients: readonly Client[];
  readonly #withinMs: number;
  readonly #say: (line: string) => void;

  constructor(plan: StoreRun, cluster: RealCluster, say: (line: string) => void) {
    this.#plan = plan;
    this.#cluster = cluster;
    this.#clients = cluster.endpoints.map(clientOf);
    this.#withinMs = plan.minutes * 60_000;
    this.#say = say;
  }

  get #pids(): number[] {
    return this.#cluster.members.flatMap(({ running }) => running?.pid ?? []);
  }

  async run(): Promise<StoreFigures> {
    const watch = new MemoryWatch(() => this.#pids);
    try {
      const filled = await this.#fillWithoutOne();
      const diskAfterFill = await diskBytes(this.#cluster.dataDir(0));
      const listSeconds = await this.#listAll();
      await this.#puts({ inFlight: IN_FLIGHT }, sleep(2_000)); // Warms up the compilers.
      const puts = await this.#measurePuts();
      await sleep(SETTLE_MS);
      const steady = await this.#memory();
      // The leader keeps the snapshots that it has sent for a minute, so another member is measured.
      const other = ((await this.#cluster.leader()) + 1) % this.#cluster.members.length;
      const diskAtEnd = await diskBytes(this.#cluster.dataDir(other));
      const restartSeconds: number[] = [];
      for (const i of this.#cluster.members.keys()) restartSeconds.push(await this.#restart(i));
      await sleep(SETTLE_MS);
      const restarted = await this.#memory();
      const { anonymous, file, both } = watch;
      const peak = { anonymous, file, both };
      return {
        ...filled,
        listSeconds,
        diskAfterFill,
        ...puts,
        steady,
        peak,
        diskAtEnd,
        restartSeconds,
        restarted,
      };
    } finally {
      watch.stop();
      for (const client of this.#clients) client.close();
    }
  }

  #memory(): Promise<Memory[]> {
    return Promise.all(this.#pids.map(readMemory));
  }

  async #fillWithoutOne() {
    const cluster = this.#cluster;
    const { away, fillSeconds } = await fillWithoutOne(cluster, this.#plan.keys, this.#plan.valueBytes);
    this.#say(`filled in ${fillSeconds.toFixed(1)} s`);
    const catchUpSeconds = await bringBack(cluster, away, this.#withinMs);
    this.#say(`brought back in ${catchUpSeconds.toFixed(1)} s`);
    const metrics = await cluster.metrics(away);
    const names = ["synod_replica_snapshots_installed_total", "etcd_network_snapshot_receive_success"];
    const isCaughtUpBySnapshot = names.some((name) => metricOf(metrics, name) > 0);
    return { fillSeconds, catchUpSeconds, isCaughtUpBySnapshot };
  }

  /** Returns the seconds that it takes to list all keys in pages. */
  async #listAll(): Promise<number> {
    const endpoints = this.#cluster.endpoint(await this.#cluster.leader());
    const client = await connect({ endpoints, timeoutMs: this.#withinMs });
    try {
      const startedAt = performance.now();
      let seen = 0;
      for await (const kvs of pagesOf(client, KEY_PREFIX)) seen += kvs.length;
      assert.equal(seen, this.#plan.keys, "the number of keys");
      const seconds = (performance.now() - startedAt) / 1000;
      this.#say(`listed in ${seconds.toFixed(1)} s`);
      return seconds;
    } finally {
      client.close();
    }
  }

  #puts(how: Pick<PutsOptions, "inFlight" | "rate">, end: Promise<unknown>): Promise<PutFigures> {
    const { keys, valueBytes } = this.#plan;
    return putUntil(end, this.#clients, { keys, valueBytes, ...how });
  }

  /** Sends puts while `task` runs, and measures how late the event loop of member `at` is. */
  async #phase(
    name: string,
    how: Pick<PutsOptions, "inFlight" | "rate">,
    at: number,
    task: Promise<unknown>,
  ): Promise<Phase> {
    // Reading the metrics resets the delays.
    await this.#cluster.metrics(at);
    const startedAt = performance.now();
    const figures = await this.#puts(how, task);
    const seconds = (performance.now() - startedAt) / 1000;
    const metrics = await this.#cluster.metrics(at);
    const longest = metricOf(metrics, "nodejs_eventloop_lag_max_seconds");
    this.#say(`${name}: ${Math.round(figures.perSecond)} puts/s for ${seconds.toFixed(1)} s`);
    return { ...figures, longest, seconds };
  }

  async #measurePuts() {
    const cluster = this.#cluster;
    const { seconds } = this.#plan;
    const while_ = () => sleep(seconds * 1000);
    const at = await cluster.leader();
    let snapshotBytes = 0;
    const snapshot = async (): Promise<void> => {
      snapshotBytes = await takeSnapshot(this.#clients[at]!);
    };
    const full = { inFlight: IN_FLIGHT };
    const idle = await this.#writtenDuring(() => sleep(SETTLE_MS));
    let before!: Phase;
    const busy = await this.#writtenDuring(async () => {
      before = await this.#phase("as many as go through", full, at, while_());
      await sleep(SETTLE_MS);
    });
    const during = await this.#phase("during a snapshot", full, at, snapshot());
    const after = await this.#phase("after it", full, at, while_());
    await sleep(SETTLE_MS);
    const paced = await this.#measurePaced(at, snapshot);
    return {
      full: { before, during, after },
      paced,
      // Without what other programs write all the time.
      writtenPerPut: (busy.bytes - idle.bytes * (busy.ms / idle.ms)) / before.puts / cluster.members.length,
      snapshotBytes,
    };
  }

  async #measurePaced(at: number, snapshot: () => Promise<void>): Promise<StoreFigures["paced"]> {
    const { rate, rounds } = this.#plan;
    const without: Phase[] = [];
    const during: Phase[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      const phase = await this.#phase(`${rate} a second, during a snapshot`, { rate }, at, snapshot());
      await sleep(SETTLE_MS);
      during.push(phase);
      without.push(await this.#phase("without one", { rate }, at, sleep(phase.seconds * 1000)));
    }
    return { without, during };
  }

  async #writtenDuring(task: () => Promise<void>): Promise<{ bytes: number; ms: number }> {
    const { folder } = this.#plan;
    const startedAt = performance.now();
    const before = await readDiskWritten(folder);
    await task();
    return { bytes: (await readDiskWritten(folder)) - before, ms: performance.now() - startedAt };
  }

  /**
   * Kills a member under load and starts it again without load. Returns the seconds until it serves the newest state.
   */
  async #restart(i: number): Promise<number> {
    const cluster = this.#cluster;
    const killed = sleep(2_000).then(() => cluster.signal(i, "SIGKILL"));
    await this.#puts({ inFlight: IN_FLIGHT }, killed);
    const seconds = await bringBack(cluster, i, this.#withinMs);
    this.#say(`member ${i + 1} serves ${seconds.toFixed(2)} s after its start`);
    return seconds;
  }
}
