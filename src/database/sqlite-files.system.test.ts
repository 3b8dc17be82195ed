// In and out: `openDatabase` starts from native SQLite's files and from the backups of every SQL form, and gives plain
// files back.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT } from "../../test/support/checkout.js";
import { freePort } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { extractBackup } from "../cli/snapshot/extract-backup.js";
import { createReplica } from "../index.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { createDatabase, extractDatabase as extractNatively } from "../sqlite/index.js";
import {
  anySql,
  column,
  driver,
  drizzleFolder,
  ORDERS,
  opened,
  plainDatabase,
  prismaFolder,
  raiseVersion,
} from "../sqlite/machines-for-tests.js";
import { sqliteModule } from "./engine/sqlite-module.js";
import { extractDatabase, openDatabase, type ReplicatedDatabase } from "./index.js";
import type { PageMachine } from "./replica/pages/machine.js";
import { nodePageMachine } from "./replica/pages/node-machine.js";
import { filling, NO_META, write } from "./replica/pages/writes-for-tests.js";
import { nodeInspector } from "./replica/workers/node-threads.js";

const ROWS = "CREATE TABLE t (a); INSERT INTO t (rowid, a) VALUES (7, 'seven')";
const TABLES = "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY 1";

function newPath(): string {
  return join(scratchFolder(), "new");
}

function fileWith(sql: string): string {
  const path = newPath();
  const db = plainDatabase(path);
  db.exec(sql);
  db.close();
  return path;
}

function valuesIn(path: string, sql: string): unknown[] {
  const db = plainDatabase(path);
  const values = column(db.prepare(sql).all());
  db.close();
  return values;
}

function filesIn(folder: string): Map<string, Buffer | null> {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name));
  return new Map(paths.map((path) => [path, statSync(path).isFile() ? readFileSync(path) : null]));
}

async function clientOf(
  t: TestContext,
  database: Pick<ReplicatedDatabase, "fetch" | "ready" | "close">,
): Promise<TestClient> {
  t.after(() => database.close());
  await database.ready();
  return new TestClient(async (path, body) => {
    const response = await database.fetch(`http://synod${path}`, { method: "POST", body });
    return { status: response.status, body: await response.text() };
  });
}

async function backupOf(database: Pick<ReplicatedDatabase, "snapshot">): Promise<string> {
  const path = newPath();
  await writeFile(path, (await database.snapshot()).pieces);
  return path;
}

async function newMachine(t: TestContext): Promise<PageMachine> {
  const machine = nodePageMachine(nodeInspector(sqliteModule(), new AbortController().signal));
  await machine.durable.openIn({ dataDir: scratchFolder(), mustSync: false, tell: assert.fail });
  t.after(() => machine.durable.close());
  return machine;
}

async function* bytesOf(path: string): AsyncGenerator<Uint8Array> {
  yield readFileSync(path);
}

for (const layout of [
  "page_size = 512; PRAGMA auto_vacuum = FULL",
  "page_size = 65536; PRAGMA journal_mode = WAL",
])
  test(`a file with ${layout} is imported, changed, and extracted intact`, async (t) => {
    const database = openDatabase({ dataDir: newPath(), restore: fileWith(`PRAGMA ${layout}; ${ROWS}`) });
    const client = await clientOf(t, database);
    await client.execute("INSERT INTO t VALUES (randomblob(100000)), (randomblob(3000))");
    await client.execute("DELETE FROM t WHERE rowid = 8");
    const path = newPath();
    await extractDatabase(await backupOf(database), path);
    assert.deepEqual(valuesIn(path, "PRAGMA integrity_check"), ["ok"]);
    assert.deepEqual(valuesIn(path, "SELECT rowid FROM t"), [7, 9]);
  });

test("its own backup is restored, and extracted by the command, but never over a file or when damaged", async (t) => {
  const database = openDatabase({ dataDir: newPath() });
  await (await clientOf(t, database)).script(ROWS);
  const backup = await backupOf(database);
  const restored = await clientOf(t, openDatabase({ dataDir: newPath(), restore: backup }));
  assert.deepEqual(await restored.rows("DELETE FROM t RETURNING a"), [["seven"]]);
  const path = newPath();
  t.mock.method(console, "log", () => {});
  await extractBackup(backup, path);
  await assert.rejects(extractDatabase(backup, path), { code: "EEXIST" });
  assert.deepEqual(valuesIn(path, TABLES), ["t"]);
  const bytes = readFileSync(backup);
  writeFileSync(backup, bytes.with(bytes.indexOf("seven"), 0));
  await assert.rejects(extractDatabase(backup, `${path}2`), { name: "BadBackup" });
  assert.ok(!existsSync(`${path}2`));
});

test("a backup of createDatabase 0.5.0 has the same tables when it is restored as when it is extracted", async (t) => {
  const restore = join(ROOT, "test/golden/format/release-0.5.0/database.backup");
  const client = await clientOf(t, openDatabase({ dataDir: newPath(), restore }));
  const path = newPath();
  await extractDatabase(restore, path);
  const tables = valuesIn(path, TABLES);
  assert.ok(tables.length > 0);
  assert.deepEqual((await client.rows(TABLES)).flat(), tables);
});

