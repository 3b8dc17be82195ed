// What a program can rely on although its replica runs in another thread.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { ROOT } from "../../test/support/checkout.js";
import { freePort } from "../../test/support/free-port.js";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { Closed, DataDirectoryError, MemberError, Unavailable } from "../index.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { ENDLESS } from "./cluster-for-tests.js";
import { type DatabaseOptions, openDatabase } from "./index.js";
import { processBudget } from "./program/node-program.js";

const TOKEN = "a".repeat(16);
const REQUIRE = `const { openDatabase } = require(${JSON.stringify(join(ROOT, "dist/cjs/database/index.js"))});`;

function open(t: TestContext, options: Partial<DatabaseOptions> = {}) {
  t.after(() => database.close());
  const dataDir = options.dataDir ?? scratchFolder();
  const database = openDatabase({ ...options, dataDir }).on("fault", () => {});
  const client = new TestClient(async (path, body, signal) => {
    const response = await database.fetch(`http://synod${path}`, {
      method: "POST",
      body,
      signal: signal ?? null,
    });
    return { status: response.status, body: await response.text() };
  });
  return { database, dataDir, client };
}

function runProgram(source: string): Promise<string> {
  const cwd = scratchFolder();
  writeFileSync(join(cwd, "program.cjs"), REQUIRE + source);
  return start(process.execPath, ["program.cjs"], { cwd }).succeeded();
}

test("the death of the thread is a crash, which fails all calls and frees the directory and the budget", async (t) => {
  const started = once(process, "worker");
  const { database, dataDir, client } = open(t);
  const [thread] = (await started) as [Worker];
  await client.execute("CREATE TABLE t AS SELECT 7");
  const watching = database.watch(() => 1);
  await watching.next();
  const large = { type: "execute", stmt: { sql: "SELECT zeroblob(1e6)" } };
  const calls = [
    assert.rejects(client.stream().pipeline(large, { type: "sequence", sql: `INSERT INTO t ${ENDLESS}` }), {
      code: "OUTCOME_UNKNOWN",
    }),
    assert.rejects(watching.next(), /exited/),
  ];
  await until(() => processBudget().usedBytes > 0);
  await Promise.all([thread.terminate(), ...calls]);
  assert.match((await database.crashed).message, /exited/);
  assert.equal(database.status().isServing, false);
  assert.equal(processBudget().usedBytes, 0);
  await assert.rejects(client.rows("SELECT 1"), { code: "CLOSED" });
  await assert.rejects(database.catchUp(), Closed);
  assert.deepEqual(await open(t, { dataDir }).client.rows("SELECT * FROM t"), [[7n]]);
});

test("errors keep their classes and causes, and the status is as new as each answer", async (t) => {
  const file = join(scratchFolder(), "file");
  writeFileSync(file, "");
  const broken = open(t, { dataDir: file }).database;
  await assert.rejects(broken.started(), DataDirectoryError);
  assert.match((await broken.crashed).stack!, /synod-replica-thread\.js/);
  const members = new Proxy({ 1: `127.0.0.1:${await freePort()}` }, {});
  const { database, client } = open(t, { id: 1, members });
  const cause = new Error("too late");
  await assert.rejects(
    database.ready({ signal: AbortSignal.abort(cause) }),
    (error) => error instanceof Unavailable && error.cause === cause,
  );
  await database.ready();
  const { role, appliedUpTo } = database.status();
  assert.equal(role, "leader");
  await client.execute("CREATE TABLE t (a)");
  assert.ok(database.status().appliedUpTo > appliedUpTo);
  await assert.rejects(database.removeMember(9), MemberError);
  await assert.rejects(database.addMember({ address: (() => {}) as never }), TypeError);
  const { id } = await database.addMember({ address: `127.0.0.1:${await freePort()}`, learner: true });
  assert.equal(database.members().at(-1)!.id, id);
});

test("the functions of exclusively and lead keep their context, their results and their errors", async (t) => {
  const { database } = open(t, { dataDir: ":memory:" });
  const context = new AsyncLocalStorage();
  const error = Object.assign(new Error("mine"), { retry() {} });
  const nested = () => database.exclusively(() => database.exclusively(() => context.getStore()));
  assert.equal(await context.run(error, nested), error);
  await assert.rejects(
    database.exclusively(() => Promise.reject(error)),
    (thrown) => thrown === error,
  );
  const fault = new Promise((resolve) => database.once("fault", (event) => resolve(event.error)));
  database.lead(() => Promise.reject(error));
  assert.equal(await fault, error);
});

test("a COMMIT whose signal is aborted already commits nothing", async (t) => {
  const { client } = open(t, { dataDir: ":memory:" });
  const stream = await client.begin();
  await stream.execute("CREATE TABLE t (a)");
  const body = JSON.stringify({ baton: stream.baton, requests: [{ type: "sequence", sql: "COMMIT" }] });
  await assert.rejects(client.send("/v2/pipeline", body, AbortSignal.abort()), { name: "AbortError" });
  await client.execute("CREATE TABLE t (a)");
});

