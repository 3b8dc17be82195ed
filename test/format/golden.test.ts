// Frozen formats: for the data directories under test/golden/format, the current code must write and read exactly the
// same bytes. To change a format, increase its number and keep the old directory, which must stay readable.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { RESERVE_NAME } from "../../src/library/wal/disk-space.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { checkBackup } from "../../src/server/backup/backup-file.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { clusterOf, DIRECTORIES, SEGMENT_BYTES } from "./directories.js";
import { GOLDEN, goldenDisk } from "./golden-disk.js";
import { readDirectory } from "./read-directory.js";
import { dump, load, readStore, writeBackup, writeStore } from "./store.js";

const UPDATE = process.env.UPDATE === "1";

/** The reserve consists of zeros, as long as two log files, so it is not kept in the golden directories. */
async function dropReserve(disk: MemoryDisk): Promise<void> {
  const bytes = disk.bytesOf(RESERVE_NAME);
  assert.ok(bytes.length === 2 * SEGMENT_BYTES && bytes.every((byte) => byte === 0));
  await disk.remove(RESERVE_NAME);
}

async function rewrite(name: string): Promise<void> {
  const disk = await DIRECTORIES[name]!();
  const directory = join(GOLDEN, name);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  if (disk.names().includes(RESERVE_NAME)) await dropReserve(disk);
  for (const file of disk.names()) writeFileSync(join(directory, file), disk.bytesOf(file));
  writeFileSync(join(GOLDEN, `${name}.jsonl`), await readDirectory(disk));
}

for (const [name, make] of Object.entries(DIRECTORIES)) {
  test(`the directory ${name} is written with exactly the same bytes`, async () => {
    if (UPDATE) await rewrite(name);
    const golden = goldenDisk(name);
    const now = await make();
    if (now.names().includes(RESERVE_NAME)) await dropReserve(now);
    assert.deepEqual(now.names(), golden.names());
    for (const file of golden.names()) {
      assert.ok(
        Buffer.from(now.bytesOf(file)).equals(golden.bytesOf(file)),
        `${name}/${file} is written differently`,
      );
    }
  });

  test(`the directory ${name} is read completely`, async () => {
    assert.equal(await readDirectory(goldenDisk(name)), readFileSync(join(GOLDEN, `${name}.jsonl`), "utf8"));
  });

  if (name === "restored") continue;
  test(`a replica continues from the directory ${name}`, async () => {
    const golden = goldenDisk(name);
    const { replica, state } = whoAndWhat(name);
    const cluster = clusterOf(name === "compacted" ? 1 : 3, (id) =>
      id === replica ? golden : new MemoryDisk(),
    );
    await cluster.start(replica);
    assert.equal(await cluster.clock.settle(cluster.replica(replica).read("all", { local: true })), state);
    await cluster.clock.settle(cluster.replica(replica).close());
  });
}

function whoAndWhat(name: string): { replica: number; state: string } {
  const lines = readFileSync(join(GOLDEN, `${name}.jsonl`), "utf8").split("\n");
  const { identity } = JSON.parse(lines[0]!) as { identity: { replica: number } };
  // In the killed ones, the third note is only a vote.
  const state = name === "compacted" ? "life 2, note 37 life 2, note 38 life 2, note 39" : "one two";
  return { replica: identity.replica, state };
}

for (const name of ["store", "store-packed"]) {
  test(`the ${name} is written with exactly the same contents`, async () => {
    const directory = scratchFolder();
    await writeStore(directory, name !== "store");
    const now = await dump(directory);
    if (UPDATE) writeFileSync(join(GOLDEN, `${name}.hex`), now);
    assert.equal(now, readFileSync(join(GOLDEN, `${name}.hex`), "utf8"));
  });

  test(`the ${name} is read completely`, async () => {
    const directory = scratchFolder();
    await load(directory, readFileSync(join(GOLDEN, `${name}.hex`), "utf8"));
    const now = await readStore(directory);
    if (UPDATE && name === "store") writeFileSync(join(GOLDEN, "store.jsonl"), now);
    assert.equal(now, readFileSync(join(GOLDEN, "store.jsonl"), "utf8"));
  });
}

for (const [name, from, protocolVersion] of [
  ["backup", "store.hex", 4],
  ["backup-with-index", "store-packed.hex", 5],
] as const) {
  test(`the ${name} is written with exactly the same bytes, and read completely`, async () => {
    const store = join(scratchFolder(), "store");
    await load(store, readFileSync(join(GOLDEN, from), "utf8"));
    const now = await writeBackup(store, protocolVersion);
    if (UPDATE) writeFileSync(join(GOLDEN, name), now);
    assert.ok(readFileSync(join(GOLDEN, name)).equals(now));
    const { path: _, ...backup } = await checkBackup(join(GOLDEN, name));
    if (UPDATE) writeFileSync(join(GOLDEN, `${name}.json`), `${JSON.stringify(backup)}\n`);
    assert.equal(`${JSON.stringify(backup)}\n`, readFileSync(join(GOLDEN, `${name}.json`), "utf8"));
  });
}
