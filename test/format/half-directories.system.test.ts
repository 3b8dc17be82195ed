// A directory that belongs to another member, or is incomplete, is refused before anything in it is used, and is not
// changed.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspectAnyDirectory } from "../../src/cli/offline/products.js";
import { createReplica } from "../../src/index.js";
import { NodeDisk } from "../../src/library/node/directory/node-disk.js";
import { IF_LOST } from "../../src/library/wal/data-directory-error.js";
import { makeRestored } from "../../src/library/wal/identity.js";
import { decodePromise, encodePromise } from "../../src/library/wal/promise-file.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { put } from "../../src/server/kv/requests/requests-for-tests.js";
import { openKv } from "../../src/server/lmdb/kv-opening.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { NEWER } from "./newer-format.js";
import { fingerprint, makeMember, port, refusal, replicaOn } from "./own-member.js";

const STORES: readonly (readonly [string, (dataDir: string) => void])[] = [
  [
    "a condemned store",
    (dataDir) =>
      writeFileSync(join(dataDir, "store", "mark"), '{"state":"condemned","deaths":0,"reason":"a test"}\n'),
  ],
  ["a damaged store", (dataDir) => writeFileSync(join(dataDir, "store", "data.mdb"), "nonsense")],
  [
    "a reserve of another size",
    (dataDir) => writeFileSync(join(dataDir, "reserve"), "as another version made it"),
  ],
];

for (const [what, harm] of STORES) {
  test(`a member leaves ${what} of another one's directory as it is, and reports whose it is`, async () => {
    const scratch = scratchFolder();
    const dataDir = join(scratch, "data");
    await makeMember(dataDir);
    harm(dataDir);
    const files = fingerprint(dataDir);
    assert.match(
      await refusal(dataDir, { token: "other" }),
      /belongs to cluster .*, whose token is "own", not "other": correct it, or/,
    );
    assert.match(
      await refusal(dataDir, { id: 2, members: 3 }),
      /belongs to replica 1, not to replica 2: give each replica its own/,
    );
    assert.deepEqual(fingerprint(dataDir), files);
  });
}

for (const [newer, leave, sentence] of NEWER) {
  for (const [what, harm] of STORES) {
    test(`${newer} of a newer version: ${what} beside it stays as it is`, async () => {
      const scratch = scratchFolder();
      const dataDir = join(scratch, "data");
      await makeMember(dataDir);
      harm(dataDir);
      leave(dataDir);
      const files = fingerprint(dataDir);
      assert.match(await refusal(dataDir), sentence);
      assert.deepEqual(fingerprint(dataDir), files);
    });
  }
}

const ANONYMOUS = (what: string) =>
  `this data directory contains ${what}, but the file "identity" is missing: restore it (${IF_LOST}); to start a new ` +
  "cluster, use other data directories";

/** Removes everything but `kept`, as someone may do who wants to start over. */
function reset(dataDir: string, ...kept: string[]): void {
  for (const name of readdirSync(dataDir)) {
    if (!kept.includes(name)) rmSync(join(dataDir, name), { recursive: true });
  }
}

test("if only the store of a member is left, it is refused and not changed, and an inspection says so", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  await makeMember(dataDir);
  reset(dataDir, "store");
  const files = fingerprint(dataDir);
  // With three members as well: each would begin the cluster with a different state.
  for (const members of [1, 3]) assert.equal(await refusal(dataDir, { members }), ANONYMOUS("store"));
  const { findings } = await inspectAnyDirectory(dataDir, true);
  assert.deepEqual(
    findings.map(({ file }) => file),
    ["identity", "log"],
  );
  assert.deepEqual(fingerprint(dataDir), files);
});

test("a member's store in a directory with an interrupted restore is not mistaken for half a restore", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  await makeMember(dataDir);
  reset(dataDir, "store");
  mkdirSync(join(dataDir, "restoring"));
  assert.equal(await refusal(dataDir), ANONYMOUS("store"));
});

test("if only a member's set-aside store is left, the directory is refused", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  await makeMember(dataDir);
  renameSync(join(dataDir, "store"), join(dataDir, "store.damaged-1"));
  reset(dataDir, "store.damaged-1");
  assert.equal(await refusal(dataDir), ANONYMOUS("store.damaged-1"));
});

