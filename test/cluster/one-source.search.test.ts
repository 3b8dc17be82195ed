// A replica that is behind fetches its snapshot from a single other one. The rest make none, unless that one falls
// silent.
import assert from "node:assert/strict";
import { test } from "node:test";
import { kvCluster, slowPieces } from "../support/kv-cluster.js";

const SNAPSHOT = /^snapshot-\d+$/;

test("only one replica makes a snapshot for one that is behind; if it falls silent, the others are asked", async () => {
  for (const isSilent of [false, true]) {
    const { c, put } = kvCluster(5, 40_000);
    const silent = slowPieces(c.network, 300);
    await c.startAll();
    const leader = await c.leader();
    const behind = c.ids.find((id) => id !== leader)!;
    c.crash(behind);
    for (let i = 0; i < 100; i += 1) await c.clock.settle(put(leader, i));
    // Until the log is compacted.
    await c.clock.pass(3000);
    await c.start(behind);
    const count = (name: string) => c.replica(behind).status().counters[name] ?? 0;
    const makers = () =>
      c.ids.filter(
        (id) =>
          id !== behind &&
          c.disks
            .get(id)!
            .names()
            .some((name) => SNAPSHOT.test(name)),
      );
    await c.clock.until(() => count("snapshotBytesReceived") > 300_000);
    const [source, ...more] = makers();
    assert.deepEqual(more, []);
    if (isSilent) {
      silent.add(source!);
      // Until the others are asked.
      await c.clock.until(() => makers().length > 1);
    }
    await c.clock.until(() => count("snapshotsInstalled") > 0);
    assert.equal(makers().length > 1, isSilent);
    // It did not run for leader meanwhile.
    assert.equal(await c.leader(), leader);
    await c.closeAll();
  }
});
