// Sessions on a simulated cluster: what the search `sqlite` does not draw, and what each limit and refusal says.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DatabaseCluster,
  MOST_ANSWER_BYTES,
  olderDriver,
  TIMEOUTS,
} from "../../../test/support/logged-sql-cluster.js";
import type { TestClient } from "../../sql/hrana/client-for-tests.js";
import { Answer, encodeLockRequest, Wish } from "../../sql/writers/lock-keeper.js";
import { SqlTopic } from "../../sql/writers/topics.js";
import type { DatabaseMachine } from "./machine/machine.js";

const SCHEMA = `
  CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
  CREATE TABLE posts (id INTEGER PRIMARY KEY, author REFERENCES users ON DELETE CASCADE);
  INSERT INTO users (name) VALUES ('ada');
  INSERT INTO posts (author) VALUES (last_insert_rowid())`;
const NAMES = "SELECT name FROM users ORDER BY id";
const adding = (name: string) => ({ sql: "INSERT INTO users (name) VALUES (?)", args: [name] });

function onCluster(
  name: string,
  work: (one: TestClient, two: TestClient, world: DatabaseCluster) => Promise<void>,
  world = () => new DatabaseCluster(),
): void {
  test(name, async () => {
    const made = world();
    await made.run(async () => {
      await made.client(1).script(SCHEMA);
      await work(made.client(1), made.client(2), made);
      await made.cluster.settle();
    });
  });
}

onCluster("no statement reaches a file, an extension, the connection or Synod's tables", async (one) => {
  const refusals = {
    "ATTACH 'other.db' AS other": /ATTACH cannot be used/,
    "VACUUM INTO 'copy.db'": /VACUUM cannot be used/,
    "SELECT load_extension('x')": /load_extension cannot be used/,
    'SELECT "LOAD_EXTENSION"(1)': /load_extension cannot be used/,
    "SELECT * FROM sqlite_synod": /belong to the replica/,
    "DELETE FROM main.'sqlite_synod'": /belong to the replica/,
    "DROP TABLE temp.[_synod_rowid]": /belong to the replica/,
    "ALTER TABLE users RENAME TO '_synod'": /belong to the replica/,
    "PRAGMA writable_schema = ON": /PRAGMA writable_schema cannot be used/,
    "PRAGMA main.case_sensitive_like(1)": /PRAGMA case_sensitive_like cannot be used/,
    "PRAGMA temp.user_version = 1": /PRAGMA user_version cannot be used/,
    "EXPLAIN PRAGMA recursive_triggers = ON": /PRAGMA cannot be used/,
    "UPDATE sqlite_schema SET sql = ''": /may not be modified/,
    "SELECT * FROM pragma_optimize": /pragma_optimize cannot be used/,
    "CREATE TEMP TABLE scratch (a)": /scratch cannot be temporary/,
    "CREATE TRIGGER temp.spy AFTER INSERT ON main.users BEGIN SELECT 1; END": /spy cannot be temporary/,
    "INSERT OR ROLLBACK INTO users VALUES (1, 'a')": /use ABORT/,
    "INSERT INTO users (name) SELECT sqlite_version()": /sqlite_version differs between replicas/,
    "CREATE VIEW size AS SELECT * FROM pragma_page_count": /pragma_page_count differs between replicas/,
    "INSERT INTO users (name) VALUES (datetime('now', 'localtime'))": /time zone of each replica/,
    "CREATE INDEX daily ON users (date('now'))": /cannot be given 'now'/,
    "INSERT INTO users VALUES (9223372036854775807, 'last')": /rowid 9223372036854775807 cannot be used/,
    "WITH x AS (SELECT #a(')) DELETE FROM users --'": /unrecognized token: #/,
    "WITH x AS (SELECT $a(')) DELETE FROM users --'": /has no argument/,
    "WITH x AS (SELECT @\ufeff(')) DELETE FROM users --'))": /unrecognized token: @/,
    "INSERT INTO users VALUES (9223372036854775807, 'delete from sqlite_stat1')": /cannot be used/,
    "ALTER TABLE users ALTER COLUMN name TO name TEXT NOT NULL": /only libSQL has ALTER COLUMN/,
    "DROP TABLE users\0 x": /unrecognized token: NUL/,
    "CREATE TABLE shadowing (_rowid_)": /no column can be called _rowid_/,
    "INSERT INTO sqlite_sequence (oid) VALUES (1)": /rowids of SQLite's own tables/,
    "CREATE VIEW tidy AS SELECT optimize(words) FROM words": /optimize\(\) cannot be a part/,
    "CREATE TABLE Pragma_Table_Info (a)": /would hide one of SQLite's functions/,
    "SELECT last_insert_rowid()": /no insert of an earlier call/,
    BEGIN: /cannot be left open after this request/,
    "CREATE TABLE visits (at DEFAULT (datetime('now', 'localtime')))": /table visits would make writes fail/,
    "CREATE TRIGGER counting AFTER INSERT ON users BEGIN SELECT total_changes(); END":
      /trigger counting would/,
    "SELECT changes()": /only in a transaction/,
    "PRAGMA legacy_alter_table = ON": /only in a transaction/,
    "PRAGMA foreign_keys = OFF": /would last only for this request/,
    "SELECT 1; DELETE FROM users": /several statements/,
    "-- nothing": /no statement/,
    "SELECT ?, :name": /parameter 1 has no argument/,
  };
  for (const [sql, message] of Object.entries(refusals)) await assert.rejects(one.execute(sql), message, sql);
  const hiding = "CREATE VIEW named AS SELECT 1 AS _rowid_; CREATE TABLE hiding AS SELECT * FROM named";
  await assert.rejects(one.script(hiding), /no column can be called _rowid_/);
  const stream = await one.begin();
  await assert.rejects(stream.execute("RELEASE _synod_trial"), /no such savepoint/);
  await stream.close();
  assert.deepEqual(await one.rows(NAMES), [["ada"]]);
});

