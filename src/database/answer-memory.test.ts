// The budget that all answers share. test/system/cli/sql-memory.test.ts measures a real process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { mockTimers } from "../../test/support/mock-timers.js";
import { until } from "../../test/support/until.js";
import { numbers, onCluster } from "./cluster-for-tests.js";
import { MemoryBudget } from "./engine/memory-budget.js";
import { openDatabase } from "./index.js";
import { processBudget } from "./threads/node-threads.js";
import { plainQuery } from "./threads/runner.js";

const TOTAL = 8 << 20;
const LARGE = "SELECT randomblob(500000)";

test("packed rows have the values of plain ones", () =>
  onCluster(async ({ client, sessions }) => {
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
    const result = await sessions.connect({}).execute({ ...plainQuery(sql), wantsRows: true });
    assert.deepEqual("rows" in result && result.rows, expected);
  }));

test("while others have the memory, a large read waits, small calls go on, and a refused write is undone", () => {
  const memory = new MemoryBudget(TOTAL);
  return onCluster(
    async ({ client }, _leader, cluster) => {
      const release = memory.hold(7 << 20);
      await client.execute("CREATE TABLE t (a)");
      await client.execute("INSERT INTO t VALUES (1) RETURNING a");
      for (const sql of [LARGE, `INSERT INTO t ${LARGE} RETURNING a`])
        await assert.rejects(client.execute(sql), { code: "SQLITE_BUSY", message: /taken the memory/ });
      assert.deepEqual(await client.rows("SELECT a FROM t"), [[1n]]);
      await Promise.all([client.rows(LARGE), client.rows(LARGE), cluster.sleep(3000).then(release)]);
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
  const database = openDatabase({ dataDir: ":memory:" });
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

  const scarcity = t.mock.getter(memory, "isScarce", (): boolean => false).mock;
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
