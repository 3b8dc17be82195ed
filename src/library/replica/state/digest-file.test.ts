// Which digests the file keeps (C2).
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { DigestFile, readDigests } from "./digest-file.js";

test("a digest that a replay would reach stays until the log has marked a later one as chosen", async () => {
  const disk = new MemoryDisk();
  const file = new DigestFile(disk, [], assert.ifError);
  // The largest numbers must fit too.
  const base = 2 ** 52;
  const keptAfter = async (slots: readonly number[], marked: number): Promise<number[]> => {
    for (const slot of slots)
      file.note({ slot: base + slot, digest: Number.MAX_SAFE_INTEGER }, base + marked);
    await file.close();
    return (await readDigests(disk)).map(({ slot }) => slot - base);
  };
  assert.deepEqual(await keptAfter([1, 2, 3, 4, 5], 2), [2, 4, 5]);
  assert.deepEqual(await keptAfter([6], 5), [5, 6]);
});
