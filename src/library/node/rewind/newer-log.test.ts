// When the archive in a folder counts as newer than a backup.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { namedPiece, PIECES_FOLDER } from "../backup/archive/piece-names.js";
import { backupName } from "../backup/names.js";
import { newerLog } from "./newer-log.js";

const ACCESS = { warn: assert.fail };

function addBackup(folder: string, time: number, replica: number): string {
  const path = join(folder, backupName(time, false, { series: "aaaaaaaa", replica }));
  mkdirSync(join(folder, PIECES_FOLDER), { recursive: true });
  writeFileSync(path, "");
  return path;
}

function addPiece(backup: string, time: number, after: number, slot: number): void {
  const { name } = namedPiece({
    backup: basename(backup),
    after,
    slot,
    time,
    sum: 1,
    parent: after,
    id: slot,
  });
  writeFileSync(join(dirname(backup), PIECES_FOLDER, name), "");
}

test("a backup by hand does not hide the log of the last scheduled one", async () => {
  const folder = scratchFolder();
  const backup = addBackup(folder, 1000, 1);
  addPiece(backup, 2000, 1, 5);
  addBackup(folder, 3000, 0);
  assert.deepEqual(await newerLog(backup, ACCESS), { backup, time: 2000 });
  assert.equal(await newerLog(folder, ACCESS), null);
});

test("if the newest chain is empty, later slots in the one before it count", async () => {
  const folder = scratchFolder();
  const older = addBackup(folder, 1000, 1);
  const backup = addBackup(folder, 2000, 2);
  addPiece(backup, 2000, 5, 5);
  addPiece(older, 3000, 1, 5);
  assert.equal(await newerLog(folder, ACCESS), null);
  addPiece(older, 4000, 5, 6);
  assert.deepEqual(await newerLog(folder, ACCESS), { backup, time: 4000 });
  assert.equal(await newerLog(older, ACCESS), null);
});
