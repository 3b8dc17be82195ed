// What is deleted is gone: from new backups, from the disk, and from a later type of the same name.
import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { until } from "../../test/support/until.js";
import { driver } from "../sqlite/machines-for-tests.js";
import { Connection } from "../sqlite/shared/native/connection.js";
import { jsonObject } from "./index.js";
import { all, cart, clusterOf } from "./objects-for-tests.js";

for (const age of ["new", "old"]) {
  test(`removed objects are in no new backup, and their ${age} file shrinks`, async (t) => {
    const { start, folder } = await clusterOf(t);
    const files = join(folder, "1", "objects");
    const file = () => join(files, readdirSync(files).find((name) => name.endsWith(".db"))!);
    const keys = Array.from({ length: 40 }, (_, i) => `secret ${i}`);
    const first = start({ cart });
    for (const key of keys) await first.objects.cart.get(key).commands.add(key.padEnd(500_000));
    await first.objects.cart.get("kept").commands.add("tea");
    await first.close();
    if (age === "old") {
      const connection = new Connection(driver, file());
      connection.exec("PRAGMA auto_vacuum = NONE; VACUUM");
      connection.close();
    }
    assert.ok(statSync(file()).size > 20e6);

    const node = start({ cart });
    for (const key of keys) await node.objects.cart.get(key).commands.drop();
    const backup = await buffer((await node.snapshot()).pieces);
    assert.deepEqual([backup.includes("secret"), backup.includes("tea")], [false, true]);
    await until(() => statSync(file()).size < 7e6);
    assert.deepEqual(await node.objects.cart.get("kept").queries.items(), ["tea"]);
  });
}

for (const shards of [1, 3]) {
  test(`with ${shards} shards, a message of a deleted type is not refunded to a new one`, async (t) => {
    const { start } = await clusterOf(t);
    const buyer = jsonObject({
      initial: {},
      commands: {
        buy: (_state, _: undefined, { send }) =>
          send("cart", "shop", "take", undefined, { onRefused: "refund" }),
        refund() {},
      },
      queries: {},
    });
    const blocked = { ...cart, migrations: { 2: () => assert.fail("a mistake") } };
    const first = start({ cart }, { shards });
    await first.objects.cart.get("shop").commands.order();
    await first.close();
    const second = start({ cart: blocked, buyer: { ...buyer, version: 5 } }, { shards });
    await second.objects.buyer.get("ann").commands.buy();
    await second.close();
    const third = start({ cart: blocked }, { shards });
    await until(
      async () => (await Promise.allSettled([third.deleteType("buyer")]))[0].status === "fulfilled",
    );
    await third.close();

    const node = start({ cart: { ...cart, migrations: { 2() {} } }, buyer }, { shards });
    await node.ready();
    for await (const work of node.pending({ failing: true })) await node.retry(work);
    await until(async () => (await all(node.pending({ dead: true }))).length === 1);
    assert.deepEqual(await all(node.objects.buyer.keys()), []);
  });
}
