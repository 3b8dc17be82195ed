// A node with a wrong option `shards` is refused on every way in, and works once the option is right (H13).
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { startMockBucket } from "../../../test/support/mock-bucket.js";
import { until } from "../../../test/support/until.js";
import { createReplica, jsonMachine } from "../../index.js";
import { cart, clusterOf } from "../objects-for-tests.js";

const UNLISTED = { id: undefined, members: undefined };
/** Pairs of the cluster's number of shards, and the wrong one. */
const MISTAKES = [
  [3, 1],
  [3, 4],
  [1, 3],
] as const;

type Nodes = Awaited<ReturnType<typeof clusterOf>>;

function addressOf({ members }: Nodes, id: number): string {
  const address = members[id];
  assert(address !== undefined);
  return address;
}

function untilTold({ faults }: Nodes): Promise<unknown> {
  return until(
    () => faults.some(({ text }) => text.includes("option shards")),
    () => JSON.stringify(faults),
    { timeoutMs: 30_000 },
  );
}

/** A running cluster of node 1, which has reserved a place for node 2. */
async function withReservation(t: TestContext, shards: number) {
  const nodes = await clusterOf(t, [1, 2]);
  const first = nodes.start({ cart }, { members: { 1: addressOf(nodes, 1) }, shards });
  await first.ready();
  const address = addressOf(nodes, 2);
  await first.addMember({ address });
  return {
    ...nodes,
    first,
    joining: { join: [addressOf(nodes, 1)], address, dataDir: join(nodes.folder, "2") },
  };
}

for (const [shards, wrong] of MISTAKES) {
  test(`join: ${wrong} in place of ${shards}`, async (t) => {
    const { start, first, joining } = await withReservation(t, shards);
    const mistaken = start({ cart }, { ...UNLISTED, ...joining, shards: wrong });
    await assert.rejects(mistaken.started(), /the cluster has (3 shards|one shard), but the option shards/);
    await mistaken.close();
    assert.equal(first.members()[1]?.hasStarted, false);
    assert.deepEqual(
      readdirSync(joining.dataDir).filter((name) => name !== "lock"),
      [],
    );
    const corrected = start({ cart }, { ...UNLISTED, ...joining, shards });
    await corrected.ready();
    await corrected.close();
    await assert.rejects(
      start({ cart }, { ...UNLISTED, ...joining, shards: wrong }).started(),
      /option shards/,
    );
  });

  for (const restores of [false, true]) {
    test(`${restores ? "restore" : "members"}: ${wrong} in place of ${shards}`, async (t) => {
      const nodes = await clusterOf(t, [1, 2]);
      const { start, folder } = nodes;
      const restore = restores ? await backupWithTea(t) : undefined;
      const first = start({ cart }, { shards, restore });
      const mistaken = start({ cart }, { id: 2, shards: wrong, restore });
      if (shards > 1 && wrong > 1 && !restores)
        await until(() => mistaken.status().alarms.some((alarm) => alarm.includes("option shards")));
      else await untilTold(nodes);
      await mistaken.close();
      const corrected = start({ cart }, { id: 2, shards, restore });
      await Promise.all([first.ready(), corrected.ready()]);
      assert.equal(await corrected.objects.cart.get("ada").commands.add("jam"), restores ? 2 : 1);
      await corrected.close();
      const again = start({ cart }, { id: 2, shards: wrong, restore });
      await assert.rejects(again.started(), /option shards/);
      await again.close();
      await start({ cart }, { id: 2, shards, restore }).ready();
      assert.equal(readdirSync(join(folder, "2")).includes("objects"), shards === 1);
    });
  }
}

test("a restored directory that has lost its genesis is not restored again with another number", async (t) => {
  const { start, folder } = await clusterOf(t);
  const restore = await backupWithTea(t);
  const node = start({ cart }, { shards: 3, restore });
  await node.ready();
  await node.close();
  rmSync(join(folder, "1", "genesis"));
  await assert.rejects(start({ cart }, { shards: 4, restore }).started(), /was restored with 3 shards/);
});

test("a wrong number can also be corrected after a restore from a bucket's prefix", async (t) => {
  const bucket = await startMockBucket();
  const { env } = process;
  process.env = { ...env, ...bucket.env };
  t.after(() => {
    process.env = env;
    bucket.close();
  });
  const restore = "s3://backups/main/";
  const source = (await clusterOf(t)).start({ cart }, { backups: { to: restore, everyMs: 1000 } });
  // The second backup begins when the first is verified. Empty objects are only marks.
  const seen = new Set<string>();
  const hasVerified = () => {
    for (const [key, bytes] of bucket.objects) if (bytes.length > 0) seen.add(key);
    return seen.size >= 2;
  };
  await until(hasVerified, () => [...bucket.objects.keys()].join(), { timeoutMs: 30_000 });
  await source.close();

  const nodes = await clusterOf(t, [1, 2]);
  const first = nodes.start({ cart }, { shards: 3, restore });
  const mistaken = nodes.start({ cart }, { id: 2, shards: 4, restore });
  await untilTold(nodes);
  await mistaken.close();
  // A start that cannot reach the store keeps what it has restored.
  bucket.trouble = () => "denied";
  const withoutStore = nodes.start({ cart }, { id: 2, shards: 4, restore });
  await until(
    () => nodes.faults.some(({ text }) => text.includes("has restored before")),
    () => JSON.stringify(nodes.faults),
  );
  await withoutStore.close();
  bucket.trouble = () => undefined;
  const corrected = nodes.start({ cart }, { id: 2, shards: 3, restore });
  const signal = AbortSignal.timeout(30_000);
  await Promise.all([first.ready({ signal }), corrected.ready({ signal })]);
  assert.equal(await corrected.objects.cart.get("ada").commands.add("jam"), 1);
});

async function backupWithTea(t: TestContext): Promise<string> {
  const { start, folder } = await clusterOf(t);
  await using node = start({ cart });
  await node.ready();
  await node.objects.cart.get("ada").commands.add("tea");
  const path = join(folder, "backup");
  await writeFile(path, (await node.snapshot()).pieces);
  return path;
}

test("a plain replica neither joins a cluster with shards, nor opens the directory of its node", async (t) => {
  const { start, joining } = await withReservation(t, 3);
  const refuse = async (message: RegExp): Promise<void> => {
    await using replica = createReplica({
      ...joining,
      machine: jsonMachine({ initial: {}, commands: {}, queries: {} }),
    });
    await assert.rejects(replica.started(), message);
  };
  await refuse(/the cluster has 3 shards, but the option shards of createNode is not set here/);
  const node = start({ cart }, { ...UNLISTED, ...joining, shards: 3 });
  await node.ready();
  await node.close();
  await refuse(/this data directory belongs to a cluster with several shards/);
});

test("discover: a node with another number of shards does not ask for a place", async (t) => {
  const nodes = await clusterOf(t, [1, 2]);
  const discovering = (id: number, shards: number) =>
    nodes.start(
      { cart },
      {
        ...UNLISTED,
        discover: { hosts: [addressOf(nodes, 1)], size: 1 },
        secret: "0123456789abcdef0123456789abcdef",
        name: `node ${id}`,
        address: addressOf(nodes, id),
        dataDir: join(nodes.folder, `${id}`),
        shards,
      },
    );
  const first = discovering(1, 3);
  await first.ready();
  const mistaken = discovering(2, 4);
  await untilTold(nodes);
  await mistaken.close();
  assert.equal(first.members().length, 1);
  await discovering(2, 3).ready();
});
