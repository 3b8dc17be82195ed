// `lead`: when the work begins and ends, what is true by then, and what happens if it fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LedCluster } from "../../../test/support/led-cluster.js";
import { NotLeading } from "../machine/machine.js";
import { OutcomeUnknown } from "../replica/calls/errors.js";
import type { Leadership } from "./lead.js";

interface Run extends Leadership {
  readonly id: number;
  /** What the state had when the work began. */
  readonly begun: number;
}

/** Runs work on every replica that lasts until its signal is aborted. Returns the runs so far, in their order. */
function leadEverywhere(c: LedCluster, ids: readonly number[] = c.ids): Run[] {
  const runs: Run[] = [];
  for (const id of ids) {
    const replica = c.embedded(id);
    replica.lead(async ({ ballot, signal }) => {
      runs.push({ id, ballot, signal, begun: await replica.read("begun", { local: true }) });
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    });
  }
  return runs;
}

async function started(replicas: number): Promise<LedCluster> {
  const c = new LedCluster(replicas);
  await c.startAll();
  return c;
}

test("the work runs where the leader is, after its ballot has begun, and moves when another replica leads", async () => {
  const c = await started(3);
  const runs = leadEverywhere(c);
  await c.clock.until(() => runs.length === 1);
  const [first] = runs;
  assert.equal(first!.id, await c.leader());
  assert.equal(first!.ballot, c.replica(first!.id).leadingBallot);
  assert.equal(first!.begun, first!.ballot);
  const next = c.ids.find((id) => id !== first!.id)!;
  await c.clock.settle(c.replica(first!.id).transferLeadership(next));
  assert.ok(first!.signal.aborted);
  assert.ok(first!.signal.reason instanceof NotLeading);
  await c.clock.until(() => runs.length === 2);
  assert.equal(runs[1]!.id, next);
  assert.ok(runs[1]!.ballot > first!.ballot);
  assert.equal(runs[1]!.begun, runs[1]!.ballot);
  await c.closeAll();
  assert.ok(runs[1]!.signal.aborted);
  for (const id of c.ids) assert.deepEqual(c.faults(id), []);
});

test("when the leader dies, the work goes on elsewhere", async () => {
  const c = await started(3);
  const runs = leadEverywhere(c);
  await c.clock.until(() => runs.length === 1);
  const dead = runs[0]!.id;
  c.crash(dead);
  await c.clock.until(() => runs.some(({ id }) => id !== dead));
  assert.ok(runs.at(-1)!.ballot > runs[0]!.ballot);
  await c.closeAll();
});

test("a leader that is cut off is told to stop, and its commands with the old ballot have no effect", async () => {
  const c = await started(3);
  const runs = leadEverywhere(c);
  await c.clock.until(() => runs.length === 1);
  const { id, ballot, signal } = runs[0]!;
  for (const other of c.ids) if (other !== id) c.network.cut(id, other);
  const late = assert.rejects(c.replica(id).propose({ add: 1 }, { ballot }), { code: "NOT_LEADING" });
  await c.clock.until(() => runs.length === 2);
  await c.clock.until(() => signal.aborted);
  for (const other of c.ids) if (other !== id) c.network.heal(id, other);
  await c.clock.settle(late);
  assert.equal(await c.clock.settle(c.replica(id).read("total")), 0);
  // The new leader's have, and so have commands without a ballot.
  await c.clock.settle(c.replica(runs[1]!.id).propose({ add: 2 }, { ballot: runs[1]!.ballot }));
  await c.clock.settle(c.replica(id).propose({ add: 3 }));
  assert.equal(await c.clock.settle(c.replica(id).read("total")), 5);
  await c.closeAll();
});

test("work that fails is reported, and runs again while the replica leads", async () => {
  const c = await started(1);
  const failure = new Error("out of paper");
  const times: number[] = [];
  const faults: unknown[] = [];
  c.replica(1).on("fault", ({ error }) => faults.push(error));
  c.embedded(1).lead(({ signal }) => {
    assert.ok(!signal.aborted);
    times.push(c.clock.now());
    if (times.length < 3) throw failure;
  });
  await c.clock.pass(10_000);
  assert.deepEqual([times.length, times[2]! - times[0]!], [3, 2000]);
  assert.deepEqual(faults, [failure, failure]);
  assert.match(c.faults(1)[0]!, /^the function passed to lead has failed: out of paper; it runs again/);
  await c.closeAll();
});

test("errors by which the work ends when it is told to are no faults; others are", async () => {
  const c = await started(1);
  const errors = [(signal: Leadership["signal"]) => signal.reason, () => new Error("cannot tidy up")];
  for (const errorOf of errors) {
    const stop = c.embedded(1).lead(({ signal }) => {
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject(errorOf(signal))));
    });
    await c.clock.pass(100);
    stop();
    await c.clock.pass(100);
  }
  assert.deepEqual(c.faults(1), ["the function passed to lead has failed: cannot tidy up"]);
  await c.closeAll();
});

test("work that does not stop is reported, and does not run twice at a time", async () => {
  const c = await started(2);
  const leader = await c.leader();
  let runs = 0;
  let end = () => {};
  c.embedded(leader).lead(() => {
    runs += 1;
    return new Promise<void>((resolve) => {
      end = resolve;
    });
  });
  await c.clock.until(() => runs === 1);
  await c.clock.settle(c.replica(leader).transferLeadership());
  await c.clock.settle(c.replica(3 - leader).transferLeadership());
  await c.clock.pass(11_000);
  assert.equal(await c.leader(), leader);
  assert.match(c.faults(leader).join(), /^the function passed to lead still runs/);
  assert.equal(runs, 1);
  end();
  await c.clock.until(() => runs === 2);
  end();
  await c.closeAll();
});

test("after it was stopped, the work does not run any more", async () => {
  const c = await started(1);
  const runs = leadEverywhere(c);
  const stop = c.embedded(1).lead(() => assert.fail("it was stopped before it could run"));
  stop();
  await c.clock.until(() => runs.length === 1);
  await c.clock.pass(5000);
  assert.deepEqual(c.faults(1), []);
  assert.throws(() => c.embedded(1).lead({} as never), {
    name: "TypeError",
    message: /^lead takes a function/,
  });
  await c.closeAll();
});

test("a timeout while a ballot begins is retried, and is not reported as a failure of the work", async (t) => {
  const c = await started(1);
  const timeOut = () => Promise.reject(new OutcomeUnknown("no outcome in time"));
  t.mock.method(c.replica(1), "proposeEncoded", timeOut, { times: 1 });
  const runs = leadEverywhere(c);
  await c.clock.until(() => runs.length === 1);
  assert.deepEqual([runs[0]!.begun, c.faults(1)], [runs[0]!.ballot, []]);
  await c.closeAll();
});
