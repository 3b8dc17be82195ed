// The cluster for tests: what it does to replicas, that time passes by itself, and what mistakes are answered with.
import assert from "node:assert/strict";
import { test } from "node:test";
import { sum, sumOf, withClock } from "./machines-for-tests.js";
import { testCluster } from "./test-cluster.js";

test("commands are executed through cuts, crashes and restarts, and all replicas end up the same", async () => {
  const world = await testCluster({ replicas: 3, machine: sum, seed: 7 });
  world.cut([1], [2, 3]);
  assert.equal(await world.replica(2).propose({ add: 1 }), 1);
  world.crash(2);
  world.heal();
  await world.restart(2);
  assert.equal(await world.replica(1).propose({ add: 2 }), 3);
  await world.settled();
  for (const id of [1, 2, 3]) assert.equal(await world.replica(id).read("total", { local: true }), 3);
  assert.match(world.history(), /cut \[1\] \[2, 3\]\n.*\{ add: 1 \} -> 1\n.*crash replica 2\n.*heal/);
  await world.close();
});

test("the same seed gives the same run, another seed another one", async () => {
  const historyOf = async (seed: number) => {
    const world = await testCluster({ machine: sum, seed });
    for (let add = 1; add < 5; add += 1) await world.replica(1 + (add % 3)).propose({ add });
    world.crash(1);
    await world.replica(2).propose({ add: 5 });
    await world.close();
    return world.history();
  };
  const first = await historyOf(3);
  assert.equal(await historyOf(3), first);
  assert.notEqual(await historyOf(4), first);
});

test("a crash loses what was not synced, and a restart of a running replica closes it first", async () => {
  const world = await testCluster({ replicas: 1, machine: sum });
  await world.replica(1).propose({ add: 1 });
  const unsynced = world.replica(1).propose({ add: 2 });
  world.crash(1);
  await assert.rejects(unsynced, { code: "OUTCOME_UNKNOWN" });
  const replica = await world.restart(1);
  await replica.ready();
  assert.equal(await replica.read("total"), 1);
  await replica.propose({ add: 3 });
  assert.equal(await (await world.restart(1)).read("total"), 4);
  await world.close();
});

test("time passes only while the test waits for it", async () => {
  const world = await testCluster({ machine: sum });
  const before = world.now();
  await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(world.now(), before);
  await world.sleep(60_000);
  assert.equal(world.now(), before + 60_000);
  await world.close();
});

test("watching, following and leading work as in a program, and let time pass, too", async () => {
  const world = await testCluster({ machine: sum });
  const totals: number[] = [];
  for await (const total of world.replica(2).watch("total", { everyMs: 1000 })) {
    totals.push(total);
    if (totals.length === 4) break;
    if (totals.length === 1) await world.replica(1).propose({ add: 5 });
  }
  assert.deepEqual([totals[0], totals[3]], [0, 5]);
  const commands = world.replica(3).applied();
  await world.replica(1).propose({ add: 6 });
  assert.deepEqual((await commands.next()).value.command, { add: 6 });
  const terms: string[] = [];
  for (const id of [1, 2, 3]) {
    world.replica(id).lead(async ({ signal }) => {
      terms.push(`${id} leads`);
      signal.addEventListener("abort", () => terms.push(`${id} stops`));
    });
  }
  await world.sleep(100);
  const { leader } = world.replica(1).status();
  assert.deepEqual(terms, [`${leader} leads`]);
  world.cut(
    [leader],
    [1, 2, 3].filter((id) => id !== leader),
  );
  await world.sleep(10_000);
  assert.equal(terms.length, 3, terms.join());
  assert.ok(terms.includes(`${leader} stops`));
  world.heal();
  await world.close();
});

test("a state that grows beyond a snapshot reaches a replica that was away", async () => {
  const lists = sumOf((state, { add }) => {
    state.total += add;
    (state as { list?: number[] }).list ??= [];
    (state as { list?: number[] }).list!.push(add);
  });
  const world = await testCluster({ machine: lists });
  world.crash(3);
  for (let add = 0; add < 400; add += 1) await world.replica(1).propose({ add });
  await world.restart(3);
  await world.settled();
  assert.equal(await world.replica(3).read("total", { local: true }), 79_800);
  await world.close();
});

test("replicas that differ are reported to whoever waits, with the command and the history", async () => {
  const world = await testCluster({ machine: withClock });
  const difference =
    /after the command \{ add: 1 \}, replicas \d and \d have different states: apply may use only/;
  const use = async () => {
    await world.replica(1).propose({ add: 1 });
    await world.settled();
  };
  await assert.rejects(
    use,
    (error: Error) => difference.test(error.message) && /ms {2}\{ add: 1 \}/.test(error.message),
  );
  await assert.rejects(world.replica(1).read("total"), difference);
  await world.close();
});

test("settled says why the replicas do not agree", async () => {
  const world = await testCluster({ machine: sum });
  world.cut([1], [2], [3]);
  await world.sleep(5000);
  await assert.rejects(
    world.settled(),
    /do not agree after a minute: replica 1 knows no leader .*still cut\?\n\n/,
  );
  world.heal();
  await world.settled();
  await world.close();
});

test("a call that no majority can answer fails in virtual time", async () => {
  const world = await testCluster({ machine: sum });
  world.cut([1], [2, 3]);
  await assert.rejects(world.replica(1).propose({ add: 1 }), { code: "OUTCOME_UNKNOWN" });
  world.heal();
  await world.close();
});

test("mistakes get a sentence that says what to do", async () => {
  const one = sum();
  for (const [options, message] of [
    [
      { machine: one },
      /machine must be a function that makes a new state machine, such as \(\) => jsonMachine/,
    ],
    [{ machine: () => one }, /returned the same state machine twice: it must make a new one each time/],
    [{ machine: sum, replicas: 0 }, /replicas must be a whole number from 1 to 9, not 0/],
    [{ machine: sum, seed: "x" }, /seed must be a whole number .* not "x"/],
    [
      { machine: sum, sed: 1 },
      /testCluster has no option "sed": its options are machine, objects, replicas, seed/,
    ],
    [{ machine: () => ({ ...sum(), durable: {} }) }, /must keep its files in the folder that it is given/],
  ] as const) {
    await assert.rejects(testCluster(options as never), message);
  }
  const world = await testCluster({ machine: sum });
  assert.throws(() => world.replica(4), /this cluster has no replica 4: its replicas are 1, 2, 3/);
  assert.throws(() => world.cut(1 as never), /such as cut\(\[1\], \[2, 3\]\)/);
  assert.throws(() => world.cut([1], [1, 2]), /replica 1 in two groups/);
  const old = world.replica(2);
  world.crash(2);
  assert.throws(() => world.replica(2), /replica 2 has crashed: start it with `await restart\(2\)`/);
  assert.throws(() => world.crash(2), /replica 2 has crashed already/);
  await world.restart(2);
  await assert.rejects(old.read("total"), /get replica 2 from the cluster again/);
  await world.close();
});

test("a null signal is no signal", async () => {
  const world = await testCluster({ replicas: 3, machine: sum });
  const options = { signal: null as never };
  for await (const total of world.replica(1).proposeAll([{ add: 1 }], options)) assert.equal(total, 1);
  assert.equal(await world.replica(2).read("total", options), 1);
  await world.close();
});
