// The rules of copying rows, one by one, and the schemas that the search does not draw.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Transport } from "../../sql/shell/transport.js";
import { type Report, reportText } from "../report.js";
import { TestDatabases } from "./databases-for-tests.js";
import type { RowOptions } from "./options.js";

const databases = new TestDatabases();
const { live } = databases;
after(() => databases.close());

const SHOP = `CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, who);
  CREATE TABLE items (id INTEGER PRIMARY KEY, of REFERENCES orders ON DELETE CASCADE);
  INSERT INTO orders VALUES (1, 'ada'), (2, 'bob'); INSERT INTO items VALUES (1, 1), (2, 2);`;
const LOG = `CREATE TABLE log (what UNIQUE);
  CREATE TRIGGER one AFTER INSERT ON orders BEGIN INSERT OR IGNORE INTO log VALUES (1); END;
  CREATE TRIGGER two AFTER INSERT ON Orders BEGIN INSERT OR IGNORE INTO log VALUES (2); END;`;
const ORDERS = { tables: ["orders"] };
const OVERWRITE = { tables: ["t"], overwrite: true };

async function given(backup: string, since: string): Promise<void> {
  await databases.reset(backup);
  await live.run(since);
}

function all(table: string): Promise<string> {
  return live.text(`SELECT * FROM ${table} NOT INDEXED`);
}

async function notesOf(options: Partial<RowOptions>): Promise<string> {
  const { warnings, notes } = await databases.copy(options);
  return [...warnings, ...notes].join("\n");
}

function verdictsIn({ groups }: Report): string[] {
  return groups.map(({ place, verdict, listed }) => `${place} ${verdict} ${listed}`);
}

test("copy-back adopts children: those of a reused id are withheld, unless ids are trusted", async () => {
  await given(SHOP, "DELETE FROM orders; INSERT INTO orders VALUES (1, 'eve')");
  assert.deepEqual(verdictsIn(await databases.copy(ORDERS)), [
    "orders insert id = 2",
    "orders differs id = 1",
    "items insert id = 2",
    "items withheld id = 1",
  ]);
  assert.match(await notesOf({ tables: ["items"], trustIds: ["items"] }), /--trust-ids orders if/);
  await assert.rejects(databases.copy({ ...ORDERS, trustIds: ["order"] }), /no table order;/);
  assert.equal(await all("items"), "2,2");
  await databases.copy({ tables: ["items"], trustIds: ["Orders"] });
  assert.deepEqual([await all("orders"), await all("items")], ["1,eve 2,bob", "1,1 2,2"]);
});

test("copy-back checks once: a parent whose id is reused just before the lock gets no children", async () => {
  await given(SHOP, "DELETE FROM items");
  await databases.copy(
    { tables: ["items"] },
    databases.racing(() => live.run("REPLACE INTO orders VALUES (1, 'eve')")),
  );
  assert.equal(await all("items"), "2,2");
});

test("copy-back overwrites children: only selected rows are replaced", async () => {
  await given(SHOP, "DELETE FROM orders WHERE id = 2; INSERT INTO items VALUES (2, 1)");
  await databases.copy({ ...ORDERS, overwrite: true });
  assert.deepEqual([await all("orders"), await all("items")], ["1,ada 2,bob", "1,1 2,1"]);
});

test("copy-back replaces: a collision that was not foreseen deletes nothing", async () => {
  await given(
    "CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)",
    "DROP TABLE t; CREATE TABLE t (id INTEGER PRIMARY KEY, u DEFAULT 0 UNIQUE ON CONFLICT REPLACE); " +
      "INSERT INTO t VALUES (2, 0)",
  );
  await assert.rejects(databases.copy({ tables: ["t"] }), /UNIQUE.*--where. Nothing was changed/);
  assert.equal(await all("t"), "2,0");
});

