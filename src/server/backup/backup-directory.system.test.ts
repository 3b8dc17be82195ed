// What scheduled backups write into a real directory, and what they delete there.
import assert from "node:assert/strict";
import { mkdirSync, promises, readdirSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { kvCluster } from "../../../test/support/kv-cluster.js";
import { MemoryLedger } from "../../../test/support/memory-ledger.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import type { BackupOwner } from "../../library/node/backup/plan.js";
import type { StateSnapshot } from "../../library/replica/status.js";
import { backupDirectory } from "./backup-directory.js";
import { checkBackup } from "./backup-file.js";
import { stepWith } from "./history.js";
import { checkSource } from "./restore-source.js";

const { c, put } = kvCluster(1, 100);
await c.startAll();
await c.clock.settle(put(1, 0));
const { slot: SLOT, content: STATE } = await c.clock.settle(stateOf(c.replica(1)));

async function stateOf(replica: { snapshot(): Promise<StateSnapshot> }) {
  const { slot, pieces } = await replica.snapshot();
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return { slot, content: Buffer.concat(all) };
}

function snapshotOf(content: Uint8Array, bytes = content.length, slot = SLOT): () => Promise<StateSnapshot> {
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield content;
  }
  return async () => ({ slot, bytes, pieces: whole(), lentPieces: whole() });
}

const hour = (number: number): number => Date.UTC(2030, 0, 1, number);

/** That of a cluster in which 0.4.0 still runs. `careless-operator.search.test.ts` has those that keep a record. */
function oldLedger(): MemoryLedger {
  return Object.assign(new MemoryLedger(), { isUpgraded: false });
}

function directoryIn(
  folder: string,
  keep: number,
  changes: Partial<BackupOwner> = {},
  recipients: string[] = [],
) {
  const owner = {
    clusterId: "0123456789abcdef",
    diskIds: ["a"],
    replica: 1,
    dataDir: folder,
    ledger: oldLedger(),
    ...changes,
  };
  const warnings: string[] = [];
  const directory = backupDirectory(
    { directory: folder, intervalMs: 1000, keep, recipients },
    owner,
    (text) => warnings.push(text),
  );
  const save = async (at: number, snapshot = snapshotOf(STATE), signal = new AbortController().signal) =>
    basename((await directory.save(hour(at), snapshot, signal)).path);
  return { directory, save, warnings };
}

test("keeps the newest backups of its cluster, and everything that is not one", async () => {
  const folder = scratchFolder();
  const formedAgain = await directoryIn(folder, 1, { diskIds: ["b"] }).save(0);
  const oldest = await directoryIn(folder, 2, { replica: 2 }).save(1);
  assert.match(oldest, /^synod-20300101T010000Z-[\da-f]{8}-2\.snap$/);
  const foreign = [
    "notes.txt",
    "mine.snap",
    "mine.snap.part",
    `${oldest}.keep`,
    `copy-${oldest}`,
    `${formedAgain}.part`,
  ];
  for (const name of foreign) writeFileSync(join(folder, name), "");
  const subfolder = oldest.replace("2030", "2020");
  mkdirSync(join(folder, subfolder));
  const abandoned = `${oldest}.part`;
  const inProgress = `${oldest.replace("T01", "T02")}.part`;
  for (const name of [abandoned, inProgress]) writeFileSync(join(folder, name), "");
  utimesSync(join(folder, abandoned), 1, 1);
  const { save } = directoryIn(folder, 2);
  const kept = [await save(3), await save(4)];
  assert.deepEqual(
    readdirSync(folder).sort(),
    [formedAgain, subfolder, inProgress, ...foreign, ...kept].sort(),
  );
  assert.equal((await checkBackup(join(folder, kept[1]!))).keys, 1);
  if (process.platform !== "win32") assert.equal(statSync(join(folder, kept[1]!)).mode & 0o777, 0o600);
});

