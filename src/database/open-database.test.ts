// `openDatabase` with real threads and files.
import assert from "node:assert/strict";
import { existsSync, symlinkSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { build } from "esbuild";
import { Registry } from "prom-client";
import { ROOT } from "../../test/support/checkout.js";
import { freePort } from "../../test/support/free-port.js";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { ENDLESS } from "./cluster-for-tests.js";
import { type DatabaseOptions, extractDatabase, openDatabase } from "./index.js";

/** One call of a function, which takes hours. */
const STUCK = "SELECT instr(printf('%.*c', 2e7, 'a'), printf('%.*cb', 1e7, 'a'))";

async function opened(t: TestContext, options: Partial<DatabaseOptions> = {}) {
  t.after(() => database.close());
  const dataDir = options.dataDir ?? join(scratchFolder(), "data");
  const database = openDatabase({ ...options, dataDir });
  await database.ready();
  const clientWith = (signal: AbortSignal | null): TestClient =>
    new TestClient(async (path, body) => {
      const response = await database.fetch(`http://synod${path}`, { method: "POST", body, signal });
      return { status: response.status, body: await response.text() };
    });
  return { database, dataDir, client: clientWith(null), clientWith };
}

test("slow reads delay nobody else, and close() ends them", async (t) => {
  const { database, client } = await opened(t, { statementTimeoutMs: 600_000 });
  const bound = await client.begin("CREATE TEMP TABLE x (a)");
  const slow = [client.execute(STUCK), bound.execute(ENDLESS)].map((read) =>
    assert.rejects(read, { code: "CLOSED" }),
  );
  await client.script("CREATE TABLE t (a); INSERT INTO t VALUES ('ab')");
  assert.deepEqual(await client.rows("SELECT instr(a, 'b') FROM t"), [[2n]]);
  await Promise.all([database.close(), ...slow]);
});

test("a write that is stuck in a function is ended, and the others of its group run again", async (t) => {
  const { client } = await opened(t, { statementTimeoutMs: 2000 });
  await client.script("CREATE TABLE t (a); INSERT INTO t VALUES (1)");
  await Promise.all([
    client.execute("INSERT INTO t VALUES (2)"),
    assert.rejects(client.execute(`INSERT INTO t ${STUCK}`), { code: "SQLITE_INTERRUPT" }),
    client.execute("INSERT INTO t VALUES (3)"),
  ]);
  assert.deepEqual(await client.rows("SELECT a FROM t"), [[1n], [2n], [3n]]);
});

test("a migration without a time limit raises an alarm, and ends when its client has gone", async (t) => {
  const metrics = new Registry();
  const { database, client, clientWith } = await opened(t, { statementTimeoutMs: 300, metrics });
  database.on("fault", () => {});
  await database.exclusively(async () => {
    for (const sql of [ENDLESS, STUCK]) {
      const gone = new AbortController();
      const writing = clientWith(gone.signal).execute(`CREATE TABLE t AS ${sql}`);
      await until(() => database.status().alarms.some((alarm) => alarm.includes("exclusively()")));
      assert.match(await metrics.metrics(), /^synod_alarms\S+ 1$/m);
      gone.abort();
      await assert.rejects(writing, { name: "AbortError" });
    }
    await client.execute("CREATE TABLE t (a)");
  });
  assert.deepEqual(database.status().alarms, []);
});

test("statements are measured, and slow ones are logged without their values", async (t) => {
  const metrics = new Registry();
  const logged: unknown[] = [];
  const logger = { info() {}, error() {}, warn: ({ sql }: { sql?: string }) => void logged.push(sql) };
  const { client } = await opened(t, { metrics, logger, slowStatementMs: 500, statementTimeoutMs: 1000 });
  await client.execute("CREATE TABLE t1 (a)");
  const sql = `SELECT 'it''s', x'ab', -1.5e-3, .5, 0xFF, ?1 AS "a\x1b 1" /* Ada */ -- Bob\n, (${ENDLESS}) AS b2`;
  for (const query of [{ sql, args: ["secret"] }, STUCK])
    await assert.rejects(client.execute(query), { code: "SQLITE_INTERRUPT" });
  assert.deepEqual(logged.filter(Boolean).slice(-2), [
    `SELECT ?, x?, -?, ?, ?, ?1 AS "a 1" , (${ENDLESS.replaceAll("1", "?")}) AS b2`,
    "SELECT instr(printf(?, ?, ?), printf(?, ?, ?))",
  ]);
  const text = await metrics.metrics();
  for (const line of [
    /^synod_sql_statements_total\S+ 3$/m,
    /^synod_sql_statement_seconds_count\S+ 3$/m,
    /^synod_sql_errors_total\S+code="SQLITE_INTERRUPT"} 2$/m,
    /^synod_sql_lock_wait_seconds_count\S+ 1$/m,
    /^synod_sql_file_bytes\S+ 8192$/m,
    /^synod_sql_lock_held_seconds\S+ 0$/m,
  ])
    assert.match(text, line);
});

