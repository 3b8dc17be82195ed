// Clusters that start from an SQLite file, with real replicas.
import assert from "node:assert/strict";
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../test/support/free-port.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { until } from "../../../test/support/until.js";
import { createReplica, jsonMachine, type ReplicaOptions } from "../../index.js";
import { type AnySql, anySql, column, ORDERS, plainDatabase } from "../machines-for-tests.js";
import { extractDatabase } from "../shared/extract-database.js";

const TEA = `${ORDERS}; INSERT INTO orders (item) VALUES ('tea');`;
const ITEMS = "SELECT item FROM orders";
const PAID = "ALTER TABLE orders ADD paid INTEGER; UPDATE orders SET paid = unixepoch();";
const DRIZZLE = `
  CREATE TABLE __drizzle_migrations (id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric);
  INSERT INTO __drizzle_migrations (hash) VALUES ('a');`;
const PRISMA = `
  CREATE TABLE _prisma_migrations (migration_name TEXT, finished_at DATETIME, rolled_back_at DATETIME);
  INSERT INTO _prisma_migrations VALUES ('init', NULL, 1), ('init', 2, NULL);`;

function fileOf(sql: string): string {
  const path = join(scratchFolder(), "app.db");
  const db = plainDatabase(path);
  db.exec(sql);
  db.close();
  return path;
}

/** Returns a function that starts a replica; all are closed after the test. */
async function clusterOf(t: TestContext, ids: readonly number[] = [1]) {
  const folder = scratchFolder();
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: string[] = [];
  const start = (id: number, more: Partial<ReplicaOptions<AnySql>>, migrations = [ORDERS]) => {
    const dataDir = join(folder, `${id}`);
    const replica = createReplica({ id, members, dataDir, machine: () => anySql(migrations), ...more });
    replica.on("fault", ({ code, text }) => code !== "EVENT_LOOP_BLOCKED" && faults.push(text));
    t.after(() => replica.close());
    return replica;
  };
  return { folder, faults, start };
}

test("two replicas and a witness start from a file, run the other migrations, and start again", async (t) => {
  const { faults, start } = await clusterOf(t, [1, 2, 3]);
  const restore = fileOf(`PRAGMA journal_mode = WAL; ${TEA} ${DRIZZLE}`);
  const bytes = readFileSync(restore);
  const startedAt = Math.floor(Date.now() / 1000);
  const startAll = () => [1, 2, 3].map((id) => start(id, { restore, witness: 3 }, [ORDERS, PAID]));
  const first = startAll();
  for await (const version of first[0]!.watch("version")) if (version === 2) break;
  const [paid] = column(await first[1]!.queries.all("SELECT paid FROM orders"));
  assert.ok((paid as number) >= startedAt, "a migration gets the present, although no command came before");
  assert.equal(await first[1]!.commands.order("jam"), 2);
  assert.deepEqual(faults, []);
  await Promise.all(first.map((replica) => replica.close()));

  for (const replica of startAll().slice(0, 2)) {
    assert.deepEqual(column(await replica.queries.all(ITEMS)), ["tea", "jam"]);
    assert.deepEqual(column(await replica.queries.all("SELECT paid FROM orders")), [paid, null]);
    assert.deepEqual(
      column(await replica.queries.all("SELECT name FROM sqlite_schema WHERE name GLOB '__*'")),
      [],
    );
  }
  assert.deepEqual(readFileSync(restore), bytes);
  assert.deepEqual(readdirSync(dirname(restore)), ["app.db"]);
});

test("an extracted file starts a cluster, which goes on with the same version", async (t) => {
  const { folder, start } = await clusterOf(t);
  const backup = join(folder, "backup");
  const restore = join(folder, "app.db");
  const old = start(1, {}, [ORDERS, PAID]);
  await old.commands.order("tea");
  await writeFile(backup, (await old.snapshot()).pieces);
  await old.close();
  await extractDatabase(backup, restore);
  const more = { dataDir: join(folder, "new"), restore };
  await assert.rejects(start(1, { ...more, restore: { path: backup, migrations: 2 } }).ready(), /leave out/);
  await assert.rejects(
    start(1, more).ready(),
    /it has 2 migrations, but this program has 1: start the newer/,
  );
  const restored = start(1, more, [ORDERS, PAID]);
  assert.equal(await restored.queries.version(), 2);
  assert.equal(await restored.commands.order("jam"), 2);
});

test("Prisma's count leaves out what was rolled back, and the option goes before it", async (t) => {
  for (const restore of [fileOf(TEA + PRISMA), { path: fileOf(TEA + PAID + PRISMA), migrations: 2 }]) {
    const replica = (await clusterOf(t)).start(1, { restore }, [ORDERS, PAID]);
    for await (const version of replica.watch("version")) if (version === 2) break;
    assert.deepEqual(column(await replica.queries.all(`${ITEMS} WHERE paid`)), ["tea"]);
  }
});

