// `connectDatabase` on two ports of one database. They share no streams, so closing one is like the loss of a replica.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type TestContext, test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { ENDLESS } from "./cluster-for-tests.js";
import { connectDatabase, openDatabase } from "./index.js";
import { query } from "./program/sqlite3/pool.js";

const FULL = "the-token-with-all-rights";
const READER = "the-token-of-an-analyst";
const INSERT = "INSERT INTO t VALUES (1)";
const BUSY = { code: "SQLITE_BUSY" };

function clientAt(url: string, token: string, send = fetch): TestClient {
  return new TestClient(async (path, body) => {
    const response = await send(url + path, {
      method: "POST",
      body,
      headers: { authorization: `Bearer ${token}` },
    });
    return { status: response.status, body: await response.text() };
  });
}

async function scene(t: TestContext, authToken: string | (() => string) = FULL) {
  const replica = openDatabase({ dataDir: ":memory:", idleTransactionMs: 60_000 }).on("fault", () => {});
  const addresses = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`);
  const listen = (address: string) => replica.listen({ address, authToken: FULL, readOnlyToken: READER });
  const first = await listen(addresses[0]!);
  const database = connectDatabase({ urls: addresses.map((address) => `http://${address}`), authToken });
  t.after(() => database.close().then(replica.close));
  const local = clientAt("http://synod", "", replica.fetch as typeof fetch);
  await local.execute("CREATE TABLE t (a)");
  const connection = new database.sqlite3.Database("synod");
  return {
    database,
    connection,
    local,
    url: first.url,
    /** Resolves with the first value. */
    run: async (sql: string, ...values: unknown[]) =>
      Object.values((await query(connection, sql, values)).rows[0] ?? {})[0],
    async failOver() {
      await first.close();
      await listen(addresses[1]!);
      // Until the client has noticed, a write might meet a closed socket.
      await clientAt("http://synod", "", database.fetch as typeof fetch).rows("SELECT 1");
    },
  };
}

test("client lost: a transaction fails until it is ended, and the connection goes on with its pragmas", async (t) => {
  const { run, failOver } = await scene(t);
  for (const sql of ["PRAGMA foreign_keys = ON", "PRAGMA recursive_triggers = ON", "BEGIN", INSERT])
    await run(sql);
  await failOver();
  await run("SAVEPOINT inner");
  await assert.rejects(run(INSERT), BUSY);
  await run("ROLLBACK TO inner");
  for (const sql of [INSERT, "COMMIT"]) await assert.rejects(run(sql), BUSY);
  await run("ROLLBACK");
  assert.equal(await run("SELECT count(*) FROM t"), 0);
  for (const pragma of ["foreign_keys", "recursive_triggers"]) assert.equal(await run(`PRAGMA ${pragma}`), 1);
});

test("a connection remembers the pragmas that have no effect, also through a failover", async (t) => {
  const { run, failOver } = await scene(t);
  assert.equal(await run("PRAGMA journal_mode = MEMORY"), "memory");
  await run("PRAGMA synchronous = OFF");
  await run("PRAGMA foreign_keys = OFF");
  await failOver();
  assert.deepEqual([await run("PRAGMA journal_mode"), await run("PRAGMA synchronous")], ["memory", 0]);
});

test("client temporary: a statement does not reach the table that a lost temporary one was hiding", async (t) => {
  const { run, failOver } = await scene(t);
  for (const sql of [INSERT, "CREATE TEMP TABLE t (a)"]) await run(sql);
  await failOver();
  await assert.rejects(run("DELETE FROM t"), /lost its temporary tables/);
  assert.equal(await run("SELECT count(*) FROM t"), 1);
});

test("a table whose copy is old is not dropped on another replica either", async (t) => {
  const { run, failOver, local } = await scene(t);
  for (const sql of ["CREATE TABLE spare (a)", "INSERT INTO spare SELECT a FROM t"]) await run(sql);
  await failOver();
  await local.execute(INSERT);
  await assert.rejects(run("DROP TABLE t"), /may have changed since its rows were copied/);
});

test("values, ids, errors and interrupts are those of a local connection", async (t) => {
  const { run, connection } = await scene(t);
  for (const value of [Buffer.from([0, 255]), Buffer.alloc(0), "a\n\0🍰", -Infinity, 0.1, null])
    assert.deepEqual(await run("SELECT ?", value), value);
  assert.deepEqual(await query(connection, INSERT), { rows: [], changes: 1, lastID: 1 });
  await assert.rejects(run("INSERT INTO t (rowid) VALUES (last_insert_rowid())"), {
    code: "SQLITE_CONSTRAINT",
    errno: 19,
  });
  setImmediate(() => connection.interrupt());
  await assert.rejects(run(ENDLESS), { errno: 9, message: /client cancelled it/ });
});

test("a write gives way to a read for which a transaction waits", async (t) => {
  const { run, database, connection } = await scene(t);
  const other = new database.sqlite3.Database("synod");
  await query(other, "BEGIN IMMEDIATE");
  connection.configure("busyTimeout", 10);
  await Promise.all([
    assert.rejects(run(INSERT), { message: "SQLITE_BUSY: database is locked" }),
    run("SELECT 1"),
  ]);
  await query(other, "COMMIT");
});

