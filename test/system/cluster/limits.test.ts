// What clients of three real processes see under too much load, and without a quorum.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, status } from "@grpc/grpc-js";
import { RealCluster } from "../../support/real-cluster.js";
import { connect, put, range } from "./unary.js";

async function withCluster(task: (cluster: RealCluster) => Promise<void>): Promise<void> {
  const cluster = await RealCluster.start(3);
  try {
    await task(cluster);
  } finally {
    await cluster.close();
  }
}

/** How many calls ended with each status code. */
async function codesOf(calls: readonly Promise<unknown>[]): Promise<Map<status, number>> {
  const codes = new Map<status, number>();
  for (const outcome of await Promise.allSettled(calls)) {
    const code = outcome.status === "fulfilled" ? status.OK : (outcome.reason as { code: status }).code;
    codes.set(code, (codes.get(code) ?? 0) + 1);
  }
  return codes;
}

/** The possible results under too much load; `UNAVAILABLE` means that the call timed out. */
const ENDINGS = new Set([status.OK, status.RESOURCE_EXHAUSTED, status.UNAVAILABLE]);

const burst = (client: Client, count: number, bytes: number) =>
  codesOf(Array.from({ length: count }, (_, i) => put(client, `burst/${i}`, new Uint8Array(bytes))));

/** Waits until a put succeeds: the first ones may time out while they wait behind accepted ones. */
async function goesOn(client: Client): Promise<boolean> {
  for (let attempt = 0; attempt < 10; attempt += 1) {
    const codes = await codesOf([put(client, "after", new Uint8Array(1))]);
    if (codes.has(status.OK)) return true;
  }
  return false;
}

test("2,000 puts at once all succeed; what exceeds the memory limit is refused, and then everything goes on", async () => {
  await withCluster(async (cluster) => {
    const client = connect(cluster.endpoint(0));
    assert.deepEqual(await burst(client, 2000, 256), new Map([[status.OK, 2000]]));
    const codes = await burst(client, 150, 1024 * 1024);
    assert.ok(codes.has(status.OK) && codes.has(status.RESOURCE_EXHAUSTED), JSON.stringify([...codes]));
    for (const code of codes.keys()) assert.ok(ENDINGS.has(code), `code ${code}`);
    const resident = await cluster.metric(0, "process_resident_memory_bytes");
    assert.ok(resident < 1.5 * 2 ** 30, `${resident} bytes resident`);
    assert.ok(await goesOn(client), "after it puts are done again");
    client.close();
  });
});

test("without a quorum, calls end with Unavailable after the request timeout, and serializable reads work", async () => {
  await withCluster(async (cluster) => {
    const client = connect(cluster.endpoint(0));
    await put(client, "key", new Uint8Array(1));
    await Promise.all([cluster.signal(1, "SIGKILL"), cluster.signal(2, "SIGKILL")]);
    const waiting = Promise.allSettled([put(client, "key", new Uint8Array(2)), range(client, "key")]);
    const { kvs } = await range(client, "key", { serializable: true });
    assert.equal(kvs[0]?.value.length, 1);
    for (const outcome of await waiting) {
      assert.equal(outcome.status, "rejected");
      const { code, details } = outcome.reason as { code: status; details: string };
      assert.deepEqual([code, details], [status.UNAVAILABLE, "etcdserver: request timed out"]);
    }
    client.close();
  });
});