test("a witness refuses statements with an error that invites no retry", async (t) => {
  const members: Record<number, string> = {};
  for (const id of [1, 2, 3]) members[id] = `127.0.0.1:${await freePort()}`;
  const metrics = new Registry();
  const [witness] = await Promise.all([3, 2, 1].map((id) => opened(t, { id, members, witness: 3, metrics })));
  for (const sql of ["SELECT 1", "CREATE TABLE t (a)", "BEGIN"])
    await assert.rejects(witness!.client.begin(sql), { code: "SQLITE_AUTH", message: /is a witness/ });
  assert.equal((await metrics.metrics()).match(/^synod_sql_file_bytes/gm)!.length, 2);
});

test("a statement that outlasts exclusive work gets its time limit back", async (t) => {
  const { database, client } = await opened(t, { statementTimeoutMs: 300 });
  database.on("fault", () => {});
  const left = await database.exclusively(async () => {
    const calls = [STUCK, `CREATE TABLE t AS ${ENDLESS}`].map((sql) =>
      assert.rejects(client.execute(sql), { code: "SQLITE_INTERRUPT" }),
    );
    await until(() => database.status().alarms.some((alarm) => alarm.includes("exclusively()")));
    return calls;
  });
  await Promise.all(left);
});

test("a program that closes on SIGTERM ends, although a migration is stuck", async () => {
  const body = JSON.stringify({ requests: [{ type: "sequence", sql: `CREATE TABLE t AS ${STUCK}` }] });
  const program = `const { openDatabase } = require(${JSON.stringify(join(ROOT, "dist/cjs/database/index.js"))});
    const database = openDatabase({ dataDir: "data", statementTimeoutMs: 500 });
    database.on("fault", ({ text }) => console.log(text));
    process.once("SIGTERM", () => database.close());
    database.ready()
      .then(() => database.exclusively(({ fetch }) => fetch("http://synod/v3/pipeline", ${JSON.stringify({ method: "POST", body })})))
      .then((response) => response.text()).then(console.log);`;
  const running = start(process.execPath, ["-e", program], { cwd: scratchFolder() });
  await running.line(/all writers wait for it/);
  assert.equal(await running.stop("SIGTERM"), 0, running.output);
  assert.match(running.output, /"CLOSED"/);
});

test("close() ends the check of an import", async (t) => {
  const { database, client } = await opened(t);
  // SQLite's check computes the column, to see that it is a text.
  await client.script(
    `CREATE TABLE t AS SELECT 1; ALTER TABLE t ADD b TEXT AS (${STUCK.replace("SELECT ", "")})`,
  );
  const folder = scratchFolder();
  const restore = join(folder, "slow.db");
  await writeFile(join(folder, "backup"), (await database.snapshot()).pieces);
  await extractDatabase(join(folder, "backup"), restore);
  const importing = openDatabase({ dataDir: join(folder, "data"), restore }).on("fault", () => {});
  await until(() => existsSync(join(folder, "data/database/state-2.pages")));
  await Promise.all([assert.rejects(importing.ready(), /closed/), importing.close()]);
});

test("a lone replica grows with addMember, and options that only pretend to change its members are refused", async (t) => {
  const { database, dataDir, client } = await opened(t);
  await client.execute("CREATE TABLE t AS SELECT 7");
  await database.close();
  const own = `127.0.0.1:${await freePort()}`;
  const address = `127.0.0.1:${await freePort()}`;
  const both = { dataDir, id: 1, members: { 1: own, 2: address } };
  const refusalOf = async (options: DatabaseOptions): Promise<string> => {
    const refused = openDatabase(options).on("fault", () => {});
    return refused
      .started()
      .then(() => "none", String)
      .finally(refused.close);
  };
  for (const options of [both, { dataDir, join: [address], address: own }])
    assert.match(await refusalOf(options), /has a database with one replica.*addMember/);
  const first = await opened(t, { ...both, members: { 1: own } });
  await first.database.addMember({ address });
  const second = await opened(t, { join: [own], address });
  assert.deepEqual(await second.client.rows("SELECT * FROM t"), [[7n]]);
  await Promise.all([first.database.close(), second.database.close()]);
  assert.match(await refusalOf({ dataDir }), /belongs to a cluster of 2/);
  assert.equal(await refusalOf(both), "none");
});

