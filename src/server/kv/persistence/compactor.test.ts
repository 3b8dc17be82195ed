// Tombstones that wait for a checkpoint: which of them it releases, which keep waiting, and that the event loop is
// never blocked for long.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { KeyIndex } from "../state/key-index.js";
import { MvccStore, NEVER_COMPACTED } from "../state/mvcc-store.js";
import { Compactor } from "./compactor.js";

const tombstones = (count: number, from = 1) =>
  Array.from({ length: count }, (_, i) => ({ main: from + i, sub: 0 }));

function compactor(yieldToLoop: () => Promise<void>): Compactor {
  const records = new MemoryRecordStore(new MemoryMedium(), yieldToLoop);
  const store = new MvccStore(records, new KeyIndex(), 1, NEVER_COMPACTED, FRESH_DIGEST);
  return new Compactor(store, records, NEVER_COMPACTED, 0);
}

test("a checkpoint releases the tombstones that it covers, in slices; the others keep waiting", async () => {
  let turns = 0;
  const deferring = compactor(async () => {
    turns += 1;
    if (turns === 1) deferring.defer(tombstones(3, 1_000_000));
  });
  deferring.defer(tombstones(500_000));
  const covered = await deferring.takeDeferred(400_000);
  assert.deepEqual(covered, tombstones(400_000));
  assert.equal(deferring.deferredCount, 100_003);
  assert.equal(turns, 50);
  assert.equal((await deferring.takeDeferred(Number.MAX_SAFE_INTEGER)).length, 100_003);
  assert.equal(deferring.deferredCount, 0);
});

test("many short lists are processed as quickly as a few long ones", async () => {
  let turns = 0;
  const deferring = compactor(async () => {
    turns += 1;
  });
  for (let i = 0; i < 10_000; i += 1) deferring.defer(tombstones(1, i));
  assert.equal((await deferring.takeDeferred(10_000)).length, 10_000);
  assert.equal(turns, 1);
});
