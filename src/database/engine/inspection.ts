// Examines a plain SQLite file: a backup, or one that a cluster is to start from. An error says what is wrong with
// "it". Rule: what is written depends only on the file, because each replica imports it by itself.

import { decodeProgress } from "../../library/for-products/machines.js";
import { HELD_TABLES } from "../../sql/files/held-tables.js";
import { notingOf, toolTableOf } from "../../sql/migrations/tool-tables.js";
import { orError, SqlError } from "../../sql/queries/sql-error.js";
import { quoted } from "../../sql/text/quoted.js";
import type { ScratchDisk } from "../blocks/files/disk.js";
import { type ByteFile, ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { Engine } from "./engine.js";
import { Handle } from "./handle.js";
import { firstTokens, unquoted } from "./sql-text.js";
import { needsVectorIndex } from "./vector-functions.js";
import type { WasmModule } from "./wasm.js";

/** `adopt` also makes it the database of a new cluster. */
export type Inspection = "adopt" | "check";

const ENCODING_AT = 56;
const LACKING =
  /^(?:no such (?:function|collation|module|tokenizer)|unknown function|wrong number of arguments|unsafe use of)/;
const MISSING_TABLE = /^no such table: (?:main\.)?(.*)/s;
const HELD_COLUMNS = "format,slot,meta,progress,digest";

/** Closes the file. */
export function inspect(kind: Inspection, module: WasmModule, file: ByteFile, disk: ScratchDisk): void {
  const engine = repeatableEngine(module, disk);
  try {
    checkEncoding(file);
    const handle = new Handle(engine, file);
    handle.turn("doubleQuotes", true);
    handle.rows("PRAGMA cell_size_check = ON");
    if (kind === "adopt") checkUsable(handle);
    checkIntegrity(handle);
    if (kind === "adopt") dropHeldTable(handle);
  } catch (error) {
    if (
      kind === "adopt" &&
      error instanceof SqlError &&
      error.message.startsWith("malformed database schema")
    )
      throw new Error(
        `this SQLite cannot read its schema (${error.message}): change or drop that object using the program that wrote the file. If that program cannot read the file either, it is damaged`,
      );
    const isDamage = error instanceof SqlError && ["SQLITE_CORRUPT", "SQLITE_NOTADB"].includes(error.code);
    throw isDamage ? damaged(error.message) : error;
  } finally {
    engine.vfs.closeFiles();
  }
}

/**
 * For a file that is extracted from a backup of another SQL form: the table of Drizzle or Prisma replaces that form's
 * table. Migrations that came from no such tool have no other record, so their table stays. Closes the file.
 */
export function handOverToTool(module: WasmModule, file: ByteFile, disk: ScratchDisk): void {
  const engine = repeatableEngine(module, disk);
  try {
    const handle = new Handle(engine, file);
    handle.turn("doubleQuotes", true);
    const { sqliteMachine, createDatabase } = HELD_TABLES;
    if (isHeldTable(handle, createDatabase)) dropTable(handle, createDatabase);
    else if (isHeldTable(handle, sqliteMachine) && noteMigrations(handle)) dropTable(handle, sqliteMachine);
  } finally {
    engine.vfs.closeFiles();
  }
}

function repeatableEngine(module: WasmModule, disk: ScratchDisk): Engine {
  return new Engine(module, {
    wallNow: () => 0,
    fillRandom: (bytes) => bytes.fill(0),
    openScratch: () => new ScratchFile(disk, PAGE_SIZES),
  });
}

function checkEncoding(file: ByteFile): void {
  const encoding = Buffer.alloc(4);
  file.read(ENCODING_AT, encoding);
  if (![2, 3].includes(encoding.readUInt32BE())) return;
  file.close();
  throw new Error(
    'its text is UTF-16: convert it with sqlite3 old.db ".dump --preserve-rowids" | sqlite3 new.db',
  );
}

/** SQLite looks for modules, functions and collations only when it compiles a statement that needs them. */
function checkUsable(handle: Handle): void {
  const objects = handle.rows(
    "SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view') ORDER BY type, rootpage",
  );
  const called = tableFunctionsIn(handle);
  // A table that was dropped is missing in every SQLite, and the program has lived with that.
  const isLack = ({ message }: SqlError): boolean =>
    LACKING.test(message) ||
    needsVectorIndex(message) ||
    called.has(MISSING_TABLE.exec(message)?.[1]?.toLowerCase() ?? "");
  for (const [type, name] of objects as [string, string][]) {
    const lack = errorsOfUsing(handle, name).find(isLack);
    if (lack === undefined) continue;
    const hint = /fts[34]/i.test(lack.message) ? "; fts5 replaces fts3 and fts4" : "";
    throw new Error(
      `its ${type} ${name} needs a feature that this SQLite lacks (${lack.message}): change or drop it, or its index or trigger, in the original file${hint}`,
    );
  }
}

/** The names that may be table-valued functions. SQLite reports one that it lacks as a missing table. */
function tableFunctionsIn(handle: Handle): Set<string> {
  // This one is also used without parentheses.
  const names = new Set(["generate_series"]);
  for (const [sql] of handle.rows("SELECT sql FROM sqlite_schema WHERE type IN ('view', 'trigger')")) {
    const tokens = firstTokens(String(sql).toLowerCase(), Number.POSITIVE_INFINITY);
    for (const [i, token] of tokens.entries())
      if (tokens[i + 1] === "(" && tokens[i - 1] !== "into") names.add(unquoted(token));
  }
  return names;
}

function errorsOfUsing(handle: Handle, name: string): SqlError[] {
  const table = quoted(name);
  const columns = orError(() => handle.rows("SELECT name FROM pragma_table_info(?)", name));
  if (columns instanceof SqlError) return [columns];
  const names = columns.map(([column]) => quoted(String(column)));
  const uses = [
    `SELECT * FROM ${table} ORDER BY ${names}`,
    `INSERT INTO ${table} DEFAULT VALUES`,
    `UPDATE ${table} SET ${names.map((column) => `${column} = NULL`)}`,
    `DELETE FROM ${table}`,
  ];
  return uses.flatMap((sql) => orError(() => handle.prepare(sql).finalize()) ?? []);
}

function checkIntegrity(handle: Handle): void {
  // A client can turn CHECK constraints off too, so a row that violates one does not mean that the file is damaged.
  handle.rows("PRAGMA ignore_check_constraints = ON");
  const verdict = String(handle.rows("PRAGMA integrity_check(1)")[0]![0]);
  if (verdict === "ok") return;
  if (handle.rows("PRAGMA quick_check(1)")[0]![0] !== "ok") throw damaged(verdict);
  throw new Error(
    `an index is damaged, or was computed differently by another version of SQLite (${verdict}): run REINDEX on the file with a recent version, or use another copy`,
  );
}

/** The table in which the other SQL forms note their slot. */
function dropHeldTable(handle: Handle): void {
  for (const name of Object.values(HELD_TABLES)) {
    if (!isHeldTable(handle, name)) continue;
    if (name === HELD_TABLES.sqliteMachine) noteMigrations(handle);
    dropTable(handle, name);
  }
}

function isHeldTable(handle: Handle, name: string): boolean {
  return handle.rows("SELECT name FROM pragma_table_info(?)", name).join() === HELD_COLUMNS;
}

function dropTable(handle: Handle, name: string): void {
  // SQLite drops no table whose name begins with `sqlite_`.
  const droppable = `_${name}_dropped`;
  handle.rows("PRAGMA writable_schema = ON");
  handle.rows(
    "UPDATE sqlite_schema SET name = ?1, tbl_name = ?1, sql = replace(sql, ?2, ?1) WHERE name = ?2",
    droppable,
    name,
  );
  handle.rows("PRAGMA writable_schema = RESET");
  handle.rows(`DROP TABLE ${droppable}`);
}

/**
 * `sqliteMachine` has run the migrations of Drizzle or Prisma itself. Without their table, they would run again.
 * Returns whether the migrations came from such a tool.
 */
function noteMigrations(handle: Handle): boolean {
  const progress = handle.rows(`SELECT progress FROM ${HELD_TABLES.sqliteMachine} WHERE rowid = 1`)[0]?.[0];
  const migrations =
    progress instanceof Uint8Array ? (decodeProgress(progress).manifest?.migrations ?? []) : [];
  const labels = migrations.flatMap(({ label }) => label ?? []);
  if (labels.length === 0 || labels.length < migrations.length) return false;
  const { tool } = labels.at(-1)!;
  const { table, definition } = toolTableOf(tool);
  handle.rows(`DROP TABLE IF EXISTS ${table}`);
  handle.rows(definition);
  for (const [index, label] of labels.entries()) {
    // Prisma takes only the order from these times, and its ids need only differ.
    const id = `00000000-0000-4000-8000-${String(index).padStart(12, "0")}`;
    const { sql, values } = notingOf({ ...label, tool }, index + 1, id);
    handle.rows(sql, ...values);
  }
  return true;
}

function damaged(detail: string): Error {
  return new Error(`it is damaged (${detail.replaceAll("\n", " ")}): use another copy, or repair it`);
}
