// Messages between objects, and what an operator sees of them, on nodes with real files.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, test } from "node:test";
import { Registry } from "prom-client";
import { until } from "../../test/support/until.js";
import { jsonObject, type ObjectFailed, type ObjectNode, type Refusal, statusPage } from "./index.js";
import { all, cart, clusterOf } from "./objects-for-tests.js";

const KEYS = ["ada", "bob", "cy", "dee", "eve"];

const wallet = jsonObject({
  initial: { cents: 0, got: [] as number[], errors: [] as unknown[] },
  commands: {
    pay(state, { to, cents }: { to: string; cents: number }, { send }) {
      state.cents -= cents;
      send("wallet", to, "credit", cents, { onRefused: "refund" });
    },
    give: (_state, to: string, { send }) => send("wallet", to, "credit", 1),
    flood(_state, to: string, { send }) {
      for (let i = 0; i < 20; i += 1) send("wallet", to, "note", "x".repeat(1_000_000));
    },
    note() {},
    credit(state, cents: number, { key }) {
      if (key === "closed") throw Object.assign(new Error("it is closed"), { code: "CLOSED" });
      state.cents += cents;
      state.got.push(cents);
    },
    refund(state, { message, error }: Refusal<number>) {
      state.cents += message.argument;
      state.errors.push(`${message.key} ${error.code}`);
    },
  },
  queries: { all: (state) => state },
});

/** No message to "stuck" can run, because its migration fails. */
const blocking = {
  ...wallet,
  migrations: {
    2: (_state: unknown, { key }: { key: string }) => {
      if (key === "stuck") throw new Error("<b>a bad migration</b>");
    },
  },
};
const corrected = { ...wallet, migrations: { 2() {} } };

