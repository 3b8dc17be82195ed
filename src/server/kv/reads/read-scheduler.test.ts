// Reads that take turns: how much of a turn of the event loop they get together, which ones go first, and when a
// cancelled read stops.
import assert from "node:assert/strict";
import { test } from "node:test";
import { STORE_SIZES } from "../sizes.js";
import { type Budget, ReadScheduler } from "./read-scheduler.js";

const SLICE = STORE_SIZES.readBudget;

/** A read with a fixed total cost. */
class Work {
  readonly name: string;
  readonly cost: number;
  /** In all attempts together. */
  spent = 0;
  steps = 0;
  /** The read has started, and keeps what it has read in memory. */
  isHeld = false;

  constructor(name: string, cost: number) {
    this.name = name;
    this.cost = cost;
  }

  readonly begin = (budget: Budget): Iterator<unknown, string> => this.#read(budget);

  *#read(budget: Budget): Generator<undefined, string> {
    this.isHeld = true;
    try {
      for (let left = this.cost; ;) {
        const spent = Math.min(budget.left, left);
        left -= spent;
        budget.left -= spent;
        this.spent += spent;
        this.steps += 1;
        if (left === 0) return this.name;
        yield;
      }
    } finally {
      this.isHeld = false;
    }
  }
}

/** The test decides when each turn of the event loop happens. */
function make() {
  const waiting: (() => void)[] = [];
  const scheduler = new ReadScheduler(() => new Promise((resolve) => waiting.push(resolve)));
  const next = async () => {
    for (const go of waiting.splice(0)) go();
    await new Promise(setImmediate);
  };
  return { scheduler, next, isIdle: () => waiting.length === 0 };
}

const spentBy = (works: readonly Work[]) => works.reduce((all, { spent }) => all + spent, 0);

test("reads share a fixed part of each turn, only a few hold memory at a time, and all of them finish", async () => {
  const { scheduler, next, isIdle } = make();
  const works = Array.from({ length: 40 }, (_, i) => new Work(`${i}`, 2.5 * SLICE));
  const answers = Promise.all(works.map((work) => scheduler.run(work.begin, undefined)));
  let isEnded = false;
  void answers.then(() => {
    isEnded = true;
  });
  while (!isEnded) {
    const before = spentBy(works);
    await next();
    const spent = spentBy(works) - before;
    assert.ok(spent > 0 && spent <= 2 * SLICE);
    assert.ok(works.filter(({ isHeld }) => isHeld).length <= 8);
  }
  assert.deepEqual(
    await answers,
    works.map(({ name }) => name),
  );
  assert.ok(isIdle());
});

test("a short read goes before long ones that arrived earlier", async () => {
  const { scheduler, next } = make();
  const long = Array.from({ length: 100 }, () => new Work("long", 100 * SLICE));
  for (const work of long) void scheduler.run(work.begin, undefined);
  while (long.some(({ steps }) => steps === 0)) await next();
  const short = scheduler.run(new Work("short", 50).begin, undefined);
  await next();
  assert.equal(await short, "short");
});

test("a steady stream of short reads does not keep a long one from finishing", async () => {
  const { scheduler, next } = make();
  const long = new Work("long", 3 * SLICE);
  const answer = scheduler.run(long.begin, undefined);
  for (let i = 0; i < 4; i += 1) {
    for (let j = 0; j < 100; j += 1) void scheduler.run(new Work("short", 1_000).begin, undefined);
    await next();
  }
  assert.equal(await answer, "long");
});

test("a cancelled read does not continue, wherever it waits, and holds no memory", async () => {
  const { scheduler, next, isIdle } = make();
  const works = Array.from({ length: 30 }, () => new Work("", 10 * SLICE));
  const controllers = works.map(() => new AbortController());
  const ends = works.map((work, i) =>
    assert.rejects(scheduler.run(work.begin, controllers[i]!.signal), /nobody waits/),
  );
  for (let i = 0; i < 3; i += 1) await next();
  assert.ok(works.some(({ isHeld }) => isHeld) && works.some(({ steps }) => steps === 0));
  const before = spentBy(works);
  for (const controller of controllers) controller.abort(new Error("nobody waits"));
  assert.ok(works.every(({ isHeld }) => !isHeld));
  await Promise.all(ends);
  for (let i = 0; i < 3; i += 1) await next();
  assert.equal(spentBy(works), before);
  assert.ok(isIdle());
});

test("a read that was cancelled before it began never starts", async () => {
  const { scheduler, next } = make();
  const work = new Work("", 1);
  await assert.rejects(
    scheduler.run(work.begin, AbortSignal.abort(new Error("nobody waits"))),
    /nobody waits/,
  );
  await next();
  assert.equal(work.steps, 0);
});

test("a read that fails does not affect the others", async () => {
  const { scheduler, next } = make();
  const good = scheduler.run(new Work("good", 5 * SLICE).begin, undefined);
  const bad = scheduler.run(function* () {
    yield;
    throw new Error("damaged");
  }, undefined);
  const failed = assert.rejects(bad, /damaged/);
  for (let i = 0; i < 20; i += 1) await next();
  await failed;
  assert.equal(await good, "good");
});

test("stopping ends all waiting reads with the given error", async () => {
  const { scheduler, next } = make();
  const works = Array.from({ length: 20 }, () => new Work("", 5 * SLICE));
  const ends = works.map((work) => assert.rejects(scheduler.run(work.begin, undefined), /closed/));
  await next();
  scheduler.stop(new Error("closed"));
  await Promise.all(ends);
  assert.ok(works.every(({ isHeld }) => !isHeld));
});
