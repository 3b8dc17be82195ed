// What SQLite calls a malformed database, although the disk has done nothing wrong.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import {
  type AnySql,
  anySql,
  column,
  driver,
  execute,
  opened,
  plainDatabase,
} from "../../machines-for-tests.js";
import type { SqlValue } from "../../named-commands/sql-database.js";
import { damageIn } from "./integrity.js";

const META = Uint8Array.of(7);
const POSTS = `CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT, short AS (slug(title)));
  CREATE INDEX slugs ON posts (slug(title)); CREATE UNIQUE INDEX shorts ON posts (short);
  CREATE INDEX long ON posts (id) WHERE length(slug(title)) > 4; CREATE INDEX titles ON posts (title)`;

const lower = (title: string) => title.toLowerCase();
const blog = (slug: (title: string) => SqlValue) => anySql([POSTS], driver, { slug });
const filesIn = (folder: string) => readdirSync(join(folder, "sqlite"));

async function written(machine: AnySql): Promise<string> {
  const folder = scratchFolder();
  await opened(machine, folder);
  execute(machine, { exec: "INSERT INTO posts (title) VALUES ('Hello you'), ('Hello all')" });
  await machine.durable.commit(1, META);
  await machine.durable.close();
  return folder;
}

async function stop(machine: AnySql): Promise<void> {
  await machine.durable.condemn!("");
  await machine.durable.close();
}

test("indexes follow a changed function, at a start and in a snapshot", async () => {
  const folder = await written(blog(lower));
  const faults: string[] = [];
  const old = await opened(blog(lower), folder, faults);
  assert.deepEqual(faults, []);
  const lastWord = (title: string) => title.slice(-3);
  const copy = await opened(blog(lastWord), scratchFolder(), faults);
  await copy.restore(old.snapshot());
  await old.durable.close();
  for (const machine of [copy, await opened(blog(lastWord), folder, faults)]) {
    assert.match(faults.pop()!, /these indexes were rebuilt: slugs, shorts, long/);
    assert.deepEqual(column(machine.query({ all: "SELECT id FROM posts WHERE slug(title) = 'all'" })), [2]);
    execute(machine, { exec: "DELETE FROM posts WHERE id = 2" });
    assert.deepEqual(column(machine.query({ all: "SELECT * FROM pragma_integrity_check" })), ["ok"]);
    await machine.durable.close();
  }
});

test("a changed function that the rows do not allow is refused at the start, and the old one still works", async () => {
  const folder = await written(blog(lower));
  const firstWord = (title: string) => title.slice(0, 5);
  await assert.rejects(opened(blog(firstWord), folder), {
    code: "MACHINE_MISMATCH",
    message: /UNIQUE constraint failed.*put the function back/,
  });
  const machine = await opened(blog(lower), folder);
  execute(machine, { exec: "DELETE FROM posts WHERE short = 'hello all'" });
  assert.deepEqual(column(machine.query({ all: "SELECT id FROM posts" })), [1]);
  await machine.durable.close();
});

test("a function that changes while the replica runs, or reports damage of its own, costs no data", async () => {
  const failures: [() => string, RegExp][] = [
    [() => "other", /has been kept, because the index \w+ holds other results/],
    [
      () => {
        throw Object.assign(new Error("another file is malformed"), { code: "SQLITE_CORRUPT" });
      },
      /has been kept, because no damage was found/,
    ],
  ];
  for (const [changed, message] of failures) {
    const folder = await written(blog(lower));
    let slug = lower;
    const machine = await opened(
      blog((title) => slug(title)),
      folder,
    );
    execute(machine, { exec: "INSERT INTO posts VALUES (3, 'Hi')" });
    slug = changed;
    assert.throws(() => execute(machine, { attempt: "DELETE FROM posts WHERE id = 3" }), { message });
    await stop(machine);
    assert.deepEqual(filesIn(folder), ["state-1.db"]);
  }
});

test("a row that no longer matches an ordinary index is damage", async () => {
  const program = () => anySql(["CREATE TABLE posts (title TEXT UNIQUE)"]);
  const folder = await written(program());
  const path = join(folder, "sqlite/state-1.db");
  writeFileSync(path, readFileSync(path, "latin1").replace("Hello all", "Hello alm"), "latin1");
  const machine = await opened(program(), folder);
  assert.throws(() => execute(machine, { exec: "DELETE FROM posts WHERE rowid = 2" }), /which rebuilds it/);
  await stop(machine);
  assert.ok(filesIn(folder).includes("state-2.db"));
});

