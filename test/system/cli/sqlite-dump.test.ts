// `.dump` of an awkward database, which native SQLite has made, loads again there and here.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { openDatabase } from "../../../src/database/index.js";
import { freePort } from "../../support/free-port.js";
import { stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { loneSqlServer, SQL_ENV, sql } from "../../support/sql-server.js";

after(stopAll);

interface Native {
  exec(sql: string): void;
  prepare(sql: string): { all(): object[] };
}

const { DatabaseSync } = process.getBuiltinModule("node:sqlite") as {
  DatabaseSync: new (path: string, options: { readBigInts: true }) => Native;
};

const AWKWARD = `
  CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE, twice AS (2 * parent) STORED, rowid);
  CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT) STRICT;
  WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 600)
    INSERT INTO parent SELECT n, 'name ' || n FROM r;
  INSERT INTO child SELECT id, 'same' FROM parent;
  DELETE FROM parent WHERE id % 3 = 0;
  CREATE TABLE "a ""b"";" ("select");
  INSERT INTO "a ""b"";" VALUES (NULL), (''), (x''), (x'0074'), (-9223372036854775808),
    (1.0), (0.1 + 0.2), (9e999), (-0.0), (1e21),
    ('it''s;' || char(10) || '.quit'), (char(13, 10, 0, 27)), (CAST(x'ff' AS TEXT)), (char(65279) || '🍰'), ('12');
  CREATE TABLE keyed (a COLLATE NOCASE, b, PRIMARY KEY (a COLLATE BINARY DESC, b)) WITHOUT ROWID;
  INSERT INTO keyed SELECT column1, id / 7.0 FROM (VALUES ('a'), ('A'), (5), (CAST(x'31ff' AS TEXT)), (x'00')), parent;
  CREATE TABLE descending (id INTEGER PRIMARY KEY DESC);
  INSERT INTO descending VALUES (NULL), (7);
  CREATE VIRTUAL TABLE words USING fts5(content);
  INSERT INTO words (rowid, content) SELECT id, name FROM parent;
  INSERT INTO words (words, rank) VALUES ('rank', 'bm25(5.0)');
  CREATE VIRTUAL TABLE terms USING fts5vocab(words, row);
  CREATE TABLE search_content AS SELECT name FROM parent;
  CREATE VIRTUAL TABLE search USING fts5(name, content = 'search_content');
  INSERT INTO search (search) VALUES ('rebuild');
  CREATE TABLE posts (id INTEGER PRIMARY KEY, title, body CHECK (body <> 'draft'));
  PRAGMA ignore_check_constraints = ON;
  INSERT INTO posts VALUES (3, 'plan', replace(hex(zeroblob(128)), '00', 'word ')),
    (5, 'plan', 'draft'), (7, 'plan', 'paid');
  PRAGMA ignore_check_constraints = OFF;
  CREATE VIRTUAL TABLE public USING fts5(title, body, content = posts, content_rowid = id);
  INSERT INTO public (rowid, title, body) SELECT id, title, nullif(body, 'paid') FROM posts WHERE body <> 'draft';
  CREATE VIRTUAL TABLE public_terms USING fts5vocab(public, instance);
  CREATE VIRTUAL TABLE boxes USING rtree(id, low, high, +label);
  INSERT INTO boxes SELECT id, id / 3.0, id, name FROM parent;
  CREATE TRIGGER added AFTER INSERT ON parent BEGIN INSERT INTO child (parent) VALUES (new.id); END;
  CREATE INDEX by_parent ON child (parent) -- a comment
  ;
  CREATE VIEW names AS SELECT name FROM parent -- a comment
  ;
  PRAGMA user_version = 7;
  ANALYZE;`;

const QUERIES = [
  "name, rtrim(sql, char(10, 32)) FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY name",
  ...["child", "parent", "descending", "words", "boxes", "search('name')"].map(
    (table) => `_rowid_ AS r, * FROM ${table} ORDER BY 1`,
  ),
  ...[
    "keyed",
    "terms",
    "public_terms",
    "names",
    "words_config",
    "sqlite_sequence",
    "pragma_user_version",
  ].map((table) => `* FROM ${table}`),
  `*, hex("select") FROM "a ""b"";"`,
];

function contentAfter(script: string, path: string): object[][] {
  const native = new DatabaseSync(path, { readBigInts: true });
  native.exec(script);
  return QUERIES.map((query) => native.prepare(`SELECT ${query}`).all());
}

test("a dump gives the same database in native SQLite and in Synod, also if no table fits an answer", async (t) => {
  const file = join(scratchFolder(), "awkward.db");
  const expected = contentAfter(AWKWARD, file);
  const database = openDatabase({ dataDir: scratchFolder(), restore: file });
  t.after(() => database.close());
  await database.ready();
  const address = `127.0.0.1:${await freePort()}`;
  const source = await database.listen({ address, authToken: SQL_ENV.SYNOD_TOKEN, maxAnswerBytes: 10_000 });
  const dump = await sql([source.url, ".dump"]);
  assert.deepEqual(contentAfter(dump, ":memory:"), expected);

  const url = await loneSqlServer("--idle-transaction-timeout", "1m");
  await assert.rejects(sql([url], dump.slice(0, dump.indexOf("CREATE TABLE keyed"))), /COMMIT is missing/);
  // An sqlite3 with STAT4 writes such rows.
  await sql([url], `${dump}INSERT INTO sqlite_stat4 VALUES('keyed','keyed','1','0','0',X'020f61');`);
  assert.deepEqual(contentAfter(await sql([url, ".dump"]), ":memory:"), expected);
  assert.match(
    await sql([url, ".tables\n.schema CHILD"]),
    /\nterms\nwords\nCREATE TABLE child.*\nCREATE INDEX by_parent/,
  );
  await assert.rejects(
    sql([
      url,
      "DELETE FROM posts; CREATE VIRTUAL TABLE lean USING fts5(title, content=posts, columnsize=0);\n.dump public lean",
    ]),
    /status 0: Warning: public has indexed rows whose text is gone \(2\).*\nWarning: lean does not record/,
  );
  await assert.rejects(
    sql([url, "CREATE VIRTUAL TABLE bare USING fts5(a, content='');\n.dump"]),
    /bare cannot be dumped/,
  );
});
