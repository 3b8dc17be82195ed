// `snapshot copy-back` as a process: its flags, and what it prints.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { run, stopAll } from "../../support/process.js";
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
