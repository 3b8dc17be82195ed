// A backup of shards that is restored on one node, while the nodes of the old cluster run on the same list.
import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../../test/support/until.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { Copy } from "../host/copy.js";

test("the restored node is not ready, starts no copy, and answers no call until the other is emptied", async (t) => {
  const { folder, members, start } = await clusterOf(t, [1, 2]);
  const secret = "the secret of this year";
  const alone = (id: number) => ({
    id: 1,
    members: { 1: members[id]! },
    dataDir: join(folder, `${id}`),
    secret,
    shards: 2,
  });
  const original = start({ cart }, alone(1));
  await original.objects.cart.get("ada").commands.add("tea");
  const restore = join(folder, "backup");
  await writeFile(restore, (await original.snapshot()).pieces);
  const restoring = start({ cart }, { ...alone(2), restore });
  await restoring.started();
  await Promise.all([restoring.close(), original.close()]);

  const discover = { hosts: Object.values(members), size: 2 };
  const restart = (id: number) =>
    start(
      { cart },
      { ...alone(id), id: undefined, members: undefined, discover, address: members[id], name: `n${id}` },
    );
  const old = restart(1);
  await old.ready();
  const copyStarts = t.mock.method(Copy.prototype, "start");
  const restored = restart(2);
  const rivals = /belong to different clusters/;
  await until(() => rivals.test(restored.status().alarms.join()));
  await assert.rejects(restored.ready({ signal: AbortSignal.timeout(1000) }), rivals);
  const { commands, queries } = restored.objects.cart.get("ada");
  await Promise.all([queries.items(), commands.add("milk")].map((call) => assert.rejects(call, rivals)));
  assert.equal(copyStarts.mock.callCount(), 0, "a copy would run alarms and effects");

  await old.close();
  await rm(join(folder, "1"), { recursive: true });
  await Promise.all([restart(1).ready(), restored.ready()]);
  assert.deepEqual(await queries.items(), ["tea"]);
});