onCluster("the pragmas that ORMs send on connecting are harmless", async (one, two) => {
  await one.script(
    "PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF; PRAGMA busy_timeout = 5000; PRAGMA optimize",
  );
  await one.script("PRAGMA foreign_keys = ON; PRAGMA user_version = 3");
  assert.deepEqual(await one.rows("PRAGMA journal_mode"), [["wal"]]);
  assert.deepEqual(await one.rows("PRAGMA busy_timeout"), [[0n]]);
  assert.deepEqual(await two.rows("PRAGMA user_version"), [[3n]]);
  await one.execute("PRAGMA user_version = 4");
  assert.deepEqual(await two.rows("PRAGMA user_version"), [[4n]]);
});

onCluster(
  "values keep their types on the way through the log, whatever their parameters look like",
  async (one, two) => {
    const values = [
      null,
      -(2n ** 63n),
      2n ** 53n,
      5n,
      5,
      -0,
      0.1,
      "",
      "ü😀\ufeff",
      new Uint8Array(0),
      Uint8Array.of(0, 255),
    ];
    await one.execute("CREATE TABLE any (v)");
    for (const v of values) await one.execute({ sql: "INSERT INTO any VALUES (:v)", args: { v } });
    assert.deepEqual((await two.rows("SELECT v FROM any")).flat(), values);
    assert.deepEqual(await two.rows("SELECT 1e999, -1e999"), [[Infinity, -Infinity]]);
    const mixed = { sql: "SELECT ?2, :a, ?, :a, '?', ?1 -- ?", args: ["one", "two", "three", "four"] };
    assert.deepEqual(await two.rows(mixed), [["two", "three", "four", "three", "?", "one"]]);
    await one.execute({ sql: "UPDATE users SET name = ?", args: ["half \ud83d"] });
    assert.deepEqual(await two.rows(NAMES), [["half \ufffd"]]);
  },
);

