// What commands and queries can do with the database, and what they cannot.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { openFilesIn } from "../../../test/support/open-files.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { machineContract } from "../../library/machine/contract.js";
import {
  type AnySql,
  anySql,
  column,
  driver,
  execute,
  NOW,
  ORDERS,
  opened,
  plainDatabase,
} from "../machines-for-tests.js";
import type { SqlDatabase } from "./sql-database.js";
import { sqliteMachine } from "./sqlite-machine.js";

const items = (machine: AnySql) => column(machine.query({ all: "SELECT item FROM orders" }));

describe("the contract of state machines", () => {
  const folders = new Map<object, string>();
  const make = async (folder = scratchFolder()) => {
    const machine = await opened(anySql(), folder);
    folders.set(machine, folder);
    return machine;
  };
  const commands = Array.from({ length: 6 }, (_, i) => [
    { order: `item ${i}` },
    { run: "UPDATE orders SET item = item || hex(randomblob(2)) || datetime('now') WHERE id % 2" },
    { exec: "DELETE FROM orders; INSERT INTO orders (item) VALUES (NULL)" },
  ]).flat();
  for (const { name, run } of machineContract) {
    test(name, () =>
      run({
        make,
        reopen: (machine) => machine.durable!.close().then(() => make(folders.get(machine))),
        commands,
        describe: async (machine) => JSON.stringify(await machine.query({ all: "SELECT * FROM orders" })),
      }),
    );
  }
});

test("a command that throws leaves no trace, and one that catches an error goes on", () => {
  const machine = anySql();
  assert.equal(execute(machine, { order: "tea" }), 1);
  const digest = machine.digest!();
  const failing = "INSERT INTO orders (item) VALUES ('jam'); INSERT INTO orders (item) VALUES (NULL)";
  assert.throws(() => execute(machine, { exec: failing }), /NOT NULL constraint failed/);
  assert.deepEqual([items(machine), machine.digest!()], [["tea"], digest]);
  assert.equal(execute(machine, { attempt: failing }), "failed");
  assert.deepEqual(items(machine), ["tea", "jam"]);
});

test("a query cannot write, however it is written", () => {
  const machine = anySql();
  for (const sql of [
    "insert into orders (item) values ('a') returning id",
    "/* SELECT */ REPLACE INTO orders (item) VALUES ('a')",
    "WITH t AS (SELECT 1) UPDATE orders SET at = 1",
    "WITH t AS (SELECT ';') -- '\n DELETE FROM orders",
  ])
    assert.throws(() => machine.query({ all: sql }), /a query cannot write/, sql);
  const harmless = `SELECT replace('delete; update', 'e', '') AS "into" -- insert into`;
  assert.deepEqual(machine.query({ all: harmless }), [{ into: "dlt; updat" }]);
  assert.match(JSON.stringify(machine.query({ all: "EXPLAIN QUERY PLAN SELECT * FROM orders" })), /SCAN/);
});

test("nothing ends the transaction of other commands, or changes the connection", () => {
  const machine = anySql();
  execute(machine, { order: "tea" });
  for (const [sql, message] of [
    ["SELECT 1; commit", /COMMIT cannot be used/],
    ["ROLLBACK", /ROLLBACK cannot be used/],
    ["RELEASE command", /RELEASE cannot be used/],
    ["INSERT OR ROLLBACK INTO orders (item) VALUES (NULL)", /use ABORT/],
    ["EXPLAIN PRAGMA foreign_keys = OFF", /PRAGMA cannot be used/],
    ["ATTACH ':memory:' AS other", /ATTACH cannot be used/],
    ["DROP TABLE orders", /only a migration/],
    ['DELETE FROM "_synod"', /belong to the replica/],
    ["SELECT total_changes()", /differs between replicas/],
    ["INSERT INTO orders (id, item) VALUES (9223372036854775807, 'a')", /rowid .* cannot be used/],
    ["SELEC 1", /no statement begins with SELEC/],
  ] as const)
    assert.throws(() => execute(machine, { exec: sql }), message, sql);
  assert.throws(() => execute(machine, { run: "SELECT 1; SELECT 2" }), /prepare takes one statement, not 2/);
  assert.deepEqual(items(machine), ["tea"]);
});

