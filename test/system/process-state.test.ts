// A program may change its working directory and its time zone after it has started a replica.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openDatabase } from "../../src/database/index.js";
import { createReplica, jsonMachine } from "../../src/index.js";
import { clientOf } from "../format/released-database.js";
import { freePort } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

test("the data and the backups stay where the options have meant", async (t) => {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  const home = scratchFolder();
  const elsewhere = join(home, "elsewhere");
  mkdirSync(elsewhere);
  const members = { 1: `127.0.0.1:${await freePort()}` };
  const machine = jsonMachine({ initial: {}, commands: {}, queries: {} });
  process.chdir(home);
  const started = [
    openDatabase({ dataDir: "database", backups: { to: "of-database" } }),
    createReplica({ id: 1, members, machine, dataDir: "replica", backups: { to: "of-replica" } }),
  ];
  t.after(() => Promise.all(started.map((one) => one.close())));
  process.chdir(elsewhere);
  const backups = (): string[] =>
    readdirSync(home, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".snap"));
  await until(() => backups().length === 2);
  assert.deepEqual(readdirSync(elsewhere), []);
});

test("all threads of a database follow the time zone", async (t) => {
  const before = process.env.TZ;
  t.after(() => (before === undefined ? delete process.env.TZ : Object.assign(process.env, { TZ: before })));
  const database = openDatabase({ dataDir: ":memory:" });
  t.after(() => database.close());
  await database.ready();
  const { client } = clientOf(database);
  const local = "datetime('2027-01-31 23:02:59', 'localtime')";
  await client.execute("CREATE TABLE t (at)");
  for (const [zone, expected] of [
    ["UTC", "2027-01-31 23:02:59"],
    ["Europe/Paris", "2027-02-01 00:02:59"],
  ] as const) {
    process.env.TZ = zone;
    assert.deepEqual(await client.rows(`INSERT INTO t VALUES (${local}) RETURNING at`), [[expected]]);
    assert.deepEqual(await client.rows(`SELECT ${local}`), [[expected]]);
    const query = database.connectSync().prepare(`SELECT ${local}`).pluck();
    assert.deepEqual([...query.iterate(), query.get()], [expected, expected]);
  }
});