for (const setting of ["page_size = 4096", "page_size = 512", "page_size = 65536", "auto_vacuum = FULL"]) {
  test(`with ${setting}, rowids and a full-text index stay, and the file gets the usual settings`, async (t) => {
    const schema = `${ORDERS}; CREATE TABLE notes (text); CREATE VIRTUAL TABLE words USING fts5(text, content = notes);`;
    const path = fileOf(`
      PRAGMA ${setting}; PRAGMA journal_mode = WAL; ${schema}
      INSERT INTO notes (rowid, text) VALUES (5, 'green'), (9, 'black'); INSERT INTO words (words) VALUES ('rebuild'); ANALYZE`);
    const replica = (await clusterOf(t)).start(1, { restore: { path, migrations: 1 } }, [schema]);
    const values = async (sql: string) => column(await replica.queries.all(sql));
    assert.deepEqual(await values("SELECT rowid FROM notes"), [5, 9]);
    assert.deepEqual(await values("SELECT text FROM words('black')"), ["black"]);
    assert.deepEqual(
      await values("SELECT * FROM pragma_page_size UNION ALL SELECT * FROM pragma_auto_vacuum"),
      [4096, 0],
    );
  });
}

test("the schema may be written in another way than the migrations", async (t) => {
  const path = fileOf(
    `CREATE TABLE "Orders" (at integer, [item] text not null, id integer NOT NULL, PRIMARY KEY (id))`,
  );
  const replica = (await clusterOf(t)).start(1, { restore: { path, migrations: 1 } });
  assert.equal(await replica.commands.order("tea"), 1);
});

test("a file that cannot be used is refused with the way out, and the directory then takes a good one", async (t) => {
  const { start } = await clusterOf(t);
  const lines = "CREATE TABLE lines (id INTEGER REFERENCES orders, code UNIQUE);";
  const good = `${TEA} ${lines} ${DRIZZLE}`;
  const changed = (change: (bytes: Buffer) => Buffer) => {
    const path = fileOf(good);
    writeFileSync(path, change(readFileSync(path)));
    return path;
  };
  const refused: [string, RegExp][] = [
    [fileOf(TEA + lines), /app\.db cannot be restored: it has no record .* restore: \{ path, migrations \}/],
    [fileOf(`${good} DELETE FROM __drizzle_migrations`), /it has no record/],
    [
      fileOf(`${TEA} ${PRISMA} INSERT INTO _prisma_migrations VALUES ('paid', NULL, NULL)`),
      /paid has failed/,
    ],
    [fileOf(`PRAGMA encoding = 'UTF-16'; ${good}`), /UTF-16: convert it/],
    [fileOf(`${good} DROP TABLE lines`), /first migration makes\. It lacks the table lines, /],
    [fileOf(good + PAID), /It also has the column orders\.paid integer: give the right number/],
    [
      fileOf(good.replace("TEXT NOT NULL", "TEXT")),
      /lacks the column orders\.item text not null, and also has/,
    ],
    [fileOf(good.replace("code UNIQUE", "code")), /lacks the unique key lines \(code\)/],
    [
      fileOf(good.replace("REFERENCES orders", "$& ON DELETE CASCADE")),
      /also has the foreign key .* cascade/,
    ],
    [
      fileOf(good.replace("UNIQUE", "$& ON CONFLICT ROLLBACK")),
      /its table lines must be changed, .* use ABORT/,
    ],
    [
      fileOf(`${good} CREATE TRIGGER keep BEFORE DELETE ON orders BEGIN SELECT RAISE(ROLLBACK, 'no'); END`),
      /its trigger keep must be changed/,
    ],
    [
      fileOf(`PRAGMA foreign_keys = OFF; ${good} INSERT INTO lines VALUES (7, 7)`),
      /lines has no parent in orders/,
    ],
    [fileOf(`${good} CREATE VIEW teas AS SELECT "tea"`), /its view teas has the text "tea" in double quotes/],
    [
      fileOf(`${good} CREATE TRIGGER gone AFTER DELETE ON lines BEGIN UPDATE orders SET item = "none"; END`),
      /a trigger on its table lines has the text "none"/,
    ],
    [fileOf(`${good} UPDATE orders SET id = 9223372036854775807`), /a row of orders has the rowid/],
    [changed((bytes) => bytes.subarray(0, -4096)), /it is damaged/],
    [changed((bytes) => bytes.subarray(0, 20)), /it is damaged/],
    [changed((bytes) => bytes.fill(7, 4096, 8192)), /it is damaged/],
  ];
  for (const [restore, message] of refused)
    await assert.rejects(start(1, { restore }, [`${ORDERS}; ${lines}`]).ready(), {
      code: "BAD_BACKUP",
      message,
    });
  await assert.rejects(start(1, {}).ready(), /a restore into this data directory is unfinished/);
  const replica = start(1, { restore: fileOf(good) }, [`${ORDERS}; ${lines}`]);
  assert.deepEqual(column(await replica.queries.all(ITEMS)), ["tea"]);
});

