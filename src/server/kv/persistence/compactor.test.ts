// How compacted records are freed: in which order, what waits for a checkpoint, what a checkpoint waits for, and that
// the event loop is never blocked for long.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { until } from "../../../../test/support/until.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import type { RevisionKey } from "../records/record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { compact, put } from "../requests/requests-for-tests.js";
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

const KEYS = 3_000;
const NO_META = new Uint8Array(0);

/** Writes every key twice, not in key order, and commits a compaction of the first values. */
async function compacting(records: MemoryRecordStore): Promise<KvMachine> {
  const machine = await KvMachine.open(records, checkpointing(1, 2 * KEYS, 1, KEYS));
  for (let i = 0; i < 2 * KEYS; i += 1) machine.apply(put(`key ${(i * 997) % KEYS}`, "value"));
  machine.apply(compact(machine.revision));
  await machine.commit(1, NO_META);
  return machine;
}

test("records are removed in batches of neighbours, whatever the order of their keys", async (t) => {
  const records = new MemoryRecordStore(new MemoryMedium(), turn);
  const remove = t.mock.method(records, "remove");
  await (await compacting(records)).settled();
  const batches = remove.mock.calls.map((call) => call.arguments[0].map(({ main }) => main));
  assert.equal(batches.flat().length, KEYS);
  assert.ok(batches.length > 1);
  for (const mains of batches) assert.equal(Math.max(...mains) - Math.min(...mains) + 1, mains.length);
});

test("a crash leaves no compacted record behind, even if a checkpoint was due while they were being removed", async (t) => {
  const medium = new MemoryMedium();
  const records = new MemoryRecordStore(medium, turn);
  const remove = t.mock.method(records, "remove", (_: readonly RevisionKey[]) => new Promise<void>(() => {}));
  const machine = await compacting(records);
  await until(() => remove.mock.callCount() > 0);
  for (let i = 0; i < KEYS; i += 1) machine.apply(put("other", "value"));
  await machine.commit(2, NO_META);

  const reopened = new MemoryRecordStore(medium, turn);
  await (await KvMachine.open(reopened)).settled();
  assert.equal(reopened.scan(0, 0, 3 * KEYS).length, 2 * KEYS);
});
