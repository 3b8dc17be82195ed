// What is measured with a kube-apiserver on one cluster. CPU time is that of the members, without the apiserver's.
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Apiserver, Reply } from "../../test/programs/kubernetes/apiserver.js";
import { startStore } from "../../test/programs/kubernetes/kubernetes.js";
import { CONFIG_MAPS, configMap, untilStatus } from "../../test/programs/kubernetes/objects.js";
import type { Trial } from "../../test/programs/trial.js";
import type { RealCluster } from "../../test/support/real-cluster.js";
import { loadOf } from "../against/load.js";
import { type Figures, measure, type Outcome, timed } from "../against/measure.js";
import type { Row } from "../against/suite.js";

export const TEXT_BYTES = 3000;
const WRITERS = 32;
/** Time for an apiserver that is ready to finish what it does only once. */
const SETTLE_MS = 5_000;
const FAILOVER_WRITERS = 8;
const BEFORE_KILL_MS = 1_000;
/** No write begins later than this after the kill, but all that have begun are waited for. */
const AFTER_KILL_MS = 5_000;
const PAUSE_MS = 20;

export const ROWS = {
  start: { name: "start", title: "the apiserver gets ready", unit: "starts", shows: "seconds" },
  idle: { name: "idle", title: "CPU time in an idle second", unit: "seconds", shows: "cpu" },
  create: { name: "create", title: `create, ${WRITERS} in flight`, unit: "objects" },
  list: {
    name: "cold-list",
    title: "first list, without the watch cache",
    unit: "objects",
    shows: "seconds",
  },
  failover: {
    name: "failover",
    title: "slowest write after the leader is killed",
    unit: null,
    shows: "seconds",
  },
} as const satisfies Record<string, Row>;

export interface Sizes {
  readonly objects: number;
  /** For how long the apiserver is idle. */
  readonly seconds: number;
}

export async function measureApiserver(
  trial: Trial,
  { objects, seconds }: Sizes,
  note: (row: Row, figures: Figures) => void,
): Promise<void> {
  const { cluster, serve } = await startStore(trial);
  let server: Apiserver | undefined;
  const pids = (): number[] => (server === undefined ? [] : [server.running.pid]);
  const run = async (row: Row, work: () => Promise<Outcome>) => note(row, await measure(cluster, work, pids));
  const start = async (...flags: string[]): Promise<void> => {
    await server?.stop();
    server = await serve(...flags);
    await untilStatus(server, "/api/v1/namespaces/default", 200);
  };

  await run(ROWS.start, () => timed(1, start));
  await sleep(SETTLE_MS);
  await run(ROWS.idle, () => timed(seconds, () => sleep(seconds * 1000)));
  await run(ROWS.create, () => createAll(server!, objects));
  await start("--watch-cache-sizes=configmaps#0");
  await sleep(SETTLE_MS);
  await run(ROWS.list, () => listAll(server!, objects));
  await run(ROWS.failover, () => slowestWrite(server!, cluster));
}

function create(server: Apiserver): Promise<Reply> {
  const text = randomBytes((TEXT_BYTES * 3) / 4).toString("base64");
  return server.request("POST", CONFIG_MAPS, configMap(randomUUID(), { text }));
}

async function createAll(server: Apiserver, objects: number): Promise<Outcome> {
  const times = new Float64Array(objects);
  const left = times.keys();
  const writer = async (): Promise<void> => {
    for (const i of left) {
      const startedAt = performance.now();
      const { status, body } = await create(server);
      assert.equal(status, 201, body);
      times[i] = performance.now() - startedAt;
    }
  };
  const outcome = await timed(objects, () => Promise.all(Array.from({ length: WRITERS }, writer)));
  const { p50, p99 } = loadOf(times, outcome.seconds);
  return { ...outcome, p50, p99 };
}

async function listAll(server: Apiserver, objects: number): Promise<Outcome> {
  const startedAt = performance.now();
  const { status, body } = await server.request("GET", CONFIG_MAPS);
  const seconds = (performance.now() - startedAt) / 1000;
  assert.equal(status, 200, body.slice(0, 1000));
  assert.equal(JSON.parse(body).items.length, objects, "the number of objects");
  return { units: objects, seconds };
}

/** A write that fails is repeated, and counts from its first attempt. */
async function slowestWrite(server: Apiserver, cluster: RealCluster): Promise<Outcome> {
  const leader = await cluster.leader();
  const killedAt = performance.now() + BEFORE_KILL_MS;
  let slowest = 0;
  const writer = async (): Promise<void> => {
    while (performance.now() < killedAt + AFTER_KILL_MS) {
      const startedAt = performance.now();
      for (let reply = await create(server); reply.status !== 201; reply = await create(server)) {
        assert.ok(reply.status >= 500 || reply.status === 429, reply.body);
        await sleep(PAUSE_MS);
      }
      const now = performance.now();
      if (now > killedAt) slowest = Math.max(slowest, now - startedAt);
      await sleep(PAUSE_MS);
    }
  };
  const kill = sleep(BEFORE_KILL_MS).then(() => cluster.signal(leader, "SIGKILL"));
  await Promise.all([kill, ...Array.from({ length: FAILOVER_WRITERS }, writer)]);
  return { units: 1, seconds: slowest / 1000 };
}
