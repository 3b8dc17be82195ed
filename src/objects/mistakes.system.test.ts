// A program's ordinary mistakes, on real nodes. The careless developer of `verify/objects/` makes them under faults.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, test } from "node:test";
import { Script } from "node:vm";
import { Registry } from "prom-client";
import { until } from "../../test/support/until.js";
import { type EffectContext, jsonObject, MachineMismatch, type ObjectContext, statusPage } from "./index.js";
import { all, clusterOf } from "./objects-for-tests.js";

type Wallet = { cents: number };
const credit = (state: Wallet, cents: number) => {
  state.cents += cents;
};
const typo = () => assert.fail("a typo");
const endless = () => {
  for (;;);
};

const walletWith = (own: typeof credit, more: object = {}) =>
  jsonObject({
    initial: { cents: 0 },
    commands: {
      credit: own,
      add: credit,
      pay(_state, payments: unknown[], { send }) {
        for (const payment of payments) send("wallet", "bob", "credit", payment);
      },
      remind: (_state, _: undefined, { schedule, now }) => schedule("credit", now, 1),
      topUp: (_state, _: undefined, { effect }) => effect("charge"),
    },
    queries: { cents: (state) => state.cents },
    ...more,
  });

for (const shards of [1, 2]) {
  describe(`with ${shards} shards`, () => {
    test("a dead letter is listed apart, survives a restore, and runs once when it is retried", async (t) => {
      const { start, folder } = await clusterOf(t);
      const metrics = new Registry();
      const broken = start({ wallet: walletWith(typo) }, { shards, metrics });
      await broken.objects.wallet.get("ann").commands.pay([7, 8]);
      await until(() => broken.status().backlog?.deadLetters === 2);
      assert.deepEqual(await all(broken.pending()), []);
      assert.match(await metrics.metrics(), /^synod_objects_dead_letters\{.*\} 2$/m);
      assert.match(statusPage(broken.status()), /Dead letters: 2/);
      const restore = join(folder, "backup");
      await writeFile(restore, (await broken.snapshot()).pieces);
      await broken.close();

      const node = start(
        { wallet: walletWith(credit) },
        { shards: 3 - shards, restore, dataDir: join(folder, "new") },
      );
      await node.ready();
      const [first, second] = await all(node.pending({ dead: true }));
      assert.deepEqual([first!.argument, first!.error, first!.from?.key], [7, "a typo", "ann"]);
      assert.deepEqual(
        [await node.cancel(second!), await node.retry(first!), await node.retry(first!)],
        [true, true, false],
      );
      await until(async () => (await node.objects.wallet.get("bob").queries.cents()) === 7);
      assert.deepEqual(await all(node.pending({ dead: true })), []);
    });

    test("an effect that calls through the node gets past a refusal", async (t) => {
      const { start } = await clusterOf(t);
      let own: typeof credit = typo;
      const charge = (_: unknown, { id }: EffectContext): unknown =>
        bob.commands.credit(5, { once: `${id}-1` });
      const node = start(
        { wallet: walletWith((state, cents) => own(state, cents), { effects: { charge } }) },
        { shards },
      );
      const bob = node.objects.wallet.get("bob");
      await node.objects.wallet.get("ann").commands.topUp();
      const work = await until(async () => (await all(node.pending({ failing: true })))[0]);
      assert.equal(await node.retry(work), true);
      own = credit;
      await until(async () => (await bob.queries.cents()) === 5);
    });

    test("a migration that is merged late is refused, and runs under a later number", async (t) => {
      const { start } = await clusterOf(t);
      const appending = (digit: number) => (state: Wallet) => {
        state.cents = 10 * state.cents + digit;
      };
      const deploy = (migrations: object) =>
        start({ wallet: walletWith(credit, { migrations }) }, { shards });
      for (const migrations of [{}, { 3: appending(3) }]) {
        const node = deploy(migrations);
        await node.objects.wallet.get("ann").commands.add(0);
        await node.close();
      }
      const merged = deploy({ 2: appending(2), 3: appending(3) });
      const error = await merged.crashed;
      assert.ok(error instanceof MachineMismatch);
      assert.match(error.message, /migration 2 of wallet is new.*a number above 3/);
      await assert.rejects(merged.ready(), MachineMismatch);
      await merged.close();
      assert.equal(
        await deploy({ 3: appending(3), 4: appending(2) })
          .objects.wallet.get("ann")
          .queries.cents(),
        32,
      );
    });

    test("a result or an answer that is an instance of a class keeps its fields", async (t) => {
      class Receipt {
        cents = 3;
      }
      const { start } = await clusterOf(t);
      const make = () => new Receipt();
      const node = start(
        { till: jsonObject({ initial: {}, commands: { make }, queries: { make } }) },
        { shards },
      );
      const { commands, queries } = node.objects.till.get("a");
      const once = () => commands.make(undefined, { once: "x" });
      for (const call of [() => commands.make(), once, once, () => queries.make()])
        assert.equal((await call()).cents, 3);
    });
  });
}