test("a command learns nothing of the commands before it from the connection", () => {
  const one = anySql();
  const other = anySql();
  execute(one, { run: "INSERT INTO orders (item) VALUES ('a'), ('b'), ('c')" });
  const told = { all: "SELECT last_insert_rowid(), changes()" };
  assert.deepEqual(execute(one, told), execute(other, told));
  execute(one, { order: "d" });
  assert.deepEqual(
    { ...(execute(one, { run: "UPDATE orders SET at = 1" }) as object) },
    {
      changes: 4,
      lastInsertRowid: 0,
    },
  );
});

test("parameters and rows are the same with every driver", () => {
  const machine = sqliteMachine({
    driver,
    migrations: [ORDERS],
    commands: {},
    queries: { use: (db, use: (db: SqlDatabase) => unknown) => use(db) },
  });
  const use = (run: (db: SqlDatabase) => unknown) => machine.query({ use: run });
  const large = 2n ** 62n + 1n;
  assert.deepEqual(
    use((db) => db.prepare("SELECT ? a, ? b, hex(?) c").get(true, null, Uint8Array.of(1))),
    {
      a: 1,
      b: null,
      c: "01",
    },
  );
  assert.deepEqual(
    use((db) => db.prepare("SELECT :update a", { bigints: true }).all({ update: large })),
    [{ a: large }],
  );
  assert.equal(
    use((db) => db.prepare("SELECT * FROM orders").get()),
    undefined,
  );
  for (const [value, message] of [
    [new Date(0), /parameter 1 is an instance of Date/],
    [undefined, /parameter 1 is undefined/],
    [{ a: [] }, /parameter a is an instance of Array/],
  ] as const)
    assert.throws(() => use((db) => db.prepare("SELECT ?").get(value as never)), message);
  assert.throws(
    () => (use((db) => db) as SqlDatabase).exec("SELECT 1"),
    /only while a command or query runs/,
  );
});

