// Sends the same seeded transactions to the program's thread and to workers alone, and compares all responses.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../base/random.js";
import { type Send, stmtOf } from "../sql/hrana/client-for-tests.js";
import { OWN_SERVICE } from "./border/calls.js";
import { clientOf, ENDLESS, IN_WORKER, numbers, onCluster } from "./cluster-for-tests.js";
import { RemoteService } from "./program/remote-service.js";
import { sumOfCounts } from "./tasks/observations.js";

const SEEDS = 3;
const TRANSACTIONS = 150;
const SCHEMA = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE CHECK (v IS NOT 'bad'));
  CREATE TABLE child (parent REFERENCES t ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
  CREATE TABLE log (id INTEGER PRIMARY KEY AUTOINCREMENT, v);
  CREATE TABLE padded (width, size AS (length(printf('%*d', width, 1))) STORED);
  CREATE TABLE words (v CHECK (v REGEXP '^w'));
  CREATE VIRTUAL TABLE search USING fts5(body);
  CREATE TRIGGER logs AFTER UPDATE ON t BEGIN INSERT INTO log (v) VALUES (new.id); END;`;
const TABLES = ["t", "child", "log", "padded", "words", "search", "sqlite_schema"];

/** In each, `#` stands for a small number. */
const USUAL = [
  "REPLACE INTO t VALUES (#, 'v#')",
  "INSERT OR IGNORE INTO t (v) VALUES (#.5) RETURNING *",
  "UPDATE OR IGNORE t SET v = x'0#' WHERE id = #",
  "DELETE FROM t WHERE id = # OR id > 20",
  "SELECT * FROM t WHERE id <= #",
  "SELECT changes(), total_changes()",
  "INSERT INTO log (v) VALUES (last_insert_rowid())",
  "SAVEPOINT s",
];
const UNUSUAL = [
  "INSERT INTO t VALUES (#, #)",
  "INSERT OR FAIL INTO t (v) VALUES ('f#'), ('bad')",
  "INSERT OR ROLLBACK INTO t (v) VALUES ('bad')",
  "INSERT INTO child VALUES (#)",
  "INSERT INTO padded VALUES (#0000) RETURNING size",
  "INSERT INTO words VALUES ('w#')",
  "INSERT INTO search VALUES ('word#')",
  "INSERT INTO search (search, rank) VALUES ('automerge', #)",
  "SELECT rowid FROM search('word#')",
  "INSERT INTO log (v) VALUES (length(zeroblob(#0000)))",
  `UPDATE log SET v = (SELECT sum(i) FROM ${numbers(300)}) WHERE id = #`,
  `SELECT length('${"x".repeat(40_000)}')`,
  "SELECT last_insert_rowid()",
  "SELECT * FROM missing",
  "SELECT ?",
  "SELECT 1; SELECT 2",
  "CREATE TABLE IF NOT EXISTS other# (a)",
  "CREATE TEMP TABLE scratch AS SELECT * FROM t",
  "SELECT count(*) FROM temp.sqlite_schema",
  "PRAGMA defer_foreign_keys = on",
  "PRAGMA user_version = #",
  "ROLLBACK TO s",
  "RELEASE s",
  "BEGIN",
  "COMMIT",
  "-- nothing",
  IN_WORKER,
  ENDLESS,
];

/** The pipelines of one stream. */
function drawTransaction(random: Random): object[][] {
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!;
  const shareOfUnusual = pick([0, 0.1, 0.4]);
  const sql = (): string =>
    pick(random.next() < shareOfUnusual ? UNUSUAL : USUAL).replaceAll("#", () => String(random.below(8)));
  const execute = (text: string): object => ({ type: "execute", stmt: stmtOf(text) });
  const batch = (...texts: string[]): object => {
    const steps = texts.map((text, i) => ({
      stmt: stmtOf(text),
      condition: i === 0 ? null : { type: "ok", step: i - 1 },
    }));
    return { type: "batch", batch: { steps } };
  };
  const stored = (id: number): object => ({ type: "execute", stmt: { sql_id: id, want_rows: id === 0 } });
  const usual = [
    () => [execute(sql())],
    () => [execute(sql()), { type: "get_autocommit" }, execute(sql())],
    () => [batch(sql(), sql())],
    () => [{ type: "store_sql", sql_id: random.below(2), sql: sql() }, stored(random.below(2))],
  ];
  const unusual = [
    () => [{ type: "close_sql", sql_id: 0 }],
    () => [{ type: "describe", sql: sql() }],
    () => [{ type: "sequence", sql: `${sql()}; ${sql()}` }],
    () => [{ type: "unknown" }],
  ];
  const begin = pick(["BEGIN", "BEGIN IMMEDIATE", "/* first */ begin deferred"]);
  const end = pick(["COMMIT", "COMMIT", "END", "ROLLBACK"]);
  return [
    pick([[execute(begin)], [batch(begin, sql())], [{ type: "get_autocommit" }, batch(begin, sql(), sql())]]),
    ...Array.from({ length: random.below(5) }, () => pick(random.below(12) === 0 ? unusual : usual)()),
    pick([
      [execute(end)],
      [execute(end), execute(sql())],
      [batch(sql(), end)],
      [execute(end), stored(0)],
      [],
    ]),
    [execute("SELECT total_changes()"), { type: "close" }],
  ];
}

/** Each request with its response, but without what is random or measured. */
async function converse(send: Send, pipelines: readonly object[][]): Promise<object[]> {
  const exchanges = [];
  let baton: string | null = null;
  for (const requests of pipelines) {
    const { status, body } = await send("/v3/pipeline", JSON.stringify({ baton, requests }));
    const response = JSON.parse(body, (key, value) => (key === "query_duration_ms" ? undefined : value));
    if (status === 200) baton = response.baton;
    exchanges.push({ requests, status, ...response, baton: baton?.replace(/^[\da-f]{32}/, "") });
  }
  return exchanges;
}

async function runAll(seed: number, isQuick: boolean): Promise<{ seen: unknown[]; quickCommits: number }> {
  const seen: unknown[] = [];
  let quickCommits = 0;
  await onCluster(async ({ program, sessions }, leader) => {
    await leader.client.script(SCHEMA);
    const { inPlace, observations } = program.quickReads;
    const runInDraft = inPlace.runInDraft.bind(inPlace);
    inPlace.runInDraft = (...given) => {
      const run = runInDraft(...given);
      if (run?.ran.changes) quickCommits += 1;
      return run;
    };
    const random = new Random(seed);
    for (let i = 0; i < TRANSACTIONS; i += 1) {
      // A service that has seen many transactions move to a worker would not try the next one.
      const service = new RemoteService(
        program.replica,
        OWN_SERVICE,
        isQuick ? program.quickReads : undefined,
      );
      seen.push(await converse(clientOf(service).send, drawTransaction(random)));
    }
    for (const table of TABLES) seen.push(await leader.client.rows(`SELECT * FROM ${table}`));
    const { statements, errors } = sumOfCounts(observations.counts, sessions.context.observations.counts);
    seen.push({ statements, errors });
  });
  return { seen, quickCommits };
}

test("B6 same responses: no client and no counter can tell in which thread a transaction has run", async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const quick = await runAll(seed, true);
    const inWorkers = await runAll(seed, false);
    for (const [i, expected] of inWorkers.seen.entries()) assert.deepEqual(quick.seen[i], expected);
    assert.equal(inWorkers.quickCommits, 0);
    assert.ok(
      quick.quickCommits >= TRANSACTIONS / 15,
      `seed ${seed} has ${quick.quickCommits} quick commits`,
    );
  }
});
