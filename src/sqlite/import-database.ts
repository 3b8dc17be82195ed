// Turns a copy of any SQLite file into the database of a new cluster. Rule: the result depends only on the file and on
// how many migrations it has, because each replica does this by itself. The rest of the program can only refuse it.

import { SINCE } from "../base/protocol-versions.js";
import { messageOf } from "../base/thrown.js";
import { encodeProgress, importedProgress } from "../library/machine/progress.js";
import { renameFile } from "../library/node/directory/file-names.js";
import { Connection, PAGE_BYTES, quoted, type Sqlite } from "./connection.js";
import { checkQuotes } from "./double-quotes.js";
import { localErrorOf } from "./driver.js";
import { HISTORY_TABLES, importedVersion, SAY_HOW_MANY } from "./imported-version.js";
import type { Migration } from "./migration.js";
import { LAST_ROWID } from "./row-digest.js";
import { checkSchema } from "./same-schema.js";
import { SqlState } from "./sql-state.js";
import { examine } from "./sql-text.js";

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
  const rebuilt = `${path}.rebuilt`;
  const { version, isRebuilt } = connected(sqlite, path, (db) => {
    const version = adapt(db, options);
    // Snapshots need pages of one size, and a file that never shrinks.
    const isRebuilt = pragma(db, "page_size") !== PAGE_BYTES || pragma(db, "auto_vacuum") !== 0;
    if (isRebuilt) {
      db.exec(`PRAGMA page_size = ${PAGE_BYTES}; PRAGMA auto_vacuum = NONE`);
      // Unlike VACUUM alone, this keeps all rowids.
      db.prepare("VACUUM INTO ?").run(rebuilt);
    }
    return { version, isRebuilt };
  });
  if (isRebuilt) await renameFile(rebuilt, path);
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

function connected<T>(sqlite: Sqlite, path: string, use: (db: Connection) => T): T {
  const db = Connection.of(sqlite, path);
  try {
    db.exec(`
      PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = DELETE;
      PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON; PRAGMA foreign_keys = OFF`);
    return use(db);
  } catch (error) {
    throw localErrorOf(error) === "damaged" ? damaged(messageOf(error)) : error;
  } finally {
    db.close();
  }
}

/** Checks the database, and drops the tables that count its migrations. Returns that count. */
function adapt(db: Connection, { sqlite, migrations, given }: Import): number {
  if (pragma(db, "encoding") !== "UTF-8") {
    throw new Error(
      'its text is UTF-16: convert it with sqlite3 old.db ".dump --preserve-rowids" | sqlite3 new.db',
    );
  }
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
    checkStatements(db);
    checkQuotes(db);
    checkSchema((sql) => db.rows(sql), rowsOf, version);
  } finally {
    expected.close();
  }
  checkRows(db);
  return version;
}

/** The file's tables and triggers must follow the same rules as those of a migration. */
function checkStatements(db: Connection): void {
  const schema = db.rows<{ type: string; name: string; sql: string }>(
    "SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL",
  );
  for (const { type, name, sql } of schema) {
    try {
      examine(sql);
    } catch (cause) {
      throw new Error(`its ${type} ${name} must be changed, because ${messageOf(cause)}`, { cause });
    }
  }
}

function checkRows(db: Connection): void {
  const verdict = pragma(db, "integrity_check(1)");
  if (verdict !== "ok") throw damaged(String(verdict));
  const [orphan] = db.rows<{ table: string; parent: string }>(
    `SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1`,
  );
  if (orphan !== undefined) {
    throw new Error(
      `a row of ${orphan.table} has no parent in ${orphan.parent}: delete or change the rows that PRAGMA foreign_key_check lists`,
    );
  }
  const tables = db.rows<{ name: string }>(
    "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'shadow') AND NOT wr",
  );
  for (const { name } of tables) {
    if (db.rows(`SELECT 1 FROM ${quoted(name)} WHERE _rowid_ = ${LAST_ROWID}`).length === 0) continue;
    throw new Error(
      `a row of ${name} has the rowid ${LAST_ROWID}, after which each replica would choose its own: give it a lower one`,
    );
  }
}

function damaged(detail: string): Error {
  return new Error(`it is damaged (${detail.replaceAll("\n", " ")}): use another copy, or repair it`);
}

function pragma(db: Connection, name: string): unknown {
  return Object.values(db.prepare(`PRAGMA ${name}`).get() ?? {})[0];
}
