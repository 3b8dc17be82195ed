// Nodes with real files and sockets: limits, listings, and what they share with replicas.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Registry } from "prom-client";
import { until } from "../../test/support/until.js";
import { type CommandRefused, createReplica } from "../index.js";
import { anySql } from "../sqlite/machines-for-tests.js";
import { jsonObject, ObjectFailed } from "./index.js";
import { all, cart, clusterOf } from "./objects-for-tests.js";

test("keys lists the objects of one type that have had a command, in the order of their bytes", async (t) => {
  const { objects } = (await clusterOf(t)).start({ cart, cart2: cart, "cart-": cart });
  const keys = ["%", "10", "9", "a", "a/b", "a_", "b", "\ufeffx", "\uffff", "😀"];
  for (const key of [...keys, "dropped"].reverse()) await objects.cart.get(key).commands.add("tea");
  for (const other of [objects.cart2, objects["cart-"]]) await other.get("other").commands.add("tea");
  await objects.cart.get("dropped").commands.drop();
  await assert.rejects(objects.cart.get("refused").commands.take());
  assert.deepEqual(await objects.cart.get("read").queries.items(), []);
  for (const pageSize of [1, 3, 10, 1000]) assert.deepEqual(await all(objects.cart.keys({ pageSize })), keys);
  assert.deepEqual(await all(objects.cart.keys({ prefix: "a", pageSize: 1 })), ["a", "a/b", "a_"]);
  assert.deepEqual(await all(objects.cart.keys({ prefix: "a", after: "a" })), ["a/b", "a_"]);
  assert.deepEqual(await all(objects.cart.keys({ prefix: "%" })), ["%"]);
});

test("mistakes and limits get an error that names them, and change nothing", async (t) => {
  const { start } = await clusterOf(t);
  assert.throws(() => start({}), /at least one jsonObject/);
  assert.throws(() => start(cart as never), /objects.initial is not a jsonObject/);
  assert.throws(() => start({ "a/b": cart }), /cannot have the name "a\/b"/);
  assert.throws(() => start({ cart }, { cacheSize: -1 }), /cacheSize must be/);
  assert.throws(() => start({ cart }, { machine: 1 } as never), /createNode has no option "machine"/);
  assert.throws(
    () => jsonObject({ ...cart, commands: { add: async () => {} } } as never),
    /must not be an async/,
  );
  const { get, keys } = start({ cart }).objects.cart;
  for (const key of ["", 7, undefined, "a\0", "\ud800", "é".repeat(513)])
    assert.throws(() => get(key as never), /a key/);
  assert.throws(() => keys({ pageSize: 0 }), /pageSize/);
  const { commands, queries, watch } = get("é".repeat(512));
  await commands.add("tea");
  assert.throws(() => watch("item" as never), /no query "item": cart has items/);
  await assert.rejects(commands.add("x", { onc: "1" } as never), /no option "onc"/);
  await assert.rejects(commands.add("x", { once: "" }), /once must be a string/);
  await assert.rejects(commands.add((() => {}) as never), /the argument of add is a function/);
  await assert.rejects(commands.take({ once: "1" } as never), /take\(undefined, \{ once \}\)/);
  await assert.rejects(commands.addAt(new Date() as never), /schedule needs a time in milliseconds/);
  await assert.rejects(commands.add("x".repeat(1 << 20)), {
    code: "COMMAND_REFUSED",
    message: /limit of 1 MiB/,
  });
  assert.deepEqual(await queries.items(), ["tea"]);
});

test("a repeated call gets the first refusal, with its code", async (t) => {
  const { commands } = (await clusterOf(t)).start({ cart }).objects.cart.get("ada");
  const take = () =>
    commands
      .take(undefined, { once: "1" })
      .catch(({ cause }: CommandRefused) => `${cause} ${(cause as { code: string }).code}`);
  assert.equal(await take(), "RangeError: the cart is empty EMPTY");
  assert.equal(await commands.add("tea", { once: "1" }), 1);
  assert.equal(await take(), "RangeError: the cart is empty EMPTY");
});

test("a watch runs its query only for commands of its object, and ends with the node", async (t) => {
  let runs = 0;
  const node = (await clusterOf(t)).start({ cart: jsonObject({ ...cart, queries: { runs: () => ++runs } }) });
  await node.ready();
  const answers = all(node.objects.cart.get("ada").watch("runs"));
  await until(() => runs === 1);
  for (const key of ["bob", "bob", "ada", "bob"]) await node.objects.cart.get(key).commands.add("tea");
  await node.close();
  assert.deepEqual(await answers, [1, 2]);
});

for (const options of [{}, { shards: 2, copies: 1 }]) {
  test(`return ends a watch that waits for its next answer, with ${JSON.stringify(options)}`, async (t) => {
    const watch = (await clusterOf(t)).start({ cart }, options).objects.cart.get("ada").watch("items");
    assert.deepEqual((await watch.next()).value, []);
    const ended = { done: true, value: undefined };
    assert.deepEqual(await Promise.all([watch.next(), watch.return!()]), [ended, ended]);
  });
}

