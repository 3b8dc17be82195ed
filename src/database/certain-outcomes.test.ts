// Rules 8 and 9 hold on every path: for each way in which a transaction can end or fail, and each way of reading.
import assert from "node:assert/strict";
import { OutcomeUnknown } from "../library/for-products/errors.js";
import type { Rows } from "../sql/hrana/client-for-tests.js";
import { SqlError } from "../sql/queries/sql-error.js";
import { TIMEOUTS } from "./cluster-for-tests.js";
import type { Wait } from "./program/sync/waits.js";
import { drive, openCursor, rowsOf, runAsync, untilSettled } from "./sync-for-tests.js";
import { COUNT, type Connection, INSERT, insertInVain, type Scene, scene } from "./sync-scenes-for-tests.js";
import { plainQuery } from "./tasks/runner.js";

type Run = (sql: string, isOfWrapper?: boolean) => Promise<unknown>;

function streamOf({ own }: Scene): Run {
  const stream = own.client.stream();
  return async (sql) => (await stream.execute(sql)).rows[0]?.[0];
}

function lastingOf({ own }: Scene): Run {
  const connection = own.program.connect({});
  return async (sql) => {
    const outcome = await connection.execute({ ...plainQuery(sql), wantsRows: true });
    if (outcome instanceof SqlError) throw outcome;
    return outcome.rows[0]?.[0];
  };
}

/** Their transactions run on top of the commits in flight. */
const PROVISIONAL: Record<string, (scene: Scene) => Run> = {
  "a stream": streamOf,
  "a transaction function": ({ run }) => run,
};

scene("rule 8 others: they show no row that may get lost", async (given) => {
  const run = lastingOf(given);
  await insertInVain(given);
  await run("BEGIN");
  await assert.rejects(run(COUNT), { code: "SQLITE_BUSY" });
  await run("ROLLBACK");
  assert.equal(await within((sql) => given.run(sql), "BEGIN"), 0n);
});

const KILL = "a kill";
const IDLE = "the idle timeout";
const ENDINGS = [
  ["COMMIT"],
  [INSERT, "COMMIT"],
  ["ROLLBACK"],
  ["INSERT INTO strict VALUES (NULL, NULL)", "ROLLBACK"],
  ["INSERT OR ROLLBACK INTO strict VALUES (NULL, NULL)"],
  ["INSERT INTO strict VALUES (1, 2)", "COMMIT"],
  [KILL, "ROLLBACK"],
  [KILL, "SAVEPOINT a", "ROLLBACK"],
  [IDLE, "ROLLBACK"],
  [IDLE, "COMMIT"],
];
const STRICT =
  "CREATE TABLE strict (id NOT NULL PRIMARY KEY, up REFERENCES strict DEFERRABLE INITIALLY DEFERRED)";
const OF_FAULTS = ["SQLITE_BUSY", "SQLITE_INTERRUPT"];

for (const [name, connect] of Object.entries(PROVISIONAL))
  for (const ending of ENDINGS)
    scene(
      `rule 8 ${name}: who has seen a lost row hears of a fault, at ${ending.join(", ")}`,
      async (given) => {
        const { own, cluster } = given;
        const { openWork } = own.sessions.context;
        const run = connect(given);
        const codes: string[] = [];
        const attempt = (sql: string): Promise<unknown> =>
          run(sql, /^(?:BEGIN|COMMIT|ROLLBACK)/.test(sql)).catch(({ code }) => void codes.push(code));
        await own.client.execute(STRICT);
        await insertInVain(given);
        await attempt("BEGIN");
        assert.equal(await attempt(COUNT), 1n);
        for (const step of ending) {
          if (step === KILL) await openWork.kill(openWork.list()[0]!.id);
          else if (step === IDLE) await cluster.sleep(1.5 * TIMEOUTS.idleTransactionMs);
          else await attempt(step);
        }
        assert.ok(
          codes.some((code) => OF_FAULTS.includes(code)),
          `it hears only of [${codes}]`,
        );
      },
    );

