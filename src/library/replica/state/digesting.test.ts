// Digests are computed in steps, less often if they take long, and not at all if the state cannot be written.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import { StateCorrupt, StateNotWritable } from "../../machine/machine.js";
import { Digesting } from "./digesting.js";
import { digestOf } from "./meta.js";

const INTERVAL = 10;

/** `ms`: how long a digest takes, and the time between two slots. */
function fixture(digest: () => number, ms = { digest: 0, slot: 1 }) {
  let now = 0;
  const machine = {
    *digestInSteps() {
      yield;
      now += ms.digest;
      return digest();
    },
  };
  const digesting = new Digesting({ machine, interval: INTERVAL, now: () => now });
  const compute = (slot: number) => {
    const steps = digesting.compute(slot, new Sessions());
    assert.equal(steps.next().done, false);
    const { done, value } = steps.next();
    assert.equal(done, true);
    return value;
  };
  const slotsUpTo = (last: number) => {
    const slots: number[] = [];
    for (let slot = 1; slot <= last; slot += 1) {
      now += ms.slot;
      if (!digesting.isDue(slot)) continue;
      compute(slot);
      slots.push(slot);
    }
    return slots;
  };
  return { compute, slotsUpTo, ms };
}

test("digests that take no time are computed at each multiple of the interval", () => {
  assert.deepEqual(fixture(() => 7).slotsUpTo(50), [10, 20, 30, 40, 50]);
});

test("if digests take long there are fewer, at slots that faster replicas use too", () => {
  const { slotsUpTo, ms } = fixture(() => 7, { digest: 20, slot: 1 });
  const slots = slotsUpTo(3000);
  assert.ok(slots.length < 30, `${slots}`);
  assert.ok(
    slots.slice(5).every((slot) => slot % 80 === 0),
    `${slots}`,
  );
  // When they become fast again, none is skipped any more.
  ms.digest = 0;
  assert.ok(slotsUpTo(3000).length > 200);
});

test("a machine that throws counts as one without digests, but damage stops the replica", () => {
  const throwing = (error: Error) => () => {
    throw error;
  };
  assert.deepEqual(fixture(throwing(new TypeError("no"))).compute(10), {
    slot: 10,
    digest: digestOf(new Sessions(), 0),
    isOfSteps: true,
  });
  assert.throws(() => fixture(throwing(new StateCorrupt("damaged"))).compute(10), StateCorrupt);
});

test("a state that cannot be written has no digest", () => {
  let isWritable = false;
  const { compute } = fixture(() => {
    if (!isWritable) throw new StateNotWritable("state.run is a function");
    return 7;
  });
  assert.equal(compute(10), null);
  isWritable = true;
  assert.equal(compute(20)?.slot, 20);
});

test("a digest that was computed in another way is not compared, such as one by version 0.1.0", () => {
  const old = { slot: 10, digest: 5 };
  const options = { interval: INTERVAL, now: () => 0 };
  const inSteps = new Digesting({
    ...options,
    machine: { digestInSteps: () => [][Symbol.iterator]() as never },
  });
  const atOnce = new Digesting({ ...options, machine: { digest: () => 5 } });
  const ofSteps = { ...old, isOfSteps: true };
  assert.deepEqual([inSteps.comparable(old), inSteps.comparable(ofSteps)], [null, ofSteps]);
  assert.deepEqual([atOnce.comparable(old), atOnce.comparable(ofSteps)], [old, null]);
  assert.equal(inSteps.comparable(null), null);
  assert.deepEqual(atOnce.compute(20, new Sessions()).next(), {
    done: true,
    value: { slot: 20, digest: digestOf(new Sessions(), 5) },
  });
});

test("between the intervals: every slot of a quiet cluster, round slots under load, and the last one before a pause", () => {
  let time = 0;
  const digesting = new Digesting({ machine: { digest: () => 1 }, interval: 1024, now: () => time });
  const chosen = (from: number, to: number, pauseMs: number) =>
    Array.from({ length: to - from + 1 }, (_, i) => from + i).filter((slot) => {
      time += pauseMs;
      return digesting.isDue(slot) && digesting.compute(slot, new Sessions()).next().done;
    });
  assert.deepEqual(chosen(1, 3, 100), [1, 2, 3]);
  assert.deepEqual(chosen(4, 450, 1), [128, 256, 384]);
  assert.equal(digesting.isDueAtRest(450), false);
  time += 50;
  assert.deepEqual([digesting.isDueAtRest(450), digesting.isDueAtRest(384)], [true, false]);
});

test("a digest that takes a second follows ten seconds after the last command, and delays none for a hundred", () => {
  let time = 0;
  const digest = () => (time += 1000);
  const digesting = new Digesting({ machine: { digest }, interval: 1024, now: () => time });
  digesting.compute(1, new Sessions()).next();
  time += 90_000;
  assert.deepEqual([digesting.isDue(2), digesting.isDueAtRest(2)], [false, false]);
  time += 10_000;
  assert.deepEqual([digesting.isDueAtRest(2), digesting.isDue(4)], [true, true]);
});
