// What scheduled backups write into a real directory, and what they delete there.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { kvCluster } from "../../../test/support/kv-cluster.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import type { StateSnapshot } from "../../library/replica/status.js";
import { BackupDirectory, type BackupOwner } from "./backup-directory.js";
import { checkBackup } from "./backup-file.js";

const { c, put } = kvCluster(1, 100);
await c.startAll();
await c.clock.settle(put(1, 0));
const { slot, pieces } = await c.clock.settle(c.replica(1).snapshot());
const read = async (): Promise<Buffer> => {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
};
const STATE = await c.clock.settle(read());

function snapshotOf(content: Uint8Array, bytes = content.length): () => Promise<StateSnapshot> {
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield content;
  }
  return async () => ({ slot, bytes, pieces: whole(), lentPieces: whole() });
}

const hour = (number: number): number => Date.UTC(2030, 0, 1, number);

function directoryIn(folder: string, keep: number, changes: Partial<BackupOwner> = {}) {
  const owner = { clusterId: "0123456789abcdef", diskIds: ["a"], replica: 1, dataDir: folder, ...changes };
  const directory = new BackupDirectory(folder, keep, owner);
  const save = async (at: number, snapshot = snapshotOf(STATE), signal = new AbortController().signal) =>
    basename((await directory.save(hour(at), snapshot, signal)).path);
  return { directory, save };
}

test("keeps the newest backups of its cluster, and everything that is not one", async () => {
  const folder = scratchFolder();
  const formedAgain = await directoryIn(folder, 1, { diskIds: ["b"] }).save(0);
  const oldest = await directoryIn(folder, 2, { replica: 2 }).save(1);
  assert.match(oldest, /^synod-20300101T010000Z-[\da-f]{8}-2\.snap$/);
  const foreign = [
    "notes.txt",
    "mine.snap",
    "mine.snap.part",
    `${oldest}.keep`,
    `copy-${oldest}`,
    `${formedAgain}.part`,
  ];
  for (const name of foreign) writeFileSync(join(folder, name), "");
  const subfolder = oldest.replace("2030", "2020");
  mkdirSync(join(folder, subfolder));
  writeFileSync(join(folder, `${oldest.replace("T01", "T02")}.part`), "interrupted");
  const { save } = directoryIn(folder, 2);
  const kept = [await save(3), await save(4)];
  assert.deepEqual(readdirSync(folder).sort(), [formedAgain, subfolder, ...foreign, ...kept].sort());
  assert.equal((await checkBackup(join(folder, kept[1]!))).keys, 1);
  if (process.platform !== "win32") assert.equal(statSync(join(folder, kept[1]!)).mode & 0o777, 0o600);
});

test("a backup that is damaged, too large or abandoned leaves nothing, and displaces no other", async () => {
  const folder = scratchFolder();
  const { save } = directoryIn(folder, 1);
  const good = await save(1);
  const damaged = Buffer.from(STATE);
  damaged[600]! ^= 1;
  await assert.rejects(save(2, snapshotOf(damaged)), /is damaged/);
  await assert.rejects(save(2, snapshotOf(STATE, 2 ** 52)), /too little disk space for the data directory/);
  await assert.rejects(save(2, snapshotOf(STATE), AbortSignal.abort()), { name: "AbortError" });
  assert.deepEqual(readdirSync(folder), [good]);
});

test("a new backup stays although others are dated later, and a start deletes only its own unfinished files", async () => {
  const folder = scratchFolder();
  const { directory, save } = directoryIn(folder, 1);
  await save(9);
  const newest = await save(1);
  const ofOther = `${newest.replace("-1.snap", "-2.snap")}.part`;
  for (const name of [`${newest}.part`, ofOther]) writeFileSync(join(folder, name), "");
  assert.deepEqual(
    (await directory.open()).map(({ at }) => at),
    [hour(1)],
  );
  assert.deepEqual(readdirSync(folder).sort(), [newest, ofOther]);
});