onCluster("dropping a table does not take the rows of another one along", async (one, two) => {
  const rebuild = [
    "CREATE TABLE next (id INTEGER PRIMARY KEY, name)",
    "INSERT INTO next SELECT * FROM users",
    'DROP TABLE main."Users"',
    "ALTER TABLE next RENAME TO users",
  ];
  const inVain = await one.batch(["PRAGMA foreign_keys = OFF", ...rebuild]);
  assert.match(String(inVain.at(-1)), /dropping Users would delete or change rows of posts/);
  await one.batch(rebuild, false);
  await one.script(`PRAGMA foreign_keys = OFF; ${rebuild.join(";")}`);
  assert.deepEqual(await two.rows("SELECT count(*) FROM posts"), [[1n]]);
  await assert.rejects(two.execute("INSERT INTO posts (author) VALUES (9)"), /FOREIGN KEY constraint failed/);
  await two.script("DELETE FROM posts; DROP TABLE users");
});

onCluster("after a deferred key has failed a commit, the transaction can mend it", async (one, two) => {
  const stream = await one.begin();
  await stream.execute("PRAGMA defer_foreign_keys = ON");
  await stream.execute("INSERT INTO posts (author) VALUES (2)");
  await assert.rejects(stream.execute("COMMIT"), { code: "SQLITE_CONSTRAINT" });
  await stream.execute(adding("bob"));
  await stream.execute("COMMIT");
  assert.deepEqual(await two.rows("SELECT count(*) FROM posts"), [[2n]]);
  for (const client of [one, two]) {
    const next = await client.begin();
    await assert.rejects(next.execute("INSERT INTO posts (author) VALUES (9)"), /FOREIGN KEY/);
    await next.close();
  }
});

onCluster("a pragma that takes effect before its syntax error does so on every replica", async (one, two) => {
  const stream = await one.begin();
  await assert.rejects(stream.execute("PRAGMA defer_foreign_keys = ON x"), /syntax error/);
  for (const query of ["INSERT INTO posts (author) VALUES (2)", adding("bob"), "COMMIT"])
    await stream.execute(query);
  assert.deepEqual(await two.rows("SELECT count(*) FROM posts"), [[2n]]);
});

onCluster(
  "a full-text index is written when its transaction ends, and only through its table",
  async (one, two) => {
    const inOne = await one.batch(["CREATE VIRTUAL TABLE words USING fts5(text)", "DROP TABLE words_data"]);
    assert.match(String(inOne.at(-1)), /words_data belongs to a virtual table/);
    const creating = "CREATE VIRTUAL TABLE words USING fts5(text)";
    await one.execute("CREATE TRIGGER words_data AFTER DELETE ON posts BEGIN DELETE FROM words_data; END");
    await assert.rejects(one.execute(creating), /words_data uses words_data/);
    await one.script(
      `DROP TRIGGER words_data; ${creating}; CREATE TABLE user_data (v); INSERT INTO words VALUES ('a')`,
    );
    await one.execute("CREATE VIEW changed AS SELECT changes()");
    await one.execute("INSERT INTO words VALUES ('b')");
    await one.script("BEGIN; SAVEPOINT a; INSERT INTO user_data SELECT * FROM changed; COMMIT");
    assert.deepEqual(await two.rows("SELECT v FROM user_data"), [[0n]]);
    assert.deepEqual(await two.rows("SELECT text FROM words('a')"), [["a"]]);
  },
);

onCluster("exclusive work can call for exclusive work", async (one, _two, world) => {
  await world.exclusively(1, () => world.exclusively(1, () => one.execute(adding("bob"))));
  assert.equal((await world.exclusively(2, () => one.rows(NAMES))).length, 2);
});

onCluster("a statement with rows works again after it has failed", async (one) => {
  const sql = "INSERT INTO users (name) VALUES (?) RETURNING id";
  await assert.rejects(one.execute({ sql, args: ["ada"] }), /UNIQUE/);
  assert.deepEqual(await one.rows({ sql, args: ["bob"] }), [[2n]]);
});

onCluster("a mistyped pragma has the same effect on statements that were prepared before it", async (one) => {
  await one.script(
    "CREATE TABLE strict (author REFERENCES users ON DELETE RESTRICT); INSERT INTO strict VALUES (1)",
  );
  await assert.rejects(one.execute("DELETE FROM users"), /FOREIGN KEY/);
  const stream = await one.begin();
  await assert.rejects(stream.execute("PRAGMA defer_foreign_keys = ON x"), /syntax error/);
  for (const sql of ["DELETE FROM users", "DELETE FROM strict", "COMMIT"]) await stream.execute(sql);
});

