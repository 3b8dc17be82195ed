// What SQLite alone would do, and what must not stop a replica. `npm run sim -- sqlite` generates many more cases.
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import * as fc from "fast-check";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { SINCE } from "../../base/protocol-versions.js";
import { testCluster } from "../../testing/index.js";
import {
  type AnySql,
  anySql,
  column,
  driver,
  execute,
  ORDERS,
  opened,
  plainDatabase,
} from "../machines-for-tests.js";
import type { SqlDatabase } from "./sql-database.js";
import { type SqliteMachineOptions, sqliteMachine } from "./sqlite-machine.js";

const META = Uint8Array.of(7);
const selected = (machine: AnySql, sql: string) => column(machine.query({ all: sql }));

/** Runs `use` as a command. */
function inCommand(
  use: (db: SqlDatabase) => unknown,
  more: Partial<Omit<SqliteMachineOptions<never, never>, "grows">> = {},
) {
  const options = { driver, migrations: [ORDERS], ...more, commands: { use }, queries: { use } };
  return execute(sqliteMachine(options), "use");
}

describe("a migration that rebuilds a table", () => {
  const FIRST = `CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1), (2);
    CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE); INSERT INTO posts VALUES (1), (2)`;
  const rebuild = (kept = "") => `CREATE TABLE next (id INTEGER PRIMARY KEY, name NOT NULL DEFAULT '');
    INSERT INTO next (id) SELECT id FROM users ${kept}; DROP TABLE users; ALTER TABLE next RENAME TO users`;
  const authors = (machine: AnySql) => selected(machine, "SELECT * FROM posts");
  const raise = (machine: AnySql) => machine.apply(machine.decode(machine.control!.raise(2)), 2);

  /** The second program on the committed data of the first. */
  async function upgraded(
    second: string,
    protocolVersion: number = SINCE.plainSqlite,
    folder = scratchFolder(),
  ) {
    const first = await opened(anySql([FIRST]), folder);
    first.durable.useProtocol!(protocolVersion);
    first.apply(first.decode(first.control!.first!.command()), 1);
    await first.durable.commit(1, META);
    await first.durable.close();
    return opened(anySql([FIRST, second]), folder);
  }

  test("keeps the rows that refer to it, and their keys work afterwards", async () => {
    const machine = await upgraded(rebuild());
    raise(machine);
    assert.deepEqual(authors(machine), [1, 2]);
    execute(machine, { exec: "DELETE FROM users WHERE id = 1" });
    assert.deepEqual(authors(machine), [2]);
    await machine.durable.close();
  });

  test("is refused if a row loses its parent", async () => {
    const machine = await upgraded(rebuild("WHERE id <> 3"));
    execute(machine, { exec: "INSERT INTO users VALUES (3); INSERT INTO posts VALUES (3)" });
    assert.throws(() => raise(machine), /a row of posts has no parent in users/);
    assert.throws(() => execute(machine, { exec: "INSERT INTO posts VALUES (4)" }), /FOREIGN KEY/);
    assert.deepEqual(authors(machine), [1, 2, 3]);
    await machine.durable.close();
  });

  test("a program that has relied on an action beside a DROP TABLE still starts", () => {
    const machine = anySql([FIRST, "CREATE TABLE t (a); DELETE FROM users WHERE id = 1; DROP TABLE t"]);
    assert.deepEqual(authors(machine), [2]);
  });

  test("is undone with the commands before it if the replica ends before the next commit", async () => {
    for (const commits of [false, true]) {
      const folder = scratchFolder();
      const killed = scratchFolder();
      const machine = await upgraded(rebuild(), SINCE.plainSqlite, folder);
      execute(machine, { exec: "INSERT INTO posts VALUES (2)" });
      raise(machine);
      if (commits) await machine.durable.commit(2, META);
      cpSync(folder, killed, { recursive: true });
      await machine.durable.close();
      for (const each of [folder, killed]) {
        const again = await opened(anySql([FIRST, rebuild()]), each);
        const state = [again.durable.held().slot, again.control!.inForce(), authors(again)];
        assert.deepEqual(state, commits ? [2, 2, [1, 2, 2]] : [1, 1, [1, 2]]);
        await again.durable.close();
        assert.equal(readdirSync(join(each, "sqlite")).length, 1);
      }
    }
  });
});

