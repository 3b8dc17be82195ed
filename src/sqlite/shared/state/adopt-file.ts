// What every import does with its copy of an SQLite file: checks that replicas can use it, and gives it their layout.
// An error says what is wrong with "it".
import { messageOf } from "../../../base/thrown.js";
import { renameFile } from "../../../library/for-products/files.js";
import { quoted } from "../../../sql/text/quoted.js";
import { Connection, PAGE_BYTES, type Sqlite } from "../native/connection.js";
import { localErrorOf } from "../native/driver.js";
import { LAST_ROWID } from "./row-digest.js";

/** Changes the file at `path`, and resolves with the result of `adapt`, which may check and change it first. */
export async function adoptFile<T>(sqlite: Sqlite, path: string, adapt: (db: Connection) => T): Promise<T> {
  const rebuilt = `${path}.rebuilt`;
  const { result, isRebuilt } = connected(sqlite, path, (db) => {
    if (pragma(db, "encoding") !== "UTF-8") {
      throw new Error(
        'its text is UTF-16: convert it with sqlite3 old.db ".dump --preserve-rowids" | sqlite3 new.db',
      );
    }
    const result = adapt(db);
    checkRowids(db);
    // Snapshots need pages of one size, and a file that never shrinks.
    const isRebuilt = pragma(db, "page_size") !== PAGE_BYTES || pragma(db, "auto_vacuum") !== 0;
    if (isRebuilt) {
      db.exec(`PRAGMA page_size = ${PAGE_BYTES}; PRAGMA auto_vacuum = NONE`);
      // Unlike VACUUM alone, this keeps all rowids.
      db.prepare("VACUUM INTO ?").run(rebuilt);
    }
    return { result, isRebuilt };
  });
  if (isRebuilt) await renameFile(rebuilt, path);
  return result;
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

/** Holds the file's tables and triggers to the same rules as new ones. `check` throws if a rule is broken. */
export function checkStatements(db: Connection, check: (sql: string) => unknown): void {
  const schema = db.rows<{ type: string; name: string; sql: string }>(
    "SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL",
  );
  for (const { type, name, sql } of schema) {
    try {
      check(sql);
    } catch (cause) {
      throw new Error(`its ${type} ${name} must be changed, because ${messageOf(cause)}`, { cause });
    }
  }
}

export function checkIntegrity(db: Connection): void {
  const verdict = pragma(db, "integrity_check(1)");
  if (verdict !== "ok") throw damaged(String(verdict));
}

function checkRowids(db: Connection): void {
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