describe("time and chance", () => {
  const selected = (expression: string, machine = anySql(), seed = 1) =>
    column(execute(machine, { all: `SELECT ${expression}` }, seed))[0];

  test("every way to ask for the present gives the command's time", () => {
    for (const [expression, expected] of Object.entries({
      CURRENT_TIMESTAMP: "2030-01-02 03:04:05",
      "CURRENT_DATE || CURRENT_TIME": "2030-01-0203:04:05",
      "date() || time('NOW')": "2030-01-0203:04:05",
      "datetime('n' || 'ow', '+1 day')": "2030-01-03 03:04:05",
      "date(CAST('now' AS BLOB))": "2030-01-02",
      "strftime('%Y %f')": "2030 05.678",
      "unixepoch()": Math.floor(NOW / 1000),
      "unixepoch('subsec')": NOW / 1000,
      "floor(julianday('now'))": 2462503,
      "timediff('now', '2030-01-01')": "+0000-00-01 03:04:05.678",
    }))
      assert.equal(selected(expression), expected, expression);
  });

  test("other times give what SQLite alone gives", () => {
    const alone = plainDatabase();
    const machine = anySql();
    const values = ["'2024-02-29 12:00'", "1700000000", "2460000.5", "NULL", "'nonsense'", "' now'", "x''"];
    for (const name of ["date(", "time(", "datetime(", "julianday(", "unixepoch(", "strftime('%s %j', "]) {
      for (const value of values) {
        for (const rest of ["", ", 'unixepoch'", ", 'auto', 'subsec'", ", '+1 year', 'start of month'"]) {
          const expression = `quote(${name}${value}${rest}))`;
          assert.equal(
            selected(expression, machine),
            column(alone.prepare(`SELECT ${expression}`).all())[0],
            expression,
          );
        }
      }
    }
  });

  test("defaults, triggers and views get them too", () => {
    const schema = `CREATE TABLE t (a DEFAULT CURRENT_TIMESTAMP, b DEFAULT (hex(randomblob(8))), c);
      CREATE VIEW v AS SELECT unixepoch() || ' ' || random() AS c;
      CREATE TRIGGER fill AFTER INSERT ON t BEGIN UPDATE t SET c = CASE WHEN 1 THEN (SELECT c FROM v) END; END;`;
    const rowOf = (seed: number) => {
      const machine = anySql([schema]);
      execute(machine, { exec: "INSERT INTO t DEFAULT VALUES" }, seed);
      return column(machine.query({ all: "SELECT a || ' ' || b || ' ' || c FROM t" }))[0] as string;
    };
    assert.match(rowOf(1), /^2030-01-02 03:04:05 [0-9A-F]{16} 1893553445 -?\d{10,19}$/);
    assert.equal(rowOf(1), rowOf(1));
    assert.notEqual(rowOf(1), rowOf(2));
  });

  test("random keys do not repeat when the seeds of two commands do", () => {
    const machine = anySql();
    assert.notEqual(selected("hex(randomblob(16))", machine), selected("hex(randomblob(16))", machine));
    assert.equal(selected("length(randomblob(0)) || length(randomblob(7))"), "17");
  });

  test("only queries may use the time zone", () => {
    assert.throws(() => selected("datetime('now', 'localtime')"), /time zone of each replica/);
    assert.equal(column(anySql().query({ all: "SELECT length(date(0, 'unixepoch', 'localtime'))" }))[0], 10);
  });

  test("the present never gets into an index, which SQLite would find damaged later", () => {
    for (const schema of [
      "CREATE TABLE t (a); CREATE INDEX by_day ON t (date(a))",
      "CREATE TABLE t (a); CREATE INDEX late ON t (a) WHERE date(a) > '2000'",
      "CREATE TABLE t (a, b AS (lower(date(a))) UNIQUE, c DEFAULT (time('now')))",
    ]) {
      const machine = anySql([schema]);
      const insert = (value: string) => execute(machine, { exec: `INSERT INTO t (a) VALUES (${value})` });
      assert.throws(() => insert("'now'"), /date\(\) cannot be given 'now'/, schema);
      insert("date(CURRENT_TIMESTAMP)");
      assert.deepEqual(column(machine.query({ all: "SELECT a FROM t WHERE a = date('now')" })), [
        "2030-01-02",
      ]);
    }
    const late = "CREATE TABLE t (a); INSERT INTO t VALUES ('now'); CREATE INDEX by_day ON t (date(a))";
    assert.throws(() => anySql([late]), /cannot be given 'now'/);
  });
});

