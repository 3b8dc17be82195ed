// Installing a snapshot: the order of the steps, when it is refused, and what happens if the replica is fenced.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isNoSpace, noSpace } from "../../../base/no-space.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import { encodeMeta, type StateMeta } from "../state/meta.js";
import { SnapshotDamaged } from "./format.js";
import { type InstallingPorts, install } from "./installing.js";

const NOTED = { slot: 64, digest: 7 };

function fixture(isFenced: boolean) {
  const trace: string[] = [];
  const executor = {
    appliedUpTo: 70,
    isFenced,
    isReplacing: false,
    isInSlot: false,
    checkVersion: () => {},
    afterSlot: (task: () => void) => task(),
    jump: (slot: number, { noted }: StateMeta) => {
      trace.push(`jump ${slot} ${noted?.digest}`);
      executor.appliedUpTo = slot;
    },
  };
  const meta = encodeMeta({ sessions: new Sessions(), noted: NOTED });
  const during = { suspend: () => {}, load: () => {}, restore: () => {}, meta };
  const ports = {
    files: {
      all: [{ slot: 64 }, { slot: 70 }],
      remove: async ({ slot }: { slot: number }) => void trace.push(`remove ${slot}`),
      setAside: async ({ slot }: { slot: number }) => void trace.push(`aside ${slot}`),
      load: async () => {
        during.load();
        return { meta: during.meta, chunks: (async function* () {})() };
      },
    },
    machine: { restore: async () => during.restore() },
    durable: { commit: async (slot: number) => void trace.push(`commit ${slot}`) },
    executor,
    committer: {
      suspend: async () => during.suspend(),
      resume: (slot: number) => void trace.push(`resume ${slot}`),
    },
    space: { allocate: (_what: string, make: () => Promise<unknown>) => make() },
    log: { compact: async (slot: number) => void trace.push(`compact ${slot}`) },
    idle: async () => {},
  } as unknown as InstallingPorts<unknown, unknown, unknown, unknown>;
  const run = (slot: number) => install({ slot, bytes: 1, sum: 1 }, ports);
  return { executor, during, trace, run };
}

test("a newer state is made durable, then the log is compacted, then execution continues; an older one is refused", async () => {
  const { executor, trace, run } = fixture(false);
  assert.equal(await run(80), true);
  assert.deepEqual(trace.splice(0), ["commit 80", "compact 80", "jump 80 7", "resume 80"]);
  assert.equal(executor.isReplacing, false);
  for (const slot of [79, 80]) {
    assert.equal(await run(slot), false);
    // The current state may not be durable yet.
    assert.deepEqual([trace.splice(0), executor.isReplacing], [["resume 0"], false]);
  }
});

test("a fenced state is also replaced by one of the same slot, which ends the fence", async () => {
  for (const slot of [70, 75]) {
    const { executor, trace, run } = fixture(true);
    assert.equal(await run(slot), true);
    assert.equal(executor.isFenced, false);
    const removed = slot === 70 ? ["remove 64"] : ["remove 64", "remove 70"];
    assert.deepEqual(trace, [
      ...removed,
      `commit ${slot}`,
      `compact ${slot}`,
      `jump ${slot} 7`,
      `resume ${slot}`,
    ]);
  }
  const { executor, trace, run } = fixture(true);
  assert.equal(await run(69), false);
  assert.deepEqual([executor.isFenced, trace], [true, []]);
});

test("a snapshot from before the fence does not end it", async () => {
  const early = fixture(false);
  early.during.suspend = () => {
    early.executor.isFenced = true;
  };
  assert.equal(await early.run(80), false);
  assert.deepEqual([early.executor.isFenced, early.trace], [true, []]);
  const late = fixture(false);
  late.during.restore = () => {
    late.executor.isFenced = true;
  };
  assert.equal(await late.run(80), true);
  assert.deepEqual([late.executor.isFenced, late.trace], [true, ["commit 80", "compact 80", "jump 80 7"]]);
});

test("damage found before the restore is harmless; damage found during it stops the replica", async () => {
  const isDamaged = (what: string) => () => {
    throw new SnapshotDamaged(what);
  };
  const early = fixture(false);
  early.during.load = isDamaged("early");
  early.during.restore = () => assert.fail("it is not restored");
  await assert.rejects(early.run(80), SnapshotDamaged);
  assert.deepEqual([early.trace, early.executor.isReplacing], [["aside 80", "resume 0"], false]);
  const late = fixture(false);
  late.during.restore = isDamaged("late");
  await assert.rejects(
    late.run(80),
    (error) => !(error instanceof SnapshotDamaged) && /late/.test(`${error}`),
  );
  assert.deepEqual([late.trace, late.executor.isReplacing], [["aside 80"], true]);
});

test("a damaged session table counts as damage", async () => {
  const { during, trace, run } = fixture(false);
  during.meta = Uint8Array.of(1, 2, 3);
  await assert.rejects(run(80), SnapshotDamaged);
  assert.deepEqual(trace, ["aside 80", "resume 0"]);
});

test("a machine without disk space for the new state keeps its own", async () => {
  const { executor, during, trace, run } = fixture(false);
  during.restore = () => {
    throw noSpace("full");
  };
  await assert.rejects(run(80), isNoSpace);
  assert.deepEqual([trace, executor.isReplacing], [["resume 0"], false]);
});

test("a slot that has been begun ends first; if the replica stops within it, nothing is replaced", async () => {
  for (const isStopped of [false, true]) {
    const { executor, trace, run } = fixture(false);
    const waiting: (() => void)[] = [];
    executor.isInSlot = true;
    executor.afterSlot = (task) => void waiting.push(task);
    const installed = run(80);
    await new Promise(setImmediate);
    assert.deepEqual(trace, []);
    executor.isInSlot = isStopped;
    waiting[0]!();
    assert.equal(await installed, !isStopped);
  }
});
