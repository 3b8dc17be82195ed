// The marks next to the store only help the next start, so a scrub continues even if the disk cannot write them.

import assert from "node:assert/strict";
import fs from "node:fs";
import { open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { openFilesIn } from "../../../test/support/open-files.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { noSpace } from "../../base/no-space.js";
import { StoreCorrupt } from "../kv/records/record-store.js";
import { put } from "../kv/requests/requests-for-tests.js";
import { openKv } from "./kv-opening.js";
import { LmdbRecordStore } from "./record-store.js";
import { StoreFile } from "./store-file.js";
import { StoreMark } from "./store-mark.js";

/** While `task` runs, `FileHandle.write` fails, but whole files and lmdb can be written. */
async function onFullDisk<T>(task: () => T | Promise<T>): Promise<T> {
  const file = await open(process.execPath);
  await file.close();
  const prototype = Object.getPrototypeOf(file) as { write: unknown };
  const { write } = prototype;
  prototype.write = () => Promise.reject(noSpace("no space left on device, write"));
  try {
    return await task();
  } finally {
    prototype.write = write;
  }
}

test("the byte that a scrub changes exists before the first scrub", async () => {
  const dataDir = scratchFolder();
  const machine = await openKv(dataDir, { isAlone: false, tell: assert.fail });
  const scrub = join(dataDir, "store", "scrub");
  assert.equal(await readFile(scrub, "utf8"), "0");
  machine.apply(put("key", "value"));
  await machine.commit(1, new Uint8Array(0));
  let during = "";
  machine.scrub(() => {
    // It is written during the step.
    for (let tries = 0; tries < 100_000 && during !== "1"; tries += 1)
      during = fs.readFileSync(scrub, "utf8");
    return true;
  });
  assert.equal(during, "1");
  await machine.close();
  assert.equal(await readFile(scrub, "utf8"), "0");
});

test("a scrub continues if the disk cannot write its mark", async () => {
  const dataDir = scratchFolder();
  const machine = await openKv(dataDir, { isAlone: false, tell: assert.fail });
  machine.apply(put("key", "value"));
  await machine.commit(1, new Uint8Array(0));
  const { checked, isEnd } = await onFullDisk(async () => {
    const step = machine.scrub(() => false);
    await new Promise(setImmediate);
    return step;
  });
  assert.deepEqual([checked > 0, isEnd], [true, true]);
  await machine.close();
  assert.equal((await StoreMark.read(join(dataDir, "store"))).diedInScrub, false);
});

test("damage found by the scrub is still reported", async () => {
  const dataDir = scratchFolder();
  const mark = await StoreMark.read(join(dataDir, "store"));
  await mark.opening();
  const store = await LmdbRecordStore.open(join(dataDir, "store"), mark);
  const read = () => {
    throw new StoreCorrupt("found");
  };
  await onFullDisk(() => assert.throws(() => store.risk(read), { name: "StoreCorrupt", message: "found" }));
  await store.close();
});

test("a start on a full disk fails with the right error, and leaves no file open", async () => {
  const dataDir = scratchFolder();
  const start = () => openKv(dataDir, { isAlone: false, tell: assert.fail });
  await assert.rejects(onFullDisk(start), { code: "ENOSPC" });
  assert.deepEqual(openFilesIn(dataDir), []);
  const machine = await start();
  assert.ok(openFilesIn(dataDir).some((path) => path.endsWith("/scrub")));
  await machine.close();
  assert.deepEqual(openFilesIn(dataDir), []);
});

test("a store that fails to close leaves no mark open", async (t) => {
  const dataDir = scratchFolder();
  const machine = await openKv(dataDir, { isAlone: false, tell: assert.fail });
  const { close } = StoreFile.prototype;
  t.mock.method(StoreFile.prototype, "close", async function (this: StoreFile) {
    await close.call(this);
    throw new Error("the disk says no");
  });
  await assert.rejects(machine.close(), /the disk says no/);
  assert.deepEqual(openFilesIn(dataDir), []);
});
