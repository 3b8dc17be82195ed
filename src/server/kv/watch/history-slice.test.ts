// How large the batches of a watch get, and where they begin. `watches.test.ts` covers what is in them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { until } from "../../../../test/support/until.js";
import { KvMachine } from "../machine.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { bytes, del, put } from "../requests/requests-for-tests.js";
import { boundsOf } from "../state/bounds.js";
import type { EventBatch } from "./event-batch.js";

test("previous values count towards the size of a batch, so that it stays below a client's limit", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  const keys = Array.from({ length: 250 }, (_, i) => `k${i}`);
  for (const key of keys) machine.apply(put(key, "x".repeat(20_000)));
  const start = machine.revision + 1;
  for (const key of keys) machine.apply(del(key));
  const batches: EventBatch[] = [];
  const bounds = boundsOf(bytes("k"), bytes("l"));
  machine.watches.open({ bounds, hidesPuts: false, hidesDeletes: false, withPrevious: true }, start, {
    take: (batch) => batches.push(batch) > 0,
    compacted: () => assert.fail("nothing is compacted"),
    failed: () => assert.fail("nothing is damaged"),
  });
  await until(() => batches.at(-1)?.lastRevision === machine.revision);
  assert.equal(batches.flatMap(({ events }) => events).length, keys.length);
  for (const batch of batches) assert.ok(batch.bytes < 1_100_000, `${batch.bytes} bytes`);
});

for (const hasLater of [false, true]) {
  test(`a watch from a bumped revision, which has no record, ${hasLater ? "gets" : "waits for"} later ones`, async () => {
    const machine = await KvMachine.open(new MemoryRecordStore());
    machine.apply(put("k", "old"));
    machine.bumpRevision(100);
    if (hasLater) machine.apply(put("k", "new"));
    const revisions: number[] = [];
    const bounds = boundsOf(bytes("k"), bytes("l"));
    machine.watches.open({ bounds, hidesPuts: false, hidesDeletes: false, withPrevious: true }, 102, {
      take: (batch) => revisions.push(batch.lastRevision) > 0,
      compacted: () => revisions.push(-1),
      failed: () => revisions.push(-2),
    });
    await setImmediate();
    if (!hasLater) machine.apply(put("k", "new"));
    await until(() => revisions.length > 0);
    assert.deepEqual(revisions, [103]);
  });
}
