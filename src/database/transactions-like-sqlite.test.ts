// The state machine of transactions, and each kind of connection that follows it, against native SQLite: every
// statement in every state with up to three levels. Then the same for the machine with every fault at every point.
import assert from "node:assert/strict";
import { test } from "node:test";
import { busy, SqlError } from "../sql/queries/sql-error.js";
import { plainDatabase } from "../sqlite/machines-for-tests.js";
import { isControl, sqlTextOf } from "./engine/statement-kind.js";
import {
  AUTOCOMMIT,
  afterLoss,
  afterRunning,
  type ConnectionTraits,
  isOpen,
  levelsAfter,
  type RunOutcome,
  type TransactionState,
  withoutRunning,
} from "./engine/transaction-state.js";
import { type Scene, scene } from "./sync-scenes-for-tests.js";
import { plainQuery } from "./tasks/runner.js";

const MAX_LEVELS = 3;
const CONTROLS = [
  ...["BEGIN", "BEGIN IMMEDIATE", "COMMIT", "ROLLBACK"],
  ...["SAVEPOINT a", "RELEASE A", "ROLLBACK TO [a]"],
  // SQLite tells these two apart.
  ...["SAVEPOINT É", "RELEASE É", "RELEASE é", "ROLLBACK TO É"],
];
const READ = "SELECT count(*) FROM t";
const WRITES = [
  "INSERT INTO t VALUES (1)",
  "INSERT INTO t VALUES (NULL)",
  "INSERT OR ROLLBACK INTO t VALUES (NULL)",
];
/** Afterwards no transaction is open, and their errors show which levels were. */
const UNWINDING = ["RELEASE É", "RELEASE a", "RELEASE É", "RELEASE a", "RELEASE É", "RELEASE a", "COMMIT"];

/** A shortest way to each state, by its levels. */
function waysToAllStates(): string[][] {
  const ways = new Map([["[]", { levels: AUTOCOMMIT.levels, way: [] as string[] }]]);
  for (const { levels, way } of ways.values())
    for (const sql of CONTROLS) {
      const next = levelsAfter(levels, sqlTextOf(sql));
      if (next instanceof SqlError || next.length > MAX_LEVELS || ways.has(JSON.stringify(next))) continue;
      ways.set(JSON.stringify(next), { levels: next, way: [...way, sql] });
    }
  return Array.from(ways.values(), ({ way }) => way);
}

function storiesWith(statements: readonly string[]): string[][] {
  return waysToAllStates().flatMap((way) => statements.map((sql) => [...way, sql, ...UNWINDING, READ]));
}

function openNative() {
  const db = plainDatabase();
  db.exec("CREATE TABLE t (a NOT NULL)");
  /** Returns the first value, or the message of the error. */
  const run = (sql: string): unknown => {
    try {
      const [row] = db.prepare(sql).all();
      return row === undefined ? undefined : BigInt(Object.values(row as object)[0]);
    } catch (error) {
      return (error as Error).message;
    }
  };
  const isInTransaction = (): boolean => run("BEGIN") !== undefined || run("ROLLBACK") !== undefined;
  return { run, isInTransaction };
}

test("without faults, the machine refuses what SQLite refuses, and is in a transaction when SQLite is", () => {
  const traits = { isSynchronous: true, isProvisional: false };
  const native = openNative();
  const stories = storiesWith([...CONTROLS, ...WRITES]);
  assert.equal(stories.length, 22 * 14);
  for (const story of stories) {
    let state = AUTOCOMMIT;
    for (const sql of story) {
      const statement = sqlTextOf(sql);
      const found = native.run(sql);
      const error = typeof found === "string" ? new SqlError("SQLITE_ERROR", found) : null;
      const transaction = native.isInTransaction() ? "open" : "none";
      const foreseen = withoutRunning(state, statement, traits);
      assert.equal(foreseen !== null, error !== null && isControl(statement.kind), `${sql} in ${story}`);
      const next = foreseen ?? afterRunning(state, statement, { error, transaction }, traits);
      state = next.state;
      assert.deepEqual(
        [next.error?.message, isOpen(state)],
        [error?.message, transaction === "open"],
        `${story}`,
      );
    }
  }
});

