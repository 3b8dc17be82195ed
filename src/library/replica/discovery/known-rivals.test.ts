// The file `rivals` on a disk that is damaged or full. The searches try the rest.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { KnownRivals, RIVALS_NAME, readRivals } from "./known-rivals.js";

const RIVAL = { name: "b", address: "b:1" };

test("a damaged file still counts as evidence", async () => {
  const disk = new MemoryDisk();
  for (const text of ["", '[{"name":"b","addr', "{}", "[null]"]) {
    disk.put(RIVALS_NAME, Buffer.from(text));
    assert.equal((await readRivals(disk)).length, 1, text);
  }
});

test("a file that a full disk has prevented does not count as removed, and is written later", async () => {
  const disk = new MemoryDisk();
  const rivals = new KnownRivals(disk, [], assert.fail);
  disk.quota = 0;
  rivals.update([RIVAL]);
  await rivals.idle();
  assert.equal(await rivals.wasRemoved(), false);
  disk.quota = Number.POSITIVE_INFINITY;
  rivals.update([]);
  await rivals.idle();
  assert.deepEqual(await readRivals(disk), [RIVAL]);
  await disk.remove(RIVALS_NAME);
  assert.equal(await rivals.wasRemoved(), true);
});
