// The rules of the border in races that the search seldom hits, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_WAITING_NOTICES } from "../library/threads/updates.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { numbers, onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { NEW_STREAM } from "./engine/stream-values.js";
import { plainQuery } from "./tasks/runner.js";

const COUNT = "SELECT count(*) FROM t";
const ALWAYS_FRESH = { maxAgeMs: 60_000 };

/** Undefined unless the program's thread answers by itself. */
async function quickCount({ program }: SqlReplica): Promise<unknown> {
  const { outcome } = await program.quickReads.read({ ...plainQuery(COUNT), wantsRows: true }, NEW_STREAM);
  if (outcome instanceof Error) throw outcome;
  return outcome?.rows[0]?.[0];
}

test("B1 notices: events that the program does not take in time are dropped and counted", () =>
  onCluster(async ({ id, program }, _leader, cluster) => {
    await cluster.sleep(100);
    const heard: string[] = [];
    program.replica.remote.listeners.add("fault", ({ text }) => void heard.push(text));
    const count = 3 * MAX_WAITING_NOTICES;
    for (let i = 0; i < count; i += 1) cluster.life(id).replica.report(`fault ${i}`);
    await cluster.sleep(100);
    const kept = heard.filter((text) => text.startsWith("fault")).length;
    assert.ok(kept < count);
    const dropped = heard.map((text) =>
      Number(/^(\d+) log lines and events were dropped/.exec(text)?.[1] ?? 0),
    );
    assert.equal(
      dropped.reduce((sum, each) => sum + each),
      count - kept,
    );
  }));

test("B2 members: a change of the members shows as soon as its call resolves", () =>
  onCluster(async (_follower, { program }) => {
    const { remote } = program.replica;
    await remote.forwarded.addMember({ address: "replica-4:1" });
    assert.equal(remote.readings.members.length, 4);
  }));

test("a listener finds the new leader in the status", () =>
  onCluster(async ({ id, program: { replica } }, leader, cluster) => {
    const found: number[] = [];
    replica.remote.listeners.add("leader", (event) => {
      if (event.leader === id) found.push(replica.status().leader);
    });
    await cluster.life(leader.id).replica.handOverTo(id);
    await cluster.sleep(100);
    assert.deepEqual(found, [id]);
  }));

test("B3 earlier catch-up: a read does not share a catch-up that has begun before it", () =>
  onCluster(async (follower, leader, cluster) => {
    await leader.client.execute("CREATE TABLE t (a)");
    assert.equal(await quickCount(follower), 0n);
    const { context } = follower.sessions;
    const catchUp = context.catchUp.bind(context);
    // Its answer is slow to cross the border.
    context.catchUp = () => catchUp().then(() => cluster.sleep(200));
    const earlier = quickCount(follower);
    await cluster.sleep(20);
    cluster.isolate(follower.id);
    await leader.client.execute("INSERT INTO t VALUES (1)");
    const later = quickCount(follower);
    assert.equal(await earlier, 0n);
    cluster.heal();
    assert.equal(await later, 1n);
  }));

test("B3 exclusively: no quick read runs beside exclusive work", () =>
  onCluster(async (follower) => {
    await follower.client.execute("CREATE TABLE t (a)");
    assert.equal(await follower.exclusively(() => quickCount(follower)), undefined);
    assert.equal(await quickCount(follower), 0n);
  }, ALWAYS_FRESH));

test("the program's thread does not parse a write, and still answers a read that quotes one", (t) =>
  onCluster(async ({ client, program }) => {
    await client.execute("CREATE TABLE t (a)");
    const parse = t.mock.method(JSON, "parse");
    await client.execute("\n  insert into t values ('marked')");
    assert.equal(parse.mock.calls.filter(({ arguments: [text] }) => text.includes("marked")).length, 1);

    const read = t.mock.method(program.quickReads, "read");
    const quoted = '{"sql": "INSERT INTO t VALUES (1)"}';
    assert.deepEqual(await client.rows({ sql: "SELECT ?", args: [quoted] }), [[quoted]]);
    assert.equal(read.mock.callCount(), 1);
  }));

test("B3 temporary: a connection reads its temporary table, and not the one that it hides", () =>
  onCluster(async ({ program }) => {
    const connection = program.connect({});
    await connection.script("CREATE TABLE t (a); CREATE TEMP TABLE t AS SELECT 1");
    const outcome = await connection.execute({ ...plainQuery(COUNT), wantsRows: true });
    assert.deepEqual(outcome instanceof Error ? outcome : outcome.rows, [[1n]]);
  }));

test("B3 closing: a fresh replica answers no read once it is told to close", () =>
  onCluster(async (follower) => {
    await follower.client.execute("CREATE TABLE t (a)");
    assert.equal(await quickCount(follower), 0n);
    const closing = follower.program.replica.close();
    assert.equal(await quickCount(follower), undefined);
    await closing;
  }, ALWAYS_FRESH));

test("B3 retired table: quick reads go on after the file has outgrown its shared table", () =>
  onCluster(async (follower, _leader, cluster) => {
    await follower.client.execute("CREATE TABLE t (a)");
    assert.equal(await quickCount(follower), 0n);
    await follower.client.execute(`INSERT INTO t SELECT zeroblob(50000) FROM ${numbers(4)}`);
    await cluster.sleep(1000);
    assert.equal(await quickCount(follower), 4n);
  }, ALWAYS_FRESH));

test("B5 late abort: an abort that crosses its answer still ends the transaction", () =>
  onCluster(async ({ id, client, program }, _leader, cluster) => {
    await client.execute("CREATE TABLE t (a)");
    const { port } = program.replica;
    const ask = port.ask.bind(port);
    const gone = new AbortController();
    port.ask = (name, ...values) => ask(name, ...values).finally(() => gone.abort());
    const impatient = new TestClient((path, body) => client.send(path, body, gone.signal));
    const requests = ["BEGIN TRANSACTION READONLY", COUNT].map((sql) => ({ type: "execute", stmt: { sql } }));
    await impatient.stream().pipeline(...requests);
    await cluster.sleep(100);
    assert.ok(cluster.life(id).machine.durable.state.pins.isEmpty);
  }));

test("in exclusive work too, an abort that crosses its answer ends the transaction", () =>
  onCluster(async ({ client, program }) => {
    await client.execute("CREATE TABLE t (a)");
    await program.exclusive.run(async (shared) => {
      const { port } = program.replica;
      const ask = port.ask.bind(port);
      const gone = new AbortController();
      port.ask = (name, ...values) => ask(name, ...values).finally(() => gone.abort());
      const impatient = new TestClient((path, body) => shared.answer("POST", path, body, gone.signal));
      await impatient.stream().pipeline({ type: "sequence", sql: "BEGIN; INSERT INTO t VALUES (1)" });
      await new TestClient((path, body) => shared.answer("POST", path, body)).execute(
        "INSERT INTO t VALUES (2)",
      );
    });
    assert.deepEqual(await client.rows("SELECT a FROM t"), [[2n]]);
  }));

test("a close in the middle of exclusive work does not blame that for its open transaction", () =>
  onCluster(async ({ program, exclusively }) => {
    let closing: Promise<void> | undefined;
    const work = exclusively(async (shared) => {
      await shared.begin();
      closing = program.close();
    });
    await assert.rejects(work, { code: "CLOSED" });
    await closing;
  }));
