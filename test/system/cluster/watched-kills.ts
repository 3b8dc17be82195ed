// Watches of the npm package etcd3 on three real processes that are killed one after the other.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3, type Watcher } from "etcd3";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";

const KEYS = 10;

/** Writes the numbers from 1 on to one key after the other, until `stop`, which returns the last number. */
function writeNumbers(client: Etcd3): { goOn(): Promise<unknown>; stop(): Promise<number> } {
  let isStopped = false;
  let number = 0;
  const written = (async () => {
    while (!isStopped) {
      number += 1;
      // The number makes a repeated put harmless, but then the watches see it twice, too.
      const key = `key/${number % KEYS}`;
      for (let isDone = false; !isDone;) {
        const { succeeded } = await client
          .if(key, "Value", "!=", `${number}`)
          .then(client.put(key).value(`${number}`))
          .commit()
          .catch(async () => {
            await sleep(20);
            return { succeeded: false };
          });
        isDone =
          succeeded ||
          (await client
            .get(key)
            .string()
            .catch(() => null)) === `${number}`;
      }
    }
    return number;
  })();
  const stop = (): Promise<number> => {
    isStopped = true;
    return written;
  };
  return { goOn: (goal = number + 50) => until(() => number >= goal), stop };
}

/**
 * After a reconnection, etcd3 moves a watch on to the revision of the server's confirmation, although the events before
 * that are still to come. If the next kill came first, it would skip them, whatever the server does.
 */
function resumeAfterLastEvent(watcher: Watcher): void {
  const { request } = watcher;
  let next = request.start_revision!;
  // The client's own listeners run before these.
  watcher.on("data", () => {
    next = request.start_revision!;
  });
  watcher.on("connected", () => {
    request.start_revision = next;
  });
}

/** Throws unless each of the watches is told of every put exactly once. */
export async function watchThroughKills(watches: number): Promise<void> {
  const cluster = await RealCluster.start(3);
  const client = new Etcd3({ hosts: cluster.endpoints.map((endpoint) => `http://${endpoint}`) });
  const others = cluster.endpoints.map((_, i) => {
    const hosts = cluster.endpoints.map((_, j) => `http://${cluster.endpoint((i + j) % 3)}`);
    return new Etcd3({ hosts });
  });
  const watchers: Watcher[] = [];
  try {
    for (let i = 0; i < KEYS; i += 1) await client.put(`key/${i}`).value("0");
    const seen: number[][] = [];
    for (let i = 0; i < watches; i += 1) {
      const numbers: number[] = [];
      seen.push(numbers);
      const watcher = await others[i % 3]!.watch()
        .key(`key/${i % KEYS}`)
        .create();
      watcher.on("put", ({ value }) => numbers.push(Number(value)));
      resumeAfterLastEvent(watcher);
      watchers.push(watcher);
    }
    const numbers = writeNumbers(client);
    for (const i of [0, 1, 2]) {
      await numbers.goOn();
      await cluster.signal(i, "SIGKILL");
      await numbers.goOn();
      await cluster.restart(i);
    }
    const last = await numbers.stop();
    assert.ok(last > 100, `only ${last} puts`);
    const expected = (i: number) =>
      Array.from({ length: last }, (_, n) => n + 1).filter((number) => number % KEYS === i % KEYS);
    const behind = (): number => seen.findIndex((list, i) => list.length < expected(i).length);
    await until(
      () => behind() < 0,
      () => `of ${last} puts, watch ${behind()} saw ${seen[behind()]}`,
      { timeoutMs: 20_000, everyMs: 50 },
    );
    for (const [i, list] of seen.entries()) assert.deepEqual(list, expected(i), `watch ${i}`);
  } finally {
    // A watch that is left would reconnect for ever, and so keep a failed test from ending.
    await Promise.all(watchers.map((watcher) => watcher.cancel()));
    client.close();
    for (const other of others) other.close();
    await cluster.close();
  }
}