test("a file is refused while a write-ahead log or a journal has a part of it", async (t) => {
  const { folder, start } = await clusterOf(t);
  const path = fileOf(TEA + DRIZZLE);
  const restore = join(folder, "copy.db");
  const db = plainDatabase(path);
  t.after(() => db.close());
  db.exec("PRAGMA journal_mode = WAL; INSERT INTO orders (item) VALUES ('jam')");
  await assert.rejects(
    start(1, { restore: path }).ready(),
    /not complete without .*app\.db-wal: stop the program/,
  );
  db.exec(
    "PRAGMA journal_mode = PERSIST; PRAGMA cache_size = 1; BEGIN; UPDATE orders SET at = zeroblob(100000)",
  );
  await assert.rejects(start(1, { restore: path }).ready(), /not complete without .*app\.db-journal/);
  db.exec("ROLLBACK");
  for (const end of ["", "-journal"]) copyFileSync(path + end, restore + end);
  assert.deepEqual(column(await start(1, { restore }).queries.all(ITEMS)), ["tea", "jam"]);
});

test("a file that changes meanwhile is refused, and a restore that ends early is repeated", async (t) => {
  const { start } = await clusterOf(t);
  const restore = fileOf(TEA + DRIZZLE);
  const changing = () => {
    copyFileSync(fileOf(TEA.replace("tea", "jam") + DRIZZLE), restore);
    return anySql();
  };
  await assert.rejects(start(1, { restore, machine: changing }).ready(), /has changed while it was read/);
  const failing = anySql();
  failing.durable.commit = () => Promise.reject(new Error("the power is off"));
  await assert.rejects(start(1, { restore, machine: failing }).ready(), /the power is off/);
  assert.deepEqual(column(await start(1, { restore }).queries.all(ITEMS)), ["jam"]);
});

test("replicas with different files or numbers of migrations do not form a cluster", async (t) => {
  const { faults, start } = await clusterOf(t, [1, 2, 3]);
  const path = fileOf(TEA);
  const other = fileOf(TEA.replace("tea", "jam"));
  const given = [
    { path, migrations: 1 },
    { path, migrations: 2 },
    { path: other, migrations: 1 },
  ];
  const replicas = given.map((restore, i) => start(i + 1, { restore }, [ORDERS, "DELETE FROM orders"]));
  await until(() => faults.some((text) => text.includes("its cluster id is")));
  await Promise.all(replicas.map((replica) => replica.started()));
  assert.equal(new Set(replicas.map((replica) => replica.status().clusterId)).size, 3);
});

test("replicas that were started without the file are told so, and restore it at their next start", async (t) => {
  const { start } = await clusterOf(t, [1, 2, 3]);
  const restore = fileOf(TEA + DRIZZLE);
  const first = start(1, { restore });
  const without = [start(2, {}), start(3, {})];
  const told = [first, ...without].map(
    (replica) => new Promise<string>((resolve) => replica.once("fault", ({ text }) => resolve(text))),
  );
  const texts = await Promise.all(told);
  await Promise.all(without.map((replica) => replica.close()));

  for (const replica of [start(2, { restore }), start(3, { restore }), first]) {
    await replica.ready();
    assert.deepEqual(column(await replica.queries.all(ITEMS)), ["tea"]);
  }
  for (const text of texts)
    assert.match(
      text,
      /the same backup or file in the option restore.*stop it, add the option, and start it again/,
    );
});

test("another kind of machine refuses the file, and leaves the directory usable", async (t) => {
  const { start } = await clusterOf(t);
  const machine = () => jsonMachine({ initial: {}, commands: {}, queries: {} }) as never;
  await assert.rejects(start(1, { machine, restore: fileOf(TEA) }).ready(), {
    code: "BAD_BACKUP",
    message: /is an SQLite database, .*: use sqliteMachine/,
  });
  await start(1, { machine }).ready();
});

test("an invalid option is refused at once", async (t) => {
  const { start } = await clusterOf(t);
  const invalid: [unknown, RegExp][] = [
    [7, /restore must be the path/],
    [{ migrations: 1 }, /restore\.path must be the path/],
    [{ path: "app.db", migrations: 0 }, /restore\.migrations must be the number/],
    [{ path: "app.db", version: 1 }, /restore has no option "version"/],
  ];
  for (const [restore, message] of invalid)
    assert.throws(() => start(1, { restore: restore as never }), { name: "TypeError", message });
});