test("an alarm that throws is reported, and runs when it can", async (t) => {
  const { start, faults } = await clusterOf(t);
  const later = jsonObject({
    ...cart,
    grows: undefined,
    commands: { ...cart.commands, later: (_state, _: undefined, { schedule }) => schedule("take", 0) },
  });
  const { commands, queries } = start({ later }).objects.later.get("ada");
  await commands.later();
  const { error, text } = await until(() => faults[0]);
  assert.ok(error instanceof ObjectFailed);
  assert.deepEqual([error.code, error.type, error.key], ["ALARM_FAILED", "later", "ada"]);
  assert.equal(text, 'the alarm take of later "ada" has failed (the cart is empty): it will be retried');
  await commands.add("tea");
  await until(async () => (await queries.items()).length === 0);
});

test("a new field without a migration is reported, and an older version does not start", async (t) => {
  const { start, faults } = await clusterOf(t);
  for (const program of [cart, { ...cart, version: 2, initial: { items: [], coupon: "" } }]) {
    const node = start({ cart: program });
    await node.ready();
    await until(() => program === cart || faults.length > 0);
    await node.close();
  }
  assert.match(faults[0]!.text, /initial of cart now has coupon.*add a migration/);
  await assert.rejects(start({ cart }).ready(), /runs version 2 of cart, but this program has version 1/);
});

test("a backup has the objects, their alarms and effects, and the results of once", async (t) => {
  const { start, folder, members } = await clusterOf(t);
  const restore = join(folder, "backup");
  const foreign = join(folder, "foreign");
  const old = start({ cart: { ...cart, effects: { ship: () => new Promise(() => {}) } } });
  const before = old.objects.cart.get("ada").commands;
  await before.add("tea", { once: "1" });
  await before.order();
  await before.addAt(Date.now() + 1000);
  await writeFile(restore, (await old.snapshot()).pieces);
  await old.close();

  const shipped: unknown[] = [];
  const node = start(
    { cart: { ...cart, effects: { ship: (items: unknown) => shipped.push(items) } } },
    { restore, dataDir: join(folder, "new") },
  );
  const { commands, queries } = node.objects.cart.get("ada");
  assert.equal(await commands.add("tea", { once: "1" }), 1);
  await until(async () => shipped.length > 0 && (await queries.items()).length > 1);
  assert.deepEqual([await queries.items(), shipped], [["tea", "late"], [["tea"]]]);
  await node.close();

  const sql = createReplica({ id: 1, members, dataDir: join(folder, "sql"), machine: anySql() });
  await sql.commands.order("tea");
  await writeFile(foreign, (await sql.snapshot()).pieces);
  await sql.close();
  await assert.rejects(
    start({ cart }, { restore: foreign, dataDir: join(folder, "x") }).ready(),
    /not a database of synod\/objects/,
  );
});

test("TLS, a witness, a leader lease, metrics and scheduled backups work together", async (t) => {
  const { start, folder } = await clusterOf(t, [1, 2, 3]);
  const metrics = new Registry();
  const to = join(folder, "backups");
  const shared = {
    witness: 3,
    secret: "0123456789abcdef".repeat(2),
    leaderLease: { ms: 500 },
    metrics,
    backups: { to, everyMs: 1000 },
  };
  const nodes = [1, 2, 3].map((id) => start({ cart }, { id, ...shared }));
  await Promise.all(nodes.map((node) => node.ready()));
  const [one, two, witness] = nodes.map((node) => node.objects.cart.get("ada"));
  await one!.commands.add("tea");
  assert.deepEqual(await two!.queries.items(), ["tea"]);
  for (const call of [
    () => witness!.commands.add("x"),
    witness!.queries.items,
    () => witness!.watch("items").next(),
  ])
    await assert.rejects(call, /witness/);
  assert.match(await metrics.metrics(), /synod_is_leader\{.*\} 1/);
  await until(
    () => readdirSync(folder, { recursive: true }).some((name) => /^backups.+\.snap$/.test(String(name))),
    () => readdirSync(to).join(),
    { timeoutMs: 20_000 },
  );
});

/** Stops three nodes that have an alarm, and returns when that is due. */
async function withOverdueAlarm(t: TestContext) {
  const cluster = await clusterOf(t, [1, 2, 3]);
  const nodes = [1, 2, 3].map((id) => cluster.start({ cart }, { id }));
  await Promise.all(nodes.map((node) => node.ready()));
  const { now } = Date;
  await nodes[0]!.objects.cart.get("ada").commands.addAt(now() + 3_600_000);
  await Promise.all(nodes.map((node) => node.close()));
  t.mock.method(Date, "now", () => now() + 3_600_000);
  return cluster;
}

test("after a restart of all nodes, an overdue alarm waits for the new version", async (t) => {
  const { start } = await withOverdueAlarm(t);
  const next = jsonObject({ ...cart, migrations: { 2: (state) => void state.items.push("migrated") } });
  const [node] = [1, 2].map((id) => start({ cart: next }, { id }));
  await node!.ready();
  start({ cart: next }, { id: 3 });
  const { items } = node!.objects.cart.get("ada").queries;
  await until(async () => (await items()).length === 2);
  assert.deepEqual(await items(), ["migrated", "late"]);
});

test("a leader that lacks the command of an alarm reports it, and goes on", async (t) => {
  const { start, faults } = await withOverdueAlarm(t);
  const { add: _, ...commands } = cart.commands;
  const [node] = [1, 2].map((id) => start({ cart: { ...cart, commands } }, { id }));
  await node!.ready();
  await until(() => faults.some(({ text }) => text.startsWith("this program lacks cart.add,")));
  await until(() => faults.some(({ error }) => error instanceof ObjectFailed));
  await node!.objects.cart.get("ada").commands.drop();
});
