// `.dump`: SQL that makes the same database again. It writes neither to `sqlite_schema` nor to the tables behind a
// virtual one, which Synod refuses. Rule: a dump that is cut short has no COMMIT, and so loads nothing.

import { quoted } from "../../../sql/text/quoted.js";
import { ShellError } from "./answers.js";
import { searchIndexOf } from "./dump-search-index.js";
import { insertInto } from "./formats.js";
import { literal, terminated } from "./literals.js";
import { hasTable, type SchemaObject, schemaOf } from "./schema.js";
import { pagesOf, type Read, type TableShape } from "./table-rows.js";

/** Other virtual tables only show what is stored elsewhere. */
const MODULES_WITH_ROWS = ["fts5", "fts4", "fts3", "rtree", "rtree_i32", "geopoly"];
const ROWID_NAMES = ["rowid", "_rowid_", "oid"];
const INSERT_LENGTH = 64 << 10;

/** Yields statements, some at a time. All calls of `read` must see one snapshot. */
export async function* dumpOf(
  read: Read,
  names: readonly string[],
  warn: (text: string) => void,
): AsyncIterable<string[]> {
  const objects = await schemaOf(read, names);
  const contentless = objects.find(({ content }) => content === "");
  if (contentless !== undefined) throw cannotDump(contentless.name, "it does not store its text");
  const tables = objects.filter(({ type }) => type === "table");
  // The rows may have been written without these checks.
  yield ["PRAGMA foreign_keys = OFF;", "PRAGMA ignore_check_constraints = ON;", "BEGIN;"];
  for (const table of tables) {
    yield [terminated(table.sql)];
    if (table.module === "fts5") yield await searchSettingsOf(read, table.name);
    if (table.content !== null || (table.module !== null && !MODULES_WITH_ROWS.includes(table.module)))
      continue;
    const shape = await shapeOf(read, table);
    const start = insertInto(table.name, shape.columns);
    for await (const rows of pagesOf(read, shape)) yield [...insertsOf(start, rows)];
  }
  yield await sequencesOf(read, tables);
  // Triggers come after the rows, so that they do not fire.
  yield objects.filter(({ type }) => type !== "table").map(({ sql }) => terminated(sql));
  for (const table of tables.filter(({ content }) => content !== null))
    yield* searchIndexOf(read, table.name, warn);
  if (names.length === 0) yield await fileSettingsOf(read);
  yield ["COMMIT;", "PRAGMA ignore_check_constraints = OFF;", "PRAGMA foreign_keys = ON;"];
}

/** Rows load several times faster if they share a statement. */
function* insertsOf(start: string, rows: readonly (readonly string[])[]): Iterable<string> {
  let values = "";
  for (const [i, row] of rows.entries()) {
    values += `\n  (${row.join(", ")})`;
    if (i < rows.length - 1 && values.length < INSERT_LENGTH) values += ",";
    else {
      yield `${start}${values};`;
      values = "";
    }
  }
}

/** Rowids are kept, because a search index may refer to them. */
async function shapeOf(read: Read, { name, module }: SchemaObject): Promise<TableShape> {
  const table = `${literal(name)}, 'main'`;
  const all = (await read(`SELECT name, hidden, pk FROM pragma_table_xinfo(${table})`)) as [
    string,
    bigint,
    bigint,
  ][];
  const columns = all.filter(([, hidden]) => hidden === 0n).map(([column]) => column);
  // For the name of a table, this pragma has rows only if that is WITHOUT ROWID.
  const key = (await read(`SELECT name, coll FROM pragma_index_xinfo(${table}) WHERE key`)) as [
    string,
    string,
  ][];
  if (key.length > 0)
    return { name, columns, key: key.map(([column, collation]) => ({ column, collation })) };
  const keyIndexes = await read(`SELECT 1 FROM pragma_index_list(${table}) WHERE origin = 'pk'`);
  const integerKey = keyIndexes.length === 0 ? all.find(([, , pk]) => pk > 0n)?.[0] : undefined;
  const alias = module?.startsWith("rtree") ? columns[0] : integerKey;
  const rowid = alias ?? ROWID_NAMES.find((one) => all.every(([column]) => column.toLowerCase() !== one));
  if (rowid === undefined) throw cannotDump(name, "its columns hide its rowid");
  return {
    name,
    columns: alias === undefined ? [rowid, ...columns] : columns,
    key: [{ column: rowid, collation: "BINARY" }],
  };
}

async function searchSettingsOf(read: Read, name: string): Promise<string[]> {
  const rows = await read(`SELECT k, v FROM main.${quoted(`${name}_config`)} WHERE k <> 'version'`);
  return rows.map((row) => `${insertInto(name, [name, "rank"])} (${row.map(literal).join(", ")});`);
}

async function sequencesOf(read: Read, tables: readonly SchemaObject[]): Promise<string[]> {
  if (!(await hasTable(read, "sqlite_sequence"))) return [];
  const rows = (await read("SELECT name, seq FROM main.sqlite_sequence")) as [string, bigint][];
  return rows
    .filter(([name]) => tables.some((table) => table.name === name))
    .flatMap(([name, last]) => [
      `DELETE FROM sqlite_sequence WHERE name = ${literal(name)};`,
      `INSERT INTO sqlite_sequence VALUES (${literal(name)}, ${literal(last)});`,
    ]);
}

async function fileSettingsOf(read: Read): Promise<string[]> {
  const statements = (await hasTable(read, "sqlite_stat1")) ? ["ANALYZE;"] : [];
  for (const pragma of ["user_version", "application_id"]) {
    const value = (await read(`PRAGMA ${pragma}`))[0]![0]!;
    if (value !== 0n) statements.push(`PRAGMA ${pragma} = ${literal(value)};`);
  }
  return statements;
}

function cannotDump(name: string, reason: string): ShellError {
  return new ShellError(
    `${name} cannot be dumped, because ${reason}: name the other tables, or get a file with synod snapshot extract`,
  );
}
