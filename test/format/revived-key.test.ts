// A store and a backup that release 0.3.0 wrote while a compaction freed the history of the key `a`. Their index has
// old puts of that key, but not the delete that followed. However such an index arrives, it is repaired.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { checkBackup, withState } from "../../src/server/backup/backup-file.js";
import { extractSnapshot } from "../../src/server/backup/extract-snapshot.js";
import { restoreBackup } from "../../src/server/backup/restore-backup.js";
import { checkSource } from "../../src/server/backup/restore-source.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { compact, del, put, range } from "../../src/server/kv/requests/requests-for-tests.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { GOLDEN } from "./golden-disk.js";
import { unpackDirectory } from "./packed-directory.js";

const COMPACTED = 20_003;

const folder = scratchFolder();
unpackDirectory(join(GOLDEN, "revived-key"), folder);
const file = join(folder, "backup");

const right = await KvMachine.open(new MemoryRecordStore());
for (let i = 0; i < 20_000; i += 1) right.apply(put("a", "old"));
for (const command of [
  del("a"),
  put("b", "1"),
  put("a", "new"),
  compact(COMPACTED),
  del("a"),
  put("a", "newer"),
]) {
  right.apply(command);
}

async function assertRight(machine: KvMachine): Promise<void> {
  for (let revision = COMPACTED; revision <= right.revision; revision += 1) {
    const query = { kind: "range", request: range("a", { rangeEnd: "\0", revision }) } as const;
    assert.deepEqual(await machine.query(query), await right.query(query));
  }
  assert.deepEqual(await machine.query({ kind: "hash" }), await right.query({ kind: "hash" }));
  while (!machine.scrub(() => false).isEnd);
  await machine.close();
}

test("in a checkpoint", async () => {
  await assertRight(await KvMachine.open(await LmdbRecordStore.open(join(folder, "store"))));
});

test("in a snapshot, and after a restart from the checkpoint that came with it", async () => {
  const medium = new MemoryMedium();
  const machine = await KvMachine.open(new MemoryRecordStore(medium));
  await withState(await checkBackup(file), (chunks) => machine.restore(chunks));
  await machine.commit(2, new Uint8Array(0));
  await assertRight(machine);
  await assertRight(await KvMachine.open(new MemoryRecordStore(medium)));
});

test("in a backup that is restored", async () => {
  const dataDir = join(folder, "restored");
  await restoreBackup({
    file,
    dataDir,
    token: "new",
    members: [{ id: 1, name: "a", address: "127.0.0.1:2380" }],
    replica: 1,
  });
  await assertRight(await KvMachine.open(await LmdbRecordStore.open(join(dataDir, "store"))));
});

test("in a backup that is extracted for etcd", async () => {
  const extracted = join(folder, "etcd.db");
  await extractSnapshot(file, extracted);
  const machine = await KvMachine.open(new MemoryRecordStore());
  await (await checkSource({ file: extracted })).fill(machine, async () => {});
  await assertRight(machine);
});
