// A file of a newer version is refused and never skipped. The error names the file, its format and the known one, and
// nothing on disk has changed by then.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ByteReader } from "../../src/base/bytes.js";
import { crc32 } from "../../src/base/crc32.js";
import { sha256 } from "../../src/base/sha256.js";
import { inspectAnyDirectory } from "../../src/cli/offline/products.js";
import { decodeFirstSector, encodeFirstSector, SECTOR } from "../../src/library/replica/snapshots/format.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { encodeHeaderFrame, framesOf } from "../../src/server/kv/persistence/snapshot.js";
import { SEAL_BYTES, sealedCopy } from "../../src/server/kv/records/record-store.js";
import { FRESH_DIGEST } from "../../src/server/kv/records/running-digest.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { inChunks } from "../support/snapshot-samples.js";
import { clusterOf } from "./directories.js";
import { copyGolden, GOLDEN, goldenDisk } from "./golden-disk.js";
import { flipRecord, flipSector, viewOf } from "./newer-format.js";
import { load } from "./store.js";

function flipIdentity(bytes: Uint8Array): Uint8Array {
  const line = Buffer.from(bytes).toString().split("\n")[0]!.replace('"format":2', '"format":9');
  return Buffer.from(`${line}\n${crc32(Buffer.from(line)).toString(16)}\n`);
}

/** Its checksum is repeated in the identity. */
function flipGenesis(disk: MemoryDisk): void {
  const bytes = disk.bytesOf("genesis").slice();
  const content = bytes.subarray(0, -12);
  content[0] = 9;
  bytes.set(sha256(content).subarray(0, 8), content.length);
  viewOf(bytes).setUint32(bytes.length - 4, crc32(bytes, 0, 0, bytes.length - 4), true);
  disk.put("genesis", bytes);
  const file = JSON.parse(Buffer.from(disk.bytesOf("identity")).toString().split("\n")[0]!) as object;
  const line = JSON.stringify({ ...file, genesisCrc: crc32(bytes, 0, 0, bytes.length - 4) });
  disk.put("identity", Buffer.from(`${line}\n${crc32(Buffer.from(line)).toString(16)}\n`));
}

function flipFile(disk: MemoryDisk, name: string, flip: (bytes: Uint8Array) => unknown): void {
  const bytes = disk.bytesOf(name).slice();
  const other = flip(bytes);
  disk.put(name, other instanceof Uint8Array ? other : bytes);
}

const SNAPSHOT = "snapshot-0000000000000056";
const CASES: readonly [string, string, (disk: MemoryDisk) => void, RegExp][] = [
  [
    "the identity",
    "compacted",
    (disk) => flipFile(disk, "identity", flipIdentity),
    /"identity" has format 9, but this version supports 2:/,
  ],
  ["the genesis", "compacted", flipGenesis, /"genesis" has format 9, but this version supports 2:/],
  [
    "a promise",
    "compacted",
    (disk) => flipFile(disk, "promise-a", flipSector),
    /promise-a has format 10, but this version supports 3:/,
  ],
  [
    "the other promise",
    "compacted",
    (disk) => flipFile(disk, "promise-b", flipSector),
    /promise-b has format 10, but this version supports 3:/,
  ],
  [
    "an older promise",
    "killed-promise-1",
    (disk) => flipFile(disk, "promise-b", flipSector),
    /promise-b has format 9, but this version supports 3:/,
  ],
  [
    "a segment",
    "compacted",
    (disk) => flipFile(disk, "log-0000000005", flipSector),
    /log-0000000005 has format 9, but this version supports 1:/,
  ],
  [
    "a record",
    "killed",
    (disk) => flipFile(disk, "log-0000000001", (bytes) => flipRecord(bytes, 1)),
    /log-0000000001 has a record of kind 9, but this version supports 1 to 5:/,
  ],
  [
    "a snapshot",
    "compacted",
    (disk) => flipFile(disk, SNAPSHOT, flipSector),
    /snapshot-0000000000000056 has format 9, but this version supports 1:/,
  ],
];

for (const [what, directory, flip, sentence] of CASES) {
  test(`${what} of an unknown format`, async () => {
    const disk = goldenDisk(directory);
    flip(disk);
    const before = disk.copy();
    const replica = Number(/"replica":(\d)/.exec(Buffer.from(disk.bytesOf("identity")).toString())![1]);
    const cluster = clusterOf(directory === "compacted" ? 1 : 3, (id) =>
      id === replica ? disk : new MemoryDisk(),
    );
    await assert.rejects(cluster.start(replica), sentence);
    assert.deepEqual(disk.names(), before.names());
    for (const name of disk.names()) assert.deepEqual(disk.bytesOf(name), before.bytesOf(name), name);
  });
}

test("the head of a store with an unknown format", async () => {
  const directory = scratchFolder();
  const lines = readFileSync(join(GOLDEN, "store.hex"), "utf8").split("\n");
  const facts = Buffer.from(lines[0]!.split(" ")[1]!, "hex").subarray(SEAL_BYTES);
  facts[10] = 9;
  lines[0] = `00 ${Buffer.from(sealedCopy(facts, 0, 0)).toString("hex")}`;
  await load(directory, lines.join("\n"));
  const records = await LmdbRecordStore.open(directory);
  await assert.rejects(KvMachine.open(records), {
    name: "UnknownStoreFormat",
    message:
      "the head of the store has format 9, but this version supports 2 to 7: start a version that supports it",
  });
  await records.close();
});

test("a store file written by another version of LMDB is reported as such, not as damage", async () => {
  const scratch = scratchFolder();
  const directory = copyGolden("killed", join(scratch, "data"));
  mkdirSync(join(directory, "store"));
  await load(join(directory, "store"), readFileSync(join(GOLDEN, "store.hex"), "utf8"));
  const path = join(directory, "store", "data.mdb");
  const bytes = readFileSync(path);
  for (const page of [0, 4096]) bytes.writeUInt32LE(3, page + 28);
  writeFileSync(path, bytes);
  const told = (await inspectAnyDirectory(directory, true)).findings.filter(({ file }) => /store/.test(file));
  const sentence =
    "the file of the store has lmdb format 3, but this version supports 2: start a version that supports it";
  assert.deepEqual(told, [{ file: join("store", "data.mdb"), offset: null, text: sentence }]);
  assert.deepEqual(readFileSync(path), bytes);
});

test("the state in a snapshot with an unknown format", async () => {
  const frame = encodeHeaderFrame(3, -1, FRESH_DIGEST);
  frame[9] = 9;
  viewOf(frame).setUint32(4, crc32(frame, 0, 8), true);
  await assert.rejects(async () => {
    for await (const _ of framesOf(inChunks(frame)));
  }, /state in the snapshot has format 9, but this version supports 2 to 6:/);
});

test("a first sector with another format is reported with its number, whatever follows it", () => {
  const bytes = encodeFirstSector({ format: 9, slot: 3, bytes: 600, sum: 1, frames: 2 });
  assert.equal(bytes.length, SECTOR);
  assert.equal(new ByteReader(bytes, 8).u32(), 9);
  assert.equal(decodeFirstSector(bytes)?.format, 9);
});
