// Nodes with real files and sockets whose programs differ, or are not deterministic.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { Script } from "node:vm";
import { until } from "../../test/support/until.js";
import { CommandRefused, jsonObject, type ObjectTypes } from "./index.js";
import { cart, clusterOf } from "./objects-for-tests.js";

const IDS = [1, 2, 3];

async function threeOf<Types extends ObjectTypes>(
  t: TestContext,
  objects: Types,
  shards = 1,
  electionMs?: number,
) {
  const cluster = await clusterOf(t, IDS);
  const nodes = IDS.map((id) => cluster.start(objects, { id, shards, electionMs }));
  await Promise.all(nodes.map((node) => node.ready()));
  const deploy = async (id: number, next: ObjectTypes): Promise<void> => {
    await nodes[id - 1]!.close();
    nodes[id - 1] = cluster.start(next as Types, { id, shards, electionMs });
    await nodes[id - 1]!.ready();
  };
  return { ...cluster, nodes, deploy };
}

const walletWith = (fee: number) =>
  jsonObject({
    initial: { cents: 0, receipts: [] as string[] },
    commands: {
      add(state, cents: number) {
        state.receipts.push(`${randomUUID()} ${Date.now()}`);
        state.cents += cents - fee;
        return cents - fee;
      },
    },
    queries: { all: (state) => state, fee: () => fee },
  });

for (const shards of [1, 2]) {
  describe(`with ${shards} shards`, () => {
    test("an edited command that is not deterministic is deployed and rolled back, and the copies stay equal", async (t) => {
      const { nodes, deploy, faults } = await threeOf(t, { wallet: walletWith(0) }, shards);
      let sum = 0;
      for (const fee of [5, 0]) {
        for (const id of IDS) {
          await deploy(id, { wallet: walletWith(fee) });
          for (const node of nodes) sum += await node.objects.wallet.get("ada").commands.add(100);
          assert.equal(await nodes[id - 1]!.objects.wallet.get("ada").queries.fee(), fee);
        }
      }
      const states = await Promise.all(nodes.map((node) => node.objects.wallet.get("ada").queries.all()));
      assert.ok(sum < 1800);
      assert.deepEqual([states[0]!.cents, states[0]!.receipts.length], [sum, 18]);
      assert.deepEqual(states, [states[0], states[0], states[0]]);
      assert.deepEqual(
        faults.filter(({ text }) => /differ/.test(text)),
        [],
      );
    });

    test("an object of a type that only some nodes have is shown as its initial", async (t) => {
      const { nodes, deploy } = await threeOf(t, { cart }, shards);
      await deploy(1, { cart, basket: cart });
      const { basket } = nodes[0]!.objects as Record<string, (typeof nodes)[0]["objects"]["cart"]>;
      assert.deepEqual((await basket!.get("ada").inspect()).state, cart.initial);
    });

    test("a node that is rolled back past a migration in force is not ready", async (t) => {
      const { nodes, deploy, start } = await threeOf(t, { cart }, shards);
      const newer = { cart: jsonObject({ ...cart, migrations: { 2() {} } }) };
      for (const id of [2, 3]) await deploy(id, newer);
      await nodes[0]!.close();
      await nodes[1]!.objects.cart.get("ada").commands.add("tea");
      const older = start({ cart }, { shards });
      nodes[0] = older;
      await until(() => older.status().alarms.some((alarm) => alarm.includes("newer program")));
      await assert.rejects(older.ready({ signal: AbortSignal.timeout(1500) }), /lacks a migration/);
      await deploy(1, newer);
    });

    test("a release that has added a command is rolled back", async (t) => {
      const { drop: _, ...commands } = cart.commands;
      const { nodes, deploy } = await threeOf(t, { cart }, shards);
      const ada = () => nodes[0]!.objects.cart.get("ada");
      await ada().commands.drop();
      for (const id of [2, 3]) await deploy(id, { cart: { ...cart, commands } });
      await ada()
        .commands.drop()
        .catch((error) =>
          assert.match(`${error.code} ${error.message}`, /^UNAVAILABLE .*no command drop of cart/),
        );
      await deploy(1, { cart: { ...cart, commands } });
      assert.equal(await ada().commands.add("tea"), 1);
    });
  });
}

