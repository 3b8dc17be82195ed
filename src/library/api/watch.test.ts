// `watch`: when it answers, what it never misses, and how it ends.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FATAL, WordCluster } from "../../../test/support/word-cluster.js";

async function started(replicas: number): Promise<WordCluster> {
  const c = new WordCluster(replicas);
  await c.startAll();
  return c;
}

test("a watch answers at once, and again after commands of any replica", async () => {
  const c = await started(3);
  await c.propose(1, "a");
  await c.level();
  const answers = c.embedded(2).watch("last");
  assert.equal((await c.clock.settle(answers.next())).value, "a");
  const next = answers.next();
  await c.propose(3, "b");
  assert.equal((await c.clock.settle(next)).value, "b");
  await c.closeAll();
});

test("a watch goes on when the leader dies", async () => {
  const c = await started(3);
  const leader = await c.leader();
  const [one, two] = c.ids.filter((id) => id !== leader);
  const answers = c.embedded(one!).watch("last");
  await c.clock.settle(answers.next());
  const next = answers.next();
  c.crash(leader);
  await c.propose(two!, "a");
  assert.equal((await c.clock.settle(next)).value, "a");
  await c.closeAll();
});

test("the query runs only while the reader waits, once for many commands, and always sees the last one", async () => {
  const c = await started(1);
  const answers = c.embedded(1).watch("last");
  await c.clock.settle(answers.next());
  const before = c.queries;
  await c.propose(1, ..."abcdefgh");
  await c.clock.pass(1000);
  assert.equal(c.queries, before);
  assert.equal((await c.clock.settle(answers.next())).value, "h");
  assert.equal(c.queries, before + 1);
  // Without a change, the reader waits.
  const next = answers.next();
  await c.clock.pass(10_000);
  assert.equal(c.queries, before + 1);
  await c.propose(1, "i");
  assert.equal((await c.clock.settle(next)).value, "i");
  await c.closeAll();
});

test("while many commands are executed, the query runs at most once in a turn", async () => {
  const c = await started(1);
  const seen: string[] = [];
  const reading = (async () => {
    for await (const word of c.embedded(1).watch("last")) {
      seen.push(word);
      if (word === "499") return;
    }
  })();
  const turns = () => c.replica(1).status().counters.turns!;
  const before = turns();
  const words = Array.from({ length: 500 }, (_, i) => c.replica(1).propose(String(i)));
  await c.clock.settle(Promise.all(words));
  await c.clock.settle(reading);
  assert.ok(seen.length <= turns() - before + 1, `${seen.length} answers`);
  assert.ok(seen.length < 100, `${seen.length} answers`);
  await c.closeAll();
});

test("everyMs: there are also answers without a change", async () => {
  const c = await started(1);
  const answers = c.embedded(1).watch("last", { everyMs: 1000 });
  await c.clock.settle(answers.next());
  const start = c.clock.now();
  for (const ms of [1000, 2000, 3000]) {
    await c.clock.settle(answers.next());
    assert.equal(c.clock.now() - start, ms);
  }
  await c.closeAll();
});

test("a change that comes with a snapshot is not missed", async () => {
  const c = await started(3);
  const behind = await c.follower();
  const answers = c.embedded(behind).watch("last");
  assert.equal((await c.clock.settle(answers.next())).value, "");
  const next = answers.next();
  await c.leaveBehind(behind);
  let answer = await c.clock.settle(next);
  while (answer.value !== "latest") answer = await c.clock.settle(answers.next());
  assert.equal(c.replica(behind).status().counters.snapshotsInstalled, 1);
  await c.closeAll();
});

test("a watch ends with its replica: quietly if that is closed, otherwise with the reason", async () => {
  const c = await started(1);
  const closed = c.embedded(1).watch("last");
  await c.clock.settle(closed.next());
  const end = closed.next();
  await c.closeAll();
  assert.deepEqual(await end, { value: undefined, done: true });
  await c.start(1);
  const failed = c.embedded(1).watch("last");
  await c.clock.settle(failed.next());
  const failure = assert.rejects(failed.next(), { name: "StateCorrupt", message: "damaged" });
  await assert.rejects(c.clock.settle(c.replica(1).propose(FATAL)));
  await failure;
});

test("a query that throws, and a signal that is aborted, end the watch with that error", async () => {
  const c = await started(1);
  await assert.rejects(c.clock.settle(c.embedded(1).watch("first").next()), { message: "no query first" });
  const controller = new AbortController();
  const answers = c.embedded(1).watch("last", { signal: controller.signal });
  await c.clock.settle(answers.next());
  const next = assert.rejects(answers.next(), { message: "enough" });
  controller.abort(new Error("enough"));
  await next;
  assert.deepEqual(await answers.next(), { value: undefined, done: true });
  await c.closeAll();
});

test("wrong options are refused by the call itself", async () => {
  const c = await started(1);
  const replica = c.embedded(1);
  for (const everyMs of [0, -1, Number.NaN, "1000" as unknown as number]) {
    assert.throws(() => replica.watch("last", { everyMs }), { name: "TypeError", message: /^everyMs is/ });
  }
  assert.throws(
    () => replica.watch("last", { every: 1000 } as object),
    /^TypeError: watch has no option "every"/,
  );
  const signal = new AbortController() as unknown as AbortSignal;
  assert.throws(() => replica.watch("last", { signal }), { name: "TypeError", message: /^signal must be/ });
  await c.closeAll();
});

test("with distinct, an answer that is equal to the one before is left out", async () => {
  const c = await started(1);
  await c.propose(1, "a");
  const answers = c.embedded(1).watch("last", { distinct: true, everyMs: 10 });
  assert.equal((await c.clock.settle(answers.next())).value, "a");
  const next = answers.next();
  for (const word of "aab") await c.propose(1, word);
  assert.equal((await c.clock.settle(next)).value, "b");
  await c.closeAll();
});
