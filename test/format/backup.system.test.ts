// Backups: damage to any byte is detected before anything is written, and what a crash leaves of a restored directory
// is never mistaken for a member's.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { before, test } from "node:test";
import { inspectAnyDirectory } from "../../src/cli/offline/products.js";
import { createReplica } from "../../src/index.js";
import { PLACES } from "../../src/library/offline/restored-directory.js";
import { SnapshotFiles } from "../../src/library/replica/snapshots/files.js";
import { decodeMeta } from "../../src/library/replica/state/meta.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { IDENTITY_NAME } from "../../src/library/wal/open-log.js";
import { PROMISE_NAMES } from "../../src/library/wal/promise-file.js";
import { clusterIdOf, defaultConfig, restoredConfig } from "../../src/paxos/cluster/genesis.js";
import { Sessions } from "../../src/paxos/cluster/sessions.js";
import { replicaOf, roundOf } from "../../src/paxos/terms/ballot.js";
import { checkBackup } from "../../src/server/backup/backup-file.js";
import { restoreBackup } from "../../src/server/backup/restore-backup.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { backupPieces, decodeTrailer, encodeTrailer } from "../../src/server/kv/persistence/backup-format.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { RunningDigest } from "../../src/server/kv/records/running-digest.js";
import { put } from "../../src/server/kv/requests/requests-for-tests.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { metaAfterChanges } from "../support/changed-members.js";
import { freePorts } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { GOLDEN } from "./golden-disk.js";

const BACKUP = join(GOLDEN, "backup");
let scratch = "";

before(() => {
  scratch = scratchFolder();
});

function changed(change: (bytes: Buffer) => Buffer | undefined): string {
  const bytes = readFileSync(BACKUP);
  const path = join(scratch, "changed");
  writeFileSync(path, change(bytes) ?? bytes);
  return path;
}

test("any changed byte and any truncation is detected", async () => {
  const { length } = readFileSync(BACKUP);
  for (let at = 0; at < length; at += 1) {
    const path = changed((bytes) => {
      bytes[at]! ^= 0x20;
      return bytes;
    });
    await assert.rejects(checkBackup(path), { code: "BAD_BACKUP" }, `byte ${at}`);
  }
  for (let to = 0; to < length; to += 3) {
    await assert.rejects(
      checkBackup(changed((bytes) => bytes.subarray(0, to))),
      { code: "BAD_BACKUP" },
      `cut at ${to}`,
    );
  }
  await assert.rejects(checkBackup(changed((bytes) => Buffer.concat([bytes, Buffer.alloc(512)]))), {
    code: "BAD_BACKUP",
  });
});

test("a change is not detected if the checksums are made anew", async () => {
  const clusterId = "00000000000000ff";
  const path = changed((bytes) => {
    const content = bytes.subarray(0, -32);
    const trailer = bytes.subarray(-32 - 512, -32);
    trailer.set(encodeTrailer({ ...decodeTrailer(trailer)!, clusterId }));
    return Buffer.concat([content, createHash("sha256").update(content).digest()]);
  });
  assert.equal((await checkBackup(path)).clusterId, clusterId);
});

const members = [1, 2, 3].map((id) => ({ id, address: `10.0.0.${id}:2380` }));
const options = (dataDir: string, more = {}) => ({
  file: BACKUP,
  dataDir: join(scratch, dataDir),
  token: "new",
  members,
  replica: 2,
  ...more,
});

test("a restored directory has the state, its slot, and no vote", async () => {
  const { backup, clusterId } = await restoreBackup(options("good"));
  assert.equal(clusterId, clusterIdOf(restoredConfig(defaultConfig("new", members), backup.sum)));
  const found = await inspectAnyDirectory(join(scratch, "good"), true);
  assert.deepEqual([found.findings, found.notes, found.leftOver], [[], [], []]);
  const { identity, state, log, genesis } = found;
  const { clusterId: id, replica, incarnation, restored } = identity!;
  assert.deepEqual({ id, replica, incarnation }, { id: clusterId, replica: 2, incarnation: 0 });
  const { above, ...source } = restored!;
  assert.deepEqual(source, { slot: 11, sum: backup.sum, place: backup.path });
  assert.equal(replicaOf(above!), 2);
  assert.ok(roundOf(above!) > 1e10);
  assert.deepEqual([state?.slot, log?.compactedUpTo, log?.chosenUpTo, log?.promised], [11, 11, 11, 0]);
  assert.equal(genesis, null);
  const machine = await KvMachine.open(await LmdbRecordStore.open(join(scratch, "good", "store")));
  // The sessions of the old cluster's replicas are gone, because the replicas of the new one count their lives from the
  // start.
  assert.deepEqual([...machine.held().meta], [1, 0, 0, 0]);
  // The digest continues from that of the backup's state, which the golden store contains.
  assert.equal(machine.digest(), new RunningDigest({ a: 0x6e22267f, b: 0x9b4d059f }).value);
  await machine.close();
});

