// How `openDatabase` runs a migration of Prisma: as one transaction, in which each statement acts as it does there.
import type { Query } from "../../sqlite/shared/hrana/backend.js";
import { migrationOf, withoutIdlePragmas } from "../../sqlite/shared/migrations/migration.js";
import { type Migrator, MOST_BYTES, notesOf } from "../../sqlite/shared/migrations/prisma-migrations.js";
import type { Result } from "../../sqlite/shared/queries/results.js";
import { orThrow, refused } from "../../sqlite/shared/queries/sql-error.js";
import { statementsOf } from "../engine/sql-text.js";
import { plainQuery } from "../threads/runner.js";
import type { Sessions } from "./sessions.js";
import { endsTransaction, kindOf } from "./statement-kind.js";

export function prismaMigrator(sessions: Sessions): Migrator {
  const { replica } = sessions.context;
  const run = async (queries: readonly Query[]): Promise<Result[]> => {
    const session = sessions.migratorSession();
    try {
      return orThrow(await session.runWhole(queries, "prisma", MOST_BYTES)).map((outcome) =>
        orThrow(outcome),
      );
    } finally {
      session.close();
    }
  };
  return {
    exclusively: (work) => sessions.writers.exclusively(work),
    report: (fault) => replica.report(fault),
    rowsOf: async (sql) => (await run([{ ...plainQuery(sql), wantsRows: true }]))[0]!.rows,
    async apply(migration) {
      const statements = [...statementsOf(migrationOf({ sql: withoutIdlePragmas(migration.sql) }).text)];
      if (statements.map(kindOf).some(endsTransaction))
        throw refused("a migration cannot roll back: remove ROLLBACK, and the statements that it would undo");
      const notes = notesOf(migration, replica.wallNow()).map(({ sql, values }) => ({
        ...plainQuery(sql),
        positional: values,
      }));
      await run([...statements.map(plainQuery), ...notes]);
    },
  };
}
