// When a node with one shard is ready, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { driver } from "../sqlite/machines-for-tests.js";
import { testCluster } from "../testing/index.js";
import { jsonObject } from "./index.js";
import { cart } from "./objects-for-tests.js";

test("objects rollback ready: without a migration in force, only a running node that is served is ready", async () => {
  await using world = await testCluster({ objects: { cart }, driver });
  const probe = async (id: number): Promise<void> => {
    const patience = new AbortController();
    await world.sleep(3000);
    await Promise.all([
      world.node(id).ready({ signal: patience.signal }),
      world.sleep(2000).then(() => patience.abort()),
    ]);
  };
  for (const id of [2, 3]) await world.upgrade(id, { cart: jsonObject({ ...cart, migrations: { 2() {} } }) });
  world.cut([1], [2, 3]);
  await world.sleep(5000);
  world.heal();
  await probe(1);
  await world.upgrade(2, { cart });
  await assert.rejects(probe(2), /lacks a migration/);
  await probe(1);
  world.crash(3);
  await assert.rejects(probe(1), /lacks a migration/);
});
