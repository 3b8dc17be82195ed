// The trees that the writer builds. `test/etcd/round-trip.ts` has bbolt itself check them, and write to them.
import assert from "node:assert/strict";
import { open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { BoltFile, BRANCH } from "./bolt-file.js";
import { writeBolt } from "./bolt-writer.js";

test("a tree of any size is read back, and no branch has a single child", async () => {
  const path = join(scratchFolder(), "db");
  // Long keys give many levels.
  const entries = Array.from({ length: 50 }, (_, i) => ({
    key: Buffer.alloc(i % 11 === 10 ? 5000 : 1200, i),
    value: Buffer.alloc(i % 7 === 6 ? 9000 : i, i),
  }));
  const buckets = Object.fromEntries(entries.map((_, count) => [count, entries.slice(0, count)]));
  const file = await open(path, "w");
  await writeBolt(file.fd, buckets).finally(() => file.close());

  const bolt = new BoltFile(path);
  const read = Array.from(bolt.buckets(), ([name, bucket]) => [name, [...bolt.entries(bucket)]]);
  bolt.close();
  assert.deepEqual(Object.fromEntries(read), buckets);

  const bytes = await readFile(path);
  const children: number[] = [];
  for (let at = 0; at < bytes.length; at += 4096 * (1 + bytes.readUInt32LE(at + 12)))
    if (bytes.readUInt16LE(at + 8) === BRANCH) children.push(bytes.readUInt16LE(at + 10));
  assert.equal(Math.min(...children), 2);
});
