// Readings of the other clocks must not move the state's time ahead: neither those that are older than a reset of that
// time (T2), nor those that were answered late (T1).
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { ClusterClock } from "./cluster-clock.js";

const TODAY = 1_800_000_000_000;
const NEXT_YEAR = TODAY + 365 * 86_400_000;

/** The own clock shows `wall` at first. Time passes only in `wait`, and no timer fires. */
function startedClock(wall = TODAY) {
  const state = { time: 0 };
  let now = 0;
  const questions: ((answer: Uint8Array) => void)[] = [];
  const clock = new ClusterClock({
    self: 3,
    clock: { now: () => now, wallNow: () => wall + now, at() {}, cancel() {}, soon() {} },
    questions: { answerWith() {}, askMember: () => new Promise((resolve) => questions.push(resolve)) },
    others: () => [1, 2],
    isLinked: () => true,
    stateTime: () => state.time,
    onCompared() {},
    onBroken: assert.ifError,
  });
  clock.start();
  /** Answers the oldest questions. */
  const answer = (time: number, count = 2) => {
    const bytes = Buffer.alloc(8);
    bytes.writeDoubleBE(time);
    for (const resolve of questions.splice(0, count)) resolve(bytes);
    return turn();
  };
  const execute = (time: number) => {
    state.time = time;
    clock.onExecuted();
  };
  const wait = (ms: number) => {
    now += ms;
  };
  return { clock, answer, execute, wait };
}

test("a reset is noticed although nobody has asked for the time while the state's was ahead", async () => {
  const { clock, answer, execute } = startedClock();
  await answer(NEXT_YEAR);
  assert.equal(clock.now(), NEXT_YEAR);
  execute(NEXT_YEAR);
  execute(TODAY);
  assert.deepEqual([clock.now(), clock.isKnown], [TODAY, false]);
  await answer(TODAY);
  assert.deepEqual([clock.now(), clock.isKnown], [TODAY, true]);
});

test("answers to questions from before a reset do not count", async () => {
  const { clock, answer } = startedClock();
  clock.startOver();
  await answer(NEXT_YEAR);
  assert.deepEqual([clock.now(), clock.isKnown], [TODAY, false]);
  await answer(TODAY);
  assert.deepEqual([clock.now(), clock.isKnown], [TODAY, true]);
});

for (const delayMs of [1500, 5000]) {
  test(`T1 late answer: a voter that pauses for ${delayMs} ms does not move the time ahead`, async () => {
    const { clock, answer, wait } = startedClock(NEXT_YEAR);
    await answer(TODAY, 1);
    wait(delayMs);
    await answer(TODAY + delayMs, 1);
    assert.deepEqual([clock.now(), clock.majorityNow()], [TODAY + delayMs, TODAY + delayMs]);
  });
}

test("answers that take long to come back do not overrule a clock that is right", async () => {
  const { clock, answer, wait } = startedClock();
  wait(5000);
  await answer(TODAY);
  assert.deepEqual([clock.now(), clock.alarms], [TODAY + 5000, []]);
});

for (const [how, wall] of [
  ["ahead", NEXT_YEAR],
  ["behind", 0],
] as const) {
  test(`an answer that takes long to come back still helps to outvote a clock that is ${how}`, async () => {
    const { clock, answer, wait } = startedClock(wall);
    await answer(TODAY, 1);
    wait(5000);
    await answer(TODAY, 1);
    const time = clock.majorityNow();
    assert.ok(TODAY <= time && time <= TODAY + 5000, `${time}`);
    assert.deepEqual(
      clock.alarms.map(({ key }) => key),
      ["3 true"],
    );
  });
}
