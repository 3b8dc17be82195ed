// `synod serve` with stores that are damaged while it runs or is stopped: it never gives a wrong answer, and serves
// again by itself.
import assert from "node:assert/strict";
import { open, readFile, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "@grpc/grpc-js";
import { Flips } from "../../../verify/bitflips/flips.js";
import { Processes, sleep } from "./processes.js";
import { connect, put, range } from "./unary.js";

const KEYS = 400;
const SERVES_WITHIN_MS = 20_000;
const SET_ASIDE = /it has been set aside as store\.damaged-1/;

function valueOfKey(i: number): string {
  return `needle ${i}.`.padEnd(2_000, "y");
}

async function fill(client: Client): Promise<void> {
  for (let i = 0; i < KEYS; i += 50) {
    const some = Array.from({ length: 50 }, (_, j) => i + j);
    await Promise.all(some.map((key) => put(client, `key-${key}`, Buffer.from(valueOfKey(key)))));
  }
}

/** Reads every key at a member once. Returns how many reads were answered, and checks the answers. */
async function readAll(client: Client): Promise<number> {
  let answered = 0;
  for (let i = 0; i < KEYS; i += 1) {
    const found = await range(client, `key-${i}`).catch(() => null);
    if (found === null) continue;
    assert.equal(Buffer.from(found.kvs[0]?.value ?? []).toString(), valueOfKey(i), `key-${i}`);
    answered += 1;
  }
  return answered;
}

/**
 * Reads until the member has logged `notice` and answers everything, and restarts it if it has died. Answers alone are
 * not enough, because they come from memory until a commit has ended.
 */
async function untilRecovered(cluster: Processes, i: number, notice: RegExp): Promise<void> {
  const end = Date.now() + SERVES_WITHIN_MS;
  while (true) {
    const hasNoticed = notice.test(cluster.members[i]!.output);
    const client = connect(cluster.endpoint(i));
    const answered = await readAll(client);
    client.close();
    if (hasNoticed && answered === KEYS) return;
    assert.ok(
      Date.now() < end,
      `it answers ${answered} of ${KEYS} keys, and should have logged ${notice}:\n${cluster.members[i]!.output}`,
    );
    const { process } = cluster.members[i]!;
    if (process !== null && (process.exitCode !== null || process.signalCode !== null)) cluster.launch(i);
    await sleep(100);
  }
}

const storeOf = (cluster: Processes, i: number) => join(cluster.dataDir(i), "store", "data.mdb");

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
  for (const end = Date.now() + SERVES_WITHIN_MS; ; await sleep(100)) {
    const stored = new Set((await readFile(path, "latin1")).match(/needle \d+\./g)).size;
    if (stored === KEYS) return;
    assert.ok(Date.now() < end, `${path} has ${stored} of ${KEYS} values`);
  }
}

async function withCluster(count: number, run: (cluster: Processes) => Promise<void>): Promise<void> {
  const cluster = await Processes.start(count);
  try {
    const client = connect(cluster.endpoint(0));
    await fill(client);
    client.close();
    for (let i = 0; i < count; i += 1) await untilStored(storeOf(cluster, i));
    await run(cluster);
  } finally {
    await cluster.close();
  }
}

test("if a record is damaged while the member runs, it starts again in the same process and recovers", async () => {
  await withCluster(3, async (cluster) => {
    const { pid } = cluster.members[1]!.process!;
    await flip(storeOf(cluster, 1), "needle 123.");
    await untilRecovered(cluster, 1, SET_ASIDE);
    assert.equal(cluster.members[1]!.process!.pid, pid);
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
    cluster.launch(0);
    await cluster.ready();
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
