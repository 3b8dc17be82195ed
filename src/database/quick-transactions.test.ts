// Transactions that run in the program's thread, and their way to a worker, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestStream } from "../sql/hrana/client-for-tests.js";
import { stateIdOf } from "./blocks/blocks.js";
import { IN_WORKER, numbers, onCluster, type SqlReplica, TIMEOUTS } from "./cluster-for-tests.js";
import { watch } from "./program/live-query.js";
import { drive, rowsOf, SimulatedSync } from "./sync-for-tests.js";
import { InPlace, MAX_DRAFT_READS } from "./tasks/in-place.js";
import { plainQuery } from "./tasks/runner.js";

const INSERT = "INSERT INTO t VALUES (1)";

const countOn = async ({ client }: SqlReplica) => Number(await client.rows("SELECT count(*) FROM t"));

async function beginWith({ client }: SqlReplica, sql: string): Promise<TestStream> {
  const transaction = await client.begin();
  await transaction.execute(sql);
  return transaction;
}

/** From now on, the result has the statements that the workers of this replica get. */
function statementsInWorkers({ sessions }: SqlReplica): string[] {
  const statements: string[] = [];
  const thread = sessions.context.threads.takeWriter(null);
  const run = thread.run.bind(thread);
  thread.run = (request, clients) => {
    statements.push(...request.tasks.flatMap(({ queries }) => queries.map(({ sql }) => sql)));
    return run(request, clients);
  };
  sessions.context.threads.release(thread);
  return statements;
}

function scene(name: string, work: Parameters<typeof onCluster>[0]): void {
  test(name, () =>
    onCluster(async (...parts) => {
      await parts[1].client.execute("CREATE TABLE t (a)");
      await work(...parts);
    }),
  );
}

scene(
  "a small transaction needs no worker, also with reads beside it, and wakes a live query",
  async (own) => {
    const inWorkers = statementsInWorkers(own);
    const counts = watch(own.program.replica, () => countOn(own), ["t"], undefined);
    assert.equal((await counts.next()).value, 0);
    const transaction = await beginWith(own, INSERT);
    assert.equal(await countOn(own), 0);
    for (const sql of [INSERT, "COMMIT"]) await transaction.execute(sql);
    assert.equal((await counts.next()).value, 2);
    await counts.return();
    assert.deepEqual(inWorkers, []);
  },
);

for (const [name, value] of [
  ["B6 seed", "random()"],
  ["B6 time", "unixepoch('subsec')"],
])
  scene(`${name}: a worker repeats ${value}, and goes on with new values`, async (own, other, cluster) => {
    const inWorkers = statementsInWorkers(own);
    const insert = `INSERT INTO t VALUES (${value}) RETURNING a`;
    const transaction = await own.client.begin();
    const seen = [];
    for (const sql of [insert, insert, IN_WORKER, insert, "COMMIT"]) {
      const running = transaction.execute(sql);
      await assert.doesNotReject(running);
      if (sql === insert) seen.push(...(await running).rows);
      await cluster.sleep(100);
    }
    assert.deepEqual(inWorkers, [insert, insert, IN_WORKER, insert, "COMMIT"]);
    assert.deepEqual(await other.client.rows("SELECT DISTINCT a FROM t"), seen);
  });

scene(
  "B6 other result: a transaction fails if a worker cannot repeat what its client has seen",
  async (own) => {
    const { inPlace } = own.program.quickReads;
    const runInDraft = inPlace.runInDraft.bind(inPlace);
    inPlace.runInDraft = (...given) => {
      const run = runInDraft(...given);
      run?.statement.seed.fill(0);
      return run;
    };
    const transaction = await beginWith(own, "INSERT INTO t VALUES (random()) RETURNING a");
    for (const sql of [IN_WORKER, "COMMIT"])
      await assert.rejects(transaction.execute(sql), { code: "SQLITE_BUSY", message: /had other results/ });
    assert.equal(await countOn(own), 0);
  },
);

scene("B6 revoked: after a kill, the program's thread runs no further statement", async (own) => {
  const { openWork } = own.sessions.context;
  const transaction = await beginWith(own, INSERT);
  await openWork.kill(openWork.list()[0]!.id);
  await assert.rejects(transaction.execute(INSERT), { code: "SQLITE_INTERRUPT" });
});

scene(
  "B6 not idle: statements in the program's thread restart the idle timeout",
  async (own, other, cluster) => {
    const transaction = await own.client.begin();
    for (const sql of [INSERT, INSERT, INSERT, "COMMIT"]) {
      await cluster.sleep(0.6 * TIMEOUTS.idleTransactionMs);
      await assert.doesNotReject(transaction.execute(sql));
    }
    const forgotten = await beginWith(own, INSERT);
    await other.client.execute(INSERT);
    await assert.rejects(forgotten.execute(INSERT), { message: /idle/ });
    assert.equal(await countOn(own), 4);
  },
);

scene("B6 long: a transaction moves to a worker before its record grows large", async (own) => {
  const inWorkers = statementsInWorkers(own);
  const transaction = await own.client.begin();
  for (let i = 0; i < 1000; i += 1) await transaction.execute(INSERT);
  assert.equal(inWorkers.length, 1000);
  await transaction.execute("COMMIT");
  assert.equal(await countOn(own), 1000);
});

