// Tests of the wallets, in virtual time. Run them with node --test.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate, testCluster } from "synod/testing";
import { available, type Wallet, wallet } from "./wallet.ts";

test("a payment survives a leader crash, and a payment to an unknown wallet is refunded", async () => {
  await using world = await testCluster({ objects: { wallet } });
  const leader = world.node(1).status().leader;
  const wallets = world.node((leader % 3) + 1).objects.wallet;
  await wallets.get("ann").commands.deposit(100);
  await wallets.get("bob").commands.deposit(1);
  await wallets.get("ann").commands.pay({ to: "bob", cents: 30 });
  await wallets.get("ann").commands.pay({ to: "nobody", cents: 50 });
  world.crash(leader);
  await world.settled();
  assert.equal((await wallets.get("ann").queries.balance()).cents, 70);
  assert.equal((await wallets.get("bob").queries.balance()).cents, 31);
});

test("held money cannot be spent until its hold expires", async () => {
  await using world = await testCluster({ objects: { wallet } });
  const { commands, queries } = world.node(1).objects.wallet.get("ann");
  await commands.deposit(100);
  await commands.hold({ id: "hotel", cents: 70, ms: 86_400_000 });
  await commands.hold({ id: "taxi", cents: 20, ms: 3_600_000 });
  await assert.rejects(commands.pay({ to: "bob", cents: 11 }), /too little money/);
  world.jump(2 * 3_600_000);
  await world.settled();
  assert.deepEqual(await queries.balance(), { cents: 100, available: 30 });
  await assert.rejects(commands.capture({ id: "taxi", to: "bob" }), /no such hold/);
});

test("no money is made or lost", () =>
  simulate({
    objects: { wallet },
    commands: (random) => {
      const pick = <T extends unknown[]>(...choices: T): T[number] =>
        choices[Math.floor(random() * choices.length)];
      const to = pick("ann", "bob", "eve", "nobody");
      const cents = pick(1, 20, 300);
      const id = pick("hotel", "taxi");
      const call = pick(
        { deposit: cents },
        { pay: { to, cents } },
        { hold: { id, cents, ms: pick(100, 60_000) } },
        { capture: { id, to } },
      );
      return { type: "wallet", key: pick("ann", "bob", "eve"), call };
    },
    invariant: { wallet: (state) => available(state) >= 0 },
    overall: ({ wallet }) => total(wallet, "cents") === total(wallet, "deposited"),
    seeds: 10,
  }));

function total(wallets: ReadonlyMap<string, Wallet>, field: "cents" | "deposited"): number {
  return [...wallets.values()].reduce((sum, state) => sum + state[field], 0);
}