test("copy-back fires triggers: they fire only on request, and keep their order", async () => {
  await given(SHOP + LOG, "DELETE FROM orders");
  assert.match((await databases.copy(ORDERS)).notes.join(), /do not fire.*: one, two/);
  assert.equal(await all("log"), "");
  await live.run("DELETE FROM orders");
  await databases.copy({ ...ORDERS, triggers: true });
  assert.equal(
    await all("log"),
    await databases.backup.text("INSERT INTO orders DEFAULT VALUES; SELECT * FROM log NOT INDEXED"),
  );
});

test("copy-back outlives its stream: on a new one, no trigger is dropped", async () => {
  await given(SHOP + LOG, "DELETE FROM orders");
  const forgetful: Transport = async (body, ...rest) => {
    if (!body.includes("DROP TRIGGER")) return live.transport(body, ...rest);
    await live.transport(JSON.stringify({ ...JSON.parse(body), requests: [{ type: "close" }] }), ...rest);
    return live.transport(JSON.stringify({ ...JSON.parse(body), baton: null }), ...rest);
  };
  await assert.rejects(databases.copy(ORDERS, forgetful), /Nothing was changed/);
  assert.equal(await live.text("SELECT name FROM sqlite_schema WHERE type = 'trigger'"), "one two");
});

test("a lost request rolls everything back, and a commit without an answer is reported as unknown", async () => {
  await given(SHOP + LOG, "DELETE FROM orders");
  const losingRequest: Transport = (body, ...rest) =>
    body.includes("CREATE TRIGGER") ? Promise.reject(new Error("reset")) : live.transport(body, ...rest);
  const losingAnswer: Transport = async (body, ...rest) => {
    const answer = await live.transport(body, ...rest);
    if (body.includes('"COMMIT"')) throw new Error("reset");
    return answer;
  };
  await assert.rejects(databases.copy(ORDERS, losingRequest), /Nothing was changed/);
  assert.equal(await all("orders"), "");
  await assert.rejects(databases.copy(ORDERS, losingAnswer), /all rows were written or none/);
  assert.equal(await all("items"), "1,1 2,2");
});

test("a schema that changes before the lock stops the copy", async () => {
  await given(SHOP, "DELETE FROM orders");
  await assert.rejects(
    databases.copy(
      ORDERS,
      databases.racing(() => live.run(LOG)),
    ),
    /schema has changed/,
  );
  assert.equal(await all("orders"), "");
});

test("dropped tables come back with their counters, and a child needs its parent", async () => {
  await given(`${SHOP} DELETE FROM orders WHERE id = 2`, "DROP TABLE items; DROP TABLE orders");
  await assert.rejects(databases.copy({ tables: ["items"] }), /refers to orders, which does not exist/);
  assert.match(
    (await databases.copy({ ...ORDERS, apply: false })).notes.join(),
    /--table items brings it back/,
  );
  await databases.copy({ tables: ["ITEMS", "orders"] });
  assert.deepEqual([await all("items"), await all("sqlite_sequence")], ["1,1", "orders,2"]);
});

test("orphans get their parents back, but no new orphan is committed", async () => {
  await given(
    `CREATE TABLE t (id INTEGER PRIMARY KEY, boss REFERENCES t); INSERT INTO t VALUES (1, 2), (2, NULL);
    CREATE TABLE c (of REFERENCES t); INSERT INTO c VALUES (1), (1), (2), (2)`,
    "PRAGMA foreign_keys = OFF; DROP TABLE t",
  );
  await databases.copy({ tables: ["t"] });
  assert.equal(await all("t"), "1,2 2,");
  await live.run("DELETE FROM c; ALTER TABLE c ADD other DEFAULT 9 REFERENCES t");
  await assert.rejects(databases.copy({ tables: ["c"] }), /FOREIGN KEY/);
  assert.equal(await all("c"), "");
});

test("unique values that have moved along are put back, and swapped ones are refused", async () => {
  await given(
    "CREATE TABLE t (id INTEGER PRIMARY KEY, u UNIQUE ON CONFLICT REPLACE); " +
      "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)",
    "UPDATE t SET u = u - 1",
  );
  await databases.copy(OVERWRITE);
  assert.equal(await all("t"), "1,1 2,2 3,3");
  await live.run("UPDATE t SET u = -u; UPDATE t SET u = u + 4");
  await assert.rejects(databases.copy(OVERWRITE), /2 rows of t cannot be overwritten/);
  assert.equal(await all("t"), "1,3 2,2 3,1");
});

