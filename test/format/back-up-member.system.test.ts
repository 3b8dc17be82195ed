// A backup from the data directory of a stopped member: what the member has accepted counts, and the directory stays as
// it is.

import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { NodeDisk } from "../../src/library/node/directory/node-disk.js";
import { saveSurvivor, withSurvivorBackup } from "../../src/library/offline/save-survivor.js";
import { writeFence } from "../../src/library/replica/health/fence-file.js";
import { ballotOf } from "../../src/paxos/terms/ballot.js";
import { encodeBatch } from "../../src/paxos/terms/value.js";
import { restoreBackup } from "../../src/server/backup/restore-backup.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { encodeCommand } from "../../src/server/kv/requests/codec.js";
import { compact, put, range } from "../../src/server/kv/requests/requests-for-tests.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { SERVER } from "../../src/server/product.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { chosen, vote, WalLife } from "../support/wal-life.js";
import { copyGolden } from "./golden-disk.js";
import { fingerprint, makeMember, replicaOn } from "./own-member.js";

let scratch = "";

before(() => {
  scratch = scratchFolder();
});

const OTHER = 2;
let number = 0;

/** A value with a command of another replica. */
function value(key: string, text: string): Uint8Array {
  number += 1;
  const payload = encodeCommand(put(key, text));
  return encodeBatch([{ origin: OTHER, incarnation: 1, number, settled: 0, payload }]);
}

/** A member whose store ends at `slot`, and whose log goes on. Returns the slot. */
async function member(
  name: string,
  log: (slot: number) => readonly Parameters<WalLife["append"]>[0][] = () => [],
): Promise<{ dataDir: string; slot: number }> {
  const dataDir = join(scratch, name);
  await makeMember(dataDir);
  const machine = await KvMachine.open(await LmdbRecordStore.open(join(dataDir, "store")));
  const { slot } = machine.held();
  await machine.close();
  const { wal, append } = await WalLife.open(NodeDisk.in(dataDir), { appliedUpTo: slot }).then((life) => ({
    wal: life.wal,
    append: life.append.bind(life),
  }));
  for (const records of log(slot)) append(records, ballotOf(1000, 3));
  await wal.close();
  return { dataDir, slot };
}

/** The keys and values in a backup. */
async function contentOf(file: string): Promise<Record<string, string>> {
  const dataDir = mkdtempSync(join(scratch, "restored-"));
  await restoreBackup({ file, dataDir, token: "new", members: [{ id: 1, address: "a:1" }], replica: 1 });
  const machine = await KvMachine.open(await LmdbRecordStore.open(join(dataDir, "store")));
  const answer = await machine.query({ kind: "range", request: range("\0", { rangeEnd: "\0" }) });
  await machine.close();
  assert.equal(answer.kind, "range");
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
  return Object.fromEntries(answer.response.kvs.map((kv) => [text(kv.key), text(kv.value)]));
}

test("everything up to the first slot without a vote counts, with the value of the highest ballot", async () => {
  const first = ballotOf(900, 2);
  const second = ballotOf(1000, 3);
  const { dataDir, slot } = await member("accepted", (slot) => [
    [vote(slot + 1, first, value("known", "chosen")), vote(slot + 2, first, value("old", "not chosen"))],
    [chosen(slot + 1)],
    [vote(slot + 2, second, value("new", "1")), vote(slot + 3, second, value("new", "2"))],
    [vote(slot + 5, second, value("after the gap", "1"))],
  ]);
  const before = fingerprint(dataDir);
  const file = join(scratch, "accepted.snap");
  assert.deepEqual(await saveSurvivor(dataDir, SERVER, file), { slot: slot + 3, chosenUpTo: slot + 1 });
  assert.deepEqual(await contentOf(file), { key: "value", known: "chosen", new: "2" });
  assert.deepEqual(fingerprint(dataDir), before);
});

