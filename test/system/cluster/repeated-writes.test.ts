// Counters on three real processes that are killed one after the other. The client sends increments again when the
// member that had them dies, and each must still be executed once.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, connect, op } from "../../../src/client/index.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";

const CLIENTS = 6;
const COUNTERS = 30;

/** Adds 1 to counter `i` until `isOver`. The key's version is the counter: every put raises it. */
async function count(client: Client, i: number, confirmed: number[], isOver: () => boolean): Promise<void> {
  const key = `counter/${i}`;
  while (!isOver()) {
    const increment = client.txn().do(op.get(key), op.put(key, "x"));
    const { results } = await increment.commit({ timeoutMs: 60_000 });
    assert.equal(results[0]?.version ?? 0, confirmed[i], "increments before this one");
    confirmed[i]! += 1;
  }
}

async function killEach(cluster: RealCluster, confirmed: readonly number[]): Promise<void> {
  const goOn = (before = [...confirmed]) =>
    until(() => confirmed.every((count, i) => count >= before[i]! + 10));
  for (const i of [0, 1, 2]) {
    await goOn();
    await cluster.signal(i, "SIGKILL");
    await goOn();
    await cluster.restart(i);
  }
}

test("counters incremented through kill -9 of each member end at the number of confirmed increments", async () => {
  const cluster = await RealCluster.start(3);
  const clients = Array.from({ length: CLIENTS }, () => {
    return connect({ endpoints: cluster.endpoints, connectTimeoutMs: 60_000 });
  });
  let isOver = false;
  try {
    const confirmed = new Array<number>(COUNTERS).fill(0);
    const counting = Promise.all(
      confirmed.map((_, i) => count(clients[i % CLIENTS]!, i, confirmed, () => isOver)),
    );
    const killing = killEach(cluster, confirmed).finally(() => {
      isOver = true;
    });
    // Neither may go on when the cluster is closed.
    await Promise.allSettled([counting, killing]);
    await counting;
    await killing;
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