onCluster(
  "exclusive work is repeated if another replica has come between, unless it has written",
  async (_one, _two, world) => {
    const [own, other] = [1, 2, 3].filter((id) => id !== world.leader) as [number, number];
    const overtaken = async (sql: string): Promise<void> => {
      world.cluster.cut([[own], [other, world.leader]]);
      await world.client(other).execute(sql);
      world.cluster.heal();
    };
    const client = world.client(own);
    let runs = 0;
    await world.exclusively(own, async () => {
      runs += 1;
      if (runs > 1) return;
      await overtaken("CREATE TABLE once (a)");
      await client.execute("CREATE TABLE once (a)");
    });
    assert.equal(runs, 2);
    const failing = world.exclusively(own, async () => {
      runs += 1;
      await overtaken("UPDATE users SET id = id");
      await client.execute("SELECT * FROM nowhere");
    });
    await assert.rejects(failing, /no such table/);
    assert.equal(runs, 5);
    const halfDone = world.exclusively(own, async () => {
      await client.execute(adding("bob"));
      await overtaken("DROP TABLE once");
      await client.execute(adding("eve"));
    });
    await assert.rejects(halfDone, { code: "SQLITE_BUSY", message: /another replica has written/ });
    assert.deepEqual(await client.rows(NAMES), [["ada"], ["bob"]]);
  },
);

onCluster(
  "a write that overtaken exclusive work has left waiting is refused before the work runs again",
  async (_one, _two, world) => {
    const [own, other] = [1, 2, 3].filter((id) => id !== world.leader) as [number, number];
    const client = world.client(own);
    const outcomes: Promise<unknown>[] = [];
    await world.exclusively(own, async () => {
      const isFirst = outcomes.length === 0;
      if (isFirst) {
        world.cluster.cut([[own], [other, world.leader]]);
        await world.client(other).execute("CREATE TABLE once (a)");
        world.cluster.heal();
        await client.rows("SELECT * FROM once");
      }
      const write = client.execute("INSERT INTO once VALUES (1)");
      outcomes.push(write.then(() => "written").catch((error) => error.code));
      await (isFirst ? world.sleep(0) : write);
    });
    assert.deepEqual(await Promise.all(outcomes), ["SQLITE_BUSY", "written"]);
    assert.deepEqual(await client.rows("SELECT a FROM once"), [[1n]]);
  },
);

onCluster(
  "exclusive work that ends before the result of its applied write has come is not run again",
  async (one, _two, world) => {
    const replica = world.replica(1);
    const propose = replica.propose.bind(replica);
    let onApplied = () => {};
    // A slow slot holds its results back like this.
    replica.propose = async (...given) => {
      const result = await propose(...given);
      onApplied();
      await world.sleep(100);
      return result;
    };
    const work = world.exclusively(1, async () => {
      const applied = new Promise<void>((resolve) => {
        onApplied = resolve;
      });
      await Promise.race([one.execute("INSERT INTO posts (author) VALUES (1)"), applied]);
      throw new Error("given up");
    });
    await assert.rejects(work, /given up/);
    assert.deepEqual(await one.rows("SELECT count(*) FROM posts"), [[2n]]);
  },
);

onCluster("a blob has no padding, which the client for Go cannot read", async (one) => {
  const [{ result }] = await one
    .stream()
    .pipeline({ type: "execute", stmt: { sql: "SELECT x'', x'01', x'0102', x'010203'" } });
  assert.deepEqual(
    result.rows[0].map(({ base64 }: { base64: string }) => base64),
    ["", "AQ", "AQI", "AQID"],
  );
});