test("the backups from before an upgrade stay in the series, and a copy of the cluster spares them", async () => {
  const folder = scratchFolder();
  const ledger = oldLedger();
  const { save, warnings } = directoryIn(folder, 2, { ledger });
  await save(1);
  const old = await save(2);
  ledger.isUpgraded = true;
  const upgraded = await save(3);
  assert.equal(upgraded, old.replace("T02", "T03"));
  const copy = directoryIn(folder, 1, { ledger: ledger.copyAt("elsewhere:1") });
  await copy.save(4);
  const ofCopy = await copy.save(5);
  assert.deepEqual(readdirSync(folder).sort(), [old, upgraded, ofCopy]);
  assert.match(
    copy.warnings.join(),
    /^backups in \S+ go on with \w{8} in their names, .* may be a copy of the cluster\. While both/,
  );
  assert.equal(await save(6), old.replace("T02", "T06"));
  assert.deepEqual(warnings, []);
});

test("a backup that is damaged, too large or abandoned leaves nothing, and displaces no other", async () => {
  const folder = scratchFolder();
  const { save } = directoryIn(folder, 1);
  const good = await save(1);
  const damaged = Buffer.from(STATE);
  damaged[600]! ^= 1;
  await assert.rejects(save(2, snapshotOf(damaged)), /is damaged/);
  await assert.rejects(save(2, snapshotOf(STATE, 2 ** 52)), /too little disk space for the data directory/);
  await assert.rejects(save(2, snapshotOf(STATE), AbortSignal.abort()), { name: "AbortError" });
  assert.deepEqual(readdirSync(folder), [good]);
});

test("a new backup stays although others are dated later, and a start deletes only its own unfinished files", async () => {
  const folder = scratchFolder();
  const { directory, save } = directoryIn(folder, 1);
  await save(9);
  const newest = await save(1);
  const ofOther = `${newest.replace("-1.snap", "-2.snap")}.part`;
  for (const name of [`${newest}.part`, ofOther]) writeFileSync(join(folder, name), "");
  assert.deepEqual(
    (await directory.open(new AbortController().signal)).map(({ at }) => at),
    [hour(1)],
  );
  assert.deepEqual(readdirSync(folder).sort(), [newest, ofOther]);
});

test("encrypted backups are verified and counted like others, and leave no plain copy, even after a crash", async () => {
  const folder = scratchFolder();
  const owner = { diskIds: [folder] };
  const plain = await directoryIn(folder, 1, owner).save(1);
  const { directory, save } = directoryIn(folder, 1, owner, [
    await identityToRecipient(await generateIdentity()),
  ]);
  const prefix = `synod-backup-${plain.split("-")[2]}-1-`;
  mkdirSync(join(tmpdir(), `${prefix}left`));
  await directory.open(new AbortController().signal);
  await save(2);
  await assert.rejects(save(3, snapshotOf(STATE.with(600, ~STATE[600]!))), /is damaged/);
  assert.deepEqual(readdirSync(folder), [`${plain.replace("T01", "T02")}.age`]);
  assert.ok(!readdirSync(tmpdir()).some((name) => name.startsWith(prefix)));
});

test("a file that cannot be deleted causes a warning, and stops neither backups nor other deletions", async (t) => {
  const folder = scratchFolder();
  const { save, warnings } = directoryIn(folder, 1);
  const locked = await save(1);
  const { rm } = promises;
  // Permissions would not stop root.
  t.mock.method(promises, "rm", async (...args: Parameters<typeof rm>) => {
    if (args[0] === join(folder, locked)) throw Object.assign(new Error("locked"), { code: "EPERM" });
    await rm(...args);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  await save(2);
  const newest = await save(3);
  assert.deepEqual(readdirSync(folder).sort(), [locked, newest]);
  assert.equal(warnings[0], "cannot delete an old backup: locked");
});

test("a backup from during a migration is not restored, but one from after it is", async () => {
  const { c } = kvCluster(1, 100);
  await c.startAll();
  const folder = scratchFolder();
  const savedAfter = async (opens: boolean): Promise<string> => {
    const step = stepWith({ source: 7n, after: 1, revision: 1, opens });
    await c.clock.settle(c.replica(1).propose({ kind: "migration", step }));
    const { slot, content } = await c.clock.settle(stateOf(c.replica(1)));
    return join(
      folder,
      await directoryIn(folder, 1).save(opens ? 2 : 1, snapshotOf(content, content.length, slot)),
    );
  };
  await assert.rejects(
    checkSource({ file: await savedAfter(false) }),
    /saved during a migration.*after the cutover/,
  );
  assert.equal((await checkSource({ file: await savedAfter(true) })).revision, 1);
});
