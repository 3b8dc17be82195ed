// Backups and restores of real nodes with shards.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { freePort } from "../../../../test/support/free-port.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { until } from "../../../../test/support/until.js";
import { Random } from "../../../base/random.js";
import { createReplica, jsonMachine } from "../../../index.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { NODE_PLATFORM } from "../../../library/node/platform.js";
import { driver } from "../../../sqlite/machines-for-tests.js";
import { startNode } from "../../create-node.js";
import { jsonObject, type ObjectNode } from "../../index.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { TEMPORARY } from "../host/copy-backups.js";

type Carts = ObjectNode<{ cart: typeof cart }>;

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);
const HOUR = 3_600_000;

async function saved(node: Pick<Carts, "snapshot">): Promise<string> {
  const path = join(scratchFolder(), "backup");
  await writeFile(path, (await node.snapshot()).pieces);
  return path;
}

async function backupWith(t: TestContext, item: string, version = 1): Promise<string> {
  const node = (await clusterOf(t)).start({ cart: { ...cart, version } });
  await node.ready();
  await Promise.all(KEYS.map((key) => node.objects.cart.get(key).commands.add(item)));
  return saved(node).finally(() => node.close());
}

async function assertItems(node: Carts, items: string[]): Promise<void> {
  await node.ready();
  for (const key of KEYS) assert.deepEqual(await node.objects.cart.get(key).queries.items(), items);
}

function isTidy(dataDir: string): boolean {
  return !readdirSync(dataDir).some((name) => name.startsWith(TEMPORARY));
}

test("objects, alarms, effects, results and the time pass through different numbers of shards", async (t) => {
  const random = new Random(1);
  const sent = new Set<number>();
  const attempts = new Set<string>();
  let maySend = false;
  const box = jsonObject({
    initial: { items: [] as number[], rung: -1, padding: "" },
    commands: {
      put(state, item: number, { now, schedule, effect }) {
        state.items.push(item);
        state.padding = "x".repeat(item * 500);
        schedule("ring", now + HOUR, item);
        effect("send", item);
        return now;
      },
      ring(state, item: number) {
        state.rung = item;
      },
    },
    queries: { all: ({ items, rung }) => ({ items, rung }) },
    effects: {
      send(item: number, { id, key }) {
        attempts.add(`${id} ${key} ${item}`);
        if (!maySend) throw new Error("not yet");
        sent.add(item);
      },
    },
  });
  const start = async (shards: number, restore: string | undefined, aheadMs: number) => {
    const clock = Object.assign(new NodeClock(), { wallNow: () => Date.now() + aheadMs });
    const members = { 1: `127.0.0.1:${await freePort()}` };
    const options = { id: 1, members, driver, dataDir: scratchFolder(), objects: { box }, shards, restore };
    const node = startNode({ platform: { ...NODE_PLATFORM, clock } }, options).on("fault", () => {});
    t.after(() => node.close());
    await node.ready();
    return node;
  };
  const calls: { key: string; now: number }[] = [];
  let restore: string | undefined;
  for (const [step, shards] of [1, 5, 2, 1, 7].entries()) {
    // Each clock is behind the last one, but not so far that the restore would set the time back.
    const node = await start(shards, restore, -step * 10_000);
    const latest = Math.max(...calls.map(({ now }) => now));
    for (let i = 0; i < 30; i += 1) {
      const key = `é/"${random.below(60)}`;
      const item = calls.length;
      const now = await node.objects.box.get(key).commands.put(item, { once: `${item}` });
      assert.ok(now >= latest);
      calls.push({ key, now });
    }
    restore = await saved(node);
    await node.close();
  }
  maySend = true;
  const { get, keys } = (await start(3, restore, 3 * HOUR)).objects.box;
  for (const [item, { key, now }] of calls.entries())
    assert.equal(await get(key).commands.put(item, { once: `${item}` }), now);
  const listed: string[] = [];
  for await (const key of keys()) {
    listed.push(key);
    const items = [...calls.keys()].filter((item) => calls[item]!.key === key);
    await until(async () => (await get(key).queries.all()).rung >= 0);
    assert.deepEqual(await get(key).queries.all(), { items, rung: items.at(-1) });
  }
  assert.deepEqual(listed, [...new Set(calls.map(({ key }) => key))].sort());
  await until(() => sent.size === calls.length);
  assert.equal(attempts.size, calls.length);
});