onCluster(
  "a release of the write lock that a later request has overtaken does not free it",
  async (_one, _two, world) => {
    const ask = async (from: number, wish: Wish, number: number) => {
      const question = encodeLockRequest({ from, wish, number, leaseMs: 1000 });
      return (await world.replica(world.leader).askLeader(question, { topic: SqlTopic.writeLock }))[0];
    };
    await ask(8, Wish.acquire, 1);
    const waiting = ask(9, Wish.acquire, 1);
    await ask(8, Wish.acquire, 3);
    await ask(8, Wish.release, 2);
    assert.equal(await ask(8, Wish.keep, 4), Answer.wanted);
    await ask(8, Wish.release, 5);
    assert.equal(await waiting, Answer.held);
  },
);

onCluster("a savepoint can begin a transaction, and a read-only one cannot write", async (one, two) => {
  await one.script("SAVEPOINT a; INSERT INTO users (name) VALUES ('bob'); RELEASE A");
  await assert.rejects(one.script("SAVEPOINT a; INSERT INTO users (name) VALUES ('eve')"), /left open/);
  const reader = await two.begin("BEGIN TRANSACTION READONLY");
  await assert.rejects(reader.execute(adding("eve")), { code: "SQLITE_READONLY" });
  assert.deepEqual((await reader.execute(NAMES)).rows, [["ada"], ["bob"]]);
});

onCluster(
  "an abandoned transaction holds up the others until it is rolled back, and stays failed",
  async (one, two, world) => {
    const stream = await one.begin();
    await stream.execute(adding("eve"));
    const before = world.cluster.now;
    await two.execute(adding("bob"));
    assert.equal(Math.round((world.cluster.now - before) / 100) * 100, TIMEOUTS.idleTransactionMs);
    for (const query of [adding("mallory"), "SAVEPOINT a", "COMMIT"])
      await assert.rejects(stream.execute(query), {
        code: "SQLITE_BUSY",
        message: /after 5000 ms without a statement/,
      });
    assert.deepEqual((await stream.execute(NAMES)).rows, [["ada"], ["bob"]]);
    await world.sleep(60_000);
    await stream.execute("BEGIN");
    await world.sleep(60_000);
    await assert.rejects(stream.execute(NAMES), { code: "STREAM_EXPIRED" });
  },
);

onCluster("a writer gives up behind a transaction that keeps going", async (one, two, world) => {
  const stream = await one.begin();
  const waiting = [one, two].map((client) =>
    assert.rejects(client.execute(adding("bob")), { code: "SQLITE_BUSY", message: /held the write lock/ }),
  );
  for (let waited = 0; waited <= TIMEOUTS.busyTimeoutMs; waited += 1000) {
    await world.sleep(1000);
    await stream.execute(adding(`${waited}`));
  }
  await Promise.all(waiting);
  await stream.execute("COMMIT");
  await two.execute(adding("bob"));
});

onCluster(
  "a replica that dies with the write lock holds up the others for less than two seconds",
  async (_one, _two, world) => {
    const [holder, other] = [1, 2, 3].filter((id) => id !== world.leader) as [number, number];
    await (await world.client(holder).begin()).execute(adding("eve"));
    world.crash(holder);
    const before = world.cluster.now;
    await world.client(other).execute(adding("bob"));
    assert.ok(world.cluster.now - before < 2000);
  },
);

onCluster("without a majority, a commit is unknown and everything else is busy", async (one, _two, world) => {
  const stream = await one.begin();
  await stream.execute(adding("bob"));
  world.cluster.cut([[1], [2], [3]]);
  await assert.rejects(stream.execute("COMMIT"), { code: "OUTCOME_UNKNOWN" });
  for (const query of [NAMES, "BEGIN"]) await assert.rejects(one.execute(query), { code: "SQLITE_BUSY" });
  world.cluster.heal();
});

onCluster("an answer has a limit, even for a query without an end", async (one) => {
  const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n";
  const large = `INSERT INTO users (name) VALUES (hex(zeroblob(${MOST_ANSWER_BYTES}))) RETURNING name`;
  for (const sql of [endless, large]) await assert.rejects(one.execute(sql), { code: "SQLITE_TOOBIG" });
  const stream = await one.begin();
  await assert.rejects(stream.execute(endless), { code: "SQLITE_TOOBIG" });
  await stream.execute(adding("bob"));
  for (const sql of [large, "COMMIT"]) await assert.rejects(stream.execute(sql), { code: "SQLITE_TOOBIG" });
  assert.deepEqual(await one.rows(NAMES), [["ada"]]);
});

