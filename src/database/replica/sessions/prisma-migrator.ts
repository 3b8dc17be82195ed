// How `openDatabase` runs a migration of Prisma: as one transaction, in which each statement acts as it does there.
import type { Query } from "../../../sql/hrana/backend.js";
import { migrationOf, withoutIdlePragmas } from "../../../sql/migrations/migration.js";
import { type Migrator, MOST_BYTES, notesOf } from "../../../sql/migrations/prisma-migrations.js";
import type { Result } from "../../../sql/queries/results.js";
import { orThrow, refused } from "../../../sql/queries/sql-error.js";
import { statementsOf } from "../../engine/sql-text.js";
import { endsTransaction, kindOf } from "../../engine/statement-kind.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Sessions } from "./sessions.js";

export function prismaMigrator(sessions: Sessions): Pick<Migrator, "rowsOf" | "apply"> {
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