describe("with one shard, on every node", () => {
  class Shortfall extends Error {
    readonly missing: { cents: number };
    constructor(cents: number, when = "") {
      super(`${cents} cents are missing${when}`);
      this.missing = { cents };
    }
  }
  class Receipt {
    readonly #cents: number;
    constructor(cents: number) {
      this.#cents = cents;
    }
    get text() {
      return `${this.#cents} cents`;
    }
  }
  const wallet = jsonObject({
    initial: { cents: 0 },
    commands: {
      add: (state, cents: number) => (state.cents += cents),
      take(state, cents: number, { random }) {
        throw new Shortfall(cents - state.cents, ` in draw ${random()}`);
      },
      takeNow(state, cents: number) {
        throw new Shortfall(cents - state.cents, ` for ${randomUUID()}`);
      },
      link(state) {
        state.cents = Math.random();
        return new URL(`http://localhost/${state.cents}`);
      },
      receipt: (state) => ({ receipt: new Receipt(state.cents) }),
    },
    queries: { cents: (state) => state.cents },
  });

  test("errors and results keep their classes, in the middle of a batch too", async (t) => {
    const { nodes } = await threeOf(t, { wallet });
    for (const [i, node] of nodes.entries()) {
      const { add, take, takeNow, receipt } = node.objects.wallet.get(`${i}`).commands;
      const [, refused, other, result] = await Promise.all([
        add(30),
        take(100).catch((error) => error),
        takeNow(100).catch((error) => error),
        receipt(),
        add(1),
      ]);
      for (const error of [refused, other]) {
        assert.ok(error instanceof CommandRefused && error.cause instanceof Shortfall);
        assert.deepEqual([error.cause.missing, error.cause.message], [{ cents: 70 }, error.message]);
      }
      assert.equal(result.receipt.text, "30 cents");
    }
  });

  test("a result is never that of a run that does not count", async (t) => {
    const { nodes } = await threeOf(t, { wallet });
    for (const node of nodes) {
      const { commands, queries } = node.objects.wallet.get("ada");
      assert.equal(String(await commands.link()), `http://localhost/${await queries.cents()}`);
    }
  });

  test("calls run in their order, through a change of leader, and local reads show them", async (t) => {
    // The nodes share one event loop, which 2,000 calls block for half a second on a busy machine. With the usual
    // election timeout, the successor would give up meanwhile.
    const { nodes } = await threeOf(t, { wallet }, 1, 5000);
    const timeLimits = t.mock.method(Script.prototype, "runInContext").mock;
    const counts = Array.from({ length: 2000 }, (_, i) => i + 1);
    for (const [i, node] of nodes.entries()) {
      const { commands, queries } = node.objects.wallet.get(`${i}`);
      const leader = await until(() => nodes.find((one) => one.status().role === "leader"));
      const results = Promise.all(counts.map(() => commands.add(1)));
      await leader.transferLeadership();
      assert.deepEqual(await results, counts);
      assert.equal(await commands.add(1), await queries.cents(undefined, { local: true }));
    }
    // With a time limit for each call that is sent again, a busy machine would take longer than the calls wait.
    assert.ok(timeLimits.callCount() < counts.length / 2, `${timeLimits.callCount()} time limits`);
  });

  test("a small change to an object of 100 KB adds less than 1 KB to the log", async (t) => {
    const board = jsonObject({
      initial: { votes: 0, cards: Array.from({ length: 2000 }, () => ({ title: randomUUID(), votes: 0 })) },
      commands: { vote: (state, card: number) => (state.votes += ++state.cards[card]!.votes) },
      queries: {},
    });
    const { nodes, folder } = await threeOf(t, { board });
    const { vote } = nodes[0]!.objects.board.get("a").commands;
    // The files of a log are filled with zeros in advance.
    const logged = () =>
      readdirSync(join(folder, "1"))
        .filter((name) => name.startsWith("log-"))
        .reduce(
          (sum, name) => sum + readFileSync(join(folder, "1", name)).filter((byte) => byte !== 0).length,
          0,
        );
    await vote(0);
    const before = logged();
    for (let card = 0; card < 2000; card += 20) await vote(card);
    const bytes = (logged() - before) / 100;
    assert.ok(before > 100_000 && bytes > 50 && bytes < 1000, `${before} and then ${bytes} bytes`);
  });

  test("a call that was made before close is finished", async (t) => {
    const { nodes } = await threeOf(t, { wallet });
    const [result] = await Promise.all([
      nodes[0]!.objects.wallet.get("ada").commands.add(1),
      nodes[0]!.close(),
    ]);
    assert.equal(result, 1);
  });
});
