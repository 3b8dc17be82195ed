// Reading the whole state: keys with very many changes do not make a slice of the index long, and missing records are
// detected.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvMachine } from "../machine.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { StoreCorrupt } from "../records/record-store.js";
import { compact, del, put } from "../requests/requests-for-tests.js";
import { STORE_SIZES } from "../sizes.js";
import { KeyIndex } from "../state/key-index.js";
import { NEVER_COMPACTED } from "../state/mvcc-store.js";
import { KeptRevisions } from "./kept-revisions.js";

const CHANGES = 150_000;

/** Three keys that change in turn; the compaction removes one of them. Counts the pauses. */
async function busy() {
  const records = new MemoryRecordStore();
  const machine = await KvMachine.open(records);
  for (let i = 0; i < CHANGES; i += 1) machine.apply(put(`k${i % 3}`, ""));
  machine.apply(del("k1"));
  machine.apply(compact(CHANGES / 3));
  await machine.commit(1, new Uint8Array(0));
  const turns = { count: 0 };
  records.yieldToLoop = async () => {
    turns.count += 1;
  };
  return { machine, records, turns };
}

test("the index of a few keys with very many changes is read completely, and in slices", async () => {
  const { machine, turns } = await busy();
  const frames = machine.snapshot();
  await frames.next();
  await frames.next();
  // The first records come after the walk over the index. A single slice would add one pause to that of the header.
  assert.ok(turns.count > 3, `${turns.count} pauses`);
  for await (const _ of frames);
});

test("a slice of the index does not end between two changes of a key in one revision", async () => {
  const index = new KeyIndex();
  const last = 33_000;
  const id = index.put("a", 2, 0);
  index.put("a", 3, 0);
  for (let main = 4; main <= last; main += 1) {
    index.delete("a", id, main, 0);
    index.put("a", main, 1);
  }
  const kept = await KeptRevisions.of({ index, sizes: STORE_SIZES }, last, NEVER_COMPACTED, async () => {});
  const ofPut = Uint8Array.of(1);
  index.forEachKept(id, NEVER_COMPACTED, 0, (main, sub) => {
    kept.found(main, sub, ofPut);
    return true;
  });
  assert.doesNotThrow(() => kept.checkAllFound());
});

test("a single missing record is detected, wherever it was", async () => {
  const { machine, records } = await busy();
  const visit = records.visit.bind(records);
  // What the compaction keeps of a key, the first and last changes of a slice of the index, and the tombstone.
  for (const missed of [CHANGES / 3, CHANGES / 3 + 2, 71_000, 114_000, 114_010, CHANGES + 1, CHANGES + 2]) {
    records.visit = (main, sub, take) => {
      visit(main, sub, (at, part, body) => at === missed || take(at, part, body));
    };
    await assert.rejects(async () => {
      for await (const _ of machine.snapshot());
    }, StoreCorrupt);
  }
});