onCluster("a table without ids fails only its own inserts", async (one, two) => {
  await one.script("CREATE TABLE few (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO few DEFAULT VALUES");
  await one.execute("UPDATE sqlite_sequence SET seq = 9223372036854775807");
  const stream = await one.begin();
  await stream.execute(adding("bob"));
  await assert.rejects(stream.execute("INSERT INTO few DEFAULT VALUES"), { code: "SQLITE_FULL" });
  await stream.execute("COMMIT");
  assert.deepEqual(await two.rows(NAMES), [["ada"], ["bob"]]);
});

onCluster(
  "a write that an older SQLite cannot repeat is refused, and those beside it are not",
  async (one) => {
    const queries = [adding("bob"), "INSERT INTO users (name) VALUES (sign(1))", adding("eve")];
    const outcomes = await Promise.allSettled(queries.map((query) => one.execute(query)));
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ["fulfilled", "rejected", "fulfilled"],
    );
    assert.match(
      String((outcomes[1] as PromiseRejectedResult).reason),
      /fails \(no such function: sign\) on replica 3/,
    );
  },
  () => new DatabaseCluster(1, { 3: olderDriver }),
);

onCluster(
  "the requests that only other clients send: describe, autocommit, stored texts and cursors",
  async (one) => {
    const stream = one.stream();
    const sql = "SELECT name, 1 AS one FROM users WHERE id = :id OR id = ?";
    const [, { result }, autocommit] = await stream.pipeline(
      { type: "store_sql", sql_id: 7, sql },
      { type: "describe", sql_id: 7 },
      { type: "get_autocommit" },
    );
    assert.deepEqual(result, {
      params: [{ name: ":id" }, { name: null }],
      cols: [
        { name: "name", decltype: "TEXT" },
        { name: "one", decltype: null },
      ],
      is_explain: false,
      is_readonly: true,
    });
    assert.equal(autocommit.is_autocommit, true);
    await stream.execute("BEGIN");
    const { baton } = stream;
    await assert.rejects(stream.pipeline({ type: "close_sql", sql_id: 7 }, { type: "describe", sql_id: 7 }), {
      code: "SQL_NOT_FOUND",
    });
    stream.baton = baton;
    await assert.rejects(stream.close(), { code: "STREAM_EXPIRED" });

    const otherwise = { type: "and", conds: [{ type: "error", step: 0 }, { type: "is_autocommit" }] };
    const steps = [
      { stmt: { sql: "SELECT * FROM nowhere" } },
      { condition: otherwise, stmt: { sql: NAMES } },
    ];
    const { body } = await one.send("/v3/cursor", JSON.stringify({ baton: null, batch: { steps } }));
    const types = body
      .trim()
      .split("\n")
      .slice(1)
      .map((line) => JSON.parse(line).type);
    assert.deepEqual(types, ["step_error", "step_begin", "row", "step_end"]);

    const executing = (value: object) =>
      JSON.stringify({ requests: [{ type: "execute", stmt: { sql: "SELECT ?", args: [value] } }] });
    for (const bad of [
      "",
      "[]",
      '{"requests":[{"type":"what"}]}',
      executing({ type: "integer", value: `${2n ** 63n}` }),
      executing({ type: "text" }),
    ])
      assert.equal((await one.send("/v2/pipeline", bad)).status, 400, bad);
  },
);

onCluster("a statement can ask about those of its own call", async (one) => {
  await one.batch([adding("bob"), "INSERT INTO posts VALUES (10 + changes(), last_insert_rowid())"]);
  assert.deepEqual(await one.rows("SELECT author FROM posts WHERE id = 11"), [[2n]]);
  assert.deepEqual(await one.rows("INSERT INTO users DEFAULT VALUES RETURNING last_insert_rowid()"), [[3n]]);
});

