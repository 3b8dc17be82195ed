// How `createDatabase` runs a migration of Prisma.

import { type Migrator, MOST_BYTES, notesOf } from "../../sql/migrations/prisma-migrations.js";
import type { Result } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { SqliteDriver } from "../shared/native/driver.js";
import { callOf, scriptOf } from "./prisma-script.js";
import type { Call } from "./sessions/call.js";
import { Session } from "./sessions/session.js";
import type { Sessions } from "./sessions/sessions.js";

/** A virtual table makes its shadow tables itself. */
const SCHEMA = `SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*'
  AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY type <> 'table', rowid`;

export function statementMigrator(sessions: Sessions, driver: SqliteDriver): Migrator {
  const { replica } = sessions.access;
  return {
    exclusively: (work) => sessions.writers.exclusively(work),
    report: (fault) => replica.report(fault),
    rowsOf: (sql) => rowsOf(sessions, sql),
    async apply(migration) {
      const schema = (await rowsOf(sessions, SCHEMA)).map(([definition]) => String(definition));
      const { hasForeignKeys, calls } = scriptOf(migration.sql, schema, driver);
      const session = new Session(sessions, { hasForeignKeys, rowid: 0n, acceptsFlaws: true });
      const notes = notesOf(migration, replica.wallNow()).map(({ sql, values }) => callOf(sql, values));
      await runAll(session, [...calls, ...notes]);
    },
    afterChanges: () => reportFlaws(sessions),
  };
}

/** They are not refused, because the migrations may have run elsewhere, and then cannot be edited. */
async function reportFlaws({ access }: Sessions): Promise<void> {
  const flaws = await access.use(null, (state) => {
    state.endTrial();
    return state.flaws;
  });
  for (const flaw of flaws) access.replica.report(`the ${flaw}`);
}

async function rowsOf(sessions: Sessions, sql: string): Promise<Result["rows"]> {
  return (await runAll(new Session(sessions), [callOf(sql)]))[0]!.rows;
}

async function runAll(session: Session, calls: readonly Call[]): Promise<readonly Result[]> {
  const outcomes = await session.executeAll(calls, MOST_BYTES);
  const last = outcomes instanceof SqlError ? outcomes : outcomes.at(-1);
  if (last instanceof SqlError) throw last;
  return outcomes as readonly Result[];
}
