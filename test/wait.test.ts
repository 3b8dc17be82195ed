// Tests of waiting, which need the virtual time of a higher layer.

import assert from "node:assert/strict";
import { test } from "node:test";
import { untilCanceled } from "../src/base/cancel.js";
import { every, inTime, sleep, TimeIsUp, within } from "../src/base/wait.js";
import { Waiters } from "../src/library/replica/calls/waiters.js";
import { PassingTime } from "../src/testing/passing-time.js";

test("sleep ends after its time, or with its signal", async () => {
  const time = new PassingTime();
  await time.answer(sleep(time, 40));
  assert.equal(time.now(), 40);
  const stop = new AbortController();
  time.after(5, () => stop.abort());
  await time.answer(sleep(time, 40, stop.signal));
  await time.answer(sleep(time, 40, stop.signal));
  assert.equal(time.now(), 45);
});

test("within aborts only work that takes too long", async () => {
  const time = new PassingTime();
  const work = (ms: number) => (signal: AbortSignal) =>
    untilCanceled(sleep(time, ms), signal).then(() => signal);
  const signal = await time.answer(within(time, 20, work(10)));
  await assert.rejects(time.answer(within(time, 20, work(30))), TimeIsUp);
  assert.deepEqual([time.now(), signal.aborted], [30, false]);
});

test("every repeats until it is ended, also by its own task", async () => {
  const time = new PassingTime();
  const times: number[] = [];
  const end = every(time, 10, () => times.push(time.now()) === 3 && end());
  await time.pass(100);
  assert.deepEqual(times, [10, 20, 30]);
});

test("inTime takes null for no signal, as the client's calls do", async () => {
  assert.equal(await inTime(new PassingTime(), 10, Promise.resolve(1), null as never), 1);
});

test("a wait for a condition ends at its time, also if that has passed while the condition was tested", async () => {
  const time = new PassingTime();
  const slowly = () => {
    time.queue.now += 20;
    return false;
  };
  await time.settle(new Waiters(time).until(slowly, { at: 10 }));
  assert.equal(time.now(), 20);
});
