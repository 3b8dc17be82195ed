// The budget that all answers share. test/system/cli/sql-memory.test.ts measures a real process.

import assert from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { mockTimers } from "../../test/support/mock-timers.js";
import { until } from "../../test/support/until.js";
import { RequestMemory } from "../sql/api/request-memory.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { HranaService } from "../sql/hrana/service.js";
import { numbers, onCluster, TIMEOUTS } from "./cluster-for-tests.js";
import { MemoryBudget } from "./engine/memory-budget.js";
import { openServedDatabase } from "./open-database.js";
import { processBudget } from "./program/node-program.js";
import { plainQuery } from "./tasks/runner.js";

const TOTAL = 8 << 20;
const LARGE = "SELECT randomblob(500000)";
const TAKEN = { code: "SQLITE_BUSY", message: /are using the memory/ };

test("packed rows have the values of plain ones", () =>
  onCluster(async ({ client, program }) => {
    const long = '\ufeff\u00e4"\n\u20ac\u{1f600}x'.repeat(3000);
    const sql = `SELECT i, -9223372036854775807, 0.5, NULL, '', x'', '\u00e4', '${long}', CAST('${long}!' AS BLOB) FROM ${numbers(5)}`;
    const blob = new TextEncoder().encode(`${long}!`);
    const expected = [1n, 2n, 3n, 4n, 5n].map((i) => [
      i,
      1n - 2n ** 63n,
      0.5,
      null,
      "",
      new Uint8Array(),
      "\u00e4",
      long,
      blob,
    ]);
    assert.deepEqual(await client.rows(sql), expected);
    const result = await program.connect({}).execute({ ...plainQuery(sql), wantsRows: true });
    assert.deepEqual("rows" in result && result.rows, expected);
  }));

test("while others have the memory, a large read waits, small calls and writers go on, and a refused write is undone", () => {
  const memory = new MemoryBudget(TOTAL);
  return onCluster(
    async ({ client }, _leader, cluster) => {
      const release = memory.hold(7 << 20);
      await client.execute("CREATE TABLE t (a)");
      await client.execute("INSERT INTO t VALUES (1) RETURNING a");
      await assert.rejects(client.execute(LARGE), TAKEN);
      const insert = `INSERT INTO t ${LARGE} RETURNING a`;
      const releaseRest = memory.hold(1 << 20);
      const stream = await client.begin();
      for (const sql of [insert, LARGE, "ROLLBACK"]) await stream.execute(sql);
      const releaseReserve = memory.hold(8 << 20);
      await assert.rejects(client.execute(insert), TAKEN);
      releaseReserve();
      releaseRest();
      assert.deepEqual(await client.rows("SELECT a FROM t"), [[1n]]);
      await Promise.all([client.rows(LARGE), client.rows(LARGE), cluster.sleep(3000).then(release)]);
      await cluster.sleep(1);
      assert.equal(memory.usedBytes, 0);
    },
    { memory },
  );
});

test("what SQLite takes for a read counts too, a write may take more, and refusals leave nothing", () => {
  const memory = new MemoryBudget(TOTAL);
  const hungry = "SELECT length(zeroblob(4e7) || 'a')";
  return onCluster(
    async ({ client }, _leader, cluster) => {
      await assert.rejects(client.execute(hungry), { code: "SQLITE_NOMEM", message: /more memory/ });
      await assert.rejects(client.execute(`${LARGE} FROM ${numbers(3)}`), { code: "SQLITE_TOOBIG" });
      await client.execute("SELECT length(randomblob(27e6))");
      await client.execute(`CREATE TABLE t AS ${hungry}`);
      await cluster.sleep(1);
      assert.equal(memory.usedBytes, 0);
    },
    { memory },
  );
});

test("a client that stalls loses its answer only while memory is scarce", async (t) => {
  const database = openServedDatabase({ dataDir: ":memory:" });
  t.after(() => database.close());
  await database.ready();
  const authToken = "a".repeat(16);
  const { url } = await database.listen({ address: `127.0.0.1:${await freePort()}`, authToken });
  const body = JSON.stringify({
    batch: { steps: [{ stmt: { sql: `SELECT zeroblob(3e5) FROM ${numbers(100)}` } }] },
  });
  const ask = (): Promise<Response> =>
    fetch(`${url}/v3/cursor`, { method: "POST", headers: { authorization: `Bearer ${authToken}` }, body });
  const memory = processBudget();
  mockTimers(t, "setInterval");
  const ticking = (isDone: () => boolean) =>
    until(() => {
      t.mock.timers.tick(10_000);
      return isDone();
    });

  const scarcity = t.mock.getter(MemoryBudget.prototype, "isScarce", (): boolean => false).mock;
  const patient = await ask();
  const looks = scarcity.callCount();
  await ticking(() => scarcity.callCount() > looks);
  const lines = (await patient.text()).trim().split("\n");
  assert.equal(lines.filter((line) => JSON.parse(line).row?.[0].base64.length === 4e5).length, 100);

  const dropped = await ask();
  const { usedBytes } = memory;
  scarcity.mockImplementation(() => true);
  await ticking(() => memory.usedBytes <= usedBytes - 3e7);
  await assert.rejects(dropped.text());
});

