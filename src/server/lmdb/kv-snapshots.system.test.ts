// Snapshots of a store in lmdb reuse their memory, and are restored in packs, without any effect on the result.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { SnapshotFiles } from "../../library/replica/snapshots/files.js";
import type { DiskCallback } from "../../library/wal/disk.js";
import { MemoryDisk } from "../../library/wal/memory-disk.js";
import { KvMachine } from "../kv/machine.js";
import { compact, del, put, range } from "../kv/requests/requests-for-tests.js";
import { openDatabase } from "./database.js";
import { LmdbRecordStore } from "./record-store.js";
import { ValueCopies } from "./values.js";

/** A machine with thousands of records, the last of which are not committed. */
async function machineWithRecords(t: TestContext, isPacked = false): Promise<KvMachine> {
  const records = await LmdbRecordStore.open(scratchFolder());
  records.mayPack = () => isPacked;
  const machine = await KvMachine.open(records);
  t.after(async () => {
    await machine.close();
  });
  for (let i = 0; i < 3_000; i += 1) machine.apply(put(`key-${i % 1_700}`, `${i}`.repeat(1 + (i % 90))));
  for (let i = 0; i < 3; i += 1) machine.apply(put(`large-${i}`, `${i}`.repeat(700_000)));
  machine.apply(compact(600));
  await machine.commit(1, new Uint8Array(0));
  for (let i = 0; i < 1_000; i += 1) machine.apply(put(`late-${i}`, `${i}`));
  return machine;
}

async function copiesOf(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const copies: Uint8Array[] = [];
  for await (const chunk of chunks) copies.push(chunk.slice());
  return copies;
}

test("two simultaneous snapshots equal two consecutive ones, even if a third one is abandoned", async (t) => {
  const machine = await machineWithRecords(t);
  const expected = await copiesOf(machine.snapshot());
  assert.ok(expected.length > 8);
  const walks = [machine.snapshot(), machine.snapshot()];
  const givenUp = machine.snapshot();
  const found: Uint8Array[][] = [[], []];
  for (let i = 0; i < expected.length; i += 1) {
    const chunks: Uint8Array[] = [];
    for (const walk of walks) chunks.push((await walk.next()).value);
    if (i < 4) await givenUp.next();
    else if (i === 4) await givenUp.return?.();
    // Compares only after every snapshot has continued.
    for (const [w, chunk] of chunks.entries()) found[w]!.push(chunk.slice());
  }
  for (const walk of walks) assert.equal((await walk.next()).done, true);
  assert.deepEqual(found, [expected, expected]);
});

test("chunks of records reuse the same memory, so that a snapshot creates little garbage", async (t) => {
  const machine = await machineWithRecords(t);
  const lengths = new Map<ArrayBufferLike, number>();
  let total = 0;
  for await (const { buffer, length } of machine.snapshot()) {
    lengths.set(buffer, buffer.byteLength);
    total += length;
  }
  let made = 0;
  for (const length of lengths.values()) made += length;
  assert.ok(total > 2_500_000 && lengths.size < 8, `${lengths.size} buffers of ${made} bytes for ${total}`);
});

/** A disk with slow writes that reads the bytes only at the end of a write. */
class LateDisk extends MemoryDisk {
  override async open(name: string, create: boolean) {
    const file = await super.open(name, create);
    const write = (position: number, bytes: Uint8Array, done: DiskCallback) => {
      setTimeout(() => file.write(position, bytes, done), 2);
    };
    return { ...file, write };
  }
}

test("a snapshot file has the same content on a slow disk as on a fast one", async (t) => {
  const machine = await machineWithRecords(t);
  const contents: Uint8Array[] = [];
  const write = async (disk: MemoryDisk) => {
    const files = await SnapshotFiles.open(disk);
    const info = await files.write(7, Uint8Array.of(1, 2, 3), machine.snapshot());
    await files.verify(info);
    contents.push(await files.read(info, 0, info.bytes));
  };
  await write(new MemoryDisk());
  await Promise.all([write(new LateDisk()), write(new LateDisk())]);
  assert.ok(contents[0]!.length > 2_500_000);
  assert.equal(Buffer.compare(contents[0]!, contents[1]!), 0);
  assert.equal(Buffer.compare(contents[0]!, contents[2]!), 0);
});

for (const [name, version, isPacked] of [
  ["records", 4, false],
  ["single entries", 5, false],
  ["packs", 5, true],
] as const) {
  test(`a store restored from ${name} is packed only if \`meta\` allows it, and is the same either way`, async (t) => {
    const source = await machineWithRecords(t, isPacked);
    // Some packs lose their last records, and others have records that are compacted but not removed.
    await source.settled();
    source.apply(del("key-2", "key-3"));
    source.apply(compact(2_000));
    await source.commit(2, new Uint8Array(0));
    await source.settled();
    source.apply(compact(2_500));
    const hash = await source.query({ kind: "hash" });
    const entries: number[] = [];
    for (const meta of [Uint8Array.of(0), Uint8Array.of(1)]) {
      const directory = scratchFolder();
      const records = await LmdbRecordStore.open(directory);
      records.mayPack = (given) => given[0] === 1;
      const machine = await KvMachine.open(records);
      await machine.restore(source.snapshot(version), meta);
      await machine.commit(3, meta);
      await machine.close();
      const again = await KvMachine.open(await LmdbRecordStore.open(directory));
      assert.deepEqual(await again.query({ kind: "hash" }), hash);
      const all = { kind: "range", request: range("\0", { rangeEnd: "\0", revision: 2_500 }) } as const;
      assert.deepEqual(await again.query(all), await source.query(all));
      await again.close();
      const database = openDatabase(directory, new ValueCopies(), 1 << 26);
      entries.push(database.getKeysCount());
      await database.close();
    }
    assert.ok(entries[0]! > 3_000 && entries[1]! < 400, `${entries} entries`);
  });
}