for (const shards of [1, 3]) {
  describe(`with ${shards} shards`, () => {
    test("messages arrive once and in order, and a refusal goes back or is reported", async (t) => {
      const { start, faults } = await clusterOf(t);
      const node = start({ wallet }, { shards, ...(shards > 1 && { copies: 1 }) });
      const { get } = node.objects.wallet;
      const amounts = Array.from({ length: 100 }, (_, i) => i + 1);
      for (const cents of amounts)
        await Promise.all(KEYS.map((to) => get("bank").commands.pay({ to, cents })));
      await get("ada").commands.pay({ to: "closed", cents: 7 });
      await get("ada").commands.give("closed");
      await until(
        async () =>
          (await all(node.pending())).length === 0 && (await get("ada").queries.all()).errors.length > 0,
      );
      for (const key of KEYS) await until(async () => (await get(key).queries.all()).got.length === 100);
      for (const key of KEYS) assert.deepEqual((await get(key).queries.all()).got, amounts);
      assert.deepEqual(await get("ada").queries.all(), {
        cents: 5050,
        got: amounts,
        errors: ["closed CLOSED"],
      });
      const { text, error } = await until(() => faults[0]);
      assert.equal((error as ObjectFailed).code, "MESSAGE_REFUSED");
      assert.match(
        text,
        /the message credit from wallet "ada" to wallet "closed" has failed \(it is closed\)/,
      );
    });

    test("a blocked receiver delays no other, and its backlog is visible, bounded, and restored", async (t) => {
      const { start, folder } = await clusterOf(t);
      const options = { shards, ...(shards > 1 && { copies: 1 }) };
      const metrics = new Registry();
      const first = start({ wallet }, options);
      await first.objects.wallet.get("stuck").commands.note();
      await first.close();
      const node = start({ wallet: blocking as typeof wallet }, { ...options, metrics });
      const { get } = node.objects.wallet;
      await until(() =>
        get("stuck")
          .queries.all()
          .then(
            () => false,
            (error) => error.code === "MIGRATION_FAILED",
          ),
      );
      for (const cents of [1, 2, 3])
        for (const to of ["stuck", ...KEYS]) await get("bank").commands.pay({ to, cents });
      for (const key of KEYS) await until(async () => (await get(key).queries.all()).cents === 6);

      const { messages, failing } = await until(() => {
        const { backlog } = node.status();
        return backlog?.messages.pending === 3 && backlog.failing.length > 0 && backlog;
      });
      assert.deepEqual([messages.failing, failing[0]!.key], [1, "stuck"]);
      assert.match(await metrics.metrics(), /synod_objects_pending\{.*kind="message"\} 3\n/);
      assert.match(await metrics.metrics(), /synod_objects_failing\{.*kind="message"\} 1\n/);
      assert.match(
        statusPage(node.status()),
        /<td>wallet stuck<td>message credit from wallet bank.*&#60;b&#62;a bad/,
      );
      const waiting = await all(node.pending({ kind: "message" }));
      assert.deepEqual(
        waiting.map(({ argument }) => argument),
        [1, 2, 3],
      );
      assert.equal(messages.oldestAt, waiting[0]!.at);
      assert.match((await all(node.pending({ failing: true })))[0]!.error!, /a bad migration/);
      assert.deepEqual(await get("stuck").inspect(), {
        exists: true,
        state: wallet.initial,
        alarms: [],
        messages: 3,
      });
      assert.deepEqual([await node.cancel(waiting[1]!), await node.cancel(waiting[1]!)], [true, false]);
      await until(async () => String((await get("bank").queries.all()).errors) === "stuck CANCELED");

      const restore = join(folder, "backup");
      await writeFile(restore, (await node.snapshot()).pieces);

      for (const key of KEYS)
        await until(() =>
          get(key)
            .commands.flood("stuck")
            .then(
              () => false,
              (error) => error.code === "OVERLOADED",
            ),
        );
      await get("ada").commands.pay({ to: "bob", cents: 4 });
      await until(async () => (await get("bob").queries.all()).cents === 10);
      await node.close();

      const restored = start(
        { wallet: corrected },
        { restore, dataDir: join(folder, "new"), shards: 2, copies: 1 },
      );
      const stuck = restored.objects.wallet.get("stuck");
      await until(async () => String((await stuck.queries.all()).got) === "1,3");
    });

    test("alarms and effects can be listed with their errors, and canceled", async (t) => {
      const { start } = await clusterOf(t);
      const failing = jsonObject({
        ...cart,
        grows: undefined,
        commands: { ...cart.commands, later: (_state, _: undefined, { schedule }) => schedule("take", 0) },
        effects: { ship: () => Promise.reject(new Error("no ship")) },
      });
      const node = start({ cart: failing }, { shards, ...(shards > 1 && { copies: 1 }) });
      const { commands, inspect } = node.objects.cart.get("ada");
      await Promise.all([commands.later(), commands.order(), commands.addAt(Date.now() + 3_600_000)]);
      const failures = await until(async () => {
        const found = await all(node.pending({ failing: true }));
        return found.length === 2 && found;
      });
      assert.deepEqual(
        failures.map(({ kind, name, error }) => [kind, name, error]),
        [
          ["alarm", "take", "the cart is empty"],
          ["effect", "ship", "no ship"],
        ],
      );
      for (const work of failures) assert.equal(await node.cancel(work), true);
      assert.deepEqual(await all(node.pending({ failing: true })), []);
      assert.deepEqual(await all(node.pending()), (await inspect()).alarms);
      assert.deepEqual(
        (await inspect()).alarms.map(({ name, argument }) => [name, argument]),
        [["add", "late"]],
      );
    });

    test("a type that the program has lost is reported, and can be deleted", async (t) => {
      const { start, faults } = await clusterOf(t);
      const options = { shards, ...(shards > 1 && { copies: 1 }) };
      const old = start({ cart: { ...cart, effects: { ship: () => new Promise(() => {}) } } }, options);
      await Promise.all(
        Array.from({ length: 600 }, (_, i) => old.objects.cart.get(`${i}`).commands.add("tea")),
      );
      await old.objects.cart.get("ada").commands.order();
      await assert.rejects(old.deleteType("cart"), /cart is still in use/);
      await old.close();
      const node = start({ basket: cart }, options);
      await node.ready();
      await node.objects.basket.get("ada").commands.add("tea");
      await until(() => faults.some(({ text }) => text.includes('deleteType("cart")')));
      await until(() => node.status().alarms.length > 0);
      await node.deleteType("cart");
      await until(() => node.status().alarms.length === 0);
      assert.deepEqual([await all(node.pending()), await all(node.objects.basket.keys())], [[], ["ada"]]);
    });
  });
}

test("a service that hangs delays only its own effects, and an effect can call objects", async (t) => {
  let hanging = 0;
  const shop = jsonObject({
    initial: {},
    commands: {
      many(_state, _: undefined, { effect }) {
        for (let i = 0; i < 500; i += 1) effect("hang");
        effect("call");
      },
    },
    queries: {},
    effects: {
      hang: () => new Promise(() => (hanging += 1)),
      call: (_: undefined, { objects, id }) => objects.cart!.get("ada").commands.add!("tea", { once: id }),
    },
  });
  const node = (await clusterOf(t)).start({ shop, cart });
  for (const count of [1, 2]) {
    await node.objects.shop.get("a").commands.many();
    await until(async () => (await node.objects.cart.get("ada").queries.items()).length === count);
  }
  assert.equal(hanging, 64);
  await until(async () => (await all(node.pending({ kind: "effect" }))).length === 1000);
});

