// The last copy of a database is damaged: what its replica says, and what `synod sql salvage` saves.
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { before, mock, type TestContext, test } from "node:test";
import { noSpace } from "../../../src/base/no-space.js";
import { numbers } from "../../../src/database/cluster-for-tests.js";
import { type DatabaseOptions, openDatabase } from "../../../src/database/index.js";
import { openServedDatabase } from "../../../src/database/open-database.js";
import { query } from "../../../src/database/program/sqlite3/pool.js";
import { PageStore } from "../../../src/database/replica/pages/store.js";
import { freePort } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { runSql } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

const ADVICE = /database.damaged\.db\. .* synod sql salvage /;
const SCHEMA = [
  "CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, item, twice AS (2 * id))",
  `INSERT INTO orders (item) SELECT printf('%-3000s', 'order ' || i) FROM ${numbers(100)}`,
  "CREATE INDEX by_twice ON orders (twice)",
  "CREATE TABLE tags (id PRIMARY KEY, name) WITHOUT ROWID",
  `INSERT INTO tags SELECT i, printf('%-100s', 'tag ' || i) FROM ${numbers(1000)}`,
  "CREATE VIRTUAL TABLE words USING fts5(word)",
  "CREATE TRIGGER noting AFTER INSERT ON orders BEGIN INSERT INTO words VALUES (new.item); END",
  "CREATE TABLE odd (value UNIQUE)",
  "INSERT INTO odd VALUES (CAST(x'e4' AS TEXT)), (CAST(x'f600f6' AS TEXT)), (''), (x''), (x'7400'), (1.0)",
  "PRAGMA user_version = 7",
];
const CONTENT = `SELECT (SELECT count(*) FROM orders WHERE item = printf('%-3000s', 'order ' || id)) AS sound,
  (SELECT count(*) FROM orders) AS orders, (SELECT count(*) FROM words('late')) AS late, * FROM pragma_user_version`;
const backup = join(scratchFolder(), "backup");
const intact = scratchFolder();

function open(options: DatabaseOptions, t?: TestContext, opener = openDatabase) {
  const database = opener(options).on("fault", () => {});
  t?.after(() => database.close());
  const connection = new database.sqlite3.Database("synod");
  const run = async (sql: string) => {
    await database.ready();
    return (await query(connection, sql)).rows[0];
  };
  return { database, run };
}

/** The log of `intact` lacks the beginning, and its last save is from the middle of a large transaction. */
before(async () => {
  const first = open({ dataDir: ":memory:" });
  for (const sql of SCHEMA) await first.run(sql);
  await writeFile(backup, (await first.database.snapshot()).pieces);
  await first.database.close();
  const dataDir = scratchFolder();
  // The mock reaches only a replica in this thread.
  const { database, run } = open({ dataDir, restore: backup }, undefined, openServedDatabase);
  await database.ready();
  const { commit } = PageStore.prototype;
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  let isHeld = false;
  mock.method(PageStore.prototype, "commit", function (this: PageStore, slot: number, meta: Uint8Array) {
    isHeld ||= this.state.saved.head.summary.staged !== null;
    return isHeld ? resumed.then(() => Promise.reject(noSpace("this test"))) : commit.call(this, slot, meta);
  });
  await run("CREATE TABLE files AS SELECT randomblob(13e6) AS body");
  await run("INSERT INTO orders (item) VALUES ('late')");
  await until(() => isHeld);
  resume();
  await database.close();
  mock.restoreAll();
  cpSync(dataDir, intact, { recursive: true });
});

function damage(dataDir: string, kind: string, change: (bytes: Buffer) => void): void {
  const name = readdirSync(join(dataDir, "database")).find((each) => each.endsWith(kind))!;
  const bytes = readFileSync(join(dataDir, "database", name));
  change(bytes);
  writeFileSync(join(dataDir, "database", name), bytes);
}

function overwriting(...texts: string[]): (bytes: Buffer) => void {
  return (bytes) => {
    for (const text of texts) bytes.write("garbage", bytes.lastIndexOf(`${text} `));
  };
}

/** A copy of `intact` with a flipped bit that its replica finds before it saves again. */
async function lost(kind: string): Promise<string> {
  // The third page has the counter of AUTOINCREMENT, which the log changes.
  const position = kind === "pages" ? 2 * 4096 + 100 : 5;
  const dataDir = scratchFolder();
  cpSync(intact, dataDir, { recursive: true });
  damage(dataDir, kind, (bytes) => bytes.writeUInt8(bytes[position]! ^ 16, position));
  for (let starts = 0; starts < 3; starts += 1) {
    const { database } = open({ dataDir });
    await assert.rejects(database.ready(), ADVICE).finally(() => database.close());
  }
  return dataDir;
}

async function salvaged(t: TestContext, dataDir: string) {
  const restore = join(scratchFolder(), "saved.db");
  const { status, stderr } = await runSql(["salvage", dataDir, restore]);
  assert.equal(status, 0, stderr);
  return { ...open({ dataDir: ":memory:", restore }, t), warnings: stderr };
}

for (const kind of ["pages", "sums"])
  test(`after a flipped bit in the ${kind}, every commit is saved`, async (t) => {
    const { run, warnings } = await salvaged(t, await lost(kind));
    assert.equal(warnings, "");
    assert.deepEqual(await run(CONTENT), { sound: 100, orders: 101, late: 1, user_version: 7 });
    assert.deepEqual(await run("SELECT length(body) AS bytes FROM files"), { bytes: 13e6 });
  });