test("a request that close() cuts short still tells what it has committed", async (t) => {
  const { database, client } = open(t, { dataDir: ":memory:" });
  const requests = ["CREATE TABLE t (a)", ENDLESS, ...Array(200).fill("DELETE FROM t")].map((sql) => ({
    type: "sequence",
    sql,
  }));
  const answer = client.send("/v2/pipeline", JSON.stringify({ requests }));
  await until(async () => (await client.rows("SELECT * FROM sqlite_schema")).length > 0);
  await database.close();
  const { results } = JSON.parse((await answer).body);
  assert.deepEqual([results[0].type, results.at(-1).error.code], ["ok", "CLOSED"]);
});

test("SQL's time follows a faked Date at once, in reads and within a transaction", async (t) => {
  const { client } = open(t, { dataDir: ":memory:" });
  let now = 4e12;
  t.mock.method(Date, "now", () => now);
  for (const stream of [client, await client.begin()])
    for (const stepMs of [0, 250, 86_400_000, 250]) {
      now += stepMs;
      assert.deepEqual((await stream.execute("SELECT unixepoch('subsec')")).rows, [[now / 1000]]);
    }
});

test("the port serves while the program is blocked, and a database that is closed or has crashed lets the process end", async () => {
  const output = await runProgram(`
    const network = { async open() {}, connect() {}, disconnect() {}, send() {}, async close() {} };
    const own = openDatabase({ dataDir: "data", id: 1, members: { 1: "a" }, network, idleTransactionMs: 50 });
    const connection = new own.sqlite3.Database("synod");
    own.exclusively(() => new Promise(() => connection.exec("BEGIN IMMEDIATE", () => own.close())));
    openDatabase({ dataDir: "program.cjs" }).on("fault", () => {});
    const database = openDatabase({ dataDir: ":memory:" });
    database.listen({ address: "127.0.0.1:${await freePort()}", authToken: "${TOKEN}" }).then(({ url }) => {
      const request = { method: "POST", headers: { authorization: "Bearer ${TOKEN}" }, body: '{"requests":[{"type":"sequence","sql":"CREATE TABLE t (a)"}]}' };
      const client = "fetch(...JSON.parse(process.argv[1])).then((answer) => answer.text()).then(console.log)";
      const words = ["-e", client, JSON.stringify([url + "/v2/pipeline", request])];
      require("node:child_process").execFileSync(process.execPath, words, { stdio: "inherit" });
      return database.close();
    });`);
  assert.match(output, /"type":"ok"/);
});

test("the workers of node:cluster share the database's port", async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const output = await runProgram(`
    const cluster = require("node:cluster");
    if (cluster.isWorker)
      openDatabase({ dataDir: ":memory:" }).listen({ address: "${address}", authToken: "${TOKEN}" }).then(() => process.send(1));
    else {
      const workers = [cluster.fork(), cluster.fork()];
      const body = '{"requests":[{"type":"execute","stmt":{"sql":"SELECT hex(zeroblob(1e5))"}}]}';
      Promise.all(workers.map((worker) => require("node:events").once(worker, "message")))
        .then(() => fetch("http://${address}/v2/pipeline", { method: "POST", headers: { authorization: "Bearer ${TOKEN}" }, body }))
        .then((answer) => answer.json())
        .then(({ results }) => console.log(results[0].response.result.rows[0][0].value.length))
        .finally(() => workers.forEach((worker) => worker.process.kill()));
    }`);
  assert.equal(output.trim(), "200000");
});

test("a limit on the address space is named, with a code that invites no retry, and its way out works", async () => {
  const source = `${REQUIRE}
    const database = openDatabase({ dataDir: ":memory:" }).on("fault", () => {});
    database.connectSync({ timeout: 60_000 }).exec("CREATE TABLE t (a)");
    new database.sqlite3.Database("synod").run("INSERT INTO t VALUES (1)", (error) => {
      console.log(error?.message ?? "written");
      database.close();
    });`;
  const run = (...flags: string[]): Promise<string> =>
    start("sh", [
      "-c",
      `ulimit -v ${16 << 20} && exec "$@"`,
      "sh",
      process.execPath,
      ...flags,
      "-e",
      source,
    ]).succeeded();
  assert.match(await run(), /^SQLITE_NOMEM: .*ulimit -v.*--disable-wasm-trap-handler/);
  assert.equal((await run("--disable-wasm-trap-handler")).trim(), "written");
});

test("a worker thread is refused without a wait, but a database that is being closed is waited for", async (t) => {
  const { database, dataDir, client } = open(t);
  await client.execute("CREATE TABLE t AS SELECT 7");
  const source = `${REQUIRE}
    const { parentPort, workerData: dataDir } = require("node:worker_threads");
    const told = [];
    const logger = { info: (_, text) => told.push(text), warn() {}, error() {} };
    openDatabase({ dataDir, logger }).ready().catch(({ message }) => parentPort.postMessage({ message, told }));`;
  const [{ message, told }] = await once(new Worker(source, { eval: true, workerData: dataDir }), "message");
  assert.match(message, /another thread of this process: .*by messages or through a port/);
  assert.doesNotMatch(told.join(), /waiting/);

  void database.close();
  const logger = { info() {}, warn() {}, error() {} };
  const next = open(t, { dataDir, logger });
  // The first database hears of its close only when this callback ends, and the next one starts meanwhile.
  assert.throws(() => next.database.connectSync({ timeout: 1500 }).exec("SELECT 1"), { code: "SQLITE_BUSY" });
  assert.deepEqual(await next.client.rows("SELECT * FROM t"), [[7n]]);
});