test("copy-back cascades updates: a value that live rows refer to stays, unless they are overwritten too", async () => {
  await given(
    `CREATE TABLE t (id INTEGER PRIMARY KEY, u UNIQUE); INSERT INTO t VALUES (1, 'a'), (2, 'b');
    CREATE TABLE c (id INTEGER PRIMARY KEY, u REFERENCES t (u) ON UPDATE CASCADE); INSERT INTO c VALUES (1, 'a')`,
    "UPDATE t SET u = upper(u); INSERT INTO c VALUES (2, 'B')",
  );
  await databases.copy(OVERWRITE);
  assert.equal(await all("c"), "1,A 2,B");
  await databases.copy({ ...OVERWRITE, tables: ["t", "c"] });
  assert.deepEqual([await all("t"), await all("c")], ["1,a 2,B", "1,a 2,B"]);
});

test("ON UPDATE cannot spoil a row that was just overwritten", async () => {
  await given(
    `CREATE TABLE t (id INTEGER PRIMARY KEY, u UNIQUE, boss REFERENCES t (u) ON UPDATE CASCADE);
    INSERT INTO t VALUES (1, 1, 3), (2, 2, NULL), (3, 3, NULL)`,
    "UPDATE t SET boss = NULL; UPDATE t SET u = 4 WHERE id = 3; UPDATE t SET u = 3 WHERE id = 2",
  );
  await assert.rejects(databases.copy(OVERWRITE), /overwrite their parents first/);
  await databases.copy({ ...OVERWRITE, where: "id > 1" });
  await databases.copy(OVERWRITE);
  assert.equal(await all("t"), "1,1,3 2,2, 3,3,");
});

test("unique columns serve as a key, a key with NULL does not, and nothing is overwritten without one", async () => {
  await given("CREATE TABLE t (u NOT NULL UNIQUE, v); INSERT INTO t VALUES (1, 1)", "UPDATE t SET v = 2");
  await databases.copy(OVERWRITE);
  assert.equal(await all("t"), "1,1");
  await given(
    "CREATE TABLE t (id TEXT PRIMARY KEY, v); INSERT INTO t VALUES (NULL, 1), (NULL, 2)",
    "DELETE FROM t WHERE v = 1",
  );
  await assert.rejects(databases.copy(OVERWRITE), /no usable key/);
  await databases.copy({ tables: ["t"] });
  assert.equal(await all("t"), ",1 ,2");
});

test("columns may have the names that the command's own SQL uses", async () => {
  const columns = `image, scan, count, times, found, number, finding, copy, key0, old, live, value, rowid`;
  await given(
    `CREATE TABLE old (${columns}); INSERT INTO old (image) VALUES (1), (2), (2);
    CREATE TABLE selected (${columns}, PRIMARY KEY (number)) WITHOUT ROWID; INSERT INTO selected (number) VALUES (7)`,
    "DELETE FROM old WHERE oid = 3; DELETE FROM selected",
  );
  await databases.copy({ tables: ["old", "selected"] });
  assert.equal(await live.text("SELECT old.image, selected.number FROM old, selected"), "1,7 2,7 2,7");
});

const POSTS = "CREATE TABLE t (id INTEGER PRIMARY KEY, body, begin); CREATE TABLE log (what);";
const LEARN = "INSERT INTO search (rowid, body) VALUES (new.id, new.body);";
const ROWS = "INSERT INTO t VALUES (1, 'red', 1), (2, 'red', 0);";
const T = { tables: ["t"] };

function found(): Promise<string> {
  return live.text("SELECT rowid FROM search('red')");
}