for (const ending of ENDINGS.filter(([first]) => first !== KILL && first !== IDLE))
  scene(
    `rule 8 async: a lost row leads to no result and no error, at ${ending.join(", ")}`,
    async (given) => {
      const { own, session, runNow } = given;
      await own.client.execute(STRICT);
      await insertInVain(given);
      let count: unknown;
      const call = runAsync(session, () => {
        count = runNow(COUNT);
        for (const sql of ending) {
          if (sql === "ROLLBACK") throw new Error("the callback declines");
          if (sql !== "COMMIT") runNow(sql);
        }
      });
      await assert.rejects(call, { code: "SQLITE_BUSY" });
      assert.equal(count, 1n);
    },
  );

async function within(run: Run, begin: string, isOfWrapper = false): Promise<unknown> {
  await run(begin, isOfWrapper);
  const count = await run(COUNT);
  await run("COMMIT", isOfWrapper);
  return count;
}

const READS: Record<string, (scene: Scene, reader: Connection) => Promise<unknown>> = {
  "a quick read": async ({ own }) => (await own.client.rows(COUNT))[0]![0],
  "a batch": async ({ own }) => ((await own.client.batch([COUNT]))[0] as Rows).rows[0]![0],
  "a transaction of a stream": (given) => within(streamOf(given), "BEGIN"),
  "a read-only transaction": (given) => within(streamOf(given), "BEGIN TRANSACTION READONLY"),
  "a read of sqlite3": (given) => lastingOf(given)(COUNT),
  "a transaction of sqlite3": (given) => within(lastingOf(given), "BEGIN"),
  "a synchronous read": ({ run }) => run(COUNT),
  "a read-only connection": (_, { run }) => run(COUNT),
  "its transaction": (_, { run }) => within(run, "BEGIN"),
  "a cursor": async ({ session }) => {
    const cursor = await drive(openCursor(session, plainQuery(COUNT)));
    const { value } = cursor.next();
    cursor.close();
    return value![0];
  },
  "a synchronous transaction": ({ run }) => within(run, "BEGIN"),
  "transaction()": ({ run }) => within(run, "BEGIN", true),
  "a callback of async": ({ session, runNow }) => runAsync(session, () => runNow(COUNT)),
};

/** The entry is on its way, but its replica says that the outcome is unknown. */
function loseAnswer({ cluster, own }: Scene): void {
  const { replica } = cluster.life(own.id);
  const propose = replica.propose.bind(replica);
  replica.propose = (entry) => {
    replica.propose = propose;
    void propose(entry);
    return Promise.reject(new OutcomeUnknown("its answer is late"));
  };
}

/** Each rejects with `OUTCOME_UNKNOWN`, and inserts a row a little later. `read` is for just before the commit. */
const DOUBTS: Record<string, (scene: Scene, read: () => Promise<unknown>) => Promise<unknown>> = {
  async "the replica gives a commit up"(given, read) {
    for (const sql of ["BEGIN", INSERT]) await given.run(sql);
    await read();
    loseAnswer(given);
    await given.run("COMMIT");
  },
  async "the replica gives a batch up"(given, read) {
    await read();
    loseAnswer(given);
    await runAsync(given.session, () => given.runNow(INSERT));
  },
  async "the program gives a commit up"({ run, session, own }, read) {
    for (const sql of ["BEGIN", INSERT]) await run(sql);
    await read();
    // This is what `Sleeper` does when the replica's thread stays silent.
    const giveUp = async (wait: Wait): Promise<void> => {
      if (!wait.mayCommit) return untilSettled(wait);
      own.program.replica.abandonedCommits += 1;
      wait.reject(new OutcomeUnknown("the replica's thread is silent"));
    };
    await drive(rowsOf(session, plainQuery("COMMIT")), giveUp);
  },
};

for (const [name, doubt] of Object.entries(DOUBTS))
  scene(
    `rule 9 ${name}: the next read that succeeds is final, of whichever kind`,
    async (given) => {
      const reader = given.connect(true);
      let rows = 0n;
      for (const [way, read] of Object.entries(READS)) {
        const warmUp = () => Promise.all([reader.run(COUNT), given.own.client.rows(COUNT)]);
        await assert.rejects(doubt(given, warmUp), { code: "OUTCOME_UNKNOWN" });
        rows += 1n;
        const readAgain = (error: SqlError) => (error.code === "SQLITE_BUSY" ? read(given, reader) : error);
        assert.equal(await read(given, reader).catch(readAgain), rows, way);
      }
    },
    { maxAgeMs: 60_000 },
  );
