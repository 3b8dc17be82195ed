// What the removal of a token and a drain do to the streams of a port, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Port } from "../sql/api/port.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { CONNECTION_PATH } from "../sql/hrana/extensions.js";
import { post } from "./border-for-tests.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { encodeValues, NEW_CONNECTION } from "./engine/stream-values.js";
import { DatabasePortService } from "./replica/serving/port-service.js";

const OLD = { token: "old", isReadOnly: false };
const NEW = { token: "new", isReadOnly: false };

async function portOn({ sessions }: SqlReplica, token = OLD) {
  const port = new Port(
    (isReadOnly) =>
      new DatabasePortService(
        sessions,
        { isReadOnly, isRelayed: false },
        { maxAnswerBytes: 1000, maxStreams: 10 },
      ),
  );
  await port.setTokens([token]);
  const access = port.accessOf({ headers: { authorization: "Bearer old" } })!;
  const service = await access.service;
  const watch = new AbortController();
  access.watches.add(watch);
  return { port, watch, service, client: new TestClient((path, body) => post(service, path, body)) };
}

test("token removed: its transactions and watches end, also if it only loses its right to write", () =>
  onCluster(async (own) => {
    for (const remaining of [NEW, { ...OLD, isReadOnly: true }]) {
      const { port, client, watch } = await portOn(own);
      const transaction = await client.begin();
      await port.setTokens([NEW, OLD]);
      await transaction.execute("CREATE TABLE t (a)");
      await port.setTokens([remaining]);
      assert.equal(own.sessions.context.turnHolder, null);
      assert.ok(watch.signal.aborted);
      await assert.rejects(transaction.execute("COMMIT"), { code: "CLOSED" });
    }
  }));

test("a stream keeps its pragmas on another replica if its port closes during a request", () =>
  onCluster(async (own, other, cluster) => {
    let { port, service } = await portOn(own);
    const stream = new TestClient((path, body) => post(service, path, body)).stream();
    await stream.execute("PRAGMA foreign_keys = OFF");
    const running = stream.execute("CREATE TABLE t (a)");
    await cluster.sleep(0.01);
    await port.close();
    await running;
    ({ port, service } = await portOn(other));
    assert.deepEqual((await stream.execute("PRAGMA foreign_keys")).rows, [[0n]]);
  }));

test("a savepoint that the server aborts still counts, so that an ORM can roll back to it", () =>
  onCluster(async (own) => {
    const { service } = await portOn(own);
    const state = { values: encodeValues(NEW_CONNECTION), rebuild: null, levels: null };
    const connection = { id: "1", state, queuedMs: 0, patienceMs: null };
    const run = async (baton: string | null, sql: string, gone?: AbortSignal) => {
      const body = JSON.stringify({ baton, connection, requests: [{ type: "execute", stmt: { sql } }] });
      return JSON.parse((await post(service, CONNECTION_PATH, body, gone)).body);
    };
    const { baton } = await run(null, "BEGIN");
    const answer = await run(baton, "SAVEPOINT a", AbortSignal.abort());
    assert.deepEqual([answer.results[0].type, answer.connection.levels], ["ok", [null, "a"]]);
  }));

test("a drain serves all at first, then only open transactions, and those for a bounded time", () =>
  onCluster(async (own, _leader, cluster) => {
    for (const finishes of [true, false]) {
      const { port, client } = await portOn(own);
      const drained = port.drain(cluster.time, { delayMs: 500, timeoutMs: 1000 });
      const transaction = await client.begin();
      await cluster.sleep(600);
      await assert.rejects(client.rows("SELECT 1"), { code: "CLOSED" });
      await transaction.execute(finishes ? "COMMIT" : "SELECT 1");
      assert.equal(await drained, finishes);
      await port.close();
    }
  }));

test("a replica that is cut off sends no heartbeat, and ends its watches", () =>
  onCluster(async (own, _leader, cluster) => {
    const { service, watch } = await portOn(own);
    const events = service.events!(null, watch.signal);
    assert.match(
      `${(await events.next()).value}${(await events.next()).value}`,
      /^event: change.*\n\n:\n\n$/s,
    );
    cluster.isolate(own.id);
    await assert.rejects(events.next(), { name: "Unavailable" });
    cluster.heal();
  }));

test("token read-only: a write outside a transaction is refused", () =>
  onCluster(async (own) => {
    const { client } = await portOn(own, { ...OLD, isReadOnly: true });
    await assert.rejects(client.execute("CREATE TABLE t (a)"), { code: "SQLITE_READONLY" });
  }));

test("client rebuild: the guard travels to another replica with the state of its connection", () =>
  onCluster(async (own, other) => {
    let state = { values: encodeValues(NEW_CONNECTION), rebuild: null, levels: null };
    const runOn = async (replica: SqlReplica, sql: string) => {
      const { port, service } = await portOn(replica);
      const connection = { id: "1", state, queuedMs: 0, patienceMs: null };
      const { body } = await post(
        service,
        CONNECTION_PATH,
        JSON.stringify({ connection, requests: [{ type: "execute", stmt: { sql } }] }),
      );
      state = JSON.parse(body).connection;
      await port.close();
      return body;
    };
    for (const sql of ["CREATE TABLE t (a)", "CREATE TABLE spare (a)", "INSERT INTO spare SELECT a FROM t"])
      await runOn(own, sql);
    await other.client.execute("INSERT INTO t VALUES (1)");
    assert.match(await runOn(other, "DROP TABLE t"), /may have changed since its rows were copied/);
  }));
