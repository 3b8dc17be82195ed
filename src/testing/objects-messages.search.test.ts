// `testCluster` and `simulate` with messages between objects.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { jsonObject, type ObjectContext, type Refusal } from "../objects/index.js";
import { failureOf, filmedFailureOf, pasted } from "./failures-for-tests.js";
import { type ObjectCommand, type ObjectStates, simulate, testCluster } from "./index.js";

type Wallet = { cents: number };
type Payment = { to: string; cents: number };

const wallet = jsonObject({
  initial: { cents: 0 },
  commands: {
    pay(state, { to, cents }: Payment, { send }) {
      state.cents -= cents;
      send("wallet", to, "credit", cents, { onRefused: "refund" });
    },
    credit(state, cents: number, { key }) {
      if (key === "closed") throw new RangeError("it is closed");
      state.cents += cents;
    },
    refund(state, { message }: Refusal<number>) {
      state.cents += message.argument;
    },
  },
  queries: { cents: (state) => state.cents },
});
const walletWith = (
  commands: Record<string, (state: Wallet, argument: never, context: ObjectContext) => unknown>,
) => ({ ...wallet, commands: { ...wallet.commands, ...commands } });
const broken = (): never => {
  throw new Error("oops");
};
const careless = walletWith({
  pay(state, { to, cents }: Payment, { send }) {
    state.cents -= cents;
    send("wallet", to, "credit", cents);
  },
});
/** Keeps one cent, and passes the rest on. */
const relay = walletWith({
  credit(state, cents: number, { key, send }) {
    state.cents += 1;
    if (cents > 1) send("wallet", key === "ada" ? "bob" : "ada", "credit", cents - 1);
  },
});

