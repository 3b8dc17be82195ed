// The files of a database are closed, whatever has failed.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { openFilesIn } from "../../../../test/support/open-files.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { DatabaseFiles } from "./database-files.js";

test("a failed switch to another database leaves no file open", async () => {
  const dataDir = scratchFolder();
  const create = (path: string) => {
    writeFileSync(path, "rows");
    return { close() {} };
  };
  const place = { dataDir, mustSync: false, tell: assert.fail };
  const [files, database] = await DatabaseFiles.open(place, "sqlite", create);
  const switchTo = () => assert.fail("the disk says no");
  await assert.rejects(files.replace(create, { check() {}, switchTo }), /cannot switch .* the disk says no/);
  await files.close(database);
  assert.deepEqual(openFilesIn(dataDir), []);
});