scene("B6 large commit: a worker writes the pages of a large transaction", async (own) => {
  const inWorkers = statementsInWorkers(own);
  const transaction = await beginWith(own, "INSERT INTO t VALUES (hex(1))");
  await transaction.execute({ sql: "UPDATE t SET a = ?", args: ["x".repeat(12_000)] });
  for (let i = 0; i < 40; i += 1) await transaction.execute("INSERT INTO t SELECT a FROM t WHERE rowid = 1");
  assert.equal(inWorkers.length, 0);
  await transaction.execute("COMMIT");
  assert.equal(inWorkers.at(-1), "COMMIT");
  assert.equal(await countOn(own), 41);
});

scene(
  "B6 whole table: a DELETE that SQLite cannot interrupt reads few blocks on the event loop",
  async (own) => {
    await own.client.execute(`INSERT INTO t SELECT zeroblob(3000) FROM ${numbers(4 * MAX_DRAFT_READS)}`);
    const { pages, memory, replica } = own.sessions.context;
    let reads = 0;
    const blocks = {
      readBlock(...given: Parameters<typeof pages.readBlock>) {
        reads += 1;
        return pages.readBlock(...given);
      },
    };
    const platform = { inPlaceHost: () => ({ ...own.threads.inPlaceHost(), blocks }) };
    const inPlace = new InPlace({ clock: replica.clock, memory, platform, sqlNow: () => 0 });
    const base = { snapshot: pages.pin(), draft: stateIdOf(1, 1), ahead: [] };
    assert.equal(inPlace.runInDraft(base, plainQuery("DELETE FROM t"), true), null);
    assert.equal(reads, MAX_DRAFT_READS);
    inPlace.discard();
    pages.release(base.snapshot);

    const transaction = await beginWith(own, "DELETE FROM t");
    await transaction.execute("COMMIT");
    assert.equal(await countOn(own), 0);
  },
);

scene(
  "B6 one request: a request with a whole transaction goes to the replica's thread at once",
  async (own) => {
    const { inPlace } = own.program.quickReads;
    inPlace.runInDraft = () => assert.fail("the program's thread has run a statement");
    const requests = ["BEGIN", INSERT, "COMMIT"].map((sql) => ({ type: "execute", stmt: { sql } }));
    await assert.doesNotReject(own.client.stream().pipeline(...requests));
    assert.equal(await countOn(own), 1);
  },
);

scene("a column named end does not send its transaction to a worker", async (own) => {
  const inWorkers = statementsInWorkers(own);
  const transaction = own.client.stream();
  await transaction.execute("BEGIN", { type: "execute", stmt: { sql: 'SELECT 1 AS "end"' } });
  await transaction.execute("COMMIT");
  assert.deepEqual(inWorkers, []);
});

scene(
  "B6 crossing: a client that leaves just as it is answered blocks no writer",
  async (own, _, cluster) => {
    const transaction = await own.client.begin();
    const leaving = new AbortController();
    own.program.quickReads.observations.noteResult = () => leaving.abort();
    const requests = [{ type: "execute", stmt: { sql: INSERT } }];
    await own.client.send(
      "/v2/pipeline",
      JSON.stringify({ baton: transaction.baton, requests }),
      leaving.signal,
    );
    await cluster.sleep(100);
    assert.deepEqual(own.sessions.context.openWork.list(), []);
  },
);

scene("a synchronous write does not wait for a transaction in its own thread, which goes on", async (own) => {
  const session = new SimulatedSync(own.program, own.threads, TIMEOUTS).connect(3000);
  const transaction = await beginWith(own, INSERT);
  await assert.rejects(drive(rowsOf(session, plainQuery(INSERT))), { message: /of this process/ });
  await transaction.execute("COMMIT");
  await drive(rowsOf(session, plainQuery(INSERT)));
  assert.equal(await countOn(own), 2);
});

scene(
  "B6 gone: a client that leaves while it waits for its turn blocks no writer",
  async (own, other, cluster) => {
    const holder = await beginWith(other, INSERT);
    const leaving = new AbortController();
    const body = JSON.stringify({ baton: null, requests: [{ type: "execute", stmt: { sql: "BEGIN" } }] });
    const answering = own.client.send("/v2/pipeline", body, leaving.signal);
    await cluster.sleep(100);
    assert.equal(own.sessions.context.openWork.list()[0]!.state, "waiting");
    leaving.abort();
    await cluster.sleep(100);
    assert.deepEqual(own.sessions.context.openWork.list(), []);
    await answering;
    await holder.execute("COMMIT");
  },
);

scene("a baton works once, so a repeated request does not run twice", async (own) => {
  const transaction = await own.client.begin();
  const repeated = own.client.stream();
  repeated.baton = transaction.baton;
  await transaction.execute(INSERT);
  await assert.rejects(repeated.execute(INSERT), { code: "STREAM_EXPIRED" });
  await transaction.execute("COMMIT");
  assert.equal(await countOn(own), 1);
});
