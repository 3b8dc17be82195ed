// `applied`: every command once and in order, and what happens to readers who cannot have that.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster } from "../../../test/support/memory-cluster.js";
import { REFUSED, WordCluster } from "../../../test/support/word-cluster.js";
import { jsonMachine } from "../machine/json-machine.js";
import { type AppliedCommand, CommandsMissed, History } from "./applied.js";

async function started(replicas: number): Promise<WordCluster> {
  const c = new WordCluster(replicas);
  await c.startAll();
  return c;
}

type Reader = AsyncIterator<AppliedCommand<string, number>>;

async function take(
  c: WordCluster,
  reader: Reader,
  count: number,
): Promise<AppliedCommand<string, number>[]> {
  const taken: AppliedCommand<string, number>[] = [];
  while (taken.length < count) taken.push((await c.clock.settle(reader.next())).value);
  return taken;
}

/** The error that `reader` gets next. */
async function missedBy(c: WordCluster, reader: Reader): Promise<CommandsMissed> {
  const error = await c.clock.settle(reader.next()).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof CommandsMissed);
  assert.equal(error.code, "COMMANDS_MISSED");
  return error;
}

test("every replica shows the same commands and results, and leaves out refused commands", async () => {
  const c = await started(3);
  await c.propose(1, "before");
  await c.level();
  const readers = c.ids.map((id) => c.embedded(id).applied());
  const words = ["a", REFUSED, ..."bcdefghij"];
  const outcomes = words.map((word, i) => c.replica((i % 3) + 1).propose(word));
  await c.clock.settle(Promise.allSettled(outcomes));
  const seen = await Promise.all(readers.map((reader) => take(c, reader, words.length - 1)));
  assert.deepEqual(seen[1], seen[0]);
  assert.deepEqual(seen[2], seen[0]);
  assert.deepEqual(seen[0]!.map(({ command }) => command).sort(), [..."abcdefghij"]);
  for (const [i, { command, result }] of seen[0]!.entries()) {
    assert.equal(result, i + 2);
    assert.equal(await outcomes[words.indexOf(command)], result);
  }
  const places = seen[0]!.map(({ slot, index }) => slot * 1000 + index);
  assert.deepEqual(
    places,
    [...new Set(places)].sort((a, b) => a - b),
  );
  await c.closeAll();
});

test("when the leader dies, the others show every command once, without a gap", async () => {
  const c = await started(3);
  const leader = await c.leader();
  const others = c.ids.filter((id) => id !== leader);
  const readers = others.map((id) => c.embedded(id).applied());
  const outcomes = Array.from({ length: 300 }, (_, i) => c.replica(others[i % 2]!).propose(String(i)));
  const seen = await Promise.all(readers.map((reader) => take(c, reader, 1)));
  c.crash(leader);
  await c.clock.settle(Promise.all(outcomes));
  for (const [i, reader] of readers.entries()) seen[i]!.push(...(await take(c, reader, 299)));
  assert.deepEqual(seen[1], seen[0]);
  assert.equal(new Set(seen[0]!.map(({ command }) => command)).size, 300);
  // The result is the number of words so far.
  for (const [i, { result }] of seen[0]!.entries()) assert.equal(result, i + 1);
  await c.closeAll();
});

test("from: a reader goes on where another has stopped; a restarted replica shows what it replays", async () => {
  const c = await started(1);
  const first = c.embedded(1).applied();
  await c.propose(1, "a", "b", "c");
  const [a, b] = await take(c, first, 2);
  await first.return!();
  const second = c.embedded(1).applied({ from: b!.slot + 1 });
  assert.equal((await take(c, second, 1))[0]!.command, "c");
  c.crash(1, false);
  const starting = c.start(1);
  const third = c.embedded(1).applied({ from: a!.slot });
  await c.clock.settle(starting);
  assert.deepEqual(
    (await take(c, third, 3)).map(({ command }) => command),
    ["a", "b", "c"],
  );
  await c.closeAll();
});

test("commands from before the first call are missed: the error says where to go on", async () => {
  const c = await started(1);
  await c.propose(1, "a", "b");
  const { from } = await missedBy(c, c.embedded(1).applied({ from: 1 }));
  assert.equal(from, c.replica(1).status().appliedUpTo + 1);
  const reader = c.embedded(1).applied({ from });
  await c.propose(1, "c");
  assert.equal((await take(c, reader, 1))[0]!.command, "c");
  await c.closeAll();
});

test("a snapshot that replaces the state interrupts every reader", async () => {
  const c = await started(3);
  const behind = await c.follower();
  const reader = c.embedded(behind).applied();
  const next = missedBy(c, reader);
  await c.leaveBehind(behind);
  const { from } = await next;
  const read = await c.clock.settle(c.replica(behind).read("last"));
  assert.equal(read, "latest");
  const again = c.embedded(behind).applied({ from });
  let last = "";
  while (last !== "latest") last = (await take(c, again, 1))[0]!.command;
  await c.closeAll();
});

test("commands that the library proposes are left out", async () => {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      commands: { add: (state, by: number) => (state.total += by) },
      queries: {},
      version: 2,
    });
  const c = new MemoryCluster({ replicas: 1, machine });
  const starting = c.start(1);
  const reader = c.embedded(1).applied({ from: 0 });
  await c.clock.settle(starting);
  let hasBegun = false;
  c.embedded(1).lead(() => {
    hasBegun = true;
  });
  const control = () => c.replica(1).control!;
  await c.clock.until(() => hasBegun && control().inForce() === 2);
  await c.clock.settle(c.replica(1).propose({ add: 3 }));
  const { value } = await c.clock.settle(reader.next());
  assert.deepEqual([value?.command, value?.result], [{ add: 3 }, 3]);
  await c.closeAll();
});

test("the number and the size of the commands in memory are limited", () => {
  const history = new History<string>();
  history.replaced(10);
  const payload = new Uint8Array(1);
  for (let slot = 11; slot <= 10_010; slot += 1) history.executed(slot, 0, payload, "");
  assert.equal(history.get(history.before(11))!.slot, 11);
  const slow = history.before(11);
  history.executed(10_011, 0, payload, "");
  assert.throws(() => history.get(slow), new CommandsMissed(10_012));
  assert.throws(() => history.before(11), CommandsMissed);
  assert.equal(history.get(history.before(12))!.slot, 12);
  for (let slot = 10_012; slot < 10_112; slot += 1) history.executed(slot, 0, payload, "x".repeat(1 << 20));
  assert.throws(() => history.before(10_090), CommandsMissed);
  assert.equal(history.get(history.before(10_097))!.slot, 10_097);
});

test("wrong options are refused by the call itself", async () => {
  const c = await started(1);
  for (const from of [-1, 0.5, Number.NaN, "5" as unknown as number]) {
    assert.throws(() => c.embedded(1).applied({ from }), { name: "TypeError", message: /^from is/ });
  }
  assert.throws(
    () => c.embedded(1).applied({ since: 5 } as object),
    /^TypeError: applied has no option "since"/,
  );
  await c.closeAll();
});
