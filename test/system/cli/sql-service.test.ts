// Twenty clients of `connectDatabase` on three replicas of `synod sql serve`.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connectDatabase } from "../../../src/database/index.js";
import { query } from "../../../src/database/program/sqlite3/pool.js";
import { ormPackages } from "../../orms/packages.js";
import { overviewAt } from "../../support/admin-port.js";
import { Example, IDS } from "../../support/example.js";
import { SqlCluster } from "../../support/sql-cluster.js";
import { SQL_ENV } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

const { createClient } = createRequire(`${await ormPackages()}/`)("@libsql/client/http");
const NEW_TOKEN = "#the,new-token-of-this-test";
const INSERT = "INSERT INTO writes VALUES (?)";

/** Each stores its number twice, in one transaction. */
function waysToWrite({ fetch, sqlite3 }: ConnectedDatabase): ((number: number) => Promise<unknown>)[] {
  const client = createClient({ url: "http://synod", fetch });
  const connection = new sqlite3.Database("synod");
  return [
    (number) => client.execute(`${INSERT}, (?)`, [number, number]),
    (number) =>
      client.batch(
        [1, 2].map(() => ({ sql: INSERT, args: [number] })),
        "write",
      ),
    async (number) => {
      const transaction = await client.transaction("write");
      try {
        for (const _row of [1, 2]) await transaction.execute({ sql: INSERT, args: [number] });
        await transaction.commit();
      } finally {
        transaction.close();
      }
    },
    async (number) => {
      // A careless program, which looks only at the result of its commit.
      await Promise.allSettled([
        query(connection, "BEGIN"),
        ...[1, 2].map(() => query(connection, INSERT, [number])),
      ]);
      await query(connection, "COMMIT");
    },
  ];
}

test("no call fails in a rolling restart or a change of the token, and no write is lost or doubled by a kill or a pause", async (t) => {
  const cluster = await SqlCluster.start(await Example.prepare(t, ""));
  let token = SQL_ENV.SYNOD_TOKEN;
  const databases = Array.from({ length: 20 }, () =>
    connectDatabase({ urls: cluster.urls, authToken: () => token }),
  );
  const observer = createClient({ url: "http://synod", fetch: databases[0]!.fetch });
  const count = async () => (await observer.execute("SELECT count(*) FROM writes")).rows[0][0];
  await observer.execute("CREATE TABLE writes (number)");
  let isOver = false;
  t.after(async () => {
    isOver = true;
    await Promise.all(databases.map((database) => database.close()));
  });
  let watched: unknown;
  void (async () => {
    for await (watched of databases[0]!.watch(count, { tables: ["writes"] })) await sleep(200);
  })();

  let writes = 0;
  const failures = new Map<number, Error & { code: string }>();
  const successes = databases.map(() => 0);
  const writing = databases.map(async (database, i) => {
    const ways = waysToWrite(database);
    // Some are idle for long enough to miss a drain.
    for (; !isOver; await sleep(i < 4 ? 1500 : 300)) {
      const number = writes++;
      await ways[number % ways.length]!(number).then(
        () => successes[i]!++,
        (error) => failures.set(number, error),
      );
    }
  });
  const untilAllHaveWritten = async () => {
    successes.fill(0);
    await until(
      () => successes.every((each) => each > 0),
      () => [...failures.values()].join("\n"),
    );
  };
  const untilAllAnswer = async (status: number, given: string) => {
    const headers = { authorization: `Bearer ${given}` };
    for (const url of cluster.urls)
      await until(async () => (await fetch(`${url}/health`, { headers })).status === status, undefined, {
        everyMs: 200,
      });
  };

  await untilAllHaveWritten();
  for (const id of IDS) {
    const stopping = cluster.replica(id).stop("SIGTERM");
    await until(async () => (await fetch(`${cluster.urls[id - 1]}/readyz`)).status === 503);
    assert.equal(await stopping, 0);
    await cluster.start(id);
  }
  const alarms = async () =>
    (await overviewAt(cluster.urls[0]!)).members.flatMap(({ report }) => report?.alarms).join();
  cluster.writeTokenFile(token.slice(0, -1));
  await until(async () => (await alarms()).includes("cut off"), undefined, { everyMs: 200 });
  cluster.setTokens();
  await until(async () => (await alarms()).includes("must have a token"), undefined, { everyMs: 200 });
  cluster.setTokens(token, `${NEW_TOKEN} as-is # the new one`);
  await untilAllAnswer(200, NEW_TOKEN);
  token = NEW_TOKEN;
  await untilAllHaveWritten();
  cluster.setTokens(NEW_TOKEN);
  await untilAllAnswer(401, SQL_ENV.SYNOD_TOKEN);
  assert.doesNotMatch(await alarms(), /token file/);
  assert.deepEqual([...failures.values()].map(String), []);

  await cluster.replica(1).stop();
  await cluster.start(1);
  cluster.replica(2).process.kill("SIGSTOP");
  await untilAllHaveWritten();
  cluster.replica(2).process.kill("SIGCONT");
  await untilAllHaveWritten();
  isOver = true;
  await Promise.all(writing);

  const { rows } = await observer.execute("SELECT number, count(*) FROM writes GROUP BY 1");
  const stored = new Map<number, number>(rows.map((row: number[]) => [row[0], row[1]]));
  const allowed: Record<string, number[]> = { none: [2], SQLITE_BUSY: [0], OUTCOME_UNKNOWN: [0, 2] };
  for (let number = 0; number < writes; number += 1) {
    const failure = failures.get(number);
    assert.ok(
      allowed[failure ? failure.code : "none"]?.includes(stored.get(number) ?? 0),
      `${stored.get(number)} rows after ${failure}`,
    );
  }
  await until(async () => watched === (await count()));
  t.diagnostic(
    `${writes} writes, of which these have failed: ${[...failures.values()].map(({ code }) => code)}`,
  );
});