test("beyond their limit, the oldest dead letters go, with a fault", async (t) => {
  const { start, faults } = await clusterOf(t);
  const node = start({ wallet: walletWith(typo) });
  for (let i = 0; i < 70; i += 1)
    await node.objects.wallet.get("ann").commands.pay([[i, new Uint8Array(1_000_000)]]);
  await until(
    () => node.status().backlog?.messages.pending === 0 && node.status().backlog?.deadLetters === 67,
  );
  const { value: oldest } = await node.pending({ dead: true }).next();
  assert.equal(oldest.argument[0], 3);
  await until(() => faults.some(({ text }) => /oldest dead letters are dropped/.test(text)));
});

test("a migration fails if it returns a new state, but not if it returns a part of its own", async (t) => {
  const { start } = await clusterOf(t);
  const addWith = async (migrations: object) => {
    const node = start({ wallet: walletWith(credit, { migrations }) });
    await node.objects.wallet
      .get("ann")
      .commands.add(1)
      .finally(() => node.close());
  };
  await addWith({});
  await assert.rejects(addWith({ 2: (state: Wallet) => ({ ...state, tags: {} }) }), {
    code: "MIGRATION_FAILED",
    message: /returned a new state/,
  });
  await addWith({ 2: (state: { tags: object }) => (state.tags = {}), 3: (state: object) => state });
});

test("a new migration needs a new version, or the older program would not be locked out", async (t) => {
  const { start } = await clusterOf(t);
  const old = start({ wallet: walletWith(credit, { version: 2 }) });
  await old.objects.wallet.get("ann").commands.add(1);
  await old.close();
  await assert.rejects(
    start({ wallet: walletWith(credit, { migrations: { 2() {} } }) }).ready(),
    /raise its version/,
  );
});

test("an async command is told to use an effect", async (t) => {
  assert.throws(
    () => walletWith((async () => {}) as never),
    /commands.credit must not be an async.*into an effect$/,
  );
  const node = (await clusterOf(t)).start({ wallet: walletWith((() => Promise.resolve()) as never) });
  await assert.rejects(
    node.objects.wallet.get("ann").commands.credit(1),
    /credit has returned a promise.*into an effect$/,
  );
});

test("a context that is used after its command does nothing, and is reported", async (t) => {
  const { start, faults } = await clusterOf(t);
  let kept!: ObjectContext;
  const keep = (_state: object, _: undefined, context: ObjectContext) => {
    kept = context;
  };
  const node = start({ box: jsonObject({ initial: {}, commands: { keep }, queries: {} }) });
  await node.objects.box.get("a").commands.keep();
  kept.send("no such type", "b", "keep");
  kept.schedule("keep", 0);
  kept.cancel("keep");
  kept.effect("none");
  kept.remove();
  await until(
    () => faults.filter(({ text }) => /no effect, because the command of box "a"/.test(text)).length === 5,
  );
  assert.deepEqual([await all(node.objects.box.keys()), await all(node.pending())], [["a"], []]);
});

