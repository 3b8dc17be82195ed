// A migration of `createDatabase` blocks its replica, so the others keep the write lock for it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DatabaseCluster, TIMEOUTS } from "../../../test/support/logged-sql-cluster.js";
import type { ProcessLife } from "../../testing/virtual/process-life.js";

test("lock of the gone: a reservation ends with the process of its owner", () => {
  const world = new DatabaseCluster();
  return world.run(async () => {
    const { leader } = world;
    const migrator = (leader % 3) + 1;
    await new Promise<void>((begun) => {
      void assert.rejects(world.exclusively(migrator, () => new Promise(() => begun())));
    });
    await world.replica(migrator).close();
    world.crash(migrator);
    const since = world.cluster.time.now();
    await world.client(leader).execute("CREATE TABLE t (a)");
    assert.ok(world.cluster.time.now() - since < 400);
  });
});

test("lock renewal: a long migration keeps the lock while its event loop is blocked", () => {
  const world = new DatabaseCluster();
  return world.run(async () => {
    const { leader } = world;
    let waiting: Promise<unknown> | undefined;
    await world.exclusively(leader, async () => {
      await world.client(leader).execute("CREATE TABLE t (a)");
      await world.sleep(TIMEOUTS.busyTimeoutMs);
      waiting = Promise.allSettled([world.client((leader % 3) + 1).execute("INSERT INTO t VALUES (1)")]);
      const process = world.replica(leader).clock as ProcessLife;
      process.isPaused = true;
      await world.sleep(1500);
      process.resume();
      assert.deepEqual(await world.client(leader).rows("SELECT count(*) FROM t"), [[0n]]);
    });
    await waiting;
  });
});
