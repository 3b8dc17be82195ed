// Creating a store on a full disk fails with a normal error, although lmdb itself would crash the process.

import assert from "node:assert/strict";
import { readdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { isNoSpace } from "../../base/no-space.js";
import { LmdbRecordStore } from "./record-store.js";

for (const name of ["lock.mdb", "room"]) {
  test(`no space for ${name}: reported as such, and the next attempt starts from scratch`, async () => {
    const directory = scratchFolder();
    // A file that can never be written.
    await symlink("/dev/full", join(directory, name));
    await assert.rejects(LmdbRecordStore.open(directory), (error) => isNoSpace(error));
    const names = await readdir(directory);
    assert.ok(!names.includes(name) && !names.includes("data.mdb"), names.join());
    const store = await LmdbRecordStore.open(directory);
    await store.close();
    assert.deepEqual((await readdir(directory)).sort(), ["data.mdb", "lock.mdb"]);
  });
}
