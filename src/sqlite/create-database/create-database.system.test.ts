// `createDatabase` with real files and sockets: its options, the port, files in and out, and other kinds of members.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../test/support/free-port.js";
import { olderDriver } from "../../../test/support/logged-sql-cluster.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { until } from "../../../test/support/until.js";
import { createReplica } from "../../index.js";
import { TestClient } from "../../sql/hrana/client-for-tests.js";
import type { DatabaseFetch } from "../../sql/hrana/fetch-type.js";
import { CertificateFolder } from "../../transport/tls/certificates-for-tests.js";
import { anySql, driver, ORDERS, plainDatabase, prismaFolder } from "../machines-for-tests.js";
import { extractDatabase } from "../shared/extract-database.js";
import { createDatabase, type DatabaseOptions } from "./create-database.js";

const TOKEN = "0123456789abcdef";
const ITEMS = "SELECT item FROM orders";

function clientOf(fetch: DatabaseFetch, url = "http://synod", token = TOKEN): TestClient {
  return new TestClient(async (path, body) => {
    const response = await fetch(url + path, {
      method: "POST",
      body,
      headers: { authorization: `Bearer ${token}` },
    });
    return { status: response.status, body: await response.text() };
  });
}

async function clusterOf(t: TestContext, ids: readonly number[] = [1]) {
  const folder = scratchFolder();
  const port = await freePorts([1, 2, 3, 4]);
  const address = (id: number) => `127.0.0.1:${port + id}`;
  const members = Object.fromEntries(ids.map((id) => [id, address(id)]));
  const start = (id: number, more: Partial<DatabaseOptions> = {}) => {
    const place = more.join === undefined ? { id, members } : { address: address(id) };
    const database = createDatabase({ ...place, dataDir: join(folder, `${id}`), driver, ...more });
    const faults: string[] = [];
    database.on("fault", ({ text }) => faults.push(text));
    t.after(() => database.close());
    return { database, faults, client: clientOf(database.fetch) };
  };
  return { folder, members, address, start };
}

