// What counts as the remains of a member.
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { NodeDisk } from "./node-disk.js";
import { assertWhole } from "./whole-directory.js";

test("a store without an identity is refused, unless an ousted member was setting its data aside", async () => {
  const path = scratchFolder();
  await mkdir(join(path, "store"));
  await writeFile(join(path, "store", "data.mdb"), "records");
  await assert.rejects(assertWhole(path, NodeDisk.forReading(path)), /the file "identity" is missing/);
  await writeFile(join(path, "ousted"), "{}");
  await assertWhole(path, NodeDisk.forReading(path));
});
