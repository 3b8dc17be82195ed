// Other files in a member's directory: unrelated ones are left alone, and the data of another system is refused by
// every command and not changed.

import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { checkMachine } from "../../src/cli/etcd/serve/preflight.js";
import { planServe } from "../../src/cli/etcd/serve/serve-plan.js";
import { inspectAnyDirectory } from "../../src/cli/offline/products.js";
import { restoreBackup } from "../../src/server/backup/restore-backup.js";
import { messageForOperator } from "../../src/server/wording.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { GOLDEN } from "./golden-disk.js";
import { fingerprint, makeMember, refusal } from "./own-member.js";

function file(dataDir: string, name: string): void {
  mkdirSync(dirname(join(dataDir, name)), { recursive: true });
  writeFileSync(join(dataDir, name), "theirs");
}

const restore = (dataDir: string) =>
  restoreBackup({
    file: join(GOLDEN, "backup"),
    dataDir,
    token: "new",
    replica: 1,
    members: [{ id: 1, address: "127.0.0.1:1" }],
  });

/** The error with which a start with these settings would refuse to begin; null: none. */
async function preflight(dataDir: string, state: "new" | "existing"): Promise<string | null> {
  const given = { "data-dir": dataDir, "initial-cluster-state": state };
  const settings = Object.entries(given).map(
    ([name, text]) => [name, { text, source: `--${name}` }] as const,
  );
  const plan = planServe(new Map(settings) as Parameters<typeof planServe>[0]);
  const quiet = { ...plan, listenClientUrls: [], listenPeerUrl: { ...plan.listenPeerUrl, port: 0 } };
  return checkMachine(quiet).then(
    () => null,
    (error: Error) => error.message,
  );
}

const HARMLESS: Readonly<Record<string, (dataDir: string) => void>> = {
  "a repository's .gitkeep": (dataDir) => file(dataDir, ".gitkeep"),
  "the home directory of a service": (dataDir) => {
    for (const name of [".bashrc", ".cache/x", "identity.pem", "logs/today"]) file(dataDir, name);
  },
  "what a desktop leaves": (dataDir) => file(dataDir, ".DS_Store"),
  "a new file system": (dataDir) => mkdirSync(join(dataDir, "lost+found")),
  "a volume of Kubernetes": (dataDir) => {
    mkdirSync(join(dataDir, "..2026_01_02_03"));
    symlinkSync("..2026_01_02_03", join(dataDir, "..data"));
    symlinkSync("..data/key", join(dataDir, "key"));
  },
  "a directory named member": (dataDir) => file(dataDir, "member/list.txt"),
};

for (const [what, lay] of Object.entries(HARMLESS)) {
  test(`${what} does not prevent a first start or a restore in the same directory, and stays there`, async () => {
    const scratch = scratchFolder();
    for (const begin of [makeMember, restore]) {
      const dataDir = join(scratch, begin.name);
      mkdirSync(dataDir);
      lay(dataDir);
      const theirs = fingerprint(dataDir);
      assert.match((await preflight(dataDir, "existing")) ?? "", /has no data for default/);
      assert.equal(await preflight(dataDir, "new"), null);
      await assert.rejects(inspectAnyDirectory(dataDir, true), /contains no data of Synod/);
      await begin(dataDir);
      const now = new Set(fingerprint(dataDir));
      assert.deepEqual(
        theirs.filter((line) => !now.has(line)),
        [],
      );
      assert.equal(await preflight(dataDir, "existing"), null);
      assert.deepEqual((await inspectAnyDirectory(dataDir, true)).findings, []);
    }
  });
}

const OTHERS: readonly (readonly [string, string])[] = [
  ["etcd", "member/snap/db"],
  ["etcd", "member/wal/0000000000000000-0000000000000000.wal"],
  ["Consul", "raft/raft.db"],
  ["ZooKeeper", "version-2/log.1"],
  ["PostgreSQL", "PG_VERSION"],
  ["Redis", "dump.rdb"],
];

for (const [system, name] of OTHERS) {
  test(`the data of ${system} (${name}) is refused by its name, and not changed`, async () => {
    const scratch = scratchFolder();
    const dataDir = join(scratch, "data");
    file(dataDir, name);
    const before = fingerprint(dataDir);
    const advice = system === "etcd" ? ".*: synod snapshot restore .*data.member.snap.db" : "";
    const sentence = new RegExp(`contains data of ${system} \\(.*: use another directory for Synod${advice}`);
    assert.match(await refusal(dataDir), new RegExp(`contains data of ${system} `));
    for (const state of ["new", "existing"] as const) {
      assert.match((await preflight(dataDir, state)) ?? "", sentence);
    }
    for (const attempt of [() => restore(dataDir), () => inspectAnyDirectory(dataDir, false)])
      await assert.rejects(attempt, (error: Error) => sentence.test(messageForOperator(error)));
    assert.deepEqual(fingerprint(dataDir), before);
  });
}

test("a member that was started beside etcd's data can continue", async () => {
  const scratch = scratchFolder();
  const dataDir = join(scratch, "data");
  await makeMember(dataDir);
  file(dataDir, "member/snap/db");
  assert.equal(await preflight(dataDir, "existing"), null);
  await makeMember(dataDir);
});

for (const kept of ["identity.bak", "genesis~", "log-0000000001.old", "store.damaged-1/data.mdb"]) {
  test(`${kept} shows that there was a member, so no new one is created`, async () => {
    const scratch = scratchFolder();
    const dataDir = join(scratch, "data");
    file(dataDir, kept);
    const before = fingerprint(dataDir);
    assert.match(await refusal(dataDir), /but the file "identity" is missing: restore it/);
    await assert.rejects(restore(dataDir), /already contains data of a member/);
    assert.deepEqual(fingerprint(dataDir), before);
  });
}