test("backups of the older forms are extracted as synod/sqlite extracts them", async (t) => {
  const golden = (name: string) => join(ROOT, `test/golden/format/release-0.5.0/${name}.backup`);
  const backups = ["shop", "notes", "wallets", "database"].map(golden);
  for (const folderOf of [prismaFolder, drizzleFolder]) {
    const machine = anySql(folderOf({ "1_first": ORDERS, "2_second": ROWS }));
    const members = { 1: `127.0.0.1:${await freePort()}` };
    const replica = createReplica({ id: 1, members, dataDir: newPath(), machine });
    t.after(() => replica.close());
    await replica.ready();
    backups.push(await backupOf(replica));
  }
  const rowCounts = (path: string) =>
    valuesIn(path, TABLES).map((table) => [table, valuesIn(path, `SELECT count(*) FROM "${table}"`)]);
  for (const backup of backups) {
    const ours = newPath();
    const native = newPath();
    await extractDatabase(backup, ours);
    await extractNatively(backup, native, { driver });
    assert.deepEqual(rowCounts(ours), rowCounts(native), backup);
    assert.deepEqual(valuesIn(ours, "PRAGMA integrity_check"), ["ok"]);
    assert.deepEqual(valuesIn(ours, "PRAGMA journal_mode"), ["delete"]);
  }
  const path = newPath();
  await assert.rejects(extractDatabase(golden("cluster"), path), { name: "BadBackup" });
  assert.ok(!existsSync(path));
});

for (const [table, folderOf] of [
  ["_prisma_migrations", prismaFolder],
  ["__drizzle_migrations", drizzleFolder],
] as const)
  test(`a backup of sqliteMachine gets ${table}, with the same bytes on every replica`, async (t) => {
    const source = await opened(anySql(folderOf({ "1_first": ORDERS, "2_second": ROWS })));
    t.after(() => source.durable.close());
    raiseVersion(source);
    await source.durable.commit(1, NO_META);
    const one = await newMachine(t);
    const other = await newMachine(t);
    for (const machine of [one, other]) await machine.restore(source.snapshot());
    assert.equal(one.digest(), other.digest());
    const { path } = one.durable.state.saved.pages;
    assert.deepEqual(valuesIn(path, TABLES), [table, "orders", "t"]);
    assert.deepEqual(valuesIn(path, `SELECT count(*) FROM ${table}`), [2]);
  });

test("a file that the engine cannot use is refused with the way out, and another can follow", async (t) => {
  const damaged = fileWith(ROWS);
  writeFileSync(damaged, readFileSync(damaged).fill(0, 4096));
  const ofLibsql = fileWith("CREATE TABLE t (a, placeholder)");
  writeFileSync(
    ofLibsql,
    readFileSync(ofLibsql, "latin1").replace(", placeholder)", ") RANDOM ROWID"),
    "latin1",
  );
  const trigger = (source: string): string =>
    `CREATE TRIGGER x AFTER DELETE ON t BEGIN SELECT * FROM ${source}; END`;
  const dataDir = newPath();
  for (const [restore, message] of [
    [fileWith("CREATE VIRTUAL TABLE posts USING fts4(body)"), /table posts .*fts5 replaces/],
    [fileWith(`PRAGMA encoding = 'UTF-16le'; ${ROWS}`), /UTF-16: convert/],
    [
      fileWith(`${ROWS}; ${trigger("generate_series(1, 3)")}`),
      /table t .*generate_series.*trigger, in the original file$/,
    ],
    [fileWith('CREATE VIEW v AS SELECT * FROM "Own Rows" (1)'), /view v .*Own Rows/],
    [fileWith("CREATE VIEW v AS SELECT * FROM generate_series WHERE start = 1"), /generate_series/],
    [fileWith(`${ROWS}; ${trigger("(SELECT lower('I', 'tr_TR'))")}`), /lacks .*lower/],
    [ofLibsql, /cannot read its schema .*ROWID/],
    [damaged, /it is damaged/],
  ] as const) {
    const database = openDatabase({ dataDir, restore }).on("fault", () => {});
    await assert.rejects(clientOf(t, database), { name: "BadBackup", message });
    await database.close();
  }
  // This view has not worked where the file comes from either.
  const restore = fileWith(
    `${ROWS}; CREATE VIEW old AS SELECT * FROM dropped; ${trigger("json_each('[]')")}`,
  );
  const client = await clientOf(t, openDatabase({ dataDir, restore }));
  assert.deepEqual(await client.rows(TABLES), [["t"]]);
});

for (const [own, other] of [
  [createDatabase, openDatabase],
  [openDatabase, createDatabase],
] as const)
  test(`${other.name} refuses a directory of ${own.name} untouched, and its steps work`, async (t) => {
    const options = { id: 1, members: { 1: `127.0.0.1:${await freePort()}` }, dataDir: newPath() };
    const first = own(options);
    await (await clientOf(t, first)).script(ROWS);
    const backup = await backupOf(first);
    await first.close();
    const before = filesIn(options.dataDir);
    const refused = other(options);
    refused.once("fault", () => {});
    await assert.rejects(clientOf(t, refused), new RegExp(`contains data from ${own.name}.*restore option`));
    await refused.close();
    assert.deepEqual(filesIn(options.dataDir), before);
    const restore = own === openDatabase ? newPath() : backup;
    if (restore !== backup) await extractDatabase(backup, restore);
    const moved = await clientOf(t, other({ ...options, dataDir: newPath(), restore }));
    assert.deepEqual(await moved.rows("SELECT rowid, a FROM t"), [[7n, "seven"]]);
  });

test("the check of a scheduled backup finds a wrong page that has a right checksum", async (t) => {
  const machine = await newMachine(t);
  const { durable } = machine;
  await durable.importDatabase(bytesOf(fileWith(ROWS)), undefined);
  const names = await durable.disk.list();
  await durable.checkSnapshot(machine.snapshot(), t.signal);
  write(machine, filling(1, 1, 0));
  await assert.rejects(durable.checkSnapshot(machine.snapshot(), t.signal), /it is damaged/);
  assert.deepEqual(await durable.disk.list(), names);
});
