// Commands that share a savepoint give what they would give with one each.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import { driver, execute } from "../machines-for-tests.js";
import type { SqlDatabase } from "./sql-database.js";
import { sqliteMachine } from "./sqlite-machine.js";

const TABLE = `CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE, at DEFAULT CURRENT_TIMESTAMP);
  CREATE TABLE other (id INTEGER PRIMARY KEY, n)`;
const STATEMENTS = [
  "INSERT INTO t (n) VALUES (?)",
  "INSERT INTO other (n) VALUES (?)",
  "INSERT OR IGNORE INTO t (n) VALUES (?)",
  "INSERT OR FAIL INTO t (n) VALUES (? + 1), (7)",
  "INSERT INTO t (n) VALUES (?) ON CONFLICT DO UPDATE SET at = 'again'",
  "INSERT INTO other (n) VALUES (? + last_insert_rowid() + 100 * changes())",
  "INSERT INTO other (n) VALUES (? + random() % 1000)",
  "UPDATE other SET n = n + 1 WHERE id % 30 = ?",
  "DELETE FROM t WHERE n >= ?",
  "SELECT ?, count(*) FROM t",
  "SELECT ?, last_insert_rowid(), changes()",
];

interface Step {
  readonly sql: string;
  readonly n: number;
  readonly form: "run" | "all" | "bytes" | "undone";
}

function step(db: SqlDatabase, { sql, n, form }: Step): unknown {
  const statement = db.prepare(sql);
  if (form === "undone") return db.transaction(() => assert.fail(JSON.stringify(statement.all(n))));
  if (form !== "bytes") return statement[form](n);
  const bytes = Uint8Array.of(n);
  const result = statement.run(bytes);
  bytes.fill(255);
  return result;
}

/** With a function, no command is repeated. With a view, the last statement is forgotten before every command. */
function machineWith(isCareful: boolean) {
  const runs = { count: 0 };
  const machine = sqliteMachine({
    driver,
    migrations: [isCareful ? `${TABLE}; CREATE VIEW v AS SELECT 1` : TABLE],
    functions: isCareful ? { unused: () => 0 } : {},
    commands: {
      steps(db, { steps, throws }: { steps: Step[]; throws: boolean }) {
        runs.count += 1;
        const results = steps.map((one) => {
          try {
            return step(db, one);
          } catch (error) {
            return String(error);
          }
        });
        if (throws) throw new Error(JSON.stringify(results));
        return results;
      },
    },
    queries: { rows: (db) => ["t", "other"].map((table) => db.prepare(`SELECT * FROM ${table}`).all()) },
  });
  return { machine, runs };
}

test("results and rows are the same, and no command's function runs twice", async () => {
  const random = new Random(1);
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)]!;
  const pair = [machineWith(false), machineWith(true)];
  const COMMANDS = 3000;
  for (let seed = 0; seed < COMMANDS; seed += 1) {
    const steps = Array.from({ length: random.below(3) }, () => ({
      sql: pick(STATEMENTS),
      n: random.below(30),
      form: pick(["run", "run", "run", "run", "run", "all", "all", "all", "bytes", "undone"] as const),
    }));
    const command = { steps: { steps, throws: random.below(seed < 1000 ? 100 : 4) === 0 } };
    const [found, expected] = pair.map(({ machine }) => {
      try {
        return execute(machine, command, seed);
      } catch (error) {
        assert.ok(command.steps.throws && (error as Error).message.startsWith("["), error as Error);
        return error;
      }
    });
    assert.deepEqual(found, expected, JSON.stringify(command));
    if (random.below(100) === 0) await Promise.resolve();
  }
  const [found, expected] = pair.map(({ machine }) => machine.query("rows"));
  assert.deepEqual(found, expected);
  assert.equal(pair[0]!.runs.count, COMMANDS);
});