test("a new cluster starts with a table that joins two others", async () => {
  const schema = `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE teams (id INTEGER PRIMARY KEY);
    CREATE TABLE seats (user REFERENCES users ON DELETE CASCADE, team REFERENCES teams ON DELETE CASCADE)`;
  const world = await testCluster({ machine: () => anySql([`\ufeff${schema}`]) });
  assert.equal(await world.replica(1).commands.attempt("INSERT INTO users DEFAULT VALUES"), "done");
  await world.close();
});

test("a deferred key is checked when its command ends", async () => {
  const machine = await opened(
    anySql(["CREATE TABLE t (id INTEGER PRIMARY KEY, other REFERENCES t DEFERRABLE INITIALLY DEFERRED)"]),
  );
  execute(machine, { exec: "INSERT INTO t VALUES (1, 2); INSERT INTO t VALUES (2, 1)" });
  for (const sql of ["INSERT INTO t VALUES (3, 4)", "DELETE FROM t WHERE id = 1"])
    assert.throws(() => execute(machine, { attempt: sql }), /FOREIGN KEY constraint failed/);
  await machine.durable.commit(1, META);
  assert.deepEqual(selected(machine, "SELECT id FROM t"), [1, 2]);
  await machine.durable.close();
});

test("a table without ids left refuses a command, and keeps the commands before it", async () => {
  const machine = await opened(anySql(["CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE)"]));
  execute(machine, { exec: `INSERT OR IGNORE INTO t VALUES (1, 'a'), (${2n ** 63n - 1n}, 'a')` });
  assert.throws(() => execute(machine, { exec: "INSERT INTO t (a) VALUES ('b')" }), { message: /is full/ });
  await machine.durable.commit(1, META);
  assert.deepEqual(selected(machine, "SELECT a FROM t"), ["a"]);
  await machine.durable.close();
});

test("a statement that changes more than the cache holds writes no file", async () => {
  const folder = scratchFolder();
  const machine = await opened(anySql(), folder);
  const sizes = () =>
    readdirSync(join(folder, "sqlite")).map((name) => statSync(join(folder, "sqlite", name)).size);
  const before = sizes();
  execute(machine, { exec: "INSERT INTO orders (item) VALUES (zeroblob(40000000))" });
  assert.deepEqual([sizes(), selected(machine, "SELECT * FROM pragma_temp_store")], [before, [2]]);
  await machine.durable.close();
});

test("a query cannot write through a function", () => {
  const machine = anySql([ORDERS]);
  for (const sql of ["SELECT * FROM pragma_optimize(0x10002)", `SELECT * FROM main."Pragma_Optimize"`])
    assert.throws(() => machine.query({ all: sql }), /run ANALYZE in a migration/);
  assert.throws(() => machine.query({ all: "SELECT optimize(words) FROM words" }), /a query cannot write/);
});

test("an async callback does not end the process", async () => {
  const insert = (db: SqlDatabase, item: string | null) =>
    db.prepare("INSERT INTO orders (item) VALUES (?)").run(item);
  let warning = once(process, "warning");
  assert.throws(
    () => inCommand((db) => ["tea", null].map(async (item) => insert(db, item)).length),
    /an async callback has failed: .* remove async/,
  );
  assert.match((await warning)[0].message, /NOT NULL constraint failed/);
  warning = once(process, "warning");
  inCommand((db) => void Promise.all(["tea"].map(async (item) => insert(db, await item))));
  assert.match((await warning)[0].message, /only while a command or query runs/);
  await new Promise(setImmediate);
  warning = once(process, "warning");
  inCommand((db) => void ["tea"].map(async (item) => insert(db, await item)));
  assert.match((await warning)[0].message, /only while a command or query runs/);
  warning = once(process, "warning");
  inCommand(
    (db) => void [["tea"]].map(async (items) => (await items).map(async (item) => insert(db, await item))),
  );
  assert.match((await warning)[0].message, /only while a command or query runs/);
  inCommand((db) => void (async () => insert(db, null))().catch(() => "handled"));
  assert.throws(() => inCommand((db) => db.transaction(async () => {})), /must be synchronous/);
});

