// A store is defragmented while it is used, also on a disk without room for a copy.
import assert from "node:assert/strict";
import fs, {
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { checkpointing } from "../../../test/support/checkpointing.js";
import { pretendPlatform } from "../../../test/support/platform.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { KvMachine } from "../kv/machine.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { compact, del, put } from "../kv/requests/requests-for-tests.js";
import type { KvCommand } from "../kv/state/commands.js";
import type { Allocate } from "./growth.js";
import { type KvOpening, openKv } from "./kv-opening.js";

const MIB = 2 ** 20;
const PACE = checkpointing(500, 200, 0, 50);

/** A machine on lmdb, and one in memory that gets the same commands. */
class Twins {
  readonly dataDir = scratchFolder();
  readonly directory = join(this.dataDir, "store");
  readonly file = join(this.directory, "data.mdb");
  machine!: KvMachine;
  #expected!: KvMachine;
  #slot = 0;

  /** Most of the file is unused, and about `keptMiB` of it are used, by values of many sizes. */
  static async emptied(keptMiB: number, room: Partial<KvOpening> = {}): Promise<Twins> {
    const twins = new Twins();
    twins.#expected = await KvMachine.open(new MemoryRecordStore());
    await twins.open(room);
    for (let i = 0; i < 160 * keptMiB; i += 1) {
      twins.apply(
        put(`kept/${i}`, `${i} `.repeat([3, 300, 4_000][i % 3]!)),
        put(`old/${i}`, "x".repeat(20_000)),
      );
    }
    await twins.commit();
    twins.apply(del("old/", "old0"));
    twins.apply(compact(twins.machine.revision));
    await twins.commit();
    await twins.machine.settled();
    return twins;
  }

  async open(room: Partial<KvOpening> = {}): Promise<void> {
    this.machine = await openKv(this.dataDir, { isAlone: false, sizes: PACE, tell: assert.fail, ...room });
  }

  apply(...commands: KvCommand[]): void {
    for (const command of commands)
      assert.deepEqual(this.machine.apply(command), this.#expected.apply(command));
  }

  commit(): Promise<void> {
    this.#slot += 1;
    return this.machine.commit(this.#slot, Buffer.of());
  }

  /** Checks the state now, and after a further commit and a restart. */
  async checkAndClose(): Promise<void> {
    assert.ok(!existsSync(join(this.directory, "defragmenting")));
    this.apply(put("last", "x".repeat(100_000)));
    await this.commit();
    const hash = await this.#expected.query({ kind: "hash" });
    assert.deepEqual(await this.machine.query({ kind: "hash" }), hash);
    await this.machine.close();
    await this.open();
    assert.deepEqual(await this.machine.query({ kind: "hash" }), hash);
    await this.machine.close();
  }
}

/** The disk seems to have `free()` bytes. */
function withFreeBytes(t: TestContext, free: () => number): void {
  t.mock.method(fs.promises, "statfs", async () => ({ bsize: 1, bavail: free(), bfree: free() }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

test("the file shrinks, and keeps every change and compaction that is made while it is copied", async () => {
  const twins = await Twins.emptied(8);
  twins.apply(put("larger than a batch", "x".repeat(6 * MIB)));
  await twins.commit();
  const before = statSync(twins.file).size;
  let isDone = false;
  const done = Promise.all([twins.machine.defragment(), twins.machine.defragment()]).finally(() => {
    isDone = true;
  });
  let commits = 0;
  for (; !isDone; commits += 1) {
    for (let i = 0; i < 100; i += 1) twins.apply(put(`kept/${(commits * 100 + i) % 1_000}`, `${commits}`));
    twins.apply(del(`kept/${1_100 + commits}`), compact(twins.machine.revision));
    await twins.commit();
  }
  await done;
  assert.ok(commits > 1, "commits go on meanwhile");
  assert.ok(statSync(twins.file).size < before / 2);
  await twins.checkAndClose();
});

test("without room for a copy, the unused pages are freed in place, and the copy follows if it fits then", async (t) => {
  let free = 2 ** 40;
  let freed = 0;
  let isEnough = false;
  withFreeBytes(t, () => free);
  const deallocate: Allocate = async (descriptor, from, bytes) => {
    writeSync(descriptor, Buffer.alloc(bytes), 0, bytes, from);
    freed += bytes;
    if (isEnough) free = 2 ** 40;
  };
  const twins = await Twins.emptied(2, { deallocate });
  const { size, ino } = statSync(twins.file);
  free = 0;
  await twins.machine.defragment();
  assert.equal(statSync(twins.file).ino, ino);
  assert.ok(Math.abs(size - twins.machine.bytesInUse - freed) < MIB / 4, `${freed} of ${size} bytes`);
  twins.apply(put("into a hole", "x".repeat(9_000)));
  await twins.commit();
  isEnough = true;
  await twins.machine.defragment();
  assert.ok(statSync(twins.file).size < size / 2);
  await twins.checkAndClose();
});

test("if there is no room, from the start or midway, nothing is left of the copy and the store goes on", async (t) => {
  let free = 2 ** 40;
  let allocations = Number.POSITIVE_INFINITY;
  withFreeBytes(t, () => free);
  const allocate: Allocate = async () => {
    allocations -= 1;
    if (allocations < 0) throw noSpace("full");
  };
  const twins = await Twins.emptied(1, { allocate });
  twins.apply(put("a", "x".repeat(6 * MIB)), put("b", "x".repeat(6 * MIB)));
  await twins.commit();
  free = MIB;
  await assert.rejects(twins.machine.defragment(), /a copy of the store needs \d+ MiB of free disk space/);
  free = 2 ** 40;
  allocations = 1;
  await assert.rejects(twins.machine.defragment(), isNoSpace);
  allocations = Number.POSITIVE_INFINITY;
  await twins.checkAndClose();
});

test("closing ends a defragmentation, and a start removes what a crash has left of one", async () => {
  const twins = await Twins.emptied(1);
  const refused = assert.rejects(twins.machine.defragment(), { name: "StateClosed" });
  await twins.machine.close();
  await refused;
  mkdirSync(join(twins.directory, "defragmenting"));
  writeFileSync(join(twins.directory, "defragmenting", "data.mdb"), "half");
  await twins.open();
  await twins.checkAndClose();
});

test("on Windows it is refused, and the store goes on", async (t) => {
  pretendPlatform(t, "win32");
  const twins = await Twins.emptied(1);
  await assert.rejects(twins.machine.defragment(), /Windows cannot replace its file/);
  await twins.checkAndClose();
});

test("a hard link to the old file keeps its content", async () => {
  const twins = await Twins.emptied(1);
  const link = join(twins.dataDir, "kept");
  linkSync(twins.file, link);
  const before = readFileSync(link);
  await twins.machine.defragment();
  assert.ok(
    readFileSync(link)
      .subarray(MIB / 8)
      .equals(before.subarray(MIB / 8)),
  );
  await twins.checkAndClose();
});
