// What a client of the port of `createDatabase` can do to three processes.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TestClient } from "../../src/sql/hrana/client-for-tests.js";
import { Example, IDS } from "../support/example.js";
import { until } from "../support/until.js";

const TOKEN = "0123456789abcdef";
const PROGRAM = `
  import { createDatabase } from "synod/sqlite";
  const id = Number(process.argv[2]);
  const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
  const database = createDatabase({ id, members, dataDir: "data/" + id });
  database.on("leader", ({ leader }) => leader === id && console.log("leading"));
  await database.ready();
  await database.listen({ address: "127.0.0.1:" + (7010 + id), authToken: "${TOKEN}" });
  console.log("listening");`;
const ENDLESS =
  "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n WHERE i < 0";

test("a statement that never ends blocks only the replica that has got it, and none reaches a file", async (t) => {
  const project = await Example.prepare(t, "server.js");
  project.write("server.js", PROGRAM);
  const clientOf = (id: number) =>
    new TestClient(async (path, body) => {
      const headers = { authorization: `Bearer ${TOKEN}` };
      const response = await fetch(`http://127.0.0.1:${project.port + 10 + id}${path}`, {
        method: "POST",
        headers,
        body,
      });
      return { status: response.status, body: await response.text() };
    });
  for (const id of IDS) project.launch(id);
  await project.allSay("listening");
  const leader = await project.says("leading");
  const other = clientOf(IDS.find((id) => id !== leader)!);
  await other.execute("CREATE TABLE t (n)");
  await assert.rejects(other.execute("VACUUM INTO 'copy.db'"), /cannot be used/);
  assert.equal(existsSync(join(project.folder, "copy.db")), false);

  const unanswered = assert.rejects(clientOf(leader).execute(ENDLESS), /fetch failed/);
  // It no longer answers even this.
  const probe = () =>
    fetch(`http://127.0.0.1:${project.port + 10 + leader}`, { signal: AbortSignal.timeout(500) });
  await until(() =>
    probe().then(
      () => false,
      () => true,
    ),
  );
  await other.execute("INSERT INTO t VALUES (1)");
  await project.kill(leader);
  await unanswered;
  project.launch(leader);
  await project.allSay("listening");
  assert.deepEqual(await clientOf(leader).rows("SELECT n FROM t"), [[1n]]);
});