test("copy-back skips the index: only the statements that maintain it run, and what they leave out stays out", async () => {
  await given(
    `${POSTS} CREATE VIRTUAL TABLE search USING fts5(body, content = t, content_rowid = id);
    CREATE TRIGGER a AFTER INSERT ON t WHEN new.begin BEGIN /* ; */ INSERT OR IGNORE INTO "log" VALUES (';'); -- END;
      ${LEARN} UPDATE OR FAIL log SET what = CASE WHEN 1 THEN 'x' END; END;
    CREATE TRIGGER b AFTER DELETE ON t WHEN old.begin
      BEGIN INSERT INTO search (search, rowid, body) VALUES ('delete', old.id, old.body); END; ${ROWS}`,
    "DELETE FROM t; DELETE FROM log",
  );
  await databases.copy(T);
  assert.deepEqual([await found(), await all("log")], ["1", ""]);
  await assert.rejects(databases.copy({ tables: ["search"] }), /name the table that has its data/);
  await live.run("DROP TABLE t; DROP TABLE search");
  await assert.rejects(databases.copy(T), /writes to search, .* first run: CREATE VIRTUAL TABLE search/);
});

test("an index without triggers is rebuilt, unless it leaves rows out", async () => {
  await given(
    `${POSTS} CREATE VIRTUAL TABLE search USING fts5(body, content = t, content_rowid = id); ${ROWS}`,
    "DELETE FROM t WHERE id = 1",
  );
  await assert.rejects(databases.copy(T), /make rows searchable.*Nothing was changed/);
  await live.run("INSERT INTO search (search) VALUES ('rebuild')");
  assert.match(await notesOf(T), /search is rebuilt/);
  assert.equal(await found(), "1 2");
});

test("an index gets no entry twice, and none from half a trigger", async () => {
  const schema = `${POSTS} CREATE VIRTUAL TABLE search USING fts5(body);`;
  await given(`${schema} CREATE TRIGGER a AFTER INSERT ON t BEGIN ${LEARN} END; ${ROWS}`, "DELETE FROM t");
  assert.match(await notesOf(T), /should still have the copied rows.*--table search/);
  await live.run("DROP TABLE t");
  await assert.rejects(databases.copy(T), /entries of the dropped table t.*--table search/);
  await databases.copy({ tables: ["t", "search"] });
  assert.equal(await found(), "1 2");
  await given(
    `${schema} CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.id);
      INSERT INTO search (rowid, body) VALUES (last_insert_rowid(), new.body); END;
    CREATE TRIGGER b AFTER DELETE ON t BEGIN DELETE FROM search WHERE rowid = old.id; END; ${ROWS}`,
    "DELETE FROM t",
  );
  await assert.rejects(databases.copy(T), /without its other statements: add --triggers/);
});

test("a plan begins with the columns that --overwrite changes", async () => {
  await given(POSTS + ROWS, "DELETE FROM t WHERE id = 1; UPDATE t SET body = 'blue'");
  const plan = await databases.copy({ ...OVERWRITE, trustIds: ["t"], apply: false });
  assert.match(
    reportText(plan, false),
    /^Warning: --overwrite changes these columns in 1 row of t: body\.\n\nt: 1 row to overwrite\n/,
  );
});

test("a table without a key is counted across scans, and large rows fit", async () => {
  await given(
    `CREATE TABLE t (v); WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 12000)
    INSERT INTO t SELECT iif(i % 3000, i % 7, zeroblob(700000)) FROM n`,
    "DELETE FROM t WHERE rowid % 10 = 0",
  );
  await databases.copy({ tables: ["t"] });
  const counts = "SELECT length(v), count(*) FROM t GROUP BY v";
  assert.equal(await live.text(counts), await databases.backup.text(counts));
});

test("a plan that cannot work says why", async () => {
  await given(SHOP, "DELETE FROM orders; ALTER TABLE items ADD price NOT NULL");
  await assert.rejects(databases.copy({ tables: ["order"] }), /no table order; it has orders, items/);
  await assert.rejects(databases.copy({ ...ORDERS, where: "whom = 1" }), /--where .* no such column: whom/);
  await assert.rejects(databases.copy({ ...ORDERS, apply: false }), /items.price needs a value/);
});

