// The same calls on a local file of libSQL, on `fetch` and on the port must give the same values and error codes.
import assert from "node:assert/strict";
import { createClient } from "@libsql/client";
import { clientOf, closeAll, databases } from "./replicas.js";

const SCHEMA = `
  CREATE TABLE parent (id INTEGER PRIMARY KEY, name VARCHAR(20) NOT NULL UNIQUE, at DATETIME, n BIGINT CHECK (n <> 3));
  CREATE TABLE child (id INTEGER PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE, data BLOB);
  CREATE TABLE late (parent REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
  CREATE TRIGGER guard BEFORE UPDATE ON child BEGIN SELECT RAISE(ABORT, 'never; ever'); END;
  INSERT INTO parent (name) VALUES ('first');
  INSERT INTO child (parent) VALUES (last_insert_rowid())`;
const VALUES = [
  null,
  0,
  -1.5,
  1e300,
  2n ** 63n - 1n,
  -(2n ** 63n),
  "",
  "it's ü😀",
  Uint8Array.of(0, 255),
  true,
];
const insert = (name) => ({ sql: "INSERT INTO parent (name) VALUES (?)", args: [name] });

const hasPages = process.env.OPENER !== "createDatabase";
const TEXTS = JSON.stringify([
  null,
  "",
  "a",
  "A",
  "aab",
  "a-b",
  "a b",
  "a\n",
  "\u00a0",
  "é",
  "😀",
  "]",
  "}",
  12,
]);
const PATTERNS =
  String.raw`a ^a$ ^.$ ^a+b?$ a{2} ^a{,1}$ ^(a|b)*$ \w \W \d\d \s \S \bb []a] [^]a] [a-c] [\]] ] } \. \u00e9
  \x41 \n ( [a (?=a) (a)\1 a\-b [[:alpha:]] [\d] \p{L}`.split(/\s+/);
const matching = (pattern) => (client) =>
  client.execute({ sql: "SELECT ?1, value REGEXP ?1 FROM json_each(?2)", args: [pattern, TEXTS] });

const CALLS = [
  ...(hasPages ? [null, "", ...PATTERNS].map(matching) : []),
  (client) => client.executeMultiple(SCHEMA),
  ...VALUES.map(
    (value) => (client) => client.execute({ sql: "SELECT ?1 AS a, typeof(?1) AS b", args: [value] }),
  ),
  ...[
    insert("second"),
    insert("second"),
    insert(null),
    {
      sql: "UPDATE parent SET n = :n, at = $at WHERE id = @id",
      args: { n: 2n ** 60n, at: "2024-02-29", id: 2 },
    },
    "UPDATE parent SET n = 3",
    "INSERT INTO parent (id, name) VALUES (1, 'again')",
    "INSERT INTO parent (id, name) VALUES ('one', 'text')",
    "INSERT INTO child (parent) VALUES (99)",
    "INSERT INTO late VALUES (99)",
    "UPDATE child SET data = 1",
    "SELECT * FROM parent ORDER BY id",
    "SELECT * FROM child JOIN parent ON parent.id = child.parent WHERE 0",
    "SELECT * FROM nowhere",
    "SELECT nothing FROM parent",
    "SELEKT 1",
    "PRAGMA table_info(parent)",
    "PRAGMA foreign_key_list('child')",
    "PRAGMA foreign_keys",
    "PRAGMA user_version = 7",
    "PRAGMA user_version",
    "SELECT name FROM sqlite_master WHERE name NOT LIKE 'sqlite_%' ORDER BY name",
  ].map((statement) => (client) => client.execute(statement)),
  (client) => client.batch([insert("third"), "SELECT count(*) FROM parent"], "write"),
  (client) => client.batch([insert("fourth"), insert("fourth")], "write"),
  (client) => client.batch(["SELECT name FROM parent ORDER BY id"], "read"),
  async (client) => {
    const transaction = await client.transaction("write");
    const results = [await transaction.execute(insert("fifth"))];
    await transaction.executeMultiple("SAVEPOINT a; DELETE FROM parent; ROLLBACK TO a; RELEASE a");
    await assert.rejects(transaction.execute(insert("fifth")), { code: /^SQLITE_CONSTRAINT/ });
    results.push(await transaction.execute("SELECT count(*) FROM child"));
    await transaction.commit();
    return results;
  },
  (client) =>
    client
      .migrate([
        "CREATE TABLE next AS SELECT * FROM parent",
        "DROP TABLE parent",
        "ALTER TABLE next RENAME TO parent",
      ])
      .then(() => client.execute("SELECT count(*) FROM child")),
];

/** On a file, a statement that changes no row reports what the one before it has changed. */
function shown(result) {
  if (Array.isArray(result)) return result.map(shown);
  if (result === undefined) return result;
  const { columns, columnTypes, rows, rowsAffected } = result;
  return { columns, columnTypes, rows: rows.map((row) => Array.from(row)), rowsAffected };
}

async function outcomesOf(client) {
  const outcomes = [];
  for (const call of CALLS)
    outcomes.push(
      await call(client).then(shown, ({ code, extendedCode }) => (hasPages && extendedCode) || code),
    );
  return outcomes;
}

const intMode = "bigint";
const expected = await outcomesOf(createClient({ url: "file:local.db", intMode }));
assert.deepEqual(await outcomesOf(clientOf(databases[1], { intMode })), expected);

await clientOf(databases[0]).migrate(["child", "late", "parent"].map((table) => `DROP TABLE ${table}`));
const authToken = "a".repeat(16);
const { url } = await databases[2].listen({ address: "127.0.0.1:7011", authToken });
assert.deepEqual(await outcomesOf(createClient({ url, authToken, intMode })), expected);
await assert.rejects(createClient({ url }).execute("SELECT 1"), { code: "UNAUTHORIZED" });
await closeAll();