test("restored shards move to a node without the file, and backups meanwhile miss no command", async (t) => {
  const { start, members } = await clusterOf(t);
  const options = { shards: 3, copies: 1, requestTimeoutMs: 60_000 };
  const first = start({ cart }, { ...options, restore: await backupWith(t, "tea") });
  await first.ready();
  const address = `127.0.0.1:${await freePort()}`;
  await first.addMember({ address });
  const joining = {
    id: undefined,
    members: undefined,
    address,
    join: [members[1]!],
    dataDir: scratchFolder(),
  };
  const later = start({ cart }, { ...options, ...joining });
  await later.ready();
  const counts = KEYS.map(() => 1);
  let isMoving = true;
  const load = async (): Promise<void> => {
    for (let i = 0; isMoving; i = (i + 1) % KEYS.length)
      counts[i] = await later.objects.cart.get(KEYS[i]!).commands.add("more");
  };
  const backups: [least: number[], path: string][] = [];
  const backUp = async (): Promise<void> => {
    while (isMoving) backups.push([[...counts], await saved(later)]);
  };
  const move = first.drain().finally(() => {
    isMoving = false;
  });
  await Promise.all([load(), backUp(), move]);
  for (const [least, restore] of [backups[0]!, backups[backups.length >> 1]!, backups.at(-1)!]) {
    const restored = (await clusterOf(t)).start({ cart }, { restore });
    await restored.ready();
    const { get } = restored.objects.cart;
    for (const [i, key] of KEYS.entries()) {
      const items = await get(key).queries.items();
      assert.ok(items[0] === "tea" && items.length >= least[i]!);
    }
  }
});

test("a node without copies makes backups, and names a shard that is unavailable", async (t) => {
  const { start, folder } = await clusterOf(t, [1, 2, 3]);
  const options = { shards: 2, copies: 1, restore: await backupWith(t, "tea") };
  const nodes = [1, 2, 3].map((id) => start({ cart }, { ...options, id }));
  await Promise.all(nodes.map((node) => node.ready()));
  const idle = nodes[2]!;
  assert.deepEqual(
    idle.status().placement!.shards.map(({ nodes }) => nodes),
    [[1], [2]],
  );
  await assertItems((await clusterOf(t)).start({ cart }, { restore: await saved(idle) }), ["tea"]);
  await nodes[1]!.close();
  await assert.rejects(idle.snapshot(), { code: "UNAVAILABLE", message: /cannot back up shard 1/ });
  await Promise.all([assert.rejects(idle.snapshot(), { code: "CLOSED" }), idle.close()]);
  assert.ok(isTidy(join(folder, "3")));
});

test("reading a snapshot may take any time, but must begin within a minute", async (t) => {
  const clock = new NodeClock();
  const dataDir = scratchFolder();
  const at = clock.at.bind(clock);
  const cancel = clock.cancel.bind(clock);
  const distant = new Map<unknown, () => void>();
  clock.at = (time, task) => {
    const timer = at(time, task);
    if (Math.abs(time - clock.now() - 60_000) < 5000) distant.set(timer, task);
    return timer;
  };
  clock.cancel = (timer) => {
    distant.delete(timer);
    cancel(timer);
  };
  const { members } = await clusterOf(t);
  const options = { id: 1, members, driver, dataDir, objects: { cart }, shards: 2 };
  const node = startNode({ platform: { ...NODE_PLATFORM, clock } }, options);
  t.after(() => node.close());
  await node.ready();
  await node.objects.cart.get("a").commands.add("x".repeat(500_000));
  const late = await node.snapshot();
  const slow = await node.snapshot();
  let bytes = 0;
  for await (const piece of slow.pieces) {
    for (const [timer, task] of [...distant]) {
      if (!distant.has(timer)) continue;
      clock.cancel(timer);
      task();
    }
    await until(() => isTidy(dataDir));
    bytes += piece.length;
  }
  assert.equal(bytes, slow.bytes);
  await assert.rejects(late.pieces[Symbol.asyncIterator]().next(), {
    code: "UNAVAILABLE",
    message: /expired/,
  });
});

