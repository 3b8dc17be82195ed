// Tells damage to the file from an index that a function has computed, and that only disagrees with today's function.
// SQLite calls both "malformed". Rule: only the first may cost a replica its database.

import type { CancelSignal } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import { quoted } from "../../../sql/text/quoted.js";
import { Connection, type Sqlite } from "../native/connection.js";
import { localErrorOf, type SqliteDriver } from "../native/driver.js";
import { storedFunctionsOf } from "../text/examine.js";
import { type BackgroundReader, backgroundReader } from "./background-reader.js";

const OF_THE_FILE = /^(?:database disk image is malformed|file is not a database)/;

interface ComputedIndex {
  readonly name: string;
  readonly table: string;
  /** In lower case: those in the index itself, and in the generated columns of its table. */
  readonly functions: readonly string[];
}

/** Another version of SQLite may have written what this one cannot parse. */
export function isUnreadableSchema(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("malformed database schema");
}

/** The indexes that hold other results than a function of the program gives now. Reads all rows of their tables. */
export function staleIndexes(connection: Connection, sqlite: Sqlite): string[] {
  if (sqlite.functions.size === 0 && sqlite.extensions.length === 0) return [];
  const functions = addedFunctions(sqlite);
  const indexes = computedIndexes(connection).filter((index) =>
    index.functions.some((name) => functions.has(name)),
  );
  return [...new Set(indexes.map(({ table }) => table))].flatMap((table) => {
    const ofTable = indexes.filter((index) => index.table === table);
    // SQLite stops after a hundred findings, which may all be about the first index.
    const isStale = findingsIn(connection, table).some((finding) => indexIn(finding, ofTable) !== undefined);
    return isStale ? ofTable.map(({ name }) => name) : [];
  });
}

/** By the program and its extensions, in lower case. A replica's connection also has our own. */
function addedFunctions(sqlite: Sqlite): Set<string> {
  const connection = Connection.of(sqlite, ":memory:");
  try {
    const rows = connection.rows<{ name: string }>("SELECT name FROM pragma_function_list WHERE NOT builtin");
    return new Set(rows.map(({ name }) => name.toLowerCase()));
  } finally {
    connection.close();
  }
}

export interface Diagnosis {
  readonly isDamaged: boolean;
  /** A computed index that does not match its table, in a file that is otherwise intact. */
  readonly staleIndex?: string | undefined;
}

/** Call this when SQLite has called the database malformed. Reads all of it, unless it finds damage. */
export function diagnose(connection: Connection): Diagnosis {
  try {
    const indexes = computedIndexes(connection);
    let staleIndex: string | undefined;
    for (const table of storedTables(connection)) {
      for (const finding of findingsIn(connection, table)) {
        const index = indexIn(finding, indexes);
        if (index === undefined && !isOfGeneratedColumn(connection, table, finding))
          return { isDamaged: true };
        staleIndex ??= index?.name;
      }
    }
    return { isDamaged: false, staleIndex };
  } catch (error) {
    // Any other error proves nothing about the file. One of a function can have any code, but has its own message.
    return { isDamaged: localErrorOf(error) === "damaged" && OF_THE_FILE.test(messageOf(error)) };
  }
}

/** A virtual table is left out, because SQL can make it inconsistent. The tables that store it are listed. */
function storedTables(connection: Connection): string[] {
  const tables = connection.rows<{ name: string }>(
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0",
  );
  return ["sqlite_schema", ...tables.map(({ name }) => name)];
}

const FOR_CHECKS =
  "PRAGMA locking_mode = EXCLUSIVE; PRAGMA cell_size_check = ON; PRAGMA ignore_check_constraints = ON";

/** Reads all of a file that is not open. Resolves with the first finding, or rejects with SQLite's error. */
export async function damageIn(
  driver: SqliteDriver,
  path: string,
  signal: CancelSignal,
): Promise<string | null> {
  const { checks, computed } = checksOf(driver, path);
  const reader = backgroundReader(driver, path, FOR_CHECKS);
  try {
    for (const ofTable of checks) {
      const verdict = await verdictOf(reader, ofTable, computed);
      if (verdict !== "ok") return verdict;
      if (signal.aborted) throw signal.reason;
    }
    return null;
  } finally {
    await reader.close();
  }
}

/** For each table, from the most thorough check to one that needs no function or collation of the program. */
function checksOf(driver: SqliteDriver, path: string): { checks: string[][]; computed: ComputedIndex[] } {
  const connection = new Connection(driver, path);
  try {
    connection.exec(FOR_CHECKS);
    const checks = storedTables(connection).map((table) => [
      `PRAGMA integrity_check(${quoted(table)})`,
      `PRAGMA quick_check(${quoted(table)})`,
      `SELECT 'ok' AS verdict, count(*) FROM ${quoted(table)} NOT INDEXED`,
    ]);
    return { checks, computed: computedIndexes(connection) };
  } finally {
    connection.close();
  }
}

/**
 * Runs the checks in turn until one gives a verdict. A check gives none if it cannot run, or if all its findings are
 * about `computed` indexes: these prove no damage, and SQLite may have stopped before it found any.
 */
async function verdictOf(
  reader: BackgroundReader,
  [check, ...simpler]: readonly string[],
  computed: readonly ComputedIndex[] = [],
): Promise<string> {
  try {
    const findings = (await reader.rows(check!)).map((row) => String(Object.values(row)[0]));
    const verdict = findings.find((finding) => indexIn(finding, computed) === undefined);
    if (verdict !== undefined) return verdict;
  } catch (error) {
    if (localErrorOf(error) !== null || simpler.length === 0) throw error;
  }
  return verdictOf(reader, simpler);
}

function computedIndexes(connection: Connection): ComputedIndex[] {
  const indexes = connection.rows<{ name: string; tableName: string; sql: string | null; tableSql: string }>(
    "SELECT i.name, t.name AS tableName, i.sql, t.sql AS tableSql FROM sqlite_schema i " +
      "JOIN sqlite_schema t ON t.name = i.tbl_name AND t.type = 'table' WHERE i.type = 'index'",
  );
  return indexes
    .map(({ name, tableName, sql, tableSql }) => ({
      name,
      table: tableName,
      functions: [...storedFunctionsOf(sql ?? ""), ...storedFunctionsOf(tableSql)],
    }))
    .filter(({ functions }) => functions.length > 0);
}

export function findingsIn(connection: Connection, table: string): string[] {
  // A CHECK may call a changed function too, and has no effect on the file.
  connection.exec("PRAGMA ignore_check_constraints = ON");
  try {
    const rows = connection.prepare(`PRAGMA main.integrity_check(${quoted(table)})`).all();
    return rows.map((row) => String(Object.values(row)[0])).filter((finding) => finding !== "ok");
  } finally {
    connection.exec("PRAGMA ignore_check_constraints = OFF");
  }
}

/** Such as "row 2 missing from index spam". A finding about pages begins with asterisks. */
function indexIn(finding: string, indexes: readonly ComputedIndex[]): ComputedIndex | undefined {
  if (finding.startsWith("***")) return undefined;
  return indexes.find(({ name }) => `${finding} `.includes(`index ${name} `));
}

/** Such as "NULL value in posts.slug", of a value that is computed when it is read. */
function isOfGeneratedColumn(connection: Connection, table: string, finding: string): boolean {
  const virtual = connection.rows<{ name: string }>(
    "SELECT name FROM pragma_table_xinfo(?) WHERE hidden = 2",
    table,
  );
  return virtual.some(({ name }) => finding.endsWith(` value in ${table}.${name}`));
}