test("an idle worker with temporary tables holds none of the budget, and cannot grow read by read", () => {
  const memory = new MemoryBudget(TOTAL);
  return onCluster(
    async ({ client }) => {
      const stream = client.stream();
      await stream.execute("CREATE TEMP TABLE t (a)");
      await stream.execute("SELECT length(randomblob(27e6))");
      assert.equal(memory.usedBytes, 0);
      await assert.rejects(stream.execute("SELECT length(randomblob(33e6))"), { code: "SQLITE_NOMEM" });
      await stream.close();
    },
    { memory },
  );
});

test("idle workers together set aside no more than the size of the budget", () => {
  const memory = new MemoryBudget(TOTAL);
  const first = memory.openAccount();
  const second = memory.openAccount();
  for (const account of [first, second]) {
    assert.equal(account.take(5 << 20, "growth"), null);
    memory.setAside(account);
  }
  assert.equal(memory.usedBytes, 2 << 20);
  assert.equal(first.take(3 << 20, "growth")?.code, "SQLITE_TOOBIG");
  memory.closeAccount(first);
  memory.setAside(second);
  assert.equal(memory.usedBytes, 0);
});

test("a pipeline waits for memory only once, and a read whose turn comes late still tries", () => {
  const memory = new MemoryBudget(TOTAL);
  return onCluster(
    async ({ client }, _leader, cluster) => {
      memory.hold((7 << 20) - 600_000);
      const requests = Array(5).fill({ type: "execute", stmt: { sql: LARGE } });
      const stream = client.stream();
      const tooLate = cluster.sleep(2 * TIMEOUTS.busyTimeoutMs);
      await assert.rejects(Promise.race([stream.pipeline(...requests), tooLate]), TAKEN);

      const release = memory.hold(600_000);
      await Promise.all([
        assert.rejects(client.execute("SELECT randomblob(900000)"), TAKEN),
        cluster.sleep(20).then(() => stream.execute(LARGE)),
        cluster.sleep(3000).then(release),
      ]);
    },
    { memory },
  );
});

test("a pipeline whose own results exhaust the budget is too big, because no retry could help", () =>
  onCluster(
    async ({ client }) => {
      const stream = client.stream();
      const requests = Array(5).fill({ type: "execute", stmt: { sql: "SELECT randomblob(140000)" } });
      await assert.rejects(stream.pipeline(...requests), { code: "SQLITE_TOOBIG", message: /of memory/ });
      await stream.pipeline(...requests.slice(0, 2));
    },
    { memory: new MemoryBudget(600_000) },
  ));

test("long values count for about the memory that they take", () =>
  onCluster(async ({ program }) => {
    const connection = program.connect({});
    for (const [length, rows, factor] of [
      [10_000, 1, 3.1],
      [30_000, 1, 1.3],
      [34_000, 1, 1.3],
      [44_000, 40, 1.2],
      [65_536, 40, 1.2],
    ] as const) {
      const sql = `SELECT i, zeroblob(${length}) FROM ${numbers(rows)}`;
      const result = await connection.execute({ ...plainQuery(sql), wantsRows: true });
      const counted = "rows" in result ? result.memoryBytes! / (length * rows) : 0;
      assert.ok(counted >= 1 && counted <= factor, `${length} bytes count ${counted} times`);
    }
  }));

test("large writes that wait for the lock stay unread, and its holder can still send a large statement and commit", async (t) => {
  const database = openServedDatabase({ dataDir: ":memory:", idleTransactionMs: 600_000 });
  t.after(() => database.close());
  await database.ready();
  const authToken = "a".repeat(16);
  const { url } = await database.listen({ address: `127.0.0.1:${await freePort()}`, authToken });
  const client = new TestClient(async (path, body) => {
    const answer = await fetch(url + path, {
      method: "POST",
      headers: { authorization: `Bearer ${authToken}` },
      body,
    });
    return { status: answer.status, body: await answer.text() };
  });
  await client.execute("CREATE TABLE t (a)");
  const asked = t.mock.method(RequestMemory.prototype, "take").mock;
  const read = t.mock.method(HranaService.prototype, "answer").mock;
  t.mock.method(MemoryBudget.prototype, "hasPlentyFor", (): boolean => false);
  const insert = { sql: "INSERT INTO t VALUES (?)", args: ["x".repeat(100_000)] };
  const holder = await client.begin();
  const writes = Array.from({ length: 4 }, () => client.execute(insert));
  await until(() => asked.callCount() === 4 && read.callCount() >= 2);
  await holder.execute(insert);
  assert.equal(read.callCount(), 3);
  await holder.execute("COMMIT");
  await Promise.all(writes);
  assert.deepEqual(await client.rows("SELECT count(*) FROM t"), [[5n]]);
});
