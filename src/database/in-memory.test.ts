// A database without files, and live queries on it.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { numbers } from "./cluster-for-tests.js";
import { connectDatabase, type DatabaseFetch, extractDatabase, openDatabase } from "./index.js";

async function opened(t: TestContext, restore?: string) {
  const database = openDatabase({ dataDir: ":memory:", restore });
  t.after(() => database.close());
  await database.ready();
  return { database, client: clientOf(database.fetch) };
}

async function connected(t: TestContext) {
  const authToken = "the-token-of-this-test";
  const { url } = await (await opened(t)).database.listen({
    address: `127.0.0.1:${await freePort()}`,
    authToken,
  });
  const database = connectDatabase({ urls: [url], authToken });
  t.after(() => database.close());
  return { database, client: clientOf(database.fetch) };
}

function clientOf(fetch: DatabaseFetch): TestClient {
  return new TestClient(async (path, body) => {
    const response = await fetch(`http://synod${path}`, { method: "POST", body });
    return { status: response.status, body: await response.text() };
  });
}

test("each database in memory is new, and even a large transaction makes no file", async (t) => {
  const { client } = await opened(t);
  await client.script(`CREATE TABLE t AS SELECT randomblob(1000) FROM ${numbers(12_000)}; VACUUM`);
  assert.deepEqual(await client.rows("SELECT count(*) FROM t"), [[12_000n]]);
  await assert.rejects((await opened(t)).client.rows("SELECT * FROM t"), /no such table/);
  assert.equal(existsSync(":memory:"), false);
});

test("a database in memory starts from a backup or a file", async (t) => {
  const { database, client } = await opened(t);
  const backup = join(scratchFolder(), "backup");
  await client.script("CREATE TABLE t AS SELECT 7");
  await writeFile(backup, (await database.snapshot()).pieces);
  await extractDatabase(backup, `${backup}.db`);
  for (const restore of [backup, `${backup}.db`])
    assert.deepEqual(await (await opened(t, restore)).client.rows("SELECT * FROM t"), [[7n]]);
});

test("a member of a cluster cannot be in memory, where it would forget its promises", () => {
  const options = { dataDir: ":memory:", id: 1, members: { 1: "127.0.0.1:7001" } };
  assert.throws(() => openDatabase(options), /remove the id option/);
});

for (const open of [opened, connected])
  describe(`on a database that is ${open.name}`, () => {
    test("a watch runs only for its tables, skips states for a slow reader, and ends with the database", async (t) => {
      const { database, client } = await open(t);
      await client.script("CREATE TABLE Orders (a); CREATE TABLE other (a)");
      const counts = database.watch(() => client.rows("SELECT count(*) FROM orders"), { tables: ["ORDERS"] });
      assert.deepEqual((await counts.next()).value, [[0n]]);
      const next = counts.next();
      for (const table of ["other", "other", "orders"])
        await client.execute(`INSERT INTO ${table} VALUES (1)`);
      assert.deepEqual((await next).value, [[1n]]);
      for (const value of [2, 3]) await client.execute(`INSERT INTO orders VALUES (${value})`);
      assert.deepEqual((await counts.next()).value, [[3n]]);
      const last = counts.next();
      await database.close();
      assert.equal((await last).done, true);
    });

    test("a watch follows a table that a migration turns into a view", async (t) => {
      const { database, client } = await open(t);
      await client.script("CREATE TABLE t (a)");
      const rows = database.watch(() => client.rows("SELECT * FROM t"), { tables: ["t"] });
      await rows.next();
      await client.script("ALTER TABLE t RENAME TO u; CREATE VIEW t AS SELECT * FROM u");
      await rows.next();
      await client.execute("INSERT INTO u VALUES (1)");
      assert.deepEqual((await rows.next()).value, [[1n]]);
    });

    test("a watch refuses mistakes, and ends with its query's error or its signal", async (t) => {
      const { database, client } = await open(t);
      assert.throws(() => database.watch(Promise.resolve() as never), /needs a function/);
      for (const tables of ["orders", [], [{}]])
        assert.throws(() => database.watch(() => 1, { tables } as never), /tables must list SQL table names/);
      await assert.rejects(
        database.watch(() => 1, { tables: ["ordres"] }).next(),
        /"ordres", but there is no such/,
      );
      await assert.rejects(database.watch(() => client.rows("SELECT nothing_here")).next(), /no such column/);
      const gone = new AbortController();
      const ones = database.watch(() => 1, { signal: gone.signal });
      await ones.next();
      const waiting = ones.next();
      gone.abort();
      await assert.rejects(waiting, { name: "AbortError" });
    });
  });
