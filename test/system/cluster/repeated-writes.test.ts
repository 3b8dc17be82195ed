// Counters on three real processes that are killed one after the other. The client sends increments again when the
// member that had them dies, and each must still be executed once.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, connect, op } from "../../../src/client/index.js";
import { Processes, sleep } from "./processes.js";

const CLIENTS = 6;
const COUNTERS = 30;

/** Adds 1 until `isOver`, and returns how often. The key's version is the counter: every put raises it. */
async function count(client: Client, key: string, isOver: () => boolean): Promise<number> {
  let confirmed = 0;
  while (!isOver()) {
    const increment = client.txn().do(op.get(key), op.put(key, "x"));
    const { results } = await increment.commit({ timeoutMs: 60_000 });
    assert.equal(results[0]?.version ?? 0, confirmed, "increments before this one");
    confirmed += 1;
  }
  return confirmed;
}

async function killEach(cluster: Processes): Promise<void> {
  for (const i of [0, 1, 2]) {
    await sleep(500);
    await cluster.signal(i, "SIGKILL");
    await sleep(1000);
    cluster.launch(i);
    await cluster.ready();
  }
}

test("counters incremented through kill -9 of each member end at the number of confirmed increments", async () => {
  const cluster = await Processes.start(3);
  const clients = Array.from({ length: CLIENTS }, () => {
    return connect({ endpoints: cluster.endpoints, connectTimeoutMs: 60_000 });
  });
  let isOver = false;
  try {
    const counting = Promise.all(
      Array.from({ length: COUNTERS }, (_, i) => count(clients[i % CLIENTS]!, `counter/${i}`, () => isOver)),
    );
    const killing = killEach(cluster).finally(() => {
      isOver = true;
    });
    // Neither may go on when the cluster is closed.
    await Promise.allSettled([counting, killing]);
    await killing;
    const confirmed = await counting;
    const { kvs } = await clients[0]!.list({ prefix: "counter/" });
    const stored = new Map(kvs.map(({ key, version }) => [key, version]));
    assert.deepEqual(
      confirmed.map((_, i) => stored.get(`counter/${i}`)),
      confirmed,
    );
    assert.ok(Math.min(...confirmed) > 10, `${confirmed} increments`);
  } finally {
    for (const client of clients) client.close();
    await cluster.close();
  }
});