test("the cluster id depends on the token, the members and every byte of the backup", async () => {
  const { backup } = await restoreBackup(options("id"));
  const config = defaultConfig("new", members);
  const ids = new Set([
    clusterIdOf(config),
    clusterIdOf(restoredConfig(config, backup.sum)),
    clusterIdOf(
      restoredConfig(
        config,
        backup.sum.replace(/^./, (digit) => (digit === "0" ? "1" : "0")),
      ),
    ),
    clusterIdOf(restoredConfig(defaultConfig("other", members), backup.sum)),
    clusterIdOf(restoredConfig(defaultConfig("new", members.slice(1)), backup.sum)),
  ]);
  assert.equal(ids.size, 5);
});

test("nothing is written into a member's directory, or from a bad backup", async () => {
  mkdirSync(join(scratch, "full"));
  writeFileSync(join(scratch, "full", "identity"), "");
  writeFileSync(join(scratch, "file"), "");
  mkdirSync(join(scratch, "inner"));
  symlinkSync(join(scratch, "full"), join(scratch, "link"));
  for (const [dataDir, sentence] of [
    ["full", /already contains data of a member \(identity\)/],
    ["link", /already contains data/],
    ["file", /is not a directory/],
    ["file/below", /is not a directory/],
  ] as const) {
    await assert.rejects(restoreBackup(options(dataDir)), sentence);
  }
  assert.deepEqual(readdirSync(join(scratch, "full")), ["identity"]);
  const file = changed((bytes) => {
    bytes[700]! ^= 1;
    return bytes;
  });
  await assert.rejects(restoreBackup(options("never", { file })), { code: "BAD_BACKUP" });
  assert.ok(!readdirSync(scratch).includes("never"));
  await restoreBackup(options("inner"));
  assert.deepEqual(readdirSync(join(scratch, "inner")).sort(), [
    "identity",
    "promise-a",
    "promise-b",
    "store",
  ]);
});

test("with the token and members of the cluster from which the backup was made, the new one has another id", async () => {
  const clusterId = clusterIdOf(defaultConfig("new", members));
  const file = changed((bytes) => {
    const { slot, snapshotBytes } = decodeTrailer(bytes.subarray(-544, -32))!;
    const content = Buffer.concat([
      bytes.subarray(0, -544),
      encodeTrailer({ clusterId, slot, snapshotBytes }),
    ]);
    return Buffer.concat([content, createHash("sha256").update(content).digest()]);
  });
  assert.equal((await checkBackup(file)).clusterId, clusterId);
  assert.notEqual((await restoreBackup(options("same", { file }))).clusterId, clusterId);
});

test("members and witnesses agree on the cluster id if they have the same bump, and only then", async () => {
  const idOf = async (replica: number, bumpRevision: number): Promise<string> => {
    const more = { replica, witness: 3, bumpRevision };
    return (await restoreBackup(options(`bump-${replica}-${bumpRevision}`, more))).clusterId;
  };
  const id = await idOf(1, 1000);
  assert.deepEqual([await idOf(2, 1000), await idOf(3, 1000)], [id, id]);
  assert.equal(new Set([id, await idOf(2, 0), await idOf(2, 1001), await idOf(3, 1002)]).size, 4);
});

test("the new cluster begins without the sessions, the changed voters and the roster of the old one", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  machine.apply(put("a", "1"));
  const files = await SnapshotFiles.open(new MemoryDisk());
  const info = await files.write(5, metaAfterChanges(), machine.snapshot());
  const trailer = { clusterId: "5a".repeat(8), slot: 5, snapshotBytes: info.bytes };
  const file = join(scratch, "changed-members");
  await writeFile(file, backupPieces(trailer, files.pieces(info, 512), createHash("sha256")));
  await restoreBackup(options("new-members", { file }));
  const restored = await KvMachine.open(await LmdbRecordStore.open(join(scratch, "new-members", "store")));
  assert.deepEqual(decodeMeta(restored.held().meta), { sessions: new Sessions(), noted: null });
  assert.equal(restored.digest(), machine.digest());
  await restored.close();
});

test("the leaders of a new cluster can keep the time of restored leases, even if their ballots are lower", async () => {
  const port = await freePorts([0]);
  const own = { members: [{ id: 1, address: `127.0.0.1:${port}` }], replica: 1 };
  const start = (dataDir: string, token: string) =>
    createReplica({
      id: 1,
      members: { 1: `127.0.0.1:${port}` },
      token,
      dataDir: join(scratch, dataDir),
      machine: async (path) => KvMachine.open(await LmdbRecordStore.open(join(path, "store"))),
    });
  const old = start("old", "old");
  await old.propose({ kind: "leaseGrant", request: { ID: 7n, TTL: 600 } });
  await old.propose({ kind: "leaseTimes", ballot: 2 ** 40 });
  const { slot, bytes, pieces } = await old.snapshot();
  const file = join(scratch, "leased");
  const trailer = { clusterId: old.status().clusterId, slot, snapshotBytes: bytes };
  await writeFile(file, backupPieces(trailer, pieces, createHash("sha256")));
  await old.close();
  await restoreBackup(options("leased-member", { file, ...own }));
  const machine = await KvMachine.open(await LmdbRecordStore.open(join(scratch, "leased-member", "store")));
  assert.deepEqual([machine.leases.size, machine.leases.begun], [1, 0]);
  await machine.close();
});

