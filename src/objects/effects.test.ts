// Effects that are tried again, in virtual time: after a refused call (O11), and after their leader has died (O12).
import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { describe, type TestContext, test } from "node:test";
import { driver } from "../sqlite/machines-for-tests.js";
import { testCluster } from "../testing/index.js";
import { type EffectContext, jsonObject } from "./index.js";
import { all } from "./objects-for-tests.js";

const MINUTE_MS = 60_000;

type Effect = (context: EffectContext) => Promise<unknown>;

/** One node. Its wallets refuse `credit` until they are opened. */
async function worldWith(t: TestContext, effect: Effect) {
  const wallet = jsonObject({
    initial: { cents: 0, isOpen: false },
    commands: {
      open(state) {
        state.isOpen = true;
      },
      credit(state) {
        assert.ok(state.isOpen, "closed");
        state.cents += 1;
      },
      refund(state) {
        state.cents += 100;
      },
      pay: (_state, _: undefined, context) => context.effect("pay"),
    },
    queries: { cents: (state) => state.cents },
    effects: { pay: (_: undefined, context: EffectContext) => effect(context) },
  });
  const world = await testCluster({ objects: { wallet }, replicas: 1, driver });
  t.after(() => world.close());
  const crash = async (): Promise<void> => {
    world.crash(1);
    await world.restart(1);
    await world.sleep(3000);
  };
  return { world, crash, walletOf: (key = "ann") => world.node(1).objects.wallet.get(key) };
}

const credit: Effect = ({ objects, key, id }) =>
  objects.wallet.get(key).commands.credit(undefined, { once: id });
const refund: Effect = ({ objects, key }) =>
  objects.wallet.get(key).commands.refund(undefined, { once: "back" });
/** The query lets virtual time go on. */
const hang: Effect = ({ objects, key }) =>
  objects.wallet
    .get(key)
    .queries.cents()
    .then(() => new Promise(() => {}));

describe("a refusal", () => {
  const pool = new AsyncResource("pool");
  const reactions: [string, (context: EffectContext, refusal: Error) => Promise<unknown>, number][] = [
    ["is forgotten if it is rethrown", (_, refusal) => Promise.reject(refusal), 1],
    ["is forgotten if it is the error's cause", (_, cause) => Promise.reject(new Error("no", { cause })), 1],
    ["is forgotten if only the same call follows", credit, 1],
    ["stays if the attempt fails for another reason", () => Promise.reject(new Error("no mail")), 0],
    [
      "stays if a command follows",
      (context, refusal) => refund(context).then(() => Promise.reject(refusal)),
      100,
    ],
    [
      "stays if a command follows from a pool, which has lost the async context",
      (context, refusal) => pool.runInAsyncScope(() => refund(context)).then(() => Promise.reject(refusal)),
      100,
    ],
  ];
  for (const [name, react, cents] of reactions) {
    test(name, async (t) => {
      const { world, walletOf } = await worldWith(t, (context) =>
        credit(context).catch((refusal) => react(context, refusal)),
      );
      await walletOf().commands.pay();
      await world.sleep(500);
      await walletOf().commands.open();
      await world.sleep(10_000);
      assert.equal(await walletOf().queries.cents(), cents);
    });
  }

  test("that is forgotten stops the commands of an overdue attempt that has received it", async (t) => {
    let resume!: () => void;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    let effect: Effect = (context) => credit(context).catch(() => resumed.then(() => refund(context)));
    const { world, walletOf } = await worldWith(t, (context) => effect(context));
    await walletOf().commands.pay();
    await world.sleep(500);
    await walletOf().commands.open();
    effect = credit;
    await world.sleep(MINUTE_MS + 10_000);
    resume();
    await world.sleep(1000);
    assert.equal(await walletOf().queries.cents(), 1);
  });
});

test("objects refusal not final: it stays if an attempt of a dead leader has acted on it", async (t) => {
  let effect: Effect = (context) => credit(context).catch(() => refund(context).then(() => hang(context)));
  const { world, crash, walletOf } = await worldWith(t, (context) => effect(context));
  await walletOf().commands.pay();
  await world.sleep(500);
  await walletOf().commands.open();
  effect = credit;
  await crash();
  await world.sleep(10_000);
  assert.equal(await walletOf().queries.cents(), 100);
});

test("objects pause cut short: a suspect effect waits from a minute to a day, with an alarm", async (t) => {
  let attempts = 0;
  const { world, crash, walletOf } = await worldWith(t, (context) =>
    (++attempts < 12 ? hang : refund)(context),
  );
  await walletOf().commands.pay();
  await world.sleep(500);
  while (attempts < 4) await crash();
  for (const minutes of [1, 4, 16, 64, 256, 1024, 1152, 1152]) {
    const before: number = attempts;
    await crash();
    await crash();
    assert.match(world.node(1).status().alarms.join(), /effects are paused/);
    world.jump(minutes * MINUTE_MS - 10_000);
    await world.sleep(2000);
    assert.equal(attempts, before);
    world.jump((minutes * MINUTE_MS) / 4 + 10_000);
    await world.sleep(2000);
    assert.equal(attempts, before + 1);
  }
  assert.deepEqual([await all(world.node(1).pending()), world.node(1).status().alarms], [[], []]);
});

test("effects that were under way in two crashes do not wait for each other", async (t) => {
  let attempts = 0;
  const { world, crash, walletOf } = await worldWith(t, (context) => {
    attempts += 1;
    return hang(context);
  });
  for (const key of ["ann", "bob", "cy"]) await walletOf(key).commands.pay();
  await world.sleep(500);
  await crash();
  await crash();
  assert.equal(attempts, 9);
});
