// A replacement writes one batch while the next is filled. These tests check that order, content and errors stay right.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { STORE_SIZES } from "../kv/sizes.js";
import { mainOf } from "./keys.js";
import { LmdbReplacement } from "./replacement.js";

const BATCH = STORE_SIZES.batchBytes;
const record = (main: number, length = BATCH) => ({ main, sub: 0, sealed: Buffer.alloc(length, main) });

/** Each write waits until the test ends it, and only then looks at its values. */
function slow() {
  const trace: string[] = [];
  const ends: ((error?: Error) => void)[] = [];
  const replacement = new LmdbReplacement(1, false, {
    file: {
      sizes: STORE_SIZES,
      writing: (_, write) =>
        new Promise((resolve, reject) => ends.push((error) => (error ? reject(error) : resolve(write())))),
      async put(key, value) {
        assert.ok(record(mainOf(key), value.length).sealed.equals(value));
        trace.push(`put ${mainOf(key)}`);
      },
      answered: async (answer) => void (await answer),
    },
    pause: async () => {},
    forget: async () => void trace.push("forget"),
  });
  return { trace, ends, replacement };
}

test("batches are written one at a time from copies, and the last one is awaited", async () => {
  const { trace, ends, replacement } = slow();
  const loaded = (async () => {
    for (const one of [record(2, 10), record(3), record(4, 2 * BATCH), record(5), record(6, 10)]) {
      await replacement.load([one], true);
      one.sealed.fill(0);
    }
    await replacement.load([]);
    trace.push("done");
  })();
  for (let batch = 0; batch < 4; batch += 1) {
    await turn();
    assert.equal(ends.length, 1);
    ends.pop()!();
  }
  await loaded;
  assert.deepEqual(trace, ["put 2", "put 3", "put 4", "put 5", "put 6", "done"]);
});

test("a failed write is reported by a later load", async () => {
  const { ends, replacement } = slow();
  await replacement.load([record(2)], true);
  ends[0]!(noSpace("full"));
  await turn();
  await assert.rejects(replacement.load([]), isNoSpace);
  await replacement.abandon();
});

test("the area is cleared only after the write in progress has ended", async () => {
  const { trace, ends, replacement } = slow();
  await replacement.load([record(2)], true);
  const abandoned = replacement.abandon();
  await turn();
  ends[0]!();
  await abandoned;
  assert.deepEqual(trace, ["put 2", "forget"]);
});