test("a restored directory without its identity is not a new one", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  const restored = { slot: 9, sum: "0123456789abcdef".repeat(4) };
  const whose = { clusterId: "00000000deadbeef", replica: 1, diskId: "fedcba9876543210".repeat(2) };
  await makeRestored(await NodeDisk.open(dataDir), { ...whose, restored });
  rmSync(join(dataDir, "identity"));
  assert.equal(await refusal(dataDir), ANONYMOUS("promise-a, promise-b"));
});

test("the state of a custom machine is refused without an identity, wherever it is stored", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  const start = () =>
    createReplica({
      id: 1,
      members: { 1: `127.0.0.1:${port}` },
      dataDir,
      machine: async (path) => KvMachine.open(await LmdbRecordStore.open(join(path, "state"))),
    });
  const first = start();
  await first.ready();
  await first.propose(put("key", "value"));
  await first.close();
  reset(dataDir, "state");
  const again = start();
  await assert.rejects(again.started(), {
    message: /contains the state after slot \d+, but the file "identity" is missing/,
  });
  await again.close();
  assert.deepEqual(readdirSync(dataDir).sort(), ["promise-a", "promise-b", "state"]);
});

/** Offline inspection reports no loss. */
async function assertBegun(dataDir: string): Promise<void> {
  const { findings, notes } = await inspectAnyDirectory(dataDir, true);
  assert.deepEqual(findings, []);
  assert.match(
    notes.map(({ file, text }) => `${file}: ${text}`).join(),
    /^identity: .* first start was interrupted/,
  );
}

test("a first start that died while it created its promise can begin again, and an inspection agrees", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  mkdirSync(dataDir);
  writeFileSync(join(dataDir, "promise-a"), "");
  await assertBegun(dataDir);
  await makeMember(dataDir);
});

test("a single member with a truncated log and a missing or outdated store is refused, and nothing is changed", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  await makeMember(dataDir);
  // As if the state had covered the first slots of the log.
  for (const name of ["promise-a", "promise-b"]) {
    const known = decodePromise(readFileSync(join(dataDir, name)), name)!;
    writeFileSync(join(dataDir, name), encodePromise({ ...known, compactedUpTo: 1 }));
  }
  renameSync(join(dataDir, "store"), join(scratch, "store"));
  for (const how of ["no store", "an empty file", "an older store"]) {
    if (how === "an empty file") {
      mkdirSync(join(dataDir, "store"));
      writeFileSync(join(dataDir, "store", "data.mdb"), "");
    } else if (how === "an older store") {
      rmSync(join(dataDir, "store"), { recursive: true });
      await (await openKv(dataDir.replace("data", "older"), { isAlone: false, tell: () => {} })).close();
      renameSync(join(scratch, "older", "store"), join(dataDir, "store"));
    }
    // Only the second file of the store, which belongs to the scrub, shows that the store was opened.
    const found = () => fingerprint(dataDir).filter((line) => !line.includes("scrub"));
    const before = found();
    assert.match(await refusal(dataDir), /slots 1-1 .* restore the whole data directory from a backup/);
    assert.deepEqual(found(), before, how);
  }
  rmSync(join(dataDir, "store"), { recursive: true });
  renameSync(join(scratch, "store"), join(dataDir, "store"));
  const again = replicaOn(dataDir);
  await again.ready();
  await again.close();
});

test("a first start that dies before it has an identity can be repeated, even with other flags", async () => {
  const scratch = scratchFolder();
  for (const flags of [{}, { token: "other" }]) {
    const dataDir = join(scratch, `data-${flags.token ?? "own"}`);
    const first = createReplica({
      id: 1,
      members: { 1: `127.0.0.1:${port}` },
      token: "own",
      dataDir,
      machine: async (path) => {
        const machine = await openKv(path, { isAlone: true, tell: () => {} });
        await machine.close();
        throw new Error("it dies right here");
      },
    });
    await assert.rejects(first.started(), /dies right here/);
    await first.close();
    assert.deepEqual(readdirSync(dataDir).sort(), ["promise-a", "promise-b", "store"]);
    await assertBegun(dataDir);
    const again = replicaOn(dataDir, flags);
    await again.ready();
    await again.close();
  }
});

test("unrelated files do not keep a new member from its directory", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  // As in the root of a file system, and with a volume mounted for the store alone.
  for (const name of ["lost+found", "store"]) mkdirSync(join(dataDir, name), { recursive: true });
  await makeMember(dataDir);
});
