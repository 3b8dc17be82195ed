// Turns a migration of Prisma into one transaction. Prisma runs each statement by itself, with foreign keys on until a
// pragma turns them off, whereas a transaction has one setting. Rule: the rows are those of Prisma, or it is refused.

import { migrationOf, withoutIdlePragmas } from "../../sql/migrations/migration.js";
import { refused, type SqlError } from "../../sql/queries/sql-error.js";
import { errorOf, withStandardQuotes } from "../shared/migrations/double-quotes.js";
import { Connection } from "../shared/native/connection.js";
import type { SqliteDriver } from "../shared/native/driver.js";
import type { Call } from "./sessions/call.js";
import { isRunnable, type Runnable, splitScript, statementOf } from "./statements/statement.js";

export interface Script {
  readonly hasForeignKeys: boolean;
  readonly calls: readonly Call[];
}

interface PrismaStep {
  readonly statement: Runnable;
  /** When Prisma runs it. */
  readonly hasForeignKeys: boolean;
}

/** `schema` has the definitions in the database, which may differ from what the earlier migrations have made. */
export function scriptOf(sql: string, schema: readonly string[], driver: SqliteDriver): Script {
  const model = new Connection(driver, ":memory:");
  try {
    const migration = migrationOf({ sql: withoutIdlePragmas(sql) });
    // Otherwise the name of a column might pass for text.
    const isComplete = schema.every((definition) => errorOf(() => model.exec(definition)) === null);
    const steps = stepsIn((isComplete ? withStandardQuotes([migration], model)[0]! : migration).text);
    model.exec("SAVEPOINT any; ROLLBACK");
    const hasForeignKeys = steps.every((step) => step.hasForeignKeys);
    const calls = hasForeignKeys
      ? steps.map(({ statement }) => ({ statement, values: [] }))
      : guarded(steps, model);
    return { hasForeignKeys, calls };
  } finally {
    model.close();
  }
}

export function callOf(sql: string, values: Call["values"] = []): Call {
  return { statement: statementOf(sql) as Runnable, values };
}

function stepsIn(sql: string): PrismaStep[] {
  const steps: PrismaStep[] = [];
  let hasForeignKeys = true;
  for (const statement of splitScript(sql).map(statementOf)) {
    if (isRunnable(statement)) steps.push({ statement, hasForeignKeys });
    else if (statement.kind === "foreignKeys") hasForeignKeys = statement.isOn ?? hasForeignKeys;
    else if (statement.kind === "rollback" || statement.kind === "rollbackTo")
      throw refused("a migration cannot roll back: remove ROLLBACK, and the statements that it would undo");
  }
  return steps;
}

/** For a transaction without foreign keys. It fails if they would have made a difference to a step that has them. */
function guarded(steps: readonly PrismaStep[], model: Connection): Call[] {
  const counting = callOf("SELECT count(*) FROM pragma_foreign_key_check");
  const isKeyedWrite = (step?: PrismaStep): boolean =>
    step?.hasForeignKeys === true && step.statement.kind === "rows";
  const calls: Call[] = [];
  let orphans = 0;
  const noteOrphans: Call["check"] = ({ rows }) => {
    orphans = Number(rows[0]![0]);
    return null;
  };
  for (const [i, step] of steps.entries()) {
    const { statement, hasForeignKeys } = step;
    const writes = isKeyedWrite(step);
    const drops = hasForeignKeys && statement.droppedTable !== null;
    const mustChangeNothing = writes && mayCascade(statement.sql, model);
    // Counting reads whole tables, so writes that follow each other share it.
    if (drops || (writes && !isKeyedWrite(steps[i - 1]))) calls.push({ ...counting, check: noteOrphans });
    calls.push({
      statement,
      values: [],
      check: ({ changes }) => (mustChangeNothing && changes > 0 ? needsKeys(statement) : null),
    });
    if (drops || (writes && !isKeyedWrite(steps[i + 1])))
      calls.push({
        ...counting,
        check: ({ rows }) => (Number(rows[0]![0]) > orphans ? needsKeys(statement) : null),
      });
    // The database reports what fails.
    if (statement.kind === "schema") errorOf(() => model.exec(statement.sql));
  }
  return calls;
}

/** SQLite compiles each action of a foreign key, such as ON DELETE CASCADE, to a subprogram. */
function mayCascade(sql: string, model: Connection): boolean {
  const subprograms = (keys: "ON" | "OFF"): number => {
    model.exec(`PRAGMA foreign_keys = ${keys}`);
    const program = model.prepare(`EXPLAIN ${sql}`).all() as { opcode: string }[];
    return program.filter(({ opcode }) => opcode === "Program").length;
  };
  return errorOf(() => subprograms("ON")) !== null || subprograms("ON") > subprograms("OFF");
}

function needsKeys({ sql }: Runnable): SqlError {
  return refused(
    `it needs foreign keys on near "${sql.slice(0, 60)}", and off elsewhere: split it into two migrations at PRAGMA foreign_keys`,
  );
}
