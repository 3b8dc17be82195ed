// When a member counts as short of memory. `test/release/memory.ts` tries a real one.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MemoryWatch } from "./memory-limit.js";

const MIB = 1 << 20;

function watched(t: TestContext, limit: number) {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const state = { live: 0, heap: 0, garbage: 0, now: 0, collections: 0, collectMs: 0, log: [] as string[] };
  const log = (_: object, text: string): void => void state.log.push(text);
  const watch = new MemoryWatch(
    { info: log, warn: log },
    {
      limit,
      used: () => state.live + state.garbage,
      heap: () => ({ used: state.heap, limit: limit / 2 }),
      now: () => state.now,
      collect: () => {
        state.garbage = 0;
        state.collections += 1;
        state.now += state.collectMs;
      },
    },
  );
  const pass = (ms: number): void => {
    for (const end = state.now + ms; state.now < end; state.now += 100) t.mock.timers.tick(100);
  };
  return { watch, state, pass };
}

test("memory is short from 80 % of the limit until it is below 75 %, and both are logged once", (t) => {
  const { watch, state, pass } = watched(t, 100e6);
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

test("memory is also short if only the heap is near its limit", (t) => {
  const { watch, state, pass } = watched(t, 100e6);
  Object.assign(state, { live: 60e6, heap: 41e6 });
  pass(5_000);
  assert.ok(watch.isShort);
  assert.match(state.log[0]!, /^this member uses 41 MB of its heap limit of 50 MB, so it refuses/);
});

test("garbage is collected at once, and is not worth a warning", (t) => {
  const { watch, state, pass } = watched(t, 100e6);
  state.garbage = 90e6;
  pass(200);
  assert.deepEqual([watch.isShort, state.collections, state.log], [false, 1, []]);
});

test("slow collections take a small part of the time", (t) => {
  const { state, pass } = watched(t, 100e6);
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
  test(`with a limit of ${limit} MiB and requests of up to ${largest}, calls get ${expected}`, (t) => {
    assert.equal(watched(t, limit * MIB).watch.bytesForCalls(largest * MIB), expected * MIB);
  });
}
