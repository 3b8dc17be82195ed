// The manual's steps for going back to snapshots of running machines. A leader of objects writes without any client.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { cart, clusterOf } from "./objects-for-tests.js";

test("the newest data stays if its node is in the first majority that starts", async (t) => {
  const { folder, start, faults } = await clusterOf(t, [1, 2, 3]);
  const copyOf = (id: number): string => join(folder, `copy-${id}`);
  for (const [item, copied] of [
    ["early", [1, 2]],
    ["late", [3]],
  ] as const) {
    const nodes = [1, 2, 3].map((id) => start({ cart }, { id }));
    await Promise.all(nodes.map((node) => node.ready()));
    await nodes[2]!.objects.cart.get("ada").commands.add(item);
    await Promise.all(nodes.map((node) => node.close()));
    // Snapshots of running machines have no restart between them, by which G2 would notice these copies.
    const filter = (path: string): boolean => !path.endsWith("known-runs");
    for (const id of copied) cpSync(join(folder, `${id}`), copyOf(id), { recursive: true, filter });
  }

  const restart = (id: number) => start({ cart }, { id, dataDir: copyOf(id) });
  const majority = [3, 1].map(restart);
  await Promise.all(majority.map((node) => node.ready()));
  for (const node of [...majority, restart(2)])
    assert.deepEqual(await node.objects.cart.get("ada").queries.items(), ["early", "late"]);
  assert.deepEqual(
    faults.filter(({ code }) => code === "FORKED"),
    [],
  );
});