describe("messages in testCluster", () => {
  test("settled waits for messages and refunds through a crash, and the history names them", async () => {
    await using world = await testCluster({ objects: { wallet } });
    const { leader } = world.node(1).status();
    const { wallet: wallets } = world.node((leader % 3) + 1).objects;
    await Promise.all(["bob", "closed"].map((to) => wallets.get("ada").commands.pay({ to, cents: 5 })));
    world.crash(leader);
    await world.settled();
    const cents = ["ada", "bob"].map((key) => wallets.get(key).queries.cents(undefined, { local: true }));
    assert.deepEqual(await Promise.all(cents), [-5, 5]);
    assert.deepEqual(world.history().match(/\{ credit.*/g), [
      '{ credit: 5 } of wallet "bob" (a message from wallet "ada")',
      '{ credit: 5 } of wallet "closed" (a message from wallet "ada") -> the error RangeError: it is closed',
    ]);
    assert.match(world.history(), /\{ refund: .* of wallet "ada" \(a message from wallet "closed"\)$/m);
  });

  test("settled waits for a long chain of messages, but not for an endless one", async () => {
    await using world = await testCluster({ objects: { wallet: relay } });
    const ada = world.node(1).objects.wallet.get("ada");
    await ada.commands.credit(800);
    await world.settled();
    assert.equal(await ada.queries.cents(), 400);
    await ada.commands.credit(Number.MAX_SAFE_INTEGER);
    await world.settled();
    assert.equal(world.node(1).status().backlog?.messages.pending, 1);
  });

  test("settled leaves a blocked inbox alone, until another program may unblock it", async () => {
    await using world = await testCluster({ objects: { wallet: walletWith({ refund: broken }) } });
    await world.node(1).objects.wallet.get("ada").commands.pay({ to: "closed", cents: 5 });
    const before = world.now();
    await world.settled();
    assert.ok(world.now() - before < 1000);
    await world.sleep(3500);
    const failing: unknown[] = [];
    for await (const { name, error } of world.node(2).pending({ failing: true })) failing.push([name, error]);
    assert.deepEqual(failing, [["refund", "oops"]]);
    for (const id of [1, 2, 3]) await world.upgrade(id, { wallet });
    await world.settled();
    assert.equal(await world.node(1).objects.wallet.get("ada").queries.cents(), 0);
  });
});

describe("messages in simulate", () => {
  const KEYS = ["ada", "bob", "closed"];
  const commands = (random: () => number): ObjectCommand<{ wallet: typeof wallet }> => ({
    type: "wallet",
    key: KEYS[Math.floor(random() * 2)]!,
    call: { pay: { to: KEYS[Math.floor(random() * 3)]!, cents: 1 + Math.floor(random() * 9) } },
  });
  const sum = (wallets: Iterable<Wallet>) => [...wallets].reduce((total, { cents }) => total + cents, 0);
  const small = { commands, seeds: 2, commandsPerSeed: 12 };

  test("correct wallets keep their sum, which is checked during the run too", async (t) => {
    const overall = t.mock.fn(
      (states: ObjectStates<{ wallet: typeof wallet }>) => sum(states.wallet.values()) === 0,
    );
    await simulate({ ...small, commandsPerSeed: 100, objects: { wallet }, overall });
    const { calls } = overall.mock;
    assert.ok(calls.length > 6, `${calls.length}`);
    assert.deepEqual([...calls.at(-1)!.arguments[0].wallet.keys()], ["ada", "bob"]);
  });

  test("only overall finds lost money, names the dropped message, and can be pasted", async () => {
    const options = { ...small, objects: { wallet: careless } };
    await simulate(options);
    const { text, film } = await filmedFailureOf(
      simulate({ ...options, overall: ({ wallet }) => sum(wallet.values()) === 0 }),
    );
    assert.match(
      text,
      /^overall does not hold after .*: it got \{ wallet: new Map\(\[\["\w+", \{ cents: -\d/,
    );
    assert.match(
      text,
      /so became dead letters. The latest:\n {2}\{ credit: \d \} of wallet "closed" .* it is closed\n/,
    );
    assert.match(String(film), /\{ pay: \{ to: .*the error RangeError: it is closed/s);
    const { call, run } = pasted(text, { wallet: careless, sum });
    assert.equal(call.match(/propose/g)?.length, 1, call);
    assert.equal((await failureOf(run())).split("\n")[0], text.split("\n")[0]);
  });

  test("an upgrade has its own overall, or else that of the first release", async () => {
    const withFee = jsonObject({
      ...wallet,
      initial: { cents: 0, fees: 0 },
      migrations: {
        2(state) {
          state.cents -= 1;
          state.fees = 1;
        },
      },
    });
    const options = { ...small, seeds: 1, objects: { wallet } };
    await simulate({
      ...options,
      overall: ({ wallet }) => sum(wallet.values()) === 0,
      upgrade: {
        objects: { wallet: withFee },
        overall: ({ wallet }) =>
          [...wallet.values()].reduce((all, one) => all + one.cents + one.fees, 0) === 0,
      },
    });
    const text = await failureOf(
      simulate({
        ...options,
        overall: ({ wallet }) => sum(wallet.values()) === 0,
        upgrade: { objects: { wallet: withFee } },
      }),
    );
    assert.match(text, /^overall does not hold after the upgrade/);
  });

  const having = (changes: Parameters<typeof walletWith>[0]) => ({
    objects: { wallet: walletWith(changes) },
  });
  const MISTAKES: readonly (readonly [string, object, RegExp])[] = [
    [
      "a message that breaks the invariant",
      { invariant: { wallet: (state: Wallet) => state.cents <= 0 } },
      /^the invariant does not hold after \{ credit: \d \} of wallet "\w+" \(a message from wallet "\w+"\)/,
    ],
    [
      "a message that is stuck",
      having({ refund: broken }),
      /^\{ refund: .* \(a message from wallet "closed"\) is stuck after \d+ attempts.* The last error: Error: oops/,
    ],
    [
      "a message that is always refused",
      { ...having({ credit: broken }), commandsPerSeed: 100 },
      /^the command "wallet.credit" was refused every time .*oops/,
    ],
    [
      "messages that never let overall be checked",
      {
        objects: { wallet: relay },
        overall: () => true,
        replicas: 1,
        steps: [{ propose: { type: "wallet", key: "ada", call: { credit: 1e9 } }, on: 1 }],
      },
      /^overall cannot be checked at the end of the run/,
    ],
    ["an overall by type", { overall: { wallet: () => true } }, /^overall must be a function/],
    ["an overall without a result", { overall: () => {} }, /^overall must return true or false/],
  ];
  for (const [name, options, message] of MISTAKES)
    test(`it names ${name}`, async () =>
      assert.match(await failureOf(simulate({ ...small, objects: { wallet }, ...options })), message));
});