test("a read-only token changes nothing, takes no lock, and cannot use another's stream", async (t) => {
  const { run, url, local } = await scene(t, READER);
  const reader = clientAt(url, READER);
  const refused = { code: "SQLITE_READONLY" };
  await run("PRAGMA query_only = OFF");
  for (const sql of [
    INSERT,
    `WITH x AS (SELECT 1) ${INSERT}`,
    "DROP TABLE t",
    "VACUUM",
    "ANALYZE",
    "PRAGMA user_version = 1",
    "CREATE TEMP TABLE x (a)",
  ]) {
    await assert.rejects(run(sql), refused, sql);
    for (const script of [sql, `BEGIN IMMEDIATE; ${sql}; COMMIT`, `SAVEPOINT a; ${sql}; RELEASE a`])
      await assert.rejects(reader.script(script), refused, script);
    assert.match(String(await reader.batch([sql, "SELECT 1"])), /read-?only/);
  }
  await run("BEGIN EXCLUSIVE");
  const writer = await clientAt(url, FULL).begin();
  const thief = Object.assign(reader.stream(), { baton: writer.baton });
  await assert.rejects(thief.execute(INSERT), { code: "STREAM_EXPIRED" });
  for (const sql of [INSERT, "COMMIT"]) await writer.execute(sql);
  assert.equal(await run("SELECT count(*) FROM t"), 0);
  assert.deepEqual(await local.rows("SELECT count(*), (SELECT * FROM pragma_user_version) FROM t"), [
    [1n, 0n],
  ]);
});

test("a watch misses no commit from between two replicas, and other clients get server-sent events", async (t) => {
  const { run, database, local, failOver, url } = await scene(t, READER);
  const events = await fetch(`${url}/synod/watch?table=t`, {
    headers: { authorization: `Bearer ${READER}` },
  });
  const counts = database.watch(() => run("SELECT count(*) FROM t"), { tables: ["t"] });
  assert.equal((await counts.next()).value, 0);
  await Promise.all([failOver(), local.execute(INSERT)]);
  assert.equal((await counts.next()).value, 1);
  assert.match(await events.text(), /^event: change\ndata: \{\}\n\n.*event: end\n/s);
});

test("a token that cannot be read for a moment fails no later call, and never lets a transaction commit in parts", async (t) => {
  let token = "";
  const { run } = await scene(t, () => token);
  await run("BEGIN");
  token = FULL;
  for (const sql of [INSERT, "COMMIT"]) await assert.rejects(run(sql), /authToken callback failed/);
  await run(INSERT);
  token = "";
  assert.equal(await run("SELECT count(*) FROM t"), 1);
});

test("mistakes get errors that name them", async (t) => {
  for (const urls of [
    [],
    "http://a",
    ["db:8080"],
    ["libsql://db"],
    ["http://a,http://b"],
    ["http://a?authToken=x"],
  ])
    assert.throws(() => connectDatabase({ urls: urls as string[], authToken: FULL }), /urls/);
  assert.throws(
    () => connectDatabase({ urls: ["http://localhost"], authToken: undefined }),
    /needs authToken/,
  );
  const { url } = await scene(t);
  const select = (...options: Parameters<typeof connectDatabase>) =>
    query(new (connectDatabase(...options).sqlite3.Database)("synod"), "SELECT 1");
  await assert.rejects(select({ urls: [url], authToken: "a-token-that-nobody-has" }), {
    code: "UNAUTHORIZED",
  });
  const port = await freePort();
  const urls = [`http://127.0.0.1:${port}`];
  await assert.rejects(
    select({ urls, authToken: FULL, failoverTimeoutMs: 100 }),
    /no replica was available.*127\.0\.0\.1/,
  );
  // Like Synod 0.6.0, it has only the routes of Hrana.
  const old = createServer((request, response) => {
    if (request.url === "/v2/pipeline") response.end('{"baton":null,"results":[]}');
    else response.writeHead(404).end('{"code":"NOT_FOUND","message":""}');
  });
  await once(old.listen(port, "127.0.0.1"), "listening");
  t.after(() => old.close());
  await assert.rejects(select({ urls, authToken: FULL }), /0\.7\.0 or later/);
});

test("more writes at a time than a port has connections, from several clients, all succeed", async (t) => {
  const replica = openDatabase({ dataDir: ":memory:" });
  t.after(() => replica.close());
  const { url } = await replica.listen({
    address: `127.0.0.1:${await freePort()}`,
    authToken: FULL,
    maxStreams: 30,
  });
  const local = clientAt("http://synod", "", replica.fetch as typeof fetch);
  await local.execute("CREATE TABLE t (a)");
  // Each leaves its idle connections behind, which have to make room for those of the next.
  const databases = Array.from({ length: 7 }, () => connectDatabase({ urls: [url], authToken: FULL }));
  t.after(() => Promise.all(databases.map((database) => database.close())));
  for (const [i, database] of [...databases, databases[0]!].entries()) {
    const client = clientAt("http://synod", "", database.fetch as typeof fetch);
    await Promise.all(Array.from({ length: i === 0 ? 200 : 30 }, () => client.execute(INSERT)));
  }
  assert.deepEqual(await local.rows("SELECT count(*) FROM t"), [[410n]]);
});
