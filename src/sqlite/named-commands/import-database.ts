// Turns a copy of any SQLite file into the database of a new cluster of `sqliteMachine`. Rule: the result depends only
// on the file and on how many migrations it has, because each replica does this by itself. The rest of the program can
// only refuse it.

import { SINCE } from "../../base/protocol-versions.js";
import { encodeProgress, importedProgress } from "../../library/for-products/machines.js";
import type { Migration } from "../../sql/migrations/migration.js";
import { dropHeldTable, machineOf } from "../shared/files/held-table.js";
import { checkQuotes } from "../shared/migrations/double-quotes.js";
import type { Connection, Sqlite } from "../shared/native/connection.js";
import { adoptFile, checkIntegrity, checkStatements } from "../shared/state/adopt-file.js";
import { checkUsable } from "../shared/state/schema-flaws.js";
import { examine } from "../shared/text/examine.js";
import { HISTORY_TABLES, importedVersion, SAY_HOW_MANY } from "./imported-version.js";
import { checkSchema } from "./same-schema.js";
import { SqlState } from "./sql-state.js";

export interface Import {
  readonly sqlite: Sqlite;
  /** Of the program. */
  readonly migrations: readonly Migration[];
  /** How many of them the file has, if the program has said so. */
  readonly given: number | undefined;
  readonly mustSync: boolean;
}

/** Changes the file at `path`. An error says what is wrong with "it". */
export async function importDatabase(path: string, options: Import): Promise<void> {
  const { sqlite, mustSync } = options;
  const version = await adoptFile(sqlite, path, (db) => adapt(db, options));
  const state = new SqlState({ sqlite, path, mustSync });
  try {
    // As in Synod 0.4.0, which may have imported the same file for another replica. The log brings later rules.
    state.rules = SINCE.plainSqlite;
    const progress = encodeProgress(importedProgress(version));
    state.commit({ slot: 1, meta: new Uint8Array(0), progress }, () => {});
  } finally {
    state.close();
  }
}

/** Checks the database, and drops the tables that count its migrations. Returns that count. */
function adapt(db: Connection, { sqlite, migrations, given }: Import): number {
  // The tools have kept their own tables up to date there.
  if (machineOf(db) === "createDatabase") dropHeldTable(db);
  const counting = HISTORY_TABLES.filter(
    (name) => db.rows("SELECT 1 FROM sqlite_schema WHERE name = ?", name).length > 0,
  );
  const version = given ?? (counting[0] === undefined ? 0 : importedVersion(db, counting[0], migrations));
  if (version === 0) throw new Error(`it has no record of migrations by Drizzle or Prisma: ${SAY_HOW_MANY}`);
  if (version > migrations.length) {
    throw new Error(
      `it has ${version} migrations, but this program has ${migrations.length}: start the newer program, or ${SAY_HOW_MANY}`,
    );
  }
  const expected = new SqlState({ sqlite, path: ":memory:", mustSync: false });
  try {
    expected.rules = SINCE.plainSqlite;
    expected.start(migrations.slice(0, version).map(({ text }) => text));
    const rowsOf = (sql: string) =>
      expected.read(() => expected.execute(examine(sql), "all", []), { now: 0, version }) as object[];
    // They would go stale, unless they are the program's own.
    for (const name of counting)
      if (name === "_synod" || rowsOf(`SELECT 1 FROM sqlite_schema WHERE name = '${name}'`).length === 0)
        db.exec(`DROP TABLE ${name}`);
    checkStatements(db, examine);
    checkQuotes(db);
    checkSchema((sql) => db.rows(sql), rowsOf, version);
  } finally {
    expected.close();
  }
  checkUsable(db);
  checkIntegrity(db);
  checkParents(db);
  return version;
}

function checkParents(db: Connection): void {
  const [orphan] = db.rows<{ table: string; parent: string }>(
    `SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1`,
  );
  if (orphan !== undefined) {
    throw new Error(
      `a row of ${orphan.table} has no parent in ${orphan.parent}: delete or change the rows that PRAGMA foreign_key_check lists`,
    );
  }
}
