// Records in packs: they are found like those on their own, give their space back, and show damage.
import assert from "node:assert/strict";
import { test } from "node:test";
import { metaWithVersion } from "../../../test/format/store.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { ByteBlocks } from "../../base/byte-blocks.js";
import { Random } from "../../base/random.js";
import { KvMachine } from "../kv/machine.js";
import { decodeHead } from "../kv/persistence/head.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { encodePack, Pack } from "../kv/records/pack.js";
import {
  type RecordBatch,
  recordName,
  type StoredRecord,
  sealedCopy,
  unseal,
} from "../kv/records/record-store.js";
import { put } from "../kv/requests/requests-for-tests.js";
import { LmdbRecordStore } from "./record-store.js";

function record(main: number, sub: number, length: number): StoredRecord {
  return { main, sub, sealed: sealedCopy(new Uint8Array(length).fill(main + sub), main, sub) };
}

function batch(append: readonly StoredRecord[], more: Partial<RecordBatch> = {}): RecordBatch {
  const head = { head: Uint8Array.of(1), revision: append.at(-1)!.main };
  return { ...head, append, remove: [], chunks: [], keepGenerations: [], mayPack: true, ...more };
}

test("a store with records of all sizes, packed or not, answers like the one in memory", async () => {
  const random = new Random(1);
  const directory = scratchFolder();
  let store = await LmdbRecordStore.open(directory);
  const model = new MemoryRecordStore();
  const all: StoredRecord[] = [];
  const some = (count: number) => Array.from({ length: count }, () => all[random.below(all.length)]!);
  for (let round = 0, main = 1; round < 24; round += 1) {
    const append: StoredRecord[] = [];
    while (append.length < 100) {
      main += random.below(30) === 0 ? 2 ** (8 + random.below(28)) : 1;
      for (let sub = 0, parts = random.below(8) === 0 ? 50 : 1; sub < parts; sub += 1) {
        append.push(record(main, sub, random.below([10, 300, 300, 300, 5_000][random.below(5)]!)));
      }
    }
    const next = batch(append, { mayPack: round > 2, remove: round === 0 ? [] : some(30) });
    const removals = round === 0 ? [] : [some(30), some(30)];
    // All at once, so that several change the same pack.
    for (const each of [store, model]) {
      await Promise.all([each.commit(next), ...removals.map((revisions) => each.remove(revisions))]);
    }
    all.push(...append);
    if (round % 6 === 5) {
      await store.close();
      store = await LmdbRecordStore.open(directory);
    }
    for (const { main, sub } of some(200)) {
      assert.deepEqual(store.read(main, sub), model.read(main, sub));
      assert.deepEqual(store.read(main, sub + 1), model.read(main, sub + 1));
      assert.deepEqual(store.scan(main, sub, 3), model.scan(main, sub, 3));
    }
  }
  const everything = Array.from(store.everything(), ({ main, sub, read }) => ({ main, sub, body: read() }));
  assert.deepEqual(everything, model.scan(0, 0, all.length));
  await store.close();
});

test("packs fill their pages, and give back the space of records that are removed from them", async () => {
  const store = await LmdbRecordStore.open(scratchFolder());
  const records = Array.from({ length: 10_000 }, (_, i) => record(i + 2, 0, 270));
  const bytes = records.length * 274;
  await store.commit(batch(records));
  assert.ok(store.size().inUse < 1.1 * bytes, `${store.size().inUse} bytes`);
  await store.remove(records.filter((_, i) => i % 10 > 0));
  assert.ok(store.size().inUse < 0.3 * bytes, `${store.size().inUse} bytes for a tenth`);
  await store.remove(records);
  assert.ok(store.size().inUse < 0.01 * bytes, `${store.size().inUse} bytes for none`);
  await store.close();
});

test("damage to any bit of a pack is detected, and so is a pack in the wrong place", () => {
  const records = [record(7, 0, 3), record(7, 1, 0), record(9, 0, 5)];
  const bytes = encodePack(new ByteBlocks(), { main: 9, sub: 0 }, records);
  const read = (main: number) => {
    const pack = new Pack(bytes, main, 0).check();
    return Array.from({ length: pack.count }, (_, i) => pack.body(i).length);
  };
  const readEach = () => {
    for (const { main, sub } of records)
      unseal(new Pack(bytes, 9, 0).find(main, sub)!, main, sub, recordName);
  };
  readEach();
  assert.deepEqual(read(9), [3, 0, 5]);
  assert.throws(() => read(10), {
    name: "StoreCorrupt",
    message: /pack that ends with the record of revision 10\.0/,
  });
  for (let bit = 0; bit < 8 * bytes.length; bit += 1) {
    bytes[bit >> 3]! ^= 1 << (bit & 7);
    assert.throws(() => read(9), { name: "StoreCorrupt" });
    assert.throws(readEach, { name: "StoreCorrupt" });
    bytes[bit >> 3]! ^= 1 << (bit & 7);
  }
});

test("V7: records are packed once every member can read that, and the head says so from then on", async () => {
  const store = await LmdbRecordStore.open(scratchFolder());
  const machine = await KvMachine.open(store);
  let slot = 0;
  const commit = async (version: number) => {
    const before = store.size().inUse;
    for (let i = 0; i < 1_000; i += 1) machine.apply(put(`key-${i}`, "x".repeat(260)));
    slot += 1;
    await machine.commit(slot, metaWithVersion(version));
    return [decodeHead(store.head()!).isPacked, store.size().inUse - before < 330_000];
  };
  assert.deepEqual(await commit(4), [false, false]);
  assert.deepEqual(await commit(5), [true, true]);
  assert.deepEqual(await commit(4), [true, true]);
  await machine.close();
});