test("wrong options are refused at once", async (t) => {
  const { start, address } = await clusterOf(t);
  assert.throws(() => start(1, { migrations: [] } as never), /createDatabase has no option "migrations"/);
  assert.throws(() => start(1, { busyTimeoutMs: 0 }), /busyTimeoutMs must be a whole number from 1/);
  const { database } = start(1);
  await assert.rejects(database.exclusively(Promise.resolve() as never), /exclusively needs a function/);
  for (const folder of [undefined, "nowhere", new URL("./nowhere", import.meta.url)])
    await assert.rejects(
      database.applyPrismaMigrations(folder as never),
      /needs the folder that "prisma migrate dev"/,
    );
  await assert.rejects(database.listen({ address: address(2) } as never), /listen needs authToken/);
  await assert.rejects(database.listen({ address: address(2), authToken: "short" }), /at least 16/);
  await assert.rejects(
    database.listen({ address: `http://${address(2)}`, authToken: TOKEN }),
    /without the scheme/,
  );
  await assert.rejects(
    database.listen({ address: address(2), authToken: TOKEN, tls: { cert: "no.pem", key: "no.pem" } }),
    /cannot be used \(ENOENT/,
  );
  await database.ready();
  await assert.rejects(
    database.listen({ address: address(1), authToken: TOKEN }),
    /cannot listen on .*EADDRINUSE/,
  );
});

test("the port needs the token, has limits, and rolls back its transactions when it closes", async (t) => {
  const { start, address } = await clusterOf(t);
  const { database, client } = start(1);
  // It waits for the replica.
  await client.execute(ORDERS);
  const listener = await database.listen({
    address: address(2),
    authToken: TOKEN,
    maxRequestBytes: 1000,
    maxAnswerBytes: 1000,
    maxStreams: 2,
  });
  const remote = clientOf(fetch, listener.url);
  await assert.rejects(clientOf(fetch, listener.url, `${TOKEN}0`).execute(ITEMS), { code: "UNAUTHORIZED" });
  await assert.rejects(
    remote.execute(`SELECT '${"x".repeat(100_000)}'`),
    /a request is limited to 1000 bytes/,
  );
  await assert.rejects(remote.execute("SELECT zeroblob(2000)"), /the answer would be too large/);
  await assert.rejects(clientOf(fetch, `${listener.url}/db`).execute(ITEMS), /a URL without a path/);
  await (await remote.begin()).execute("INSERT INTO orders (item) VALUES ('tea')");
  await remote.begin("BEGIN READONLY");
  await assert.rejects(remote.execute(ITEMS), /2 streams are open/);
  await listener.close();
  await client.execute("INSERT INTO orders (item) VALUES ('jam')");
  assert.deepEqual(await client.rows(ITEMS), [["jam"]]);
  await database.close();
  await assert.rejects(client.execute(ITEMS), { code: "CLOSED" });
});

test("the port takes TLS", async (t) => {
  const { start, address } = await clusterOf(t);
  const certificates = await CertificateFolder.make(t);
  const { cert, key } = await certificates.issueFiles("database");
  const { url } = await start(1).database.listen({
    address: address(2),
    authToken: TOKEN,
    tls: { cert, key: readFileSync(key) },
  });
  const options = { ca: readFileSync(certificates.caFile), headers: { authorization: `Bearer ${TOKEN}` } };
  const status = await new Promise((resolve, reject) => {
    get(`${url}/v2`, options, (response) => resolve(response.resume().statusCode)).on("error", reject);
  });
  assert.equal(status, 200);
});

test("a file is restored as it is, extracted as it was, and taken by named commands and back", async (t) => {
  const { folder, members, start } = await clusterOf(t);
  const path = (name: string) => join(folder, name);
  const schemaOf = (file: string) => {
    const db = plainDatabase(path(file));
    t.after(() => db.close());
    return JSON.stringify(
      ["SELECT name, sql FROM sqlite_schema", "PRAGMA user_version", "PRAGMA integrity_check"].map((sql) =>
        db.prepare(sql).all(),
      ),
    );
  };
  const db = plainDatabase(path("start.db"));
  db.exec(
    `PRAGMA page_size = 1024; PRAGMA user_version = 5; ${ORDERS}; INSERT INTO orders (item) VALUES ('tea')`,
  );
  db.close();
  const first = start(1, { restore: path("start.db") });
  await first.client.execute("INSERT INTO orders (item) VALUES ('jam')");
  // An open transaction is not in a backup.
  await (await first.client.begin()).execute("DELETE FROM orders");
  await writeFile(path("first.backup"), (await first.database.snapshot()).pieces);
  await first.database.close();
  await extractDatabase(path("first.backup"), path("first.db"), { driver });
  assert.equal(schemaOf("first.db"), schemaOf("start.db"));

  const named = (dataDir: string, more = {}) =>
    createReplica({ id: 1, members, dataDir: path(dataDir), machine: anySql(), ...more }).on(
      "fault",
      () => {},
    );
  await assert.rejects(named("1").ready(), /belongs to createDatabase, not to sqliteMachine/);
  const replica = named("named", { restore: { path: path("first.db"), migrations: 1 } });
  await replica.commands.order("ham");
  await writeFile(path("named.backup"), (await replica.snapshot()).pieces);
  await replica.close();
  await assert.rejects(
    start(1, { dataDir: path("named") }).database.ready(),
    /belongs to sqliteMachine, not to createDatabase/,
  );
  await assert.rejects(
    start(1, { dataDir: path("wrong"), restore: path("named.backup") }).database.ready(),
    /snapshot extract/,
  );
  await extractDatabase(path("named.backup"), path("named.db"), { driver });
  for (const [restore, count] of [
    ["named.db", 3],
    ["first.backup", 2],
  ] as const) {
    const { database, client } = start(1, { dataDir: path(`from-${restore}`), restore: path(restore) });
    assert.equal((await client.rows(ITEMS)).length, count);
    await database.close();
  }
  assert.equal((await start(1).client.rows(ITEMS)).length, 2);
});

test("a witness serves no client, and a new member gets the rows", async (t) => {
  const { start, address } = await clusterOf(t, [1, 2, 3]);
  const [one, two, witness] = [1, 2, 3].map((id) => start(id, { witness: 3 }));
  await Promise.all([one!.database.ready(), two!.database.ready()]);
  await one!.client.script(`${ORDERS}; INSERT INTO orders (item) VALUES ('tea')`);
  for (const sql of [ITEMS, "DELETE FROM orders", "BEGIN"])
    await assert.rejects(witness!.client.execute(sql), /is a witness/);
  await two!.database.addMember({ address: address(4), learner: true });
  const { database, client } = start(4, { join: [address(1)] });
  await database.ready();
  await client.execute("INSERT INTO orders (item) VALUES ('jam')");
  assert.deepEqual(await two!.client.rows(ITEMS), [["tea"], ["jam"]]);
});

function replaceInFile(path: string, from: string, to: string): void {
  writeFileSync(path, readFileSync(path, "latin1").replaceAll(from, to), "latin1");
}

test("a client that gives up on the port frees its stream, and writes nothing", async (t) => {
  const { start, address } = await clusterOf(t);
  const { database, client } = start(1, { idleTransactionMs: 600_000, busyTimeoutMs: 600_000 });
  await client.execute(ORDERS);
  const { url } = await database.listen({ address: address(2), authToken: TOKEN, maxStreams: 1 });
  const isFree = () =>
    clientOf(fetch, url)
      .stream()
      .close()
      .then(
        () => true,
        () => false,
      );
  const holder = await client.begin();
  const gone = new AbortController();
  const impatient = clientOf((input, init) => fetch(input, { ...init, signal: gone.signal }), url);
  const failed = assert.rejects(impatient.execute("INSERT INTO orders (item) VALUES ('tea')"), {
    name: "AbortError",
  });
  await until(async () => !(await isFree()));
  gone.abort();
  await failed;
  await until(isFree);
  await holder.close();
  assert.equal((await client.execute("DELETE FROM orders")).changes, 0);
});

test("a file whose tables could not be written is refused", async (t) => {
  const { folder, start } = await clusterOf(t);
  const files = [
    ["CREATE TABLE t (at DEFAULT (time('now', 'localtime')))", /its table t would make writes fail/],
    ["CREATE TABLE t (cafX)", /column t.caf. is not UTF-8/],
    ["CREATE TABLE t (id DEFAULT (uuid()))", /table t cannot be written .*uuid/],
    ["CREATE TABLE pragma_notes (a)", /begins with pragma_/],
  ] as const;
  for (const [i, [sql, message]] of files.entries()) {
    const restore = join(folder, `${i}.db`);
    const db = plainDatabase(restore);
    db.exec(sql);
    db.close();
    replaceInFile(restore, "cafX", "caf\xe9");
    await assert.rejects(start(1, { restore, dataDir: `${restore}.data` }).database.ready(), {
      code: "BAD_BACKUP",
      message,
    });
  }
});

test("a table that the digest cannot read stops no replica", async (t) => {
  const { folder, start } = await clusterOf(t);
  const first = start(1);
  await first.client.script(`${ORDERS}; CREATE TABLE imported (cafX)`);
  await first.database.close();
  replaceInFile(join(folder, "1/sqlite/state-1.db"), "cafX", "caf\xe9");
  const { client } = start(1);
  await Promise.all(
    Array.from({ length: 1024 }, () => client.execute("INSERT INTO orders (item) VALUES ('tea')")),
  );
  assert.equal((await client.rows(ITEMS)).length, 1024);
});

test("a write that rests on a damaged row is skipped, and no other is taken until a majority agrees", async (t) => {
  const { folder, start } = await clusterOf(t, [1, 2, 3]);
  const [one, two, three] = [1, 2, 3].map((id) => start(id));
  await Promise.all([one, two, three].map((each) => each!.database.ready()));
  await three!.client.script(`${ORDERS}; INSERT INTO orders (item) VALUES ('oolong')`);
  await three!.database.close();
  replaceInFile(join(folder, "3/sqlite/state-1.db"), "oolong", "oolonG");
  const damaged = start(3);
  await damaged.database.ready();
  await two!.database.close();
  await damaged.client.execute("UPDATE orders SET item = nullif(item, 'oolong')");
  await until(() =>
    damaged.client.execute("UPDATE orders SET at = 1").then(
      () => false,
      ({ message }) => /no majority agrees/.test(message),
    ),
  );
  assert.match(one!.faults.join(), /a transaction is skipped, because it fails \(NOT NULL/);
  start(2);
  await until(
    () => damaged.database.status().counters.snapshotsInstalled === 1 && damaged.database.status().isServing,
  );
  for (const { client } of [one!, damaged]) assert.deepEqual(await client.rows(ITEMS), [["oolong"]]);
});

test("another SQLite is reported if it repeats commands unchecked, and not after an orderly stop", async (t) => {
  const { folder, start } = await clusterOf(t);
  const older = start(1, { driver: olderDriver });
  await older.database.ready();
  await older.client.script(`${ORDERS}; INSERT INTO orders (item) VALUES (zeroblob(1))`);
  await older.database.close();
  // As after a crash before anything but the log was saved.
  const crashed = join(folder, "crashed");
  cpSync(join(folder, "1"), crashed, {
    recursive: true,
    filter: (path) => !/(?:sqlite|digests)$/.test(path),
  });
  for (const [dataDir, expected] of [
    [crashed, /had SQLite 3.0.0 .* repeats its last commands/],
    [join(folder, "1"), /^$/],
  ] as const) {
    const { database, faults } = start(1, { dataDir });
    await database.ready();
    await database.close();
    assert.match(faults.join(), expected);
  }
});

test("a migration of Prisma gives the rows of its statements one by one, or is refused whole", async (t) => {
  const { database, client } = (await clusterOf(t)).start(1);
  const tables = `DROP TABLE IF EXISTS posts; DROP TABLE IF EXISTS users;
    CREATE TABLE users (id INTEGER PRIMARY KEY, bio); INSERT INTO users VALUES (1, 'bees'), (2, NULL);
    CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE ON UPDATE CASCADE); INSERT INTO posts VALUES (1), (2)`;
  const rebuild = `PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF; CREATE TABLE next (id INTEGER PRIMARY KEY, bio);
    INSERT INTO next SELECT "id", "bio" FROM users; DROP TABLE users; ALTER TABLE next RENAME TO users; PRAGMA foreign_keys=ON`;
  const all =
    "SELECT json_group_array(json_array(id, bio, author)) AS rows FROM posts FULL JOIN users ON id = author";
  const migrations = [
    [rebuild, null],
    [`UPDATE users SET bio = '' WHERE bio IS NULL; ${rebuild}; INSERT INTO posts VALUES (1)`, null],
    [`DELETE FROM users WHERE id = 9; ${rebuild}`, null],
    ["CREATE TABLE old (a); DELETE FROM users WHERE id = 2; DROP TABLE old", null],
    ["BEGIN; PRAGMA foreign_keys=OFF; DELETE FROM users; COMMIT", null],
    [`DELETE FROM users WHERE id = 2; ${rebuild}`, /split it/],
    [`${rebuild}; REPLACE INTO users VALUES (1, 'new')`, /split it/],
    [`${rebuild}; INSERT INTO posts VALUES (9)`, /split it/],
    [`${rebuild}; DROP TABLE users`, /split it/],
    [
      "PRAGMA defer_foreign_keys=ON; INSERT INTO posts VALUES (9); PRAGMA defer_foreign_keys=OFF",
      /FOREIGN KEY/,
    ],
    [
      "PRAGMA defer_foreign_keys=ON; BEGIN; INSERT INTO posts VALUES (9); INSERT INTO users VALUES (9, ''); COMMIT",
      null,
    ],
    ["SAVEPOINT a; DELETE FROM users; ROLLBACK TO a; RELEASE a", /cannot roll back/],
  ] as const;
  for (const [i, [sql, refusal]] of migrations.entries()) {
    await client.script(tables);
    const applied = database.applyPrismaMigrations(prismaFolder({ [`${i}_change`]: sql }));
    await (refusal === null ? applied : assert.rejects(applied, refusal, sql));
    const alone = plainDatabase();
    alone.exec(`${tables}; ${refusal === null ? sql : ""}`);
    assert.deepEqual(await client.rows(all), [Object.values(alone.prepare(all).get()!)], sql);
    alone.close();
  }
});

test("Prisma's order, quotes and checksums are followed", async (t) => {
  const { database, client, faults } = (await clusterOf(t)).start(1);
  const first = "CREATE TABLE orders (item);\r\nCREATE VIRTUAL TABLE words USING fts5(a);\n";
  const files = { "20260301_first": first, "20260301120000_second": 'INSERT INTO orders SELECT "tea"' };
  const folder = prismaFolder(files);
  assert.deepEqual(await database.applyPrismaMigrations(folder), Object.keys(files));
  assert.deepEqual(await client.rows(ITEMS), [["tea"]]);
  for (const text of [first, first.replace(/\r?\n/g, "\r\n"), "edited"]) {
    const args = [createHash("sha256").update(text).digest("hex")];
    await client.execute({ sql: "UPDATE _prisma_migrations SET checksum = ? WHERE rowid = 1", args });
    await database.applyPrismaMigrations(folder);
  }
  await database.close();
  assert.equal(faults.filter((text) => /was edited/.test(text)).length, 1);
});

test("a default that makes writes fail is reported after Prisma's last migration, and its table can be rebuilt", async (t) => {
  const { database, client, faults } = (await clusterOf(t)).start(1);
  const creating = (name: string) => `CREATE TABLE ${name} (at DEFAULT (datetime('now', 'localtime')))`;
  await database.applyPrismaMigrations(
    prismaFolder({ "1_add": `${creating("old")}; ${creating("visits")}`, "2_drop": "DROP TABLE old" }),
  );
  await client.script(
    `BEGIN; ${creating("next")}; DROP TABLE visits; ALTER TABLE next RENAME TO visits; COMMIT`,
  );
  await database.close();
  assert.deepEqual(faults.join().match(/\w+ would make writes fail/g), ["visits would make writes fail"]);
});

test("an update with which SQLite would corrupt an index is refused, and so is its commit", async (t) => {
  const { client } = (await clusterOf(t)).start(1);
  await client.script(`CREATE TABLE tree (id INTEGER PRIMARY KEY, parent REFERENCES tree ON DELETE SET NULL, name UNIQUE);
    CREATE INDEX children ON tree (parent); INSERT INTO tree VALUES (1, NULL, 'a'), (2, 1, 'b')`);
  const update = "UPDATE OR REPLACE tree SET name = 'a' WHERE id = 2";
  await assert.rejects(client.execute(update), /replace its own parent/);
  const stream = client.stream();
  await stream.execute("BEGIN");
  await assert.rejects(stream.execute(update), /replace its own parent/);
  await assert.rejects(stream.execute("COMMIT"), /replace its own parent/);
  await stream.execute("ROLLBACK");
  await client.execute("DELETE FROM tree WHERE id = 2");
  assert.deepEqual(await client.rows("SELECT name FROM tree"), [["a"]]);
});
