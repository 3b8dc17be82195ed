// Which pipelines the client may send a second time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { readPipeline } from "../../sql/hrana/requests.js";
import { noneHasCommitted, possibleCommits } from "./effects.js";

const WRITE = "DELETE FROM t";
const execute = (sql: string) => ({ type: "execute", stmt: { sql } });
const script = (sql: string) => ({ type: "sequence", sql });
const batch = (isChained: boolean, ...statements: string[]) => ({
  type: "batch",
  batch: {
    steps: statements.map((sql, i) => ({
      stmt: { sql },
      condition: isChained && i > 0 ? { type: "ok", step: i - 1 } : null,
    })),
  },
});

function mayCommit(isInTransaction: boolean, ...requests: object[]): boolean {
  return (
    possibleCommits(readPipeline(JSON.stringify({ requests }), false).requests, isInTransaction, new Map())
      .length > 0
  );
}

test("outside a transaction, only reads and the start of one are harmless", () => {
  const reads = [
    "select 'delete'",
    "WITH x AS (SELECT 1) SELECT * FROM x",
    "PRAGMA table_info(t)",
    "PRAGMA foreign_keys=off",
  ];
  for (const request of [...reads.map(execute), batch(true, "BEGIN", WRITE), script(`BEGIN; ${WRITE}`)])
    assert.equal(mayCommit(false, request), false, JSON.stringify(request));
  const writes = [
    `/* SELECT */ ${WRITE}`,
    `with x as (select 1) delete from t`,
    "PRAGMA user_version = 1",
    "PRAGMA main.optimize",
  ];
  const unknown = { type: "execute", stmt: { sql_id: 1 } };
  for (const request of [
    ...writes.map(execute),
    unknown,
    batch(true, "BEGIN", WRITE, "END"),
    script(`BEGIN; ROLLBACK; ${WRITE}`),
  ])
    assert.equal(mayCommit(false, request), true, JSON.stringify(request));
});

test("client unchained: a statement that runs even if its transaction has failed may commit by itself", () => {
  assert.equal(mayCommit(true, execute(WRITE)), false);
  assert.equal(mayCommit(true, execute(WRITE), execute(WRITE)), true);
  assert.equal(mayCommit(true, execute("RELEASE a")), true);
  assert.equal(mayCommit(false, batch(false, "BEGIN", WRITE)), true);
});

test("a batch that only reads commits nothing, unless a transaction was open before it", () => {
  const reading = batch(true, "BEGIN", "SELECT 1", "COMMIT");
  assert.equal(mayCommit(false, reading), false);
  assert.equal(mayCommit(true, reading), true);
  assert.equal(mayCommit(false, batch(true, "BEGIN", WRITE), batch(true, "COMMIT")), true);
});

test("a COMMIT does not count as skipped if its BEGIN reports an unknown outcome", () => {
  for (const code of ["SQLITE_BUSY", "OUTCOME_UNKNOWN"]) {
    const result = { step_results: [null, null], step_errors: [{ code, message: "" }, null] };
    const answer = { body: "", baton: null, base_url: null, results: [{ response: { result } }] };
    assert.equal(noneHasCommitted([{ request: 0, step: 1 }], answer), code === "SQLITE_BUSY");
  }
});
