// `testCluster` and `simulate` with objects.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type EffectContext, jsonObject, type ObjectContext } from "../objects/index.js";
import { failureOf, pasted } from "./failures-for-tests.js";
import { type ObjectCommand, simulate, testCluster } from "./index.js";

const DAY = 86_400_000;
type Cart = { items: string[] };

const cart = jsonObject({
  initial: { items: [] as string[] },
  commands: {
    add: (state, item: string, { now, schedule }) => {
      schedule("expire", now + DAY);
      return state.items.push(item);
    },
    expire: (_state, _: undefined, { remove }) => remove(),
  },
  queries: { items: (state) => state.items },
});
const unmigrated = { ...cart, initial: { items: [] as string[], total: 0 } };
const migrated = {
  ...unmigrated,
  queries: { total: (state: { total: number }) => state.total },
  migrations: { 2: (state: Cart) => void Object.assign(state, { total: state.items.length }) },
};
const broken = (): never => {
  throw new Error("oops");
};
const badlyMigrated = { ...migrated, migrations: { 2: broken } };
const cartWith = (
  commands: Record<string, (state: Cart, item: string, context: ObjectContext) => unknown>,
) => ({ ...cart, commands: { ...cart.commands, ...commands } });
const mailing = (mail: (argument: unknown, context: EffectContext) => unknown) => ({
  ...cartWith({ add: (_state, _item, { effect }) => effect("mail") }),
  effects: { mail },
});