test("an interrupted restore goes on, and later starts change nothing", async (t) => {
  const { start, folder, faults } = await clusterOf(t, [1, 2]);
  const options = { shards: 3, restore: await backupWith(t, "tea") };
  const both = (more = {}): Carts[] => [1, 2].map((id) => start({ cart }, { ...options, id, ...more }));
  // Node 1 has crashed while it split the file. Node 2 cannot restore one of its copies.
  mkdirSync(join(folder, "1", `${TEMPORARY}parts`), { recursive: true });
  writeFileSync(join(folder, "1", `${TEMPORARY}parts`, "0-of-3"), "half");
  const alone = start({ cart }, { ...options, id: 2 });
  await alone.started();
  await alone.close();
  const part = join(folder, "2", `${TEMPORARY}parts`, "1-of-3");
  const whole = readFileSync(part);
  rmSync(part);
  let nodes = both();
  await until(() => faults.some(({ text }) => /shard 1: .*part of the backup/.test(text)));
  writeFileSync(part, "half a database");
  await until(() => faults.some(({ text }) => /shard 1: .*does not contain/.test(text)));
  await Promise.all(nodes.map((node) => node.close()));
  writeFileSync(part, whole);
  const items = ["tea"];
  for (const more of [{}, {}, { restore: undefined }]) {
    nodes = both(more);
    await assertItems(nodes[1]!, items);
    await Promise.all(KEYS.map((key) => nodes[0]!.objects.cart.get(key).commands.add("more")));
    items.push("more");
    await Promise.all(nodes.map((node) => node.close()));
    assert.ok(isTidy(join(folder, "2")));
  }
  await assert.rejects(
    start({ cart }, { ...options, restore: await backupWith(t, "rum") }).ready(),
    /already has data/,
  );
});

test("a scheduled, encrypted backup has the objects, and a newer program migrates them", async (t) => {
  const to = scratchFolder();
  const identity = join(scratchFolder(), "key");
  const key = await generateIdentity();
  writeFileSync(identity, key);
  const { start, faults } = await clusterOf(t);
  const backups = { to, recipients: [await identityToRecipient(key)] };
  start({ cart }, { shards: 3, backups, restore: await backupWith(t, "tea") });
  const path = join(to, await until(() => readdirSync(to).find((name) => name.endsWith(".snap.age"))));
  assert.deepEqual(faults, []);
  const newer: typeof cart = { ...cart, migrations: { 2: (state) => void state.items.push("new") } };
  const node = (await clusterOf(t)).start({ cart: newer }, { shards: 2, restore: { path, identity } });
  await node.ready();
  await until(async () => (await node.objects.cart.get("k0").queries.items()).join() === "tea,new");
});

test("a damaged, foreign or newer backup is refused, and the directory stays usable", async (t) => {
  const { start, members, folder } = await clusterOf(t);
  const machine = jsonMachine({ initial: { n: 0 }, commands: { add: (state) => ++state.n }, queries: {} });
  const replica = createReplica({ id: 1, members, dataDir: scratchFolder(), machine });
  await replica.commands.add();
  const foreign = await saved(replica).finally(() => replica.close());
  const damaged = await backupWith(t, "tea");
  writeFileSync(damaged, readFileSync(damaged).fill(7, 5000, 5010));
  for (const [restore, name, message] of [
    [foreign, "BadBackup", /does not contain objects/],
    [damaged, "BadBackup", /is damaged/],
    [await backupWith(t, "tea", 2), "MachineMismatch", /version 2 of cart/],
  ] as const) {
    await assert.rejects(start({ cart }, { shards: 2, restore }).ready(), { name, message });
    assert.ok(isTidy(join(folder, "1")));
  }
  await assertItems(start({ cart }, { shards: 2, restore: await backupWith(t, "tea") }), ["tea"]);
});

test("first nodes that disagree about the backup form no cluster, and say why", async (t) => {
  const restore = await backupWith(t, "tea");
  for (const other of [{ restore: undefined }, { restore: await backupWith(t, "rum") }, { shards: 3 }]) {
    const { start, faults } = await clusterOf(t, [1, 2]);
    const nodes = [{}, other].map((own, i) => start({ cart }, { id: i + 1, shards: 2, restore, ...own }));
    await until(() =>
      faults.some(({ text }) => /cluster id .* the option restore.* number of shards .* has 2/.test(text)),
    );
    for (const node of nodes) assert.deepEqual(node.status().placement!.shards, []);
  }
});