test("values, parameters and rows", () => {
  const row = (sql: string, ...values: (Uint8Array | number)[]) =>
    inCommand((db) => db.prepare(sql, { arrays: true }).get(...values));
  assert.deepEqual(row("SELECT typeof(?)", new TextEncoder().encode("")), ["blob"]);
  assert.deepEqual(row("SELECT ?2 a, ?1 a, ? a, ?2 a", 1, 2, 3), [2, 1, 3, 2]);
  assert.equal(row("DELETE FROM orders"), undefined);
  assert.throws(() => row("SELECT 9007199254740993"), /too large/);
});

test("the program's functions can be used, also in an index", () => {
  const functions = { twice: (n: number) => 2 * n, wrong: () => new Date(0) as never };
  const migrations = ["CREATE TABLE t (n); CREATE INDEX i ON t (twice(n)); INSERT INTO t VALUES (4)"];
  const get = (sql: string) => inCommand((db) => db.prepare(sql).get(), { functions, migrations });
  assert.deepEqual(get("SELECT n FROM t WHERE twice(n) = 8"), { n: 4 });
  assert.throws(() => get("SELECT wrong()"), /the result of wrong is an instance of Date/);
  assert.throws(() => inCommand(() => {}, { extensions: ["./missing"] }), /check the option extensions/);
});

test("times that are computed without SQLite are what it would give", async () => {
  const alone = plainDatabase();
  const machine = anySql();
  const two = (max: number) => fc.nat(max).map((n) => String(n).padStart(2, "0"));
  const text = fc
    .tuple(
      fc.integer({ min: 990, max: 3010 }),
      two(13),
      two(32),
      fc.constantFrom(" ", "T"),
      two(24),
      two(60),
      two(60),
    )
    .chain(([y, m, d, between, ...time]) =>
      fc
        .constantFrom(
          ...["", ".999", ".9999", ".001Z", "+02:00"].map((end) => between + time.join(":") + end),
          "",
        )
        .map((rest) => `'${y}-${m}-${d}${rest}'`),
    );
  const seconds = fc.bigInt(-10n, 11_000_000_000n).map((n) => `${n}, 'unixepoch'`);
  const call = fc.constantFrom(
    "date(",
    "time(",
    "datetime(",
    "unixepoch(",
    "strftime('%Y/%m/%d %H.%M.%S %F %T', ",
  );
  await fc.assert(
    fc.property(call, fc.oneof(text, text, seconds), (start, time) => {
      const sql = `SELECT quote(${start}${time}))`;
      assert.deepEqual(selected(machine, sql), column(alone.prepare(sql).all()));
    }),
    { numRuns: 3000, seed: Number(process.env.SEED ?? 1) },
  );
});

test("what better-sqlite3 takes and gives, once no member can run 0.4.0", () => {
  const large = 1234567890123456789n;
  const uses = {
    rowid: (db: SqlDatabase) =>
      db.prepare("REPLACE INTO orders (id, item) VALUES (?, '')", { bigints: true }).run(large)
        .lastInsertRowid,
    array: (db: SqlDatabase) => db.prepare("SELECT ? + ? AS sum").get([1, 2]),
    more: (db: SqlDatabase) =>
      db.prepare("SELECT :a + @b AS sum").get({ a: 1, b: 2, unused: new Date() as never }),
    bytes: (db: SqlDatabase) => Buffer.isBuffer(db.prepare("SELECT x'01' AS b", { buffers: true }).get()!.b),
  };
  const machine = sqliteMachine({ driver, migrations: [ORDERS], commands: uses, queries: {} });
  assert.equal(execute(machine, "rowid"), large);
  assert.deepEqual(execute(machine, "array"), { sum: 3 });
  assert.deepEqual(execute(machine, "more"), { sum: 3 });
  assert.equal(execute(machine, "bytes"), true);
  machine.durable.useProtocol!(SINCE.plainSqlite);
  assert.equal(execute(machine, "rowid"), Number(large));
  for (const name of ["array", "more"] as const) assert.throws(() => execute(machine, name), TypeError);
  assert.equal(execute(machine, "bytes"), machine.engine.includes("better-sqlite3"));
});