describe("testCluster with objects", () => {
  test("commands, watches, keys and alarms work through a cut, a crash and a jump", async () => {
    await using world = await testCluster({ objects: { cart } });
    const ada = (id: number) => world.node(id).objects.cart.get("ada");
    assert.equal((await ada(1).commands.add("tea", { once: "a" })) satisfies number, 1);
    world.cut([1], [2, 3]);
    assert.equal(await ada(2).commands.add("tea", { once: "a" }), 1);
    const lost = ada(1).commands.add("milk");
    world.crash(1);
    await assert.rejects(lost, { name: "OutcomeUnknown" });
    world.heal();
    const watch = ada(2).watch("items");
    assert.deepEqual((await watch.next()).value, ["tea"]);
    world.jump(DAY - 60_000);
    const node = await world.restart(1);
    await world.settled();
    assert.equal((await node.objects.cart.keys().next()).value, "ada");
    world.jump(60_000);
    await world.settled();
    assert.match(world.history(), /"expire" of cart "ada" \(an alarm\)/);
    assert.deepEqual((await watch.next()).value, []);
    assert.throws(() => world.jump(-1), /a jump in milliseconds must be/);
  });

  test("settled waits for an upgrade, and rejects if a migration fails or is missing", async () => {
    const totalAfter = async (next: typeof migrated) => {
      await using old = await testCluster({ objects: { cart } });
      await old.node(1).objects.cart.get("ada").commands.add("tea");
      for (const id of [1, 2]) await old.upgrade(id, { cart: next });
      await old.settled();
      const world = await old.upgrade(3, { cart: next });
      await world.settled();
      return await world.node(3).objects.cart.get("ada").queries.total();
    };
    assert.equal(await totalAfter(migrated), 1);
    await assert.rejects(totalAfter(badlyMigrated), /migration 2 of cart "ada" has failed.*install another/s);
    await assert.rejects(totalAfter(unmigrated as never), /now has total/);
  });

  test("time stands still for an effect, until it calls a node", async () => {
    const waits: number[] = [];
    const mail = async (): Promise<void> => {
      const before = world.now();
      await setTimeout(20);
      waits.push(world.now() - before);
      await world.node(2).objects.cart.get("bob").commands.add("tea");
    };
    await using world = await testCluster({ objects: { cart, order: mailing(mail) } });
    await world.node(1).objects.order.get("ada").commands.add("tea");
    await world.settled();
    assert.deepEqual(waits, [0]);
    assert.deepEqual(await world.node(1).objects.cart.get("bob").queries.items(), ["tea"]);
  });

  test("an effect calls objects through its context, and time passes for that", async () => {
    const answers: unknown[] = [];
    const mail = async (_: unknown, { objects, id }: EffectContext) => {
      const bob = objects.cart!.get("bob");
      await bob.commands.add!("tea", { once: id });
      answers.push(await bob.queries.items!());
    };
    await using world = await testCluster({ objects: { cart, order: mailing(mail) } });
    await world.node(1).objects.order.get("ada").commands.add("tea");
    await world.settled();
    assert.deepEqual(answers, [["tea"]]);
    assert.match(world.history(), /an effect has run: "mail" of order "ada"$/m);
  });

  test("commands have the virtual time of day, and random numbers that follow from the seed", async () => {
    const drawn = async (seed: number) => {
      const dice = cartWith({
        add(state, _, { schedule }) {
          schedule("expire", Date.now() + DAY);
          state.items.push(`${Math.random()}`, crypto.randomUUID());
          return new Date();
        },
      });
      await using world = await testCluster({ objects: { dice }, seed });
      const ada = world.node(1).objects.dice.get("ada");
      world.jump(DAY);
      assert.ok(Math.abs(Number(await ada.commands.add("tea")) - world.now()) < 1000);
      await world.settled();
      const items = await ada.queries.items();
      world.jump(DAY);
      await world.settled();
      assert.deepEqual(await ada.queries.items(), []);
      return { items, history: world.history() };
    };
    const first = await drawn(1);
    assert.match(first.items[1]!, /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
    assert.deepEqual(await drawn(1), first);
    assert.notDeepEqual((await drawn(2)).items, first.items);
  });

  test("a command that runs again on its caller's node has the virtual time there too", async () => {
    class Late extends Error {}
    const times: number[] = [];
    const late = cartWith({
      add() {
        times.push(Date.now());
        throw new Late("too late");
      },
    });
    await using world = await testCluster({ objects: { late } });
    const follower = world.node((world.node(1).status().leader % 3) + 1);
    await assert.rejects(
      follower.objects.late.get("a").commands.add("tea"),
      (error: Error) => error.cause instanceof Late,
    );
    assert.deepEqual(
      times.map((time) => Math.abs(time - world.now()) < 1000),
      [true, true],
    );
    assert.deepEqual(world.history().match(/\{ add.*/g), [
      '{ add: "tea" } of late "a" -> the error Error: too late',
    ]);
  });

  test("the history leaves out a run that does not count", async (t) => {
    const add = t.mock.fn((state: Cart, item: string) => state.items.push(item));
    await using world = await testCluster({ objects: { cart: cartWith({ add }) } });
    const ada = (id: number) => world.node(id).objects.cart.get("ada");
    await ada(1).commands.add("tea");
    const { leader } = world.node(1).status();
    const others = [1, 2, 3].filter((id) => id !== leader);
    world.cut([leader], others);
    await assert.rejects(ada(leader).commands.add("milk"), { name: "OutcomeUnknown" });
    await ada(others[0]!).commands.add("jam");
    world.crash(leader);
    await world.settled();
    assert.equal(add.mock.callCount(), 3);
    assert.deepEqual(world.history().match(/\{ add.*/g), [
      '{ add: "tea" } of cart "ada" -> 1',
      '{ add: "jam" } of cart "ada" -> 2',
    ]);
  });

  test("an operator can inspect an object, cancel its alarm, and delete its type", async () => {
    await using old = await testCluster({ objects: { cart, other: cart } });
    const ada = old.node(1).objects.cart.get("ada");
    await ada.commands.add("tea");
    const { value: alarm } = await old.node(2).pending().next();
    assert.deepEqual(await ada.inspect(), {
      exists: true,
      state: { items: ["tea"] },
      alarms: [alarm],
      messages: 0,
    });
    assert.equal(await old.node(3).cancel(alarm), true);
    assert.deepEqual((await ada.inspect()).alarms, []);
    for (const id of [1, 2, 3]) await old.upgrade(id, { other: cart });
    await old.settled();
    await old.node(2).deleteType("cart");
    assert.match(old.history(), /cancel the alarm expire of cart "ada" -> true.*delete objects of cart/s);
    await old.upgrade(1, { cart });
    assert.equal((await old.node(1).objects.cart.get("ada").inspect()).exists, false);
  });

  test("a call that is lost on its way to the leader is sent again, and not overtaken", async () => {
    await using world = await testCluster({ objects: { cart } });
    const follower = (world.node(1).status().leader % 3) + 1;
    const { add } = world.node(follower).objects.cart.get("ada").commands;
    await add("tea");
    world.cut(
      [follower],
      [1, 2, 3].filter((id) => id !== follower),
    );
    const lost = add("jam");
    await world.sleep(100);
    world.heal();
    assert.deepEqual(await Promise.all([lost, add("milk")]), [2, 3]);
  });

  test("a cluster settles although an alarm ticks all the time", async () => {
    const game = cartWith({ expire: (_state, _, { now, schedule }) => schedule("expire", now + 10) });
    await using world = await testCluster({ objects: { game } });
    await world.node(1).objects.game.get("a").commands.expire();
    await world.settled();
  });
});

describe("simulate with objects", () => {
  const commands = (random: () => number): ObjectCommand<{ cart: typeof cart }> => ({
    type: "cart",
    key: random() < 0.5 ? "ada" : "bob",
    call: { add: "tea" },
  });
  const small = { objects: { cart }, commands, seeds: 2, commandsPerSeed: 6 };

  test("a correct upgrade passes, with each release's invariant", async (t) => {
    const holds = t.mock.fn((state: { total: number }) => state.total >= 0);
    await simulate({
      ...small,
      commandsPerSeed: 50,
      invariant: { cart: (state) => !("total" in state) },
      upgrade: { objects: { cart: migrated }, invariant: { cart: holds } },
    });
    assert.ok(holds.mock.callCount() > 10);
  });

  test("commands may use the clock and random numbers, and be edited or removed without a version", async (t) => {
    const add = (state: Cart) => state.items.push(`${Date.now()} ${Math.random()} ${crypto.randomUUID()}`);
    const edited = t.mock.fn((state: Cart) => state.items.unshift("edited"));
    const options = { ...small, commandsPerSeed: 20, objects: { cart: cartWith({ add }) } };
    const holds = t.mock.fn(() => true);
    await simulate({
      ...options,
      upgrade: { objects: { cart: cartWith({ add: edited }) }, invariant: { cart: holds } },
    });
    assert.ok(edited.mock.callCount() > 10 && holds.mock.callCount() > 10);
    await simulate({
      ...options,
      upgrade: { objects: { other: cart }, commands: () => ({ type: "other", key: "a", call: "expire" }) },
    });
  });

  test("effects are never called", async (t) => {
    const mail = t.mock.fn();
    await simulate({ ...small, objects: { cart: mailing(mail) } });
    assert.equal(mail.mock.callCount(), 0);
  });

  test("alarms fire between commands, and the shrunk run can be pasted", async () => {
    const marking = cartWith({ expire: (state) => state.items.push("expired") });
    const text = await failureOf(
      simulate({
        objects: { cart: marking },
        commands,
        invariant: { cart: (state) => !state.items.join().includes("expired,tea") },
      }),
    );
    assert.match(text, /^the invariant does not hold after \{ add: "tea" \} of cart "\w+": it got/);
    const { call, run } = pasted(text, { cart: marking });
    assert.match(call, /jump: \d+/);
    assert.ok(call.split("\n").length < 15, call);
    const again = await failureOf(run());
    assert.equal(again.split("\n")[0], text.split("\n")[0]);
  });

  const having = (changes: Parameters<typeof cartWith>[0]) => ({ objects: { cart: cartWith(changes) } });
  const upgradingTo = (next: object) => ({ upgrade: { objects: { cart: next } } });
  const MISTAKES: readonly (readonly [string, object, RegExp])[] = [
    [
      "an alarm that breaks the invariant",
      {
        ...having({ expire: (state) => state.items.push("") }),
        invariant: { cart: (state: Cart) => !state.items.includes("") },
      },
      /^the invariant does not hold after "expire" of cart "\w+" \(an alarm\)/,
    ],
    [
      "an alarm that always throws",
      having({ expire: broken }),
      /^"expire" of cart "\w+" \(an alarm\) threw every time .*oops/,
    ],
    [
      "a command that is always refused",
      { ...having({ add: broken }), commandsPerSeed: 100 },
      /^the command "cart.add" was refused every time .*oops/,
    ],
    ["a missing migration", upgradingTo(unmigrated), /^the initial of cart now has total.*add a migration/],
    ["a migration that throws", upgradingTo(badlyMigrated), /^migration 2 of cart "\w+" has failed \(oops\)/],
    [
      "an alarm whose command was removed",
      upgradingTo({ ...cart, commands: { add: () => 0 } }),
      /^"expire" of cart "\w+" \(an alarm\) threw every time .*has no command expire/,
    ],
    [
      "an edited command that breaks the first release's invariant",
      {
        invariant: { cart: (state: Cart) => !state.items.includes("") },
        ...upgradingTo(cartWith({ add: (state) => state.items.push("") })),
      },
      /^the invariant does not hold after \{ add: "tea" \}/,
    ],
    [
      "a command without a type",
      { commands: () => ({ add: "tea" }) },
      /^a command must be \{ type, key, call \}/,
    ],
    [
      "an invariant without a type",
      { invariant: () => true },
      /^invariant must have functions by type \(cart\)/,
    ],
  ];
  for (const [name, options, message] of MISTAKES)
    test(`it names ${name}`, async () =>
      assert.match(await failureOf(simulate({ ...small, ...options })), message));

  test("commands compile without annotations", () => {
    const shirt = jsonObject({
      initial: {},
      commands: { order: (_state, _: { sizes: ("S" | "L")[] }) => {} },
      queries: {},
    });
    void (() => [
      simulate({
        objects: { shirt },
        commands: () => ({ type: "shirt", key: "a", call: { order: { sizes: ["S"] } } }),
        upgrade: {
          objects: { shirt, cart },
          commands: (random) => ({ type: "shirt", key: `${random()}`, call: { order: { sizes: ["L"] } } }),
        },
      }),
      simulate({ objects: { cart }, commands: () => ({ type: "cart", key: "a", call: "expire" }) }),
    ]);
  });
});