test("worse damage costs only the rows in its blocks, and their tables are named", async (t) => {
  const dataDir = await lost("pages");
  damage(dataDir, "damaged.db", overwriting("order 1", "order 40", "order 42", "order 60", "tag 500"));
  const { run, warnings } = await salvaged(t, dataDir);
  assert.match(
    warnings,
    /^.*orders has lost rows, and has 97 left\n.*tags has lost rows, and has 9\d\d left\n$/,
  );
  await run("INSERT INTO orders (item) VALUES ('late')");
  assert.deepEqual(await run(CONTENT), { sound: 96, orders: 98, late: 2, user_version: 7 });
});

test("a ruined sector of checksums costs no rows", async (t) => {
  const dataDir = await lost("sums");
  damage(dataDir, "sums", (bytes) => bytes.fill(0, 0, 512));
  const { run, warnings } = await salvaged(t, dataDir);
  assert.equal(warnings, "");
  assert.deepEqual(await run(CONTENT), { sound: 100, orders: 101, late: 1, user_version: 7 });
});

test("beside a damaged first block, the tables after a damaged one are saved byte for byte", async (t) => {
  const dataDir = await lost("pages");
  // This is free space in the page of the schema.
  damage(dataDir, "damaged.db", (bytes) => bytes.write("garbage", 400));
  damage(dataDir, "damaged.db", overwriting("order 40"));
  damage(dataDir, "journal-1", (bytes) => bytes.fill(0));
  const { run, warnings } = await salvaged(t, dataDir);
  assert.match(warnings, /schema was read from a damaged block/);
  assert.deepEqual(
    await run("SELECT group_concat(typeof(value) || hex(value) ORDER BY rowid) AS found FROM odd"),
    {
      found: "textE4,textF600F6,text,blob,blob7400,real312E30",
    },
  );
});

test("the pages alone, as 0.6.0 has kept them, are saved with warnings", async (t) => {
  const dataDir = await lost("sums");
  for (const name of readdirSync(join(dataDir, "database")))
    if (name !== "damaged.db") rmSync(join(dataDir, "database", name));
  const { run, warnings } = await salvaged(t, dataDir);
  assert.match(warnings, /last commits may be missing.*\n.*values may be wrong/);
  assert.deepEqual(await run(CONTENT), { sound: 100, orders: 100, late: 0, user_version: 7 });
});

/** Afterwards the pages look like those of a first save that was interrupted. */
function wipeBesidePages(dataDir: string): void {
  const folder = join(dataDir, "database");
  for (const name of readdirSync(folder))
    if (/\.(?:head|intent|sums)$/.test(name)) writeFileSync(join(folder, name), "");
}

for (const hasOlder of [false, true])
  test(`pages that seem unsaved are named and saved${hasOlder ? ", beside an older damaged.db" : ""}`, async (t) => {
    const dataDir = scratchFolder();
    cpSync(intact, dataDir, { recursive: true });
    wipeBesidePages(dataDir);
    if (hasOlder) writeFileSync(join(dataDir, "database", "damaged.db"), "rebuilt long ago");
    for (let starts = 0; starts < 2; starts += 1) {
      const { database } = open({ dataDir });
      const advice = /database.state-\d+\.unsaved\. .* synod sql salvage /;
      await assert.rejects(database.ready(), advice).finally(() => database.close());
    }
    const { run, warnings } = await salvaged(t, dataDir);
    assert.match(warnings, /last commits may be missing.*\n.*values may be wrong/);
    assert.deepEqual(await run(CONTENT), { sound: 100, orders: 100, late: 0, user_version: 7 });
  });

test("pages that seem unsaved cause no warning if the log has everything", async (t) => {
  const dataDir = scratchFolder();
  const first = open({ dataDir });
  await first.run("CREATE TABLE t AS SELECT 1 AS id");
  await first.database.close();
  wipeBesidePages(dataDir);
  const { database, run } = open({ dataDir }, t);
  const faults: unknown[] = [];
  database.on("fault", (fault) => faults.push(fault));
  assert.deepEqual(await run("SELECT * FROM t"), { id: 1 });
  assert.deepEqual([faults, database.status().alarms], [[], []]);
});

test("if all replicas are damaged, their alarms name the way out", async (t) => {
  const members = { 1: `127.0.0.1:${await freePort()}`, 2: `127.0.0.1:${await freePort()}` };
  const options = [1, 2].map((id) => ({ id, members, dataDir: scratchFolder(), restore: backup }));
  const sound = options.map((each) => open(each, t));
  for (const { run } of sound) await run("INSERT INTO orders (item) VALUES ('late')");
  await Promise.all(sound.map(({ database }) => database.close()));
  for (const { dataDir } of options) damage(dataDir, "sums", (bytes) => bytes.writeUInt8(bytes[5]! ^ 1, 5));
  const damaged = options.map((each) => open(each, t).database);
  for (const database of damaged) await until(() => ADVICE.test(database.status().alarms.join()));
  assert.match((await runSql(["salvage", options[0]!.dataDir, `${backup}.db`])).stderr, /stop that process/);
  await Promise.all(damaged.map((database) => database.close()));
  assert.equal((await (await salvaged(t, options[0]!.dataDir)).run(CONTENT))!.late, 2);
});

test("a refusal names its cause, and leaves no file", async () => {
  const folder = scratchFolder();
  const hopeless = await lost("pages");
  damage(hopeless, "damaged.db", (bytes) => bytes.fill(0, 0, 4096));
  damage(hopeless, "journal-1", (bytes) => bytes.fill(0));
  for (const [dataDir, path, message] of [
    [intact, join(folder, "new"), /there is no .*damaged\.db/],
    [hopeless, backup, /exists: remove it/],
    [hopeless, join(folder, "new"), /schema in .*damaged\.db cannot be read/],
  ] as const)
    assert.match((await runSql(["salvage", dataDir, path])).stderr, message);
  assert.deepEqual(readdirSync(folder), []);
});
