// What an extraction reports, refuses and leaves behind. `test/etcd/` gives its files to etcd.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { backupOf } from "../../../test/format/store.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { KvMachine } from "../kv/machine.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { accountCommand } from "../kv/requests/account-orders.js";
import { del, put } from "../kv/requests/requests-for-tests.js";
import type { KvCommand } from "../kv/state/commands.js";
import { extractSnapshot } from "./extract-snapshot.js";
import { stepWith } from "./history.js";
import { checkSource } from "./restore-source.js";

/** Returns its path, and a free one beside it. */
async function backupAfter(...commands: KvCommand[]): Promise<[string, string]> {
  const machine = await KvMachine.open(new MemoryRecordStore());
  for (const command of commands) machine.apply(command);
  await machine.commit(1, new Uint8Array(0));
  const backup = join(scratchFolder(), "backup");
  writeFileSync(backup, await backupOf(machine));
  await machine.close();
  return [backup, `${backup}.db`];
}

async function assertRefused(sentence: RegExp, ...args: Parameters<typeof extractSnapshot>): Promise<void> {
  await assert.rejects(extractSnapshot(...args), sentence);
  assert.deepEqual(readdirSync(dirname(args[0])), ["backup"]);
}

test("an empty store gives a snapshot with a checksum", async () => {
  const [backup, file] = await backupAfter();
  await extractSnapshot(backup, file);
  const { revision, keys, etcd } = await checkSource({ file });
  assert.deepEqual([revision, keys, etcd?.hasHash], [1, 0, true]);
});

test("the report has the cluster's limits, and the largest put of the history", async () => {
  const limit = {
    kind: "limits",
    change: { kind: "flags", member: 1, values: { "max-txn-ops": 500 } },
  } as const;
  const paths = await backupAfter(limit, put("a", "12345"), del("a"), put("b", ""));
  const { revision, keys, largestPut, limits } = await extractSnapshot(...paths);
  assert.deepEqual([revision, keys, largestPut, limits["max-txn-ops"]], [4, 1, 6, 500]);
});

test("a damaged backup, one from a migration, and a name that etcd cannot hold are refused", async () => {
  const [backup, file] = await backupAfter(put("a", "value"));
  writeFileSync(backup, readFileSync(backup, "latin1").replace("value", "other"), "latin1");
  await assertRefused(/is damaged/, backup, file);
  const step = stepWith({ source: 1n, after: 1, revision: 1 });
  await assertRefused(/before the cutover/, ...(await backupAfter({ kind: "migration", step })));
  const role = accountCommand({ action: "roleAdd", role: "r".repeat(32_769) });
  await assertRefused(/etcd allows 32768: delete that role/, ...(await backupAfter(role)));
});

test("a failure half way leaves no file", async () => {
  const paths = await backupAfter(put("a", "1"), put("b", "2"));
  await assertRefused(/interrupted/, ...paths, (_, percent) => {
    if (percent === 50) throw new Error("interrupted");
  });
});

test("neither a file that appears meanwhile nor that of another extraction is replaced", async () => {
  const [backup, file] = await backupAfter();
  await assert.rejects(
    extractSnapshot(backup, file, () => writeFileSync(file, "mine")),
    /exists: remove it/,
  );
  writeFileSync(`${file}.part`, "mine");
  await assert.rejects(extractSnapshot(backup, file), /exists: remove it/);
  for (const path of [file, `${file}.part`]) assert.equal(readFileSync(path, "utf8"), "mine");
});
