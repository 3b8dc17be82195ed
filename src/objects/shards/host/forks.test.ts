// Nodes go back to copies of their disks, of which the last one has more commands than the others (G12).
import assert from "node:assert/strict";
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../../test/support/until.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { idleReport } from "../mesh/reports.js";
import { Host } from "./host.js";

const IDS = [1, 2, 3];

for (const shards of [1, 2]) {
  test(`a node with another history in ${shards} shards sets that aside, and gets the cluster's`, async (t) => {
    const { folder, members, faults, start } = await clusterOf(t, IDS);
    const dataDirOf = (id: number): string => join(folder, `${id}`);
    const discover = { hosts: Object.values(members), size: 3 };
    const shared = { id: undefined, members: undefined, discover, shards, secret: "the secret of this year" };
    const open = (id: number) =>
      start({ cart }, { ...shared, name: `n${id}`, address: members[id], dataDir: dataDirOf(id) });
    const add = async (ids: readonly number[], item: string) => {
      const nodes = ids.map(open);
      await Promise.all(nodes.map((node) => node.ready()));
      await nodes[0]!.objects.cart.get("ada").commands.add(item);
      for (const node of nodes)
        assert.ok((await node.objects.cart.get("ada").queries.items()).includes(item));
      return () => Promise.all(nodes.map((node) => node.close()));
    };
    const closeFirst = await add(IDS, "before");
    await closeFirst();
    for (const id of [1, 2]) cpSync(dataDirOf(id), `${dataDirOf(id)}-copy`, { recursive: true });
    const closeSecond = await add(IDS, "lost");
    await closeSecond();
    for (const id of [1, 2]) {
      rmSync(dataDirOf(id), { recursive: true });
      renameSync(`${dataDirOf(id)}-copy`, dataDirOf(id));
    }
    // Snapshots of running machines have no restart between them, by which G2 would notice these copies.
    for (const name of readdirSync(dataDirOf(3), { recursive: true, encoding: "utf8" }))
      if (name.endsWith("known-runs")) rmSync(join(dataDirOf(3), name));
    await add([1, 2], "after");

    let late = open(3);
    let isMovedByHand = false;
    // With shards, the whole node stops only if the placement group has forked too. Then the operator decides.
    void late.crashed.then(async () => {
      await late.close();
      isMovedByHand = shards > 1;
      if (isMovedByHand) renameSync(dataDirOf(3), `${dataDirOf(3)}-forked`);
      late = open(3);
    });
    await until(() => isMovedByHand || faults.some(({ text }) => /now in .*ousted/.test(text)));
    await late.ready();
    await until(() => late.status().alarms.length === 0);
    assert.deepEqual(await late.objects.cart.get("ada").queries.items(), ["before", "after"]);
  });
}

test("a voter keeps its files if only a copy without a leader says that it was removed", async (t) => {
  const { folder, start } = await clusterOf(t);
  const onView = t.mock.method(Host.prototype, "onView");
  await start({ cart }, { shards: 2 }).ready();
  const last = onView.mock.calls.at(-1)!;
  const [view] = last.arguments;
  assert.ok(view.stage === "formed");
  const forked = { ...idleReport(0, 2, 2, "running"), nextId: 3 };
  const shards = view.shards.map((each) =>
    each.shard === 0 ? { ...each, copies: [...each.copies, forked] } : each,
  );
  (last.this as Host).onView({ ...view, shards });
  const names = (): string[] => readdirSync(join(folder, "1", "shards")).sort();
  await until(() => !names().includes("0-1"));
  assert.deepEqual(names(), ["0-1.kept", "1-1"]);
});