describe("the digest", () => {
  const wide = Array.from({ length: 250 }, (_, i) => `c${i}`).join();
  const schema = `CREATE TABLE a (x, "y z"); CREATE TABLE b (k TEXT, n REAL, v, PRIMARY KEY (k, n)) WITHOUT ROWID;
    CREATE TABLE wide (${wide}); CREATE VIRTUAL TABLE words USING fts5(text)`;
  const after = (sql: string) => {
    const machine = anySql([schema]);
    execute(machine, { exec: sql });
    return machine.digest!();
  };

  test("tells all rows apart", () => {
    const values = [
      "NULL",
      "0",
      "1",
      "1.5",
      "''",
      "'1'",
      "x''",
      "x'31'",
      "9007199254740993",
      "9007199254740992",
    ];
    const digests = [
      ...values.map((value) => after(`INSERT INTO a (x) VALUES (${value})`)),
      after(`INSERT INTO a ("y z") VALUES (1)`),
      after("INSERT INTO a (rowid, x) VALUES (2, 1)"),
      ...[1, 2].map((n) => after(`INSERT INTO b VALUES ('k', 1, ${n})`)),
      ...["tea", "jam"].map((word) => after(`INSERT INTO words VALUES ('${word}')`)),
      ...[1, 2].map((n) => after(`INSERT INTO wide (c249) VALUES (${n})`)),
    ];
    assert.equal(new Set(digests).size, digests.length);
  });

  test("depends on the rows, not on the statements that made them", () => {
    assert.equal(
      after("INSERT INTO a (x) VALUES (1), (5); UPDATE a SET x = 2; DELETE FROM a WHERE rowid = 2"),
      after("insert into a (x) values (2)"),
    );
  });

  test("finds any row that was changed behind the replica's back, a few rows at a time", async () => {
    const fill = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)
      INSERT INTO a (x) SELECT i FROM n; INSERT INTO b SELECT 'it''s ' || (x % 3), x / 7.0, x FROM a`;
    const digestsAfter = async (change: string) => {
      const folder = scratchFolder();
      const before = await opened(anySql([schema, fill]), folder);
      await before.durable.commit(1, Uint8Array.of(1));
      await before.durable.close();
      const file = plainDatabase(`${folder}/sqlite/state-1.db`);
      file.exec(change);
      file.close();
      const machine = await opened(anySql([schema, fill]), folder);
      const digests = Array.from({ length: 4 }, () => {
        for (let i = 0; i < 1024; i += 1) execute(machine, { run: "SELECT 1" });
        return machine.digest!();
      });
      await machine.durable.close();
      return digests;
    };
    const intact = await digestsAfter("SELECT 1");
    const foundAt = async (change: string) =>
      (await digestsAfter(change)).findIndex((d, i) => d !== intact[i]);
    assert.equal(await foundAt("UPDATE a SET x = 0 WHERE x = 64"), 0);
    assert.equal(await foundAt("UPDATE a SET x = 0 WHERE x = 65"), 1);
    assert.equal(await foundAt("UPDATE b SET v = 0 WHERE v = 98"), 3);
    assert.equal(await foundAt("CREATE INDEX mine ON a (x)"), 0);
  });
});

test("bad options and migrations are refused at once, with the way out", (t) => {
  const good = { driver, migrations: [ORDERS], commands: {}, queries: {} };
  for (const [options, message] of [
    [{ migrations: [] }, /at least one entry/],
    [{ migrations: { 2: ORDERS } }, /must be a list of SQL texts/],
    [{ queries: undefined }, /queries must be an object/],
    [{ initial: {} }, /has no option "initial"/],
    [{ driver: {} }, /driver must be a class/],
    [{ migrations: [ORDERS, "ALTER TABLE order ADD x"] }, /migration 2 has failed .*syntax error/],
    [{ migrations: ["CREATE TEMP TABLE t (a)"] }, /t is temporary/],
    [{ migrations: ["CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK)"] }, /use ABORT/],
    [
      { migrations: [`${ORDERS}; CREATE TRIGGER t AFTER INSERT ON orders BEGIN SELECT 1; END; END`] },
      /END cannot/,
    ],
  ] as const)
    assert.throws(() => sqliteMachine({ ...good, ...options } as never), { name: "TypeError", message });
  t.mock.method(process, "getBuiltinModule", () => undefined);
  assert.throws(
    () => sqliteMachine({ ...good, driver: undefined }),
    /upgrade Node.js, or install better-sqlite3/,
  );
});

test("a test of the contract that fails closes its machines", async () => {
  const folder = scratchFolder();
  const make = () => opened(anySql(), folder);
  const commands = [{ unknown: 1 } as never];
  await assert.rejects(machineContract[0]!.run({ make, commands, describe: async () => "" }));
  assert.deepEqual(openFilesIn(folder), []);
});