test("a plan to overwrite warns of reused ids, and counts the live children", async () => {
  await given(SHOP, "REPLACE INTO orders VALUES (1, 'eve'); INSERT INTO items VALUES (3, 1), (4, 1)");
  const options = { ...ORDERS, overwrite: true, apply: false };
  assert.match(await notesOf(options), /reused ids.*2 live rows of items.*wrong parent/s);
  assert.doesNotMatch(await notesOf({ ...options, trustIds: ["orders"] }), /reused/);
});

test("a renamed key is refused, and an added one is not", async () => {
  await given(
    SHOP,
    "DELETE FROM items; DELETE FROM orders WHERE id = 1; ALTER TABLE orders RENAME id TO number",
  );
  await assert.rejects(databases.copy(ORDERS), /orders.id was renamed.*migrate it/);
  await assert.rejects(databases.copy({ tables: ["items"] }), /add --trust-ids orders/);
  await databases.copy({ tables: ["items"], trustIds: ["orders"] });
  assert.equal(await all("items"), "2,2");
  await given(
    "CREATE TABLE t (id PRIMARY KEY, u UNIQUE); CREATE TABLE c (u REFERENCES t (u)); INSERT INTO t VALUES (1, 1)",
    "DELETE FROM t; ALTER TABLE t RENAME u TO v",
  );
  await assert.rejects(databases.copy({ tables: ["t"] }), /t.u was renamed/);
  await given(
    "CREATE TABLE t (v); INSERT INTO t VALUES (7)",
    "DROP TABLE t; CREATE TABLE t (id INTEGER PRIMARY KEY, v)",
  );
  await databases.copy({ tables: ["t"] });
  assert.equal(await all("t"), "1,7");
});

test("the notes name the children that may stay lost", async () => {
  await given(SHOP, "REPLACE INTO orders VALUES (1, 'ada')");
  assert.match(await notesOf(ORDERS), /REPLACE.*--table items/);
  await live.run("DELETE FROM orders; ALTER TABLE items RENAME of TO owner");
  assert.match(await notesOf(ORDERS), /to items .owner. cannot be followed/);
  await given(SHOP.replace("CASCADE", "SET NULL"), "DELETE FROM orders");
  const [, where] = /reverts whole rows.*--where '(.*)'/.exec(await notesOf(ORDERS))!;
  await databases.copy({ tables: ["items"], overwrite: true, where: where!.replace("...", "2") });
  assert.equal(await all("items"), "1, 2,2");
});

test("a trigger may not change copied rows that have no key", async () => {
  await given(
    `CREATE TABLE t (v, at); INSERT INTO t VALUES (1, 0), (1, 0), (2, 0);
    CREATE TRIGGER stamp AFTER INSERT ON t BEGIN UPDATE t SET at = 9 WHERE v = 2; END`,
    "DELETE FROM t",
  );
  await assert.rejects(
    databases.copy({ tables: ["t"], triggers: true }),
    /copy them again.*Nothing was changed/,
  );
  await databases.copy({ tables: ["t"], triggers: true, where: "v = 1" });
  assert.equal(await all("t"), "1,0 1,0");
});

test("a long shift of unique values is undone in either direction, and a chain without order is refused", async () => {
  await databases.reset(`CREATE TABLE t (id INTEGER PRIMARY KEY, pos UNIQUE);
    WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 150) INSERT INTO t SELECT i, i * 64 % 151 FROM n`);
  const before = await all("t");
  const move = (to: string) => live.run(`UPDATE t SET pos = -1 - (${to}); UPDATE t SET pos = -1 - pos`);
  for (const shifted of ["pos - 1", "pos + 1"]) {
    await move(shifted);
    await databases.copy(OVERWRITE);
    assert.equal(await all("t"), before);
  }
  await move("(pos + 64) % 151");
  await assert.rejects(databases.copy(OVERWRITE), /write lock for too long/);
  await move("pos + 1000");
  await databases.copy(OVERWRITE);
  assert.equal(await all("t"), before);
});