onCluster(
  "an index that would make a default fail is refused, and its transaction goes on",
  async (one, two) => {
    const stream = await one.begin();
    await stream.execute("CREATE TABLE visits (day DEFAULT (date('now')), zone DEFAULT ('UTC'))");
    await stream.execute("CREATE INDEX daily ON visits (date(day))");
    await assert.rejects(stream.execute("COMMIT"), /give it CURRENT_TIMESTAMP/);
    await stream.execute("DROP INDEX daily");
    await stream.execute("COMMIT");
    assert.deepEqual(await two.rows("INSERT INTO visits DEFAULT VALUES RETURNING zone"), [["UTC"]]);
  },
);

onCluster("writers outlast a replica that dies during exclusive work", async (_one, two, world) => {
  await Promise.allSettled([world.exclusively(1, async () => world.crash(1))]);
  await two.execute(adding("bob"));
});

onCluster("a stream that has missed the answer to its BEGIN does not go on in autocommit", async (one) => {
  for (const sql of ["BEGIN", "SAVEPOINT a"]) {
    const stream = one.stream();
    await stream.execute(NAMES);
    const { baton } = stream;
    await stream.execute(sql);
    stream.baton = baton;
    await assert.rejects(stream.execute(adding("bob")), { code: "STREAM_EXPIRED" });
  }
});

/** Changes a row of one replica as a flipped bit would: its digest stays the same. */
async function damage(world: DatabaseCluster, id: number): Promise<void> {
  await world.sleep(3000);
  const { cluster } = world;
  const fail = cluster.fail.bind(cluster);
  // The simulated cluster takes the intended difference for a program that is not deterministic.
  cluster.fail = (error) => {
    if (!/apply may use only the state/.test(error.message)) fail(error);
  };
  const { file } = (world.replica(id).machine as DatabaseMachine).durable.state;
  const { sum } = file.rows.state;
  file.run("UPDATE users SET name = 'adc'");
  file.rows.state.sum = sum;
}

onCluster(
  "a damaged replica that has skipped a write neither reads nor writes without it",
  async (one, two, world) => {
    await damage(world, 2);
    await one.execute(adding("adc"));
    const [read, write] = await Promise.allSettled([two.rows(NAMES), two.execute(adding("bob"))]);
    if (read.status === "fulfilled") assert.deepEqual(read.value.slice(0, 2), [["ada"], ["adc"]]);
    await world.sleep(5000);
    const names = write.status === "fulfilled" ? ["ada", "adc", "bob"] : ["ada", "adc"];
    for (const client of [one, two]) assert.deepEqual((await client.rows(NAMES)).flat(), names);
  },
);

onCluster("a write waits for the digest that outvotes a damaged replica", async (one, two, world) => {
  world.crash(3);
  await damage(world, 2);
  await one.execute("UPDATE users SET name = upper(name)");
  await world.sleep(2000);
  assert.ok(world.replica(1).areStatesDivided);
  await Promise.all([one.execute(adding("bob")), world.sleep(1000).then(() => world.cluster.start(3))]);
  await world.sleep(5000);
  assert.deepEqual(await two.rows(NAMES), [["ADA"], ["bob"]]);
});

onCluster(
  "a replica that has skipped a write waits for a majority, or for the operator",
  async (one, two, world) => {
    world.crash(3);
    await damage(world, 2);
    await two.execute(adding("ada"));
    await assert.rejects(one.rows(NAMES), /no majority agrees/);
    await world.replica(1).keepState(1);
    for (const client of [one, two]) assert.deepEqual(await client.rows(NAMES), [["ada"]]);
  },
);

onCluster(
  "a damaged replica stops no other while a member with another SQLite is down",
  async (one, two, world) => {
    await damage(world, 2);
    world.crash(3);
    await world.sleep(3000);
    await assert.rejects(two.execute(adding("ada")), /on replica 1, unlike here/);
    await world.replica(1).keepState(1);
    await two.execute(adding("bob"));
    assert.deepEqual(await one.rows(NAMES), [["ada"], ["bob"]]);
  },
  () => new DatabaseCluster(1, { 3: olderDriver }),
);
