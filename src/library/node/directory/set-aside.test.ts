// Which data directories a replica with discovery may clear by itself after a fork (G12).
import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { writeOusting } from "../../replica/health/ousted-file.js";
import { NodeDisk } from "./node-disk.js";
import { setAsideIfForked } from "./set-aside.js";

async function namesAfterStart(folder: string, isDurable: boolean): Promise<string[]> {
  const dataDir = scratchFolder();
  mkdirSync(join(dataDir, folder), { recursive: true });
  await writeOusting(NodeDisk.in(dataDir), { addresses: [], acknowledged: null, forkedBy: 7, isDurable });
  await setAsideIfForked(dataDir);
  return readdirSync(dataDir)
    .filter((name) => name === folder || name.startsWith("ousted"))
    .sort();
}

test("a node keeps the copies of its shards, and stays stopped", async () => {
  assert.deepEqual(await namesAfterStart("shards", false), ["ousted", "shards"]);
});

test("a replica stays stopped if its machine has a state in an unknown place", async () => {
  assert.deepEqual(await namesAfterStart("mydb", true), ["mydb", "ousted"]);
});

test("any other state is set aside, even after an interruption", async () => {
  assert.deepEqual(await namesAfterStart("notes", false), ["notes", "ousted-1"]);
  for (const folder of ["sqlite", "objects", "ousted-1/sqlite"])
    assert.deepEqual(await namesAfterStart(folder, true), ["ousted-1"]);
});
