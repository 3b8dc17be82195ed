// `snapshot copy-back` as a process: its flags, and what it prints.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { run, startSynod, stopAll } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { loneSqlServer, SQL_ENV, sql, WITH_TOKEN } from "../../support/sql-server.js";

after(stopAll);

function copyBack(...args: string[]): ReturnType<typeof run> {
  return run(process.execPath, [PROGRAM, "snapshot", "copy-back", ...args], { env: SQL_ENV });
}

test("only --apply writes, keys stay text, and wrong flags are refused", async () => {
  const url = await loneSqlServer();
  const backup = join(scratchFolder(), "backup");
  await sql([url, "CREATE TABLE t (id PRIMARY KEY); INSERT INTO t VALUES (char(27, 10)), (2)"]);
  writeFileSync(backup, Buffer.from(await (await fetch(`${url}/backup`, WITH_TOKEN)).arrayBuffer()));
  await sql([url, "DELETE FROM t"]);
  const args = [backup, "--to", url, "--table", "t"];
  const plan = await copyBack(...args, "--list", "1");
  assert.match(plan.stdout, /^t: 2 rows to copy\n +id = '\\u001b\\n'\n +and 1 more\n.*were meant.*--apply/s);
  for (const [wrong, sentence] of [
    [[backup, "--to", url], /say what to copy/],
    [[...args, "--prefix", "a"], /cannot be used with/],
    [[backup, "--prefix", ""], /is empty.*--all-keys/],
    [[...args, "--where", "0", "--where", "1"], /only once/],
  ] as const) {
    const { status, stderr } = await copyBack(...wrong, "--apply");
    assert.equal(status, 2);
    assert.match(stderr, sentence);
  }
  assert.match((await copyBack(...args, "--where", "id = 2", "--apply")).stdout, /Wrote 1 row\./);
  assert.deepEqual(JSON.parse(await sql([url, "--json", "SELECT * FROM t"])), [{ id: 2 }]);
});

test("the token file may be a pipe, which can be read only once", async () => {
  const url = await loneSqlServer();
  const backup = join(scratchFolder(), "backup");
  await sql([url, "CREATE TABLE t (id PRIMARY KEY); INSERT INTO t VALUES (1)"]);
  writeFileSync(backup, Buffer.from(await (await fetch(`${url}/backup`, WITH_TOKEN)).arrayBuffer()));
  await sql([url, "DELETE FROM t"]);
  const command = [process.execPath, PROGRAM, "snapshot", "copy-back", backup, "--to", url, "--table", "t"];
  const script = 'echo "$0" | "$@" --token-file /dev/stdin';
  const { status, stdout, stderr } = await run("sh", ["-c", script, SQL_ENV.SYNOD_TOKEN, ...command]);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /^t: 1 row to copy/);
});

test("the first line says that the backup is of another database with the same settings", async () => {
  const [source, other] = await Promise.all([loneSqlServer(), loneSqlServer()]);
  const backup = join(scratchFolder(), "backup");
  await sql([source, "CREATE TABLE t (id PRIMARY KEY); INSERT INTO t VALUES (1)"]);
  writeFileSync(backup, Buffer.from(await (await fetch(`${source}/backup`, WITH_TOKEN)).arrayBuffer()));
  const { stdout } = await copyBack(backup, "--to", other, "--table", "t");
  assert.match(stdout, /^Warning: the backup is of another cluster\..*\nt: table to create/);
});

test("so it does for keys", async (t) => {
  const clusters = await Promise.all([RealCluster.start(1), RealCluster.start(1)]);
  t.after(() => Promise.all(clusters.map((cluster) => cluster.close())));
  const [source, other] = clusters.map((cluster) => ["--endpoints", cluster.endpoint(0)]);
  const backup = join(scratchFolder(), "backup");
  await startSynod(["put", "a", "1", ...source!]).succeeded();
  await startSynod(["snapshot", "save", backup, ...source!]).succeeded();
  const plans = await Promise.all([source!, other!].map((flags) => copyBack(backup, "--all-keys", ...flags)));
  assert.match(plans[0]!.stdout, /^"": 1 key already there/);
  assert.match(plans[1]!.stdout, /^Warning: the backup is of another cluster\./);
});
