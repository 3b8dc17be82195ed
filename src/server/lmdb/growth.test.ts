// A store finds room on the disk and in the address space before lmdb writes, and its map follows the data.
import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { DiskSpace } from "../../library/wal/disk-space.js";
import { type RecordBatch, SEAL_BYTES, seal } from "../kv/records/record-store.js";
import { firstMapBytes } from "./address-space.js";
import type { RoomSource } from "./growth.js";
import { inRoom } from "./no-space.js";
import { LmdbRecordStore } from "./record-store.js";

const MIB = 2 ** 20;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** A store, and the system under it. */
class Lab implements RoomSource {
  readonly directory = scratchFolder();
  readonly file = join(this.directory, "data.mdb");
  spare = UNLIMITED;
  failure: Error | null = null;
  allocatedUpTo = 0;
  revision = 1;

  readonly allocate = async (_descriptor: number, from: number, bytes: number): Promise<void> => {
    if (this.failure !== null) throw this.failure;
    assert.ok(from <= Math.max(this.allocatedUpTo, statSync(this.file).size), "no gap is left");
    this.allocatedUpTo = Math.max(this.allocatedUpTo, from + bytes);
  };

  spareAddressSpace(): number {
    return this.spare;
  }

  open(): Promise<LmdbRecordStore> {
    return LmdbRecordStore.open(this.directory, undefined, undefined, this);
  }

  batch(count: number, bytes: number): RecordBatch {
    const append = Array.from({ length: count }, () => {
      const main = ++this.revision;
      return { main, sub: 0, sealed: seal(new Uint8Array(SEAL_BYTES + bytes), main, 0) };
    });
    const { revision } = this;
    return { head: Buffer.of(1), revision, append, remove: [], chunks: [], keepGenerations: [] };
  }

  /** The sizes of the maps of the file, in MiB. */
  maps(): number[] {
    const lines = readFileSync("/proc/self/maps", "latin1").split("\n");
    const ranges = lines.filter((line) => line.endsWith(this.file)).map((line) => line.split(/[- ]/));
    return ranges.map(([from, to]) => Math.round((Number(`0x${to}`) - Number(`0x${from}`)) / MIB));
  }
}

test("lmdb only writes where disk space was allocated, whatever the size of the values", async () => {
  for (const bytes of [10, 1_350, 2_050, 4_090, 900_000]) {
    const lab = new Lab();
    const store = await lab.open();
    // More than is allocated ahead.
    await store.commit(lab.batch(Math.min(80_000, Math.ceil((8 * MIB) / bytes)), bytes));
    const { size } = statSync(lab.file);
    assert.ok(size <= lab.allocatedUpTo - 4 * MIB, `values of ${bytes}: ${size} of ${lab.allocatedUpTo}`);
    await store.close();
  }
});

test("on a full disk, new data is refused before lmdb writes any, but removing works, and free pages are used", async () => {
  const lab = new Lab();
  const store = await lab.open();
  const first = lab.batch(200, 100_000);
  await store.commit(first);
  const { size } = statSync(lab.file);
  lab.failure = noSpace("another program has taken the rest");
  const second = lab.batch(100, 100_000);
  await assert.rejects(store.commit(second), isNoSpace);
  await assert.rejects((await store.replacement()).load(second.append), isNoSpace);
  assert.equal(statSync(lab.file).size, size);
  await store.remove(first.append);
  await store.commit(second);
  assert.equal(store.scan(0, 0, 1_000).length, 100);
  await store.close();
});

test("a file system that cannot allocate is used anyway", async () => {
  const lab = new Lab();
  lab.failure = Object.assign(new Error("not supported"), { code: "ENOTSUP", syscall: "fallocate" });
  const store = await lab.open();
  await store.commit(lab.batch(1, 10));
  await store.close();
});

test("an incomplete write on a full disk is not taken for a failing disk because space has been freed since", async () => {
  const incomplete = () => Promise.reject(Object.assign(new Error("Input/output error"), { code: 5 }));
  await assert.rejects(inRoom(scratchFolder(), 0, incomplete, true), isNoSpace);
});

test("the first map follows the data, and fits into the address space", () => {
  const map = (fileMib: number, spareMib: number) => firstMapBytes("/d", fileMib * MIB, spareMib * MIB) / MIB;
  assert.deepEqual([map(0, UNLIMITED), map(100_000, UNLIMITED), map(0, 28_000)], [1024, 200_000, 1024]);
  assert.deepEqual([map(0, 600), map(400, 600), map(0, 64)], [300, 600, 64]);
  assert.throws(() => map(1024, 1050), {
    name: "DataDirectoryError",
    message: /address space .* too small for the store in \/d: raise the limit \(ulimit -v.* to 9 GiB$/,
  });
});

test("a full map grows if the address space allows it; otherwise data is refused, and the alarm says why", async () => {
  const lab = new Lab();
  lab.spare = 64 * MIB;
  const store = await lab.open();
  await store.commit(lab.batch(50, MIB));
  const more = lab.batch(20, MIB);
  const refusal = await store.commit(more).catch((error: unknown) => error);
  assert.ok(isNoSpace(refusal));
  assert.deepEqual(lab.maps(), [64]);

  const space = new DiskSpace({ now: () => 0, at: () => 1, cancel: () => {} });
  void space.lacks("the state", refusal);
  space.snapshotFailed(refusal);
  assert.deepEqual(space.alarms, [refusal.message, refusal.message]);
  assert.match(refusal.message, /^the store in .* cannot grow in the address space .*ulimit -v/);
  await space.close();

  lab.spare = 128 * MIB;
  await store.commit(more);
  assert.equal(lab.maps().length, 2);
  assert.equal(store.scan(0, 0, 100).filter(({ body }) => body.length === MIB).length, 70);
  await store.close();
});