const CONNECTIONS: Record<string, (scene: Scene) => (sql: string) => Promise<unknown>> = {
  connectSync: ({ run }) => run,
  "a read-only connectSync": ({ connect }) => connect(true).run,
  sqlite3({ own }) {
    const connection = own.program.connect({});
    return async (sql) => {
      const outcome = await connection.execute({ ...plainQuery(sql), wantsRows: true });
      if (outcome instanceof SqlError) throw outcome;
      return outcome.rows[0]?.[0];
    };
  },
  "a read-only transaction of a stream"({ own }) {
    const stream = own.client.stream();
    return async (sql) => (await stream.execute(sql.replace(/^BEGIN.*/, "$& READONLY"))).rows[0]?.[0];
  },
};

for (const [name, connect] of Object.entries(CONNECTIONS))
  scene(`${name} gives the results of native SQLite in every state`, async (given) => {
    await given.own.client.script("DROP TABLE t; CREATE TABLE t (a NOT NULL)");
    const run = connect(given);
    const native = openNative();
    for (const story of storiesWith(name.includes("read-only") ? CONTROLS : [...CONTROLS, ...WRITES]))
      for (const sql of story)
        assert.equal(await run(sql).catch(({ message }) => message), native.run(sql), `${sql} in ${story}`);
  });

const FAULT = busy("a fault");
const OUTCOMES_OF_FAULTS: RunOutcome[] = [
  { error: FAULT, transaction: "lost" },
  { error: FAULT, transaction: "none" },
  { error: FAULT, transaction: "open" },
];

/** Each transition from each state that statements and faults can lead to. */
function* transitionsWithFaults(traits: ConnectionTraits) {
  const states = new Map([[JSON.stringify(AUTOCOMMIT), AUTOCOMMIT]]);
  const add = (state: TransactionState): void => {
    if (state.levels.length <= MAX_LEVELS) states.set(JSON.stringify(state), state);
  };
  for (const before of states.values()) {
    add(afterLoss(before, FAULT));
    for (const statement of [...CONTROLS, READ].map(sqlTextOf)) {
      const levels = levelsAfter(before.levels, statement);
      const success = {
        error: null,
        transaction: levels instanceof SqlError || levels.length === 0 ? "none" : "open",
      } as const;
      const foreseen = withoutRunning(before, statement, traits);
      for (const outcome of foreseen === null ? [success, ...OUTCOMES_OF_FAULTS] : [null]) {
        const { state, error } = foreseen ?? afterRunning(before, statement, outcome!, traits);
        add(state);
        yield { before, statement, levels, outcome, state, error };
      }
    }
  }
}

for (const isSynchronous of [false, true])
  for (const isProvisional of [false, true])
    test(`with faults, the machine keeps its rules: ${JSON.stringify({ isSynchronous, isProvisional })}`, () => {
      let lostStates = 0;
      for (const step of transitionsWithFaults({ isSynchronous, isProvisional })) {
        const { before, statement, levels, outcome, state, error } = step;
        const { kind } = statement;
        const check = (isKept: boolean, rule: string): void =>
          assert.ok(isKept, `${rule}: ${JSON.stringify(step)}`);
        const ends = isOpen(before) && !(levels instanceof SqlError) && levels.length === 0;
        const hasFailed = before.loss !== null || outcome?.error === FAULT;
        if (ends) check(!isOpen(state), "an end leaves no transaction");
        if (ends && kind !== "rollback")
          check((error?.code === "SQLITE_BUSY") === hasFailed, "COMMIT tells the truth");
        if (ends && error !== null) check(state.expectsRollback, "one ROLLBACK may follow a failed end");
        if (ends && kind === "rollback") {
          const mustTell = isProvisional && hasFailed && before.loss?.isReported !== true;
          check((error !== null) === mustTell, "ROLLBACK fails only if that is the last chance to tell");
        }
        if (before.loss === null) continue;
        lostStates += 1;
        check(outcome === null, "nothing runs in a lost transaction");
        check(ends || state.loss !== null, "it stays lost until its end");
        if (isControl(kind) && !(levels instanceof SqlError) && !ends)
          check(error === null && String(state.levels) === String(levels), "savepoints work as on a file");
        if (kind !== "read") continue;
        const invitesRetry = !isSynchronous || !before.loss.isReported;
        check(error?.code === (invitesRetry ? "SQLITE_BUSY" : "SQLITE_ABORT"), "a query fails");
      }
      assert.equal(lostStates, 2 * 21 * 12);
    });
