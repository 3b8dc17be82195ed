// Readings of the other clocks that are older than a reset of the state's time (T2) must not move it ahead again.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { ClusterClock } from "./cluster-clock.js";

const TODAY = 1_800_000_000_000;
const NEXT_YEAR = TODAY + 365 * 86_400_000;

/** The own clock is right. Time stands still, so no timer fires. */
function startedClock() {
  const state = { time: 0 };
  const questions: ((answer: Uint8Array) => void)[] = [];
  const clock = new ClusterClock({
    self: 3,
    clock: { now: () => 0, wallNow: () => TODAY, at() {}, cancel() {}, soon() {} },
    questions: { answerWith() {}, askMember: () => new Promise((resolve) => questions.push(resolve)) },
    others: () => [1, 2],
    isLinked: () => true,
    stateTime: () => state.time,
    onCompared() {},
    onBroken: assert.ifError,
  });
  clock.start();
  /** Answers the two oldest questions. */
  const answer = (time: number) => {
    const bytes = Buffer.alloc(8);
    bytes.writeDoubleBE(time);
    for (const resolve of questions.splice(0, 2)) resolve(bytes);
    return turn();
  };
  const execute = (time: number) => {
    state.time = time;
    clock.onExecuted();
  };
  return { clock, answer, execute };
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