test("a lone replica grows with discover", async (t) => {
  const { database, dataDir, client } = await opened(t);
  await client.execute("CREATE TABLE t AS SELECT 7");
  await database.close();
  const hosts = (await Promise.all([freePort(), freePort(), freePort()])).map((port) => `127.0.0.1:${port}`);
  const common = { discover: { hosts, size: 3 }, secret: "k3Jq8vZp1XwT6nRb0sLd5YhG9cFm2AeU" };
  const replicas = await Promise.all(
    hosts.map((address, i) =>
      opened(t, { ...common, address, listen: address, name: `r${i}`, ...(i === 0 && { dataDir }) }),
    ),
  );
  for (const each of replicas) assert.deepEqual(await each.client.rows("SELECT * FROM t"), [[7n]]);
  await Promise.all(replicas.map((each) => each.database.close()));
});

test("a statement that exhausts the engine's memory harms no other", async (t) => {
  const { client } = await opened(t);
  await assert.rejects(client.execute("SELECT length(hex(zeroblob(4e8)))"), { code: "SQLITE_NOMEM" });
  assert.deepEqual(await client.rows("SELECT instr('ab', 'b')"), [[2n]]);
});

test("a directory is open once, also for another copy of the module, until it is closed", async (t) => {
  const { database, dataDir, client } = await opened(t);
  const copy = createRequire(import.meta.url)(join(ROOT, "dist/cjs/database/index.js"));
  symlinkSync(dataDir, `${dataDir}-link`, "junction");
  assert.equal(copy.openDatabase({ dataDir: `${dataDir}-link` }), database);
  assert.throws(() => openDatabase({ dataDir, id: 2 }), /a different id option/);
  await assert.rejects(database.addMember({ address: "127.0.0.1:1" }), /has no port/);
  const options = { address: "127.0.0.1:0", authToken: "a".repeat(16) };
  const listener = await database.listen(options);
  assert.equal(await database.listen(options), listener);
  await listener.close();
  assert.notEqual(await database.listen(options), listener);
  await client.execute("CREATE TABLE t AS SELECT 7");
  await database.close();
  const again = await opened(t, { dataDir });
  assert.deepEqual(await again.client.rows("SELECT * FROM t"), [[7n]]);
  await again.database.close();
});

test("options are checked, and half of a cluster's options do not give a lone replica", () => {
  const dataDir = scratchFolder();
  assert.throws(() => openDatabase({} as never), /dataDir must be/);
  assert.throws(() => openDatabase({ dataDir, driver: null } as never), /driver/);
  assert.throws(() => openDatabase({ dataDir, statementTimeoutMs: 0 }), /statementTimeoutMs must be/);
  assert.throws(() => openDatabase({ dataDir, id: 1 }), /members must be/);
});

for (const [format, name] of [
  ["esm", "bundle.mjs"],
  ["cjs", "bundle.cjs"],
] as const) {
  test(`it runs from ${name}, in the program's time zone, and lets the process end`, async () => {
    const folder = scratchFolder();
    const sql = ["CREATE TABLE t AS SELECT time(0, 'unixepoch', 'localtime')", "SELECT * FROM t"];
    const body = JSON.stringify({ requests: sql.map((text) => ({ type: "execute", stmt: { sql: text } })) });
    const program = `import { openDatabase } from ${JSON.stringify(join(ROOT, "dist/src/database/index.js"))};
      const database = openDatabase({ dataDir: "data" });
      database.fetch("http://synod/v3/pipeline", ${JSON.stringify({ method: "POST", body })})
        .then((response) => response.text()).then(console.log).then(database.close);`;
    writeFileSync(join(folder, "program.js"), program);
    await build({
      absWorkingDir: folder,
      entryPoints: ["program.js"],
      outfile: name,
      bundle: true,
      minify: true,
      platform: "node",
      format,
    });
    assert.match(
      await start(process.execPath, [name], { cwd: folder, env: { TZ: "Asia/Tokyo" } }).succeeded(),
      /"09:00:00"/,
    );
  });
}

test("text in double quotes needs the option that its error names, and then stays out of the log", async (t) => {
  const script = 'CREATE TABLE t (a CHECK (a <> "")); INSERT INTO t VALUES ("x")';
  const strict = await opened(t, { dataDir: ":memory:" });
  await assert.rejects(strict.client.script(script), /doubleQuotedText/);
  await assert.rejects(strict.client.execute('SELECT "x"'), /doubleQuotedText/);
  assert.throws(
    () => openDatabase({ dataDir: ":memory:", doubleQuotedText: "no" as never }),
    /true or false/,
  );
  const logged: object[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (fields: object) => void logged.push(fields) };
  const { client } = await opened(t, {
    dataDir: ":memory:",
    doubleQuotedText: true,
    logger,
    slowStatementMs: 1,
  });
  await client.script(script);
  assert.deepEqual(await client.rows('SELECT "a" FROM t WHERE a = "x"'), [["x"]]);
  await client.execute('SELECT "secret", length(hex(randomblob(5e6)))');
  assert.match(JSON.stringify(logged), /SELECT \?, length/);
});