test("a call with the id of an effect as once is not repeated, however long that effect is pending", async (t) => {
  const { start } = await clusterOf(t);
  const ids: string[] = [];
  let isEnding = false;
  const shop = jsonObject({
    initial: {},
    commands: { order: (_state, _: undefined, { effect }) => effect("deliver") },
    queries: {},
    effects: {
      async deliver(_: undefined, { objects, id }) {
        await objects.cart!.get("ada").commands.add!("tea", { once: `order-${id}-tea` });
        ids.push(id);
        if (!isEnding) await new Promise(() => {});
      },
    },
  });
  const { now } = Date;
  let days = 0;
  t.mock.method(Date, "now", () => now() + days * 86_400_000);
  const afterTwoDays = async <T>(
    use: (node: ObjectNode<{ shop: typeof shop; cart: typeof cart }>) => Promise<T>,
  ) => {
    days += 2;
    await using node = start({ shop, cart }, { shards: 3, copies: 1 });
    await node.ready();
    return await use(node);
  };
  await afterTwoDays(async (node) => {
    await node.objects.shop.get("a").commands.order();
    await until(() => ids.length === 1);
  });
  await afterTwoDays(() => until(() => ids.length === 2));
  isEnding = true;
  await afterTwoDays(async (node) => {
    await until(async () => ids.length === 3 && (await all(node.pending())).length === 0);
    assert.deepEqual(await node.objects.cart.get("ada").queries.items(), ["tea"]);
  });
  // Once the effect has ended, the result expires like any other.
  await until(() =>
    afterTwoDays(
      async (node) =>
        (await node.objects.cart.get("ada").commands.add("tea", { once: `order-${ids[0]}-tea` })) === 2,
    ),
  );
});

test("callers are refused when a full inbox is reached only through other objects", async (t) => {
  const relay = jsonObject({
    initial: {},
    commands: {
      pass(_state, { path, load }: { path: string[]; load: string }, { send }) {
        if (path.length > 0) send("relay", path[0], "pass", { path: path.slice(1), load });
      },
      block: (_state, _: undefined, { key, send }) =>
        send("relay", key, "refuse", undefined, { onRefused: "refuse" }),
      refuse() {
        throw new Error("no");
      },
    },
    queries: {},
  });
  const { get } = (await clusterOf(t)).start({ relay }).objects.relay;
  await get("end").commands.block();
  const message = { path: ["first", "second", "end"], load: "x".repeat(1_000_000) };
  await until(
    () =>
      get("start")
        .commands.pass(message)
        .then(
          () => false,
          (error) => error.code === "OVERLOADED",
        ),
    () => "no call is refused",
    { timeoutMs: 60_000 },
  );
  for (const key of message.path) assert.ok((await get(key).inspect()).messages <= 35);
});

test("full inboxes that send to each other drain, and a command may not send without limit", async (t) => {
  const player = jsonObject({
    initial: { hits: 0 },
    commands: {
      serve(_state, count: number, { send }) {
        for (let i = 0; i < count; i += 1)
          for (const key of ["a", "b"]) send("player", key, "hit", "x".repeat(1_000_000));
      },
      hit(state, ball: string, { send }) {
        state.hits += 1;
        if (ball !== "") for (const to of ["a", "b"]) send("player", to, "hit", "");
      },
      start: (_state, _: undefined, { send }) => {
        for (let i = 0; i < 2; i += 1) send("player", "umpire", "serve", 12);
      },
    },
    queries: { hits: (state) => state.hits },
  });
  const { get } = (await clusterOf(t)).start({ player }).objects.player;
  await assert.rejects(get("umpire").commands.serve(40), {
    code: "COMMAND_REFUSED",
    message: /limit of 32 MiB/,
  });
  await get("umpire").commands.start();
  for (const key of ["a", "b"]) await until(async () => (await get(key).queries.hits()) === 72);
});

test("pending finds every alarm among many objects, once", async (t) => {
  const node = (await clusterOf(t)).start({ cart });
  const keys = Array.from({ length: 5000 }, (_, i) => `${10_000 + i}`);
  const withAlarm = keys.filter((_, i) => i < 250 || i === 4999);
  const { get } = node.objects.cart;
  await Promise.all(keys.map((key) => get(key).commands.add("tea")));
  await Promise.all(withAlarm.map((key) => get(key).commands.addAt(8e15)));
  assert.deepEqual(
    (await all(node.pending())).map(({ key }) => key),
    withAlarm,
  );
  assert.deepEqual(node.status().backlog?.alarms, { pending: 251, failing: 0, oldestAt: 8e15 });
});