test("an endless alarm is set aside until it is retried, and others like it get only the short limit", async (t) => {
  const { start } = await clusterOf(t);
  let own: typeof credit = endless;
  const node = start({ wallet: walletWith((state, cents) => own(state, cents)) });
  const wallets = ["a", "b", "c"].map((key) => node.objects.wallet.get(key));
  await Promise.all(wallets.map(({ commands }) => commands.remind()));
  await until(() => node.status().alarms.some((alarm) => alarm.includes("set aside")));
  assert.equal(node.status().backlog?.alarms.failing, 3);
  own = credit;
  await until(() => node.status().backlog?.alarms.failing === 1);
  const [work] = await all(node.pending());
  assert.deepEqual([work!.isSetAside, work!.failures, await node.retry(work!)], [true, 2, true]);
  assert.deepEqual(node.status().alarms, []);
  for (const { queries } of wallets) await until(async () => (await queries.cents()) === 1);
});

for (const [timeouts, outcome, cents] of [
  [1, "keeps its place", 12],
  [2, "is refused", 2],
] as const) {
  test(`a message that hits the time limit ${timeouts} times ${outcome}`, async (t) => {
    const { start, faults } = await clusterOf(t);
    let isStalled = false;
    // The time is up at once, instead of after five seconds.
    t.mock.method(Script.prototype, "runInContext", ({ work }: { work(): void }) => {
      isStalled = false;
      work();
      if (isStalled) throw Object.assign(new Error("stalled"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
    });
    const append = (state: Wallet, digit: number) => {
      isStalled =
        digit === 1 && faults.filter(({ text }) => text.includes("stopped after")).length < timeouts;
      state.cents = 10 * state.cents + digit;
    };
    const node = start({ wallet: walletWith(append) });
    await node.objects.wallet.get("ann").commands.pay([1, 2]);
    await until(() => node.status().backlog?.messages.pending === 0);
    assert.equal(await node.objects.wallet.get("bob").queries.cents(), cents);
  });
}

test("a caller's node gives up its own run of a refused command", async (t) => {
  const { start } = await clusterOf(t, [1, 2]);
  let runs = 0;
  const wallet = walletWith(() => (++runs === 1 ? typo() : endless()));
  // The nodes share one event loop, which each of the caller's two runs blocks for a second.
  const nodes = [1, 2].map((id) => start({ wallet }, { id, electionMs: 5000 }));
  await Promise.all(nodes.map((node) => node.ready()));
  const follower = nodes.find((node) => node.status().role !== "leader")!;
  await assert.rejects(follower.objects.wallet.get("ann").commands.credit(1), /a typo/);
  assert.equal(runs, 3);
});

test("an alarm that is set aside stays listed when another alarm of its uncached object runs", async (t) => {
  const { start } = await clusterOf(t);
  const wallet = jsonObject({
    initial: { cents: 0 },
    commands: {
      endless,
      credit,
      remind: (_state, command: string, { schedule, now }) => schedule(command, now, 1),
    },
    queries: { cents: (state) => state.cents },
  });
  const node = start({ wallet }, { cacheSize: 0, requestTimeoutMs: 2000 });
  await node.ready();
  const ann = node.objects.wallet.get("ann");
  const setAside = async () => (await all(node.pending({ failing: true }))).filter((work) => work.isSetAside);
  await ann.commands.remind("endless");
  await until(() => node.status().backlog?.failing.some((work) => work.isSetAside) === true);
  await ann.commands.remind("credit");
  await until(async () => (await ann.queries.cents()) === 1);
  assert.equal((await setAside()).length, 1);
});

test("an effect is not blamed for nodes that are closed while it waits", async (t) => {
  const { start } = await clusterOf(t);
  let attempts = 0;
  const charge = () => {
    attempts += 1;
    return new Promise(() => {});
  };
  for (let starts = 1; starts <= 6; starts += 1) {
    const node = start({ wallet: walletWith(credit, { effects: { charge } }) });
    if (starts === 1) await node.objects.wallet.get("ann").commands.topUp();
    await until(() => attempts === starts);
    await node.close();
  }
});
