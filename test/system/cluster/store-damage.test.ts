// `synod serve` with stores that are damaged while it runs or is stopped: it never gives a wrong answer, and serves
// again by itself.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { open, readFile, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "@grpc/grpc-js";
import { Flips } from "../../../verify/bitflips/flips.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { connect, put, range } from "./unary.js";

const KEYS = 400;
const WAIT = { timeoutMs: 20_000, everyMs: 100 };
const SET_ASIDE = /it has been set aside as store\.damaged-1/;

function valueOfKey(i: number): string {
  return `needle ${i}.`.padEnd(2_000, "y");
}

/** Calls `work` for 50 keys at a time, because one after the other takes too long on a busy machine. */
async function forAllKeys(work: (i: number) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < KEYS; i += 50) await Promise.all(Array.from({ length: 50 }, (_, j) => work(i + j)));
}

/** Reads every key at a member once. Returns how many reads were answered, and checks the answers. */
async function readAll(client: Client): Promise<number> {
  let answered = 0;
  await forAllKeys(async (i) => {
    const found = await range(client, `key-${i}`).catch(() => null);
    if (found === null) return;
    assert.equal(Buffer.from(found.kvs[0]?.value ?? []).toString(), valueOfKey(i), `key-${i}`);
    answered += 1;
  });
  return answered;
}

/**
 * Reads until the member has logged `notice` and answers everything, and restarts it if it has died. Answers alone are
 * not enough, because they come from memory until a commit has ended.
 */
async function untilRecovered(cluster: RealCluster, i: number, notice: RegExp): Promise<void> {
  const member = cluster.members[i]!;
  let answered = 0;
  const hasRecovered = async (): Promise<boolean> => {
    if (member.running?.isRunning === false) cluster.launch(i);
    const hasNoticed = notice.test(member.output);
    const client = connect(cluster.endpoint(i));
    answered = await readAll(client);
    client.close();
    return hasNoticed && answered === KEYS;
  };
  const explain = (): string =>
    `it answers ${answered} of ${KEYS} keys, and should have logged ${notice}:\n${member.output}`;
  await until(hasRecovered, explain, WAIT);
}

const storeOf = (cluster: RealCluster, i: number) => join(cluster.dataDir(i), "store", "data.mdb");

async function flip(path: string, needle: string): Promise<void> {
  const bytes = await readFile(path);
  let at = bytes.indexOf(needle);
  assert.ok(at >= 0, `${needle} is in the store`);
  // Only these bytes are written, so that nothing is undone that the member writes meanwhile.
  const file = await open(path, "r+");
  try {
    for (; at >= 0; at = bytes.indexOf(needle, at + 1))
      await file.write(Uint8Array.of(bytes[at]! ^ 1), 0, 1, at);
  } finally {
    await file.close();
  }
}

/** A put is answered once it is in the log. It reaches the store's file some time later. */
async function untilStored(path: string): Promise<void> {
  const stored = (): number => new Set(readFileSync(path, "latin1").match(/needle \d+\./g)).size;
  await until(
    () => stored() === KEYS,
    () => `${path} has ${stored()} of ${KEYS} values`,
    WAIT,
  );
}

async function withCluster(count: number, run: (cluster: RealCluster) => Promise<void>): Promise<void> {
  const cluster = await RealCluster.start(count);
  try {
    const client = connect(cluster.endpoint(0));
    await forAllKeys((i) => put(client, `key-${i}`, Buffer.from(valueOfKey(i))));
    client.close();
    for (let i = 0; i < count; i += 1) await untilStored(storeOf(cluster, i));
    await run(cluster);
  } finally {
    await cluster.close();
  }
}

test("if a record is damaged while the member runs, it starts again in the same process and recovers", async () => {
  await withCluster(3, async (cluster) => {
    const { pid } = cluster.members[1]!.running!;
    await flip(storeOf(cluster, 1), "needle 123.");
    await untilRecovered(cluster, 1, SET_ASIDE);
    assert.equal(cluster.members[1]!.running!.pid, pid);
    assert.match(cluster.members[1]!.output, /the store is damaged; restarting this member/);
    assert.ok((await stat(join(cluster.dataDir(1), "store.damaged-1"))).isDirectory());
  });
});

test("if a mapped file is truncated, whatever happens to the process, the next start recovers", async () => {
  await withCluster(3, async (cluster) => {
    await truncate(storeOf(cluster, 2), 5 * 4096);
    await untilRecovered(cluster, 2, SET_ASIDE);
  });
});

test("if a single member's file is truncated while it is stopped, it is rebuilt from the log", async () => {
  await withCluster(1, async (cluster) => {
    await cluster.signal(0, "SIGTERM");
    const { size } = await stat(storeOf(cluster, 0));
    await truncate(storeOf(cluster, 0), Math.floor(size / 2));
    await cluster.restart(0);
    await untilRecovered(cluster, 0, /rebuilds it from its log/);
  });
});

test("single bits flipped in the stores of running and stopped members", async () => {
  const flips = await Flips.start(3);
  try {
    while (flips.counts.flips < 24) await flips.flip();
  } finally {
    await flips.close();
  }
  assert.deepEqual(flips.complaints, []);
  assert.ok(flips.counts.repaired > 3 && flips.counts.nothing > 0, JSON.stringify(flips.counts));
});
