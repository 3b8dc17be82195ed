// The budget that all answers share. test/system/cli/sql-memory.test.ts measures a real process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers, onCluster } from "./cluster-for-tests.js";
import { MemoryBudget } from "./engine/memory-budget.js";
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