test("members restored from a directory, and from its backup, form one cluster", async () => {
  const { dataDir } = await member("source", (slot) => [
    [vote(slot + 1, ballotOf(900, 2), value("a", "1")), vote(slot + 2, ballotOf(900, 2), value("a", "2"))],
    [
      vote(
        slot + 3,
        ballotOf(900, 2),
        encodeBatch([
          { origin: 3, incarnation: 1, number: 1, settled: 0, payload: encodeCommand(compact(3)) },
        ]),
      ),
    ],
  ]);
  const members = [1, 2].map((id) => ({ id, address: `a:${id}` }));
  const restore = (file: string, replica: number) =>
    restoreBackup({ file, dataDir: join(scratch, `new-${replica}`), token: "new", members, replica });
  const file = join(scratch, "source.snap");
  await saveSurvivor(dataDir, SERVER, file);
  const fromFile = await restore(file, 1);
  const fromDirectory = await withSurvivorBackup(dataDir, SERVER, (temporary) => restore(temporary, 2));
  assert.equal(fromDirectory.clusterId, fromFile.clusterId);
  await withSurvivorBackup(dataDir, SERVER, async (again) =>
    assert.deepEqual(readFileSync(again), readFileSync(file)),
  );
});

test("the folder that a restore has left at its very end is no obstacle", async () => {
  const { dataDir } = await member("restored");
  mkdirSync(join(dataDir, "restoring"));
  assert.deepEqual(await withSurvivorBackup(dataDir, SERVER, contentOf), { key: "value" });
});

/** Returns why the directory cannot be backed up. */
async function refusalOf(dataDir: string): Promise<string> {
  const before = fingerprint(dataDir);
  const file = join(scratch, "refused.snap");
  const { message } = await saveSurvivor(dataDir, SERVER, file).then(
    () => assert.fail("it is backed up"),
    (error: Error) => error,
  );
  assert.deepEqual(fingerprint(dataDir), before);
  assert.deepEqual(
    readdirSync(scratch).filter((name) => name.startsWith("refused")),
    [],
  );
  return message;
}

test("a directory that is in use is refused", async () => {
  const { dataDir } = await member("running");
  const replica = replicaOn(dataDir);
  await replica.ready();
  assert.match(
    await saveSurvivor(dataDir, SERVER, join(scratch, "x")).then(String, String),
    /running is in use by another replica in this process: close it/,
  );
  await replica.close();
  await saveSurvivor(dataDir, SERVER, join(scratch, "x"));
});

test("a damaged directory is refused with a sentence", async () => {
  const votes = (slot: number) =>
    [1, 2, 3].map((i) => [vote(slot + i, ballotOf(900, 2), value(`needle ${i}`, "1"))]);
  const log = await member("bad-log", votes);
  const name = readdirSync(log.dataDir).findLast((each) => {
    return each.startsWith("log") && readFileSync(join(log.dataDir, each)).includes("needle 2");
  })!;
  const bytes = readFileSync(join(log.dataDir, name));
  bytes[bytes.indexOf("needle 2")]! ^= 1;
  writeFileSync(join(log.dataDir, name), bytes);
  assert.match(
    await refusalOf(log.dataDir),
    new RegExp(`bad-log: the log is damaged from slot ${log.slot + 2} on .*; use that of another member`),
  );
  const store = await member("bad-store");
  truncateSync(join(store.dataDir, "store", "data.mdb"), 9000);
  assert.match(await refusalOf(store.dataDir), /bad-store: the store is damaged \(.*\); use that of another/);
  const fenced = await member("diverged");
  await writeFence(NodeDisk.in(fenced.dataDir), { slot: 1, members: [2, 3] });
  assert.match(await refusalOf(fenced.dataDir), /diverged: its state differs from that of the other members/);
  const behind = await member("rebuilding");
  const { wal } = await WalLife.open(NodeDisk.in(behind.dataDir), { appliedUpTo: behind.slot });
  await wal.compact(behind.slot);
  await wal.close();
  rmSync(join(behind.dataDir, "store"), { recursive: true });
  const empty = await LmdbRecordStore.open(join(behind.dataDir, "store"));
  await empty.close();
  assert.match(
    await refusalOf(behind.dataDir),
    /slots 1-\d+ are missing, because the state was being rebuilt/,
  );
});

test("a directory that has no data of the key-value server is refused", async () => {
  mkdirSync(join(scratch, "parent"));
  assert.match(await refusalOf(join(scratch, "parent")), /contains no data of Synod/);
  await member("parent/data");
  assert.match(
    await refusalOf(join(scratch, "parent")),
    /contains no data .*; there is one in .*parent\/data$/,
  );
  copyGolden("killed", join(scratch, "library"));
  assert.match(await refusalOf(join(scratch, "library")), /library: it has no state/);
});