test("a schema that this SQLite cannot parse is kept for one that can", async () => {
  const folder = await written(blog(lower));
  const path = join(folder, "sqlite/state-1.db");
  const newer = readFileSync(path, "latin1").replaceAll("CREATE INDEX titles", "CREATE NOVEL titles");
  writeFileSync(path, newer, "latin1");
  await assert.rejects(
    opened(blog(lower), folder),
    /cannot read the schema .* use the Node.js or the driver/,
  );
  assert.equal(readFileSync(path, "latin1"), newer);
});

test("the check of a backup compares a plain index beside a computed one, which may be stale", async () => {
  const path = join(scratchFolder(), "backup.db");
  const db = plainDatabase(path);
  db.exec(`CREATE TABLE users (name, email); CREATE INDEX names ON users (name);
    CREATE INDEX emails ON users (lower(email)); INSERT INTO users VALUES ('grace', 'HOPPER')`);
  db.close();
  const findingAfter = (from: string, to: string) => {
    writeFileSync(path, readFileSync(path, "latin1").replace(from, to), "latin1");
    return damageIn(driver, path, new AbortController().signal);
  };
  assert.equal(await findingAfter("hopper", "hoppes"), null);
  assert.match(String(await findingAfter("grace", "gracd")), /index names/);
});

const TREE = `CREATE TABLE tree (id INTEGER PRIMARY KEY, parent REFERENCES tree ON DELETE SET NULL, name UNIQUE);
  CREATE INDEX children ON tree (parent); INSERT INTO tree VALUES (1, NULL, 'a'), (2, 1, 'b'), (3, NULL, 'c')`;
const REPLACE_PARENT = "UPDATE OR REPLACE tree SET name = 'a' WHERE id = 2";

for (const [way, schema, sql] of [
  ["the statement", TREE, REPLACE_PARENT],
  ["a script that fails later", TREE, `${REPLACE_PARENT}; INSERT INTO tree (id) VALUES (3)`],
  [
    "a constraint",
    TREE.replace("UNIQUE", "UNIQUE ON CONFLICT REPLACE"),
    REPLACE_PARENT.replace("OR REPLACE", ""),
  ],
  [
    "a trigger",
    `${TREE}; CREATE TABLE moves (n); CREATE TRIGGER move AFTER INSERT ON moves BEGIN ${REPLACE_PARENT}; END`,
    "INSERT INTO moves VALUES (1)",
  ],
  [
    "a cascade through another table",
    `CREATE TABLE links (id INTEGER PRIMARY KEY, owner REFERENCES tree ON DELETE CASCADE);
    ${TREE.replace("REFERENCES tree", "REFERENCES links").replace("INSERT", "INSERT INTO links (id) VALUES (1); INSERT")};
    UPDATE links SET owner = 1`,
    REPLACE_PARENT,
  ],
] as const) {
  test(`a row that replaces its own parent corrupts no index: ${way}`, async () => {
    const machine = await opened(anySql([schema]), scratchFolder());
    assert.throws(() => execute(machine, { exec: sql }), /a row of tree replace its own parent/);
    execute(machine, { exec: "UPDATE OR REPLACE tree SET name = 'c' WHERE id = 2" });
    assert.deepEqual(column(machine.query({ all: "SELECT name FROM tree ORDER BY id" })), ["a", "c"]);
    assert.deepEqual(column(machine.query({ all: "SELECT * FROM pragma_integrity_check" })), ["ok"]);
    await machine.durable.close();
  });
}

test("a migration that would corrupt an index fails", () => {
  assert.throws(() => anySql([`${TREE}; ${REPLACE_PARENT}`]), /replace its own parent/);
});

test("a harmless update that may replace works beside a failing column, and beside earlier damage", async () => {
  const harmless = { exec: "UPDATE OR REPLACE tree SET name = '1' WHERE id = 4" };
  const schema = `${TREE}; INSERT INTO tree VALUES (4, NULL, '0')`;
  const failing = await opened(
    anySql([`${schema}; ALTER TABLE tree ADD x TEXT AS (json(name))`]),
    scratchFolder(),
  );
  let suffix = "";
  const slug = (name: string) => (name === "a" ? name + suffix : name);
  const stale = await opened(
    anySql([`${schema}; CREATE INDEX slugs ON tree (slug(name))`], driver, { slug }),
    scratchFolder(),
  );
  suffix = "!";
  for (const machine of [failing, stale]) {
    execute(machine, harmless);
    assert.deepEqual(column(machine.query({ all: "SELECT name FROM tree WHERE id = 4" })), ["1"]);
    await machine.durable.close();
  }
});
