// When a member counts as short of memory. `test/release/memory.ts` tries a real one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { MemoryWatch } from "./memory-watch.js";

const MIB = 1 << 20;

function watched(limit: number, isMigrating = false) {
  const time = new PassingTime();
  const state = { live: 0, heap: 0, garbage: 0, collections: 0, collectMs: 0, log: [] as string[] };
  const log = (_: object, text: string): void => void state.log.push(text);
  // The time of collections is added to that of the timers.
  const collecting = () => state.collections * state.collectMs;
  const clock = {
    now: () => time.now() + collecting(),
    at: (at: number, task: () => void) => time.at(at - collecting(), task),
    cancel: time.cancel,
  };
  const watch = new MemoryWatch(
    { info: log, warn: log },
    {
      limit,
      used: () => state.live + state.garbage,
      heap: () => ({ used: state.heap, limit: limit / 2 }),
      collect: () => {
        state.garbage = 0;
        state.collections += 1;
      },
    },
    clock,
    () => isMigrating,
  );
  const pass = (ms: number): void => {
    for (const end = clock.now() + ms; clock.now() < end;) time.queue.step();
  };
  return { watch, state, pass };
}

test("memory is short from 80 % of the limit until it is below 75 %, and both are logged once", () => {
  const { watch, state, pass } = watched(100e6);
  const found = [79, 80, 76, 74, 79].map((percent) => {
    state.live = percent * 1e6;
    pass(5_000);
    return watch.isShort;
  });
  assert.deepEqual(found, [false, true, true, false, false]);
  assert.equal(state.log.length, 2);
  assert.match(state.log[0]!, /^this member uses 80 MB of its memory limit of 100 MB, so it refuses/);
  assert.equal(state.log[1], "this member has enough memory again");
});

test("memory is also short if only the heap is near its limit", () => {
  const { watch, state, pass } = watched(100e6);
  Object.assign(state, { live: 60e6, heap: 41e6 });
  pass(5_000);
  assert.ok(watch.isShort);
  assert.match(state.log[0]!, /^this member uses 41 MB of its heap limit of 50 MB, so it refuses/);
});

test("garbage is collected at once, and is not worth a warning", () => {
  const { watch, state, pass } = watched(100e6);
  state.garbage = 90e6;
  pass(200);
  assert.deepEqual([watch.isShort, state.collections, state.log], [false, 1, []]);
});

test("memory is checked once a second while there is plenty, and ten times near the limit", (t) => {
  const { watch, state, pass } = watched(4e9);
  const { mock } = t.mock.method(watch, "used");
  pass(100);
  const checks = [0.1e9, 3.19e9].map((live) => {
    state.live = live;
    pass(1_000);
    mock.resetCalls();
    pass(1_000);
    return mock.callCount();
  });
  assert.deepEqual(checks, [1, 10]);
});

test("slow collections take a small part of the time", () => {
  const { state, pass } = watched(100e6);
  Object.assign(state, { live: 90e6, collectMs: 500 });
  pass(100_000);
  assert.equal(state.collections, 10);
});

for (const [limit, largest, expected] of [
  [0, 1.5, 256],
  [512, 1.5, 32],
  [256, 10, 21],
  [65_536, 1.5, 256],
] as const) {
  test(`with a limit of ${limit} MiB and requests of up to ${largest}, calls get ${expected}`, () => {
    assert.equal(watched(limit * MIB).watch.bytesForCalls(largest * MIB), expected * MIB);
  });
}

test("during a migration, which refuses deletions, the warning does not advise them", () => {
  const { state, pass } = watched(100e6, true);
  state.live = 90e6;
  pass(5_000);
  assert.match(state.log.join(), /raise the limit$/);
});
