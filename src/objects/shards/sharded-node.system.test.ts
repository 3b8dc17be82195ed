// Nodes with shards, on real files and sockets: what the simulator does not have.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { Registry } from "prom-client";
import { until } from "../../../test/support/until.js";
import { REPLICA_SIZES } from "../../library/replica/sizes.js";
import { CommandRefused, jsonObject, statusPage } from "../index.js";
import { shardOf } from "../machine/ids.js";
import { cart, clusterOf } from "../objects-for-tests.js";
import { logShare } from "./host/copy.js";
import { folderOf } from "./host/copy-folders.js";

const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`);

test("the shard of a key is a stored format, and similar keys spread evenly", () => {
  assert.deepEqual(
    ["cart/ada", "cart/bob", "room/lobby", "room/😀"].map((id) => shardOf(id, 64)),
    [55, 53, 31, 43],
  );
  const counts = Array<number>(12).fill(0);
  for (let i = 0; i < 120_000; i += 1) counts[shardOf(`cart/${i}`, 12)]! += 1;
  assert.ok(
    counts.every((count) => Math.abs(count - 10_000) < 400),
    String(counts),
  );
});

test("wrong options and directories are refused, and lose nothing", async (t) => {
  const { start, folder } = await clusterOf(t);
  for (const shards of [0, 65, 1.5, "12"] as number[])
    assert.throws(() => start({ cart }, { shards }), /shards must be a whole number from 1 to 64/);
  assert.throws(() => start({ cart }, { zone: "a" }), /zone needs at least two shards/);
  assert.throws(() => start({ cart }, { shards: 2, witness: 1 }), /remove witness/);
  const use = async (shards: number, name: string) => {
    await using node = start({ cart }, { shards, dataDir: join(folder, name) });
    await node.ready();
    return await node.objects.cart.get("ada").commands.add("tea");
  };
  await use(1, "one");
  await use(3, "three");
  await assert.rejects(use(3, "one"), /belongs to a cluster with one shard/);
  await assert.rejects(use(1, "three"), /belongs to a cluster with several shards/);
  await assert.rejects(use(4, "three"), /has 3 shards, but the option shards is 4/);
  assert.deepEqual([await use(1, "one"), await use(3, "three")], [2, 2]);
  for (const name of readdirSync(join(folder, "three")))
    if (name !== "shards") rmSync(join(folder, "three", name));
  await assert.rejects(use(3, "three"), /has copies of shards, but no identity/);
});

test("methods for one shard say so, and change nothing", async (t) => {
  const node = (await clusterOf(t)).start({ cart }, { shards: 2 });
  await node.ready();
  const refusal = (method: string) => ({
    name: "TypeError",
    message: new RegExp(`^${method} is for a cluster with one shard`),
  });
  await assert.rejects(node.changeQuorums({ accept: 1 }), refusal("changeQuorums"));
  await assert.rejects(node.changePriority(1, 5), refusal("changePriority"));
  await assert.rejects(node.keepState(1), refusal("keepState"));
  await assert.rejects(node.resetTime(), refusal("resetTime"));
  assert.equal(node.members()[0]!.priority ?? 0, 0);
});

test("64 shards take about as much disk as one", async (t) => {
  const { start, folder } = await clusterOf(t);
  await using node = start({ cart }, { shards: 64 });
  await node.ready();
  await Promise.all(KEYS.map((key) => node.objects.cart.get(key).commands.add("tea")));
  await node.close();
  const sizes = readdirSync(folder, { recursive: true }).map(
    (name) => statSync(join(folder, String(name))).size,
  );
  assert.ok(sizes.reduce((sum, size) => sum + size) < 80 << 20);
});

test("the logs of all shards share the memory budget of one", () => {
  for (const shards of [2, 12, 64])
    for (const size of ["queuedBytes", "recentBytes", "maxVotes", "maxVoteBytes"] as const)
      assert.ok(shards * logShare(shards).sizes![size] <= REPLICA_SIZES[size], `${size} of ${shards} shards`);
});

test("a node with shards and one without form no cluster, and say so", async (t) => {
  const { start, faults } = await clusterOf(t, [1, 2]);
  const nodes = [1, 2].map((id) => start({ cart }, { id, shards: id }));
  await until(
    () => faults.some(({ text }) => /cluster id .* number of shards/.test(text)),
    () => JSON.stringify(faults),
  );
  for (const node of nodes) assert.deepEqual(node.status().connected, []);
});

test("status, metrics and the page show a move in progress", async (t) => {
  const { start, folder } = await clusterOf(t, [1, 2, 3]);
  const metrics = new Registry();
  const nodes = [1, 2, 3].map((id) => start({ cart }, { id, shards: 2, copies: 1, metrics }));
  await Promise.all(nodes.map((node) => node.ready()));
  // A file in place of the new copy's folder holds up the move.
  const obstacle = folderOf(join(folder, "3"), 0, 2);
  mkdirSync(dirname(obstacle), { recursive: true });
  writeFileSync(obstacle, "");
  const drained = nodes[0]!.drain();
  await until(() => nodes[1]!.status().placement!.moves.length > 0);
  const status = nodes[1]!.status();
  assert.deepEqual(status.placement!.moves, [{ shard: 0, from: [1], to: [3] }]);
  assert.match(await metrics.metrics(), /synod_shard_moves\{.*replica="2"\} 1/);
  assert.match(
    statusPage(status),
    /<td>draining.*<th>3 .*title="arriving".*Shard 0 is moving from node 1 to node 3/s,
  );
  rmSync(obstacle);
  await drained;
});

test("values, refusals and a burst of large answers cross nodes; status, metrics and the page show an outage", async (t) => {
  const { start } = await clusterOf(t, [1, 2, 3]);
  const commands = { ...cart.commands, echo: (_: object, value: unknown) => value, leak: () => () => {} };
  const objects = { cart: jsonObject({ ...cart, grows: undefined, commands }) };
  const metrics = new Registry();
  const nodes = [1, 2, 3].map((id) => start(objects, { id, shards: 2, copies: 1, metrics, zone: "<b>" }));
  await Promise.all(nodes.map((node) => node.ready()));
  const guest = nodes[2]!;
  assert.deepEqual(
    guest.status().placement!.shards.map(({ nodes }) => nodes),
    [[1], [2]],
  );
  const [first, second] = [0, 1].map((shard) =>
    guest.objects.cart.get(KEYS.find((key) => shardOf(`cart/${key}`, 2) === shard)!),
  );
  for (const value of [null, "", 7n, Uint8Array.of(), Buffer.from("a"), new Map([[1, new Date(5)]])])
    assert.deepEqual(await first!.commands.echo(value), value);
  await assert.rejects(
    first!.commands.take(),
    (error) => error instanceof CommandRefused && error.cause instanceof RangeError,
  );
  assert.equal(await first!.commands.leak(), undefined);

  await first!.commands.add("x".repeat(500_000));
  const watches = Array.from({ length: 120 }, () => first!.watch("items"));
  assert.deepEqual(
    new Set(await Promise.all(watches.map(async (watch) => (await watch.next()).value[0].length))),
    new Set([500_000]),
  );
  assert.equal(nodes[0]!.status().counters.droppedMessages, 0);

  await nodes[0]!.close();
  await until(() => guest.status().alarms.some((alarm) => alarm.includes("no known leader: 0;")));
  assert.equal(await second!.commands.add("tea"), 1);
  assert.match(await metrics.metrics(), /synod_shard_leader\{.*replica="3",shard="0"\} 0\n.*shard="1"\} 2/);
  assert.match(
    statusPage(guest.status()),
    /<th>1 <td>[^<]*<td>&#60;b&#62;<td class="down">down<td class="down"/,
  );
});

test("a replacement is ready only when it has its copies, and a drain needs room", async (t) => {
  const { start, folder, members } = await clusterOf(t, [1, 2, 3]);
  const [one, two, three] = [1, 2, 3].map((id) => start({ cart }, { id, shards: 3 }));
  await Promise.all([one!.ready(), two!.ready(), three!.ready()]);
  await Promise.all(KEYS.map((key) => one!.objects.cart.get(key).commands.add("tea")));
  const replacement = { address: members[3]!, replaces: 3 };
  await assert.rejects(three!.drain(), { code: "MEMBER_NEEDED" });
  await assert.rejects(one!.addMember(replacement), /node 3 is running/);
  await three!.close();
  await until(() => !one!.status().connected.includes(3));
  await one!.addMember(replacement);
  const four = start(
    { cart },
    {
      id: undefined,
      members: undefined,
      join: [members[1]!],
      address: members[3],
      dataDir: join(folder, "4"),
      shards: 3,
    },
  );
  await four.ready();
  for (const { serving } of four.status().placement!.shards) assert.deepEqual(serving, [1, 2, 4]);
  for (const key of KEYS) assert.deepEqual(await four.objects.cart.get(key).queries.items(), ["tea"]);
});

test("the node with the last copy of a shard can be neither replaced nor removed", async (t) => {
  const { start, members } = await clusterOf(t, [1, 2, 3]);
  const startNode = (id: number) => start({ cart }, { id, shards: 3, copies: 1 });
  const one = startNode(1);
  const others = [startNode(2), startNode(3)];
  await Promise.all([one, ...others].map((node) => node.ready()));
  await Promise.all(KEYS.map((key) => one.objects.cart.get(key).commands.add("tea")));
  await others[1]?.close();
  await until(() => one.status().placement?.shards[2]?.serving.length === 0);
  const refusal = { code: "MEMBER_NEEDED", message: /while shard 2 has no majority: start node 3 with/ };
  await assert.rejects(one.addMember({ address: String(members[3]), replaces: 3 }), refusal);
  await assert.rejects(one.removeMember(3), refusal);
  await startNode(3).ready();
  for (const key of KEYS) assert.deepEqual(await one.objects.cart.get(key).queries.items(), ["tea"]);
});

test("a new number of copies applies when all nodes have it", async (t) => {
  const { start, folder } = await clusterOf(t, [1, 2, 3]);
  for (const [round, copies] of [1, 3, 2].entries()) {
    const nodes = [1, 2, 3].map((id) => start({ cart }, { id, shards: 3, copies }));
    await Promise.all(nodes.map((node) => node.ready()));
    assert.equal(await nodes[0]!.objects.cart.get("ada").commands.add("tea"), round + 1);
    const counts = () => String([1, 2, 3].map((id) => readdirSync(join(folder, `${id}/shards`)).length));
    await until(() => counts() === String([copies, copies, copies]), counts, { timeoutMs: 60_000 });
    await Promise.all(nodes.map((node) => node.close()));
  }
});
