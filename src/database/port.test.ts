// What the removal of a token and a drain do to the streams of a port, and how tokens share a replica, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Port } from "../sql/api/port.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { CONNECTION_PATH } from "../sql/hrana/extensions.js";
import { post } from "./border-for-tests.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { MemoryBudget } from "./engine/memory-budget.js";
import { encodeValues, NEW_CONNECTION } from "./engine/stream-values.js";
import { DatabasePortService } from "./replica/serving/port-service.js";

const OLD = { token: "old", isReadOnly: false };
const NEW = { token: "new", isReadOnly: false };

async function portOn({ sessions }: SqlReplica, token = OLD) {
  const port = new Port(
    (isReadOnly, fingerprint) =>
      new DatabasePortService(
        sessions,
        { fingerprint, isReadOnly, isRelayed: false },
        { maxAnswerBytes: 1 << 20, maxStreams: 10 },
      ),
  );
  await port.setTokens([token]);
  const access = port.accessOf({ headers: { authorization: `Bearer ${token.token}` } })!;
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

test("token workers: one that has taken all readers leaves some to each other, and does not get these", () =>
  onCluster(async ({ sessions }, _leader, cluster) => {
    const { threads } = sessions.context;
    const owners: string[] = [];
    const gone = { isGone: false };
    const take = (owner: string) =>
      threads.takeReader(gone, owner).then((thread) => {
        owners.push(owner);
        return thread;
      });
    const reports = Promise.allSettled(Array.from({ length: 12 }, () => take("analyst")));
    await cluster.sleep(3000);
    assert.equal(owners.length, 8);
    for (const thread of await Promise.all([take("shop"), take("")])) threads.release(thread);
    await cluster.sleep(1000);
    assert.deepEqual(owners.slice(8), ["shop", ""]);
    gone.isGone = true;
    await reports;
  }));

test("reports with temporary tables leave a worker to writes", () =>
  onCluster(async ({ sessions }) => {
    const { threads } = sessions.context;
    const homes = Array.from({ length: 8 }, () => threads.takeHome(null));
    const writer = threads.takeWriter(null);
    assert.deepEqual([new Set(homes).size, homes.includes(writer)], [3, false]);
    for (const thread of [...homes, writer]) threads.release(thread);
  }));

test("nor do they join the worker of an open transaction", () =>
  onCluster(async ({ sessions }) => {
    const { threads } = sessions.context;
    const writer = threads.takeWriter(null);
    const homes = Array.from({ length: 8 }, () => threads.takeHome(null));
    assert.deepEqual([new Set(homes).size, homes.includes(writer)], [3, false]);
    for (const thread of [...homes, writer]) threads.release(thread);
  }));

test("token memory: one whose answers fill the budget waits, and another token and the program go on", () => {
  const memory = new MemoryBudget(8 << 20);
  const large = "SELECT randomblob(500000)";
  return onCluster(
    async (own) => {
      const analyst = await portOn(own);
      const shop = await portOn(own, NEW);
      const body = JSON.stringify({ requests: [{ type: "execute", stmt: { sql: large } }] });
      // Nobody reads these answers, and in the end one is refused.
      while ((await analyst.service.answer("POST", "/v3/pipeline", body, undefined, true)).large);
      const refused = assert.rejects(analyst.client.rows(large), { code: "SQLITE_BUSY" });
      for (const client of [shop.client, own.client]) await assert.doesNotReject(client.rows(large));
      await refused;
    },
    { memory },
  );
});

test("the activity tells tokens apart by their fingerprints", () =>
  onCluster(async (own) => {
    for (const token of [{ ...OLD, isReadOnly: true }, NEW]) await (await portOn(own, token)).client.begin();
    assert.deepEqual(
      own.sessions.context.openWork.list().map(({ token }) => token),
      [
        { fingerprint: "11507a0e", isReadOnly: false },
        { fingerprint: "cba06b57", isReadOnly: true },
      ],
    );
  }));