/** Tries to start a replica on `dataDir`; returns why it does not start. */
async function startOn(dataDir: string, port: number): Promise<string> {
  const replica = createReplica({
    id: 1,
    members: { 1: `127.0.0.1:${port}` },
    token: "new",
    dataDir,
    machine: async (path) => KvMachine.open(await LmdbRecordStore.open(join(path, "store"))),
  });
  try {
    await replica.ready();
    const status = await replica.read({ kind: "status" });
    return status.kind === "status" ? `revision ${status.revision}` : status.kind;
  } catch (error) {
    return (error as Error).message;
  } finally {
    await replica.close();
  }
}

const UNFINISHED =
  /restore into this data directory was interrupted \(it contains "restoring"\): run synod snapshot/;

/** What a killed restore leaves if only the first `placed` files have their final names; `unmade` did not exist yet. */
async function killedRestore(name: string, placed: number, unmade: string[], more: object): Promise<string> {
  await restoreBackup(options(name, more));
  const dataDir = join(scratch, name);
  mkdirSync(join(dataDir, "restoring"));
  for (const file of PLACES.slice(placed)) renameSync(join(dataDir, file), join(dataDir, "restoring", file));
  for (const file of unmade) rmSync(join(dataDir, "restoring", file), { recursive: true });
  return dataDir;
}

const DEATHS: readonly (readonly [string, number, string[]])[] = [
  ["before there is a store", 0, PLACES],
  ["with the state, before there is a log", 0, [IDENTITY_NAME, ...PROMISE_NAMES]],
  ["before there is an identity", 0, [IDENTITY_NAME]],
  ["when all is made", 0, []],
  ["when the identity has its place", 1, []],
  ["when the store has its place, too", 2, []],
];

for (const [when, placed, unmade] of DEATHS) {
  test(`a restore that is killed ${when} is refused with an explanation, and can be repeated`, async () => {
    const port = await freePorts([0]);
    const own = { members: [{ id: 1, address: `127.0.0.1:${port}` }], replica: 1 };
    const dataDir = await killedRestore(`killed-${placed}-${unmade.length}`, placed, unmade, own);
    const before = readdirSync(dataDir, { recursive: true });
    assert.match(await startOn(dataDir, port), UNFINISHED);
    const { findings } = await inspectAnyDirectory(dataDir, true);
    assert.deepEqual(
      findings.map(({ file }) => file),
      ["restoring"],
    );
    assert.match(findings[0]!.text, UNFINISHED);
    assert.deepEqual(readdirSync(dataDir, { recursive: true }), before);
    await restoreBackup({ ...options("", own), dataDir });
    assert.deepEqual(readdirSync(dataDir).sort(), [...PLACES].sort());
    assert.equal(await startOn(dataDir, port), "revision 7");
  });
}

test("a restore that is killed after one or all promise files have their names is complete", async () => {
  const port = await freePorts([0]);
  const own = { members: [{ id: 1, address: `127.0.0.1:${port}` }], replica: 1 };
  for (const placed of [3, 4]) {
    const dataDir = await killedRestore(`whole-${placed}`, placed, [], own);
    await assert.rejects(restoreBackup({ ...options("", own), dataDir }), /already contains data/);
    assert.equal(await startOn(dataDir, port), "revision 7");
    const { findings, leftOver } = await inspectAnyDirectory(dataDir, true);
    assert.deepEqual(
      [findings, leftOver.map(({ file, text }) => `${file}: ${text}`)],
      [[], ["restoring: left by a restore that was interrupted at its very end; you may delete it"]],
    );
    // Without its promise, this is a member that has lost its votes, not one that never voted.
    for (const name of PROMISE_NAMES) rmSync(join(dataDir, name));
    assert.match(await startOn(dataDir, port), /promise-a and promise-b missing.*replace the member/);
    await assert.rejects(restoreBackup({ ...options("", own), dataDir }), /already contains data/);
    for (const name of readdirSync(dataDir)) if (/^(log|genesis)/.test(name)) rmSync(join(dataDir, name));
    assert.match(
      await startOn(dataDir, port),
      /replace the member|"genesis" of this data directory is missing/,
    );
    await assert.rejects(restoreBackup({ ...options("", own), dataDir }), /already contains data/);
  }
});

test("a member that was started on half a restore, and a directory that only has a similar name", async () => {
  const dataDir = await killedRestore("started", 0, [], {});
  renameSync(join(dataDir, "restoring", PROMISE_NAMES[0]), join(dataDir, PROMISE_NAMES[0]));
  const { findings } = await inspectAnyDirectory(dataDir, true);
  assert.match(findings[0]!.text, /was interrupted, and a member was started here anyway/);
  await assert.rejects(restoreBackup({ ...options(""), dataDir }), /already contains data/);
  mkdirSync(join(scratch, "mine", "restoring", "photos"), { recursive: true });
  await assert.rejects(restoreBackup(options("mine")), /already contains data of a member \(restoring\)/);
  assert.deepEqual(readdirSync(join(scratch, "mine", "restoring")), ["photos"]);
});
