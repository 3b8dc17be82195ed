// What the user has created in a database, without the tables that SQLite and virtual tables keep for themselves.

import { firstTokens, unquoted } from "../../../database/engine/sql-text.js";
import { ShellError } from "./answers.js";
import { literal } from "./literals.js";
import type { Read } from "./table-rows.js";

export interface SchemaObject {
  readonly type: "table" | "view" | "index" | "trigger";
  readonly name: string;
  /** The table or view that it belongs to, or its own name. */
  readonly owner: string;
  readonly sql: string;
  /** Of a virtual table, in lower case. */
  readonly module: string | null;
  /** The option of FTS5 that names the table with its text. Empty if the text is stored nowhere. */
  readonly content: string | null;
}

const OBJECTS =
  "SELECT type, name, tbl_name, sql FROM main.sqlite_schema WHERE sql NOT NULL AND name NOT GLOB 'sqlite_*' ORDER BY rowid";
const SHADOWS = "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'shadow'";

/** All, or those that have these names or belong to them. Throws a `ShellError` for an unknown name. */
export async function schemaOf(read: Read, names: readonly string[]): Promise<SchemaObject[]> {
  const rows = (await read(OBJECTS)) as [SchemaObject["type"], string, string, string][];
  const all = rows.map(([type, name, owner, sql]) => ({ type, name, owner, sql, ...virtualPartsOf(sql) }));
  const shadows = new Set((await read(SHADOWS)).map(([name]) => folded(name as string)));
  // SQLite goes by the name alone, so it takes a user's `search_content` for a part of `search`.
  for (const { content } of all) if (content !== null) shadows.delete(folded(content));
  const objects = all.filter(({ owner }) => !shadows.has(folded(owner)));
  const isNamed = ({ name, owner }: SchemaObject, wanted: string): boolean =>
    [name, owner].map(folded).includes(folded(wanted));
  const unknown = names.find((name) => !objects.some((object) => isNamed(object, name)));
  if (unknown !== undefined) throw new ShellError(`no such table: ${unknown}`);
  return objects.filter((object) => names.length === 0 || names.some((name) => isNamed(object, name)));
}

export async function hasTable(read: Read, name: string): Promise<boolean> {
  return (await read(`SELECT 1 FROM main.sqlite_schema WHERE name = ${literal(name)}`)).length > 0;
}

/** SQLite ignores the case of ASCII letters only. */
export function folded(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function virtualPartsOf(sql: string): Pick<SchemaObject, "module" | "content"> {
  if (!sql.startsWith("CREATE VIRTUAL ")) return { module: null, content: null };
  const tokens = firstTokens(sql, Number.POSITIVE_INFINITY);
  const words = tokens.map(folded);
  const option = words.findIndex((word, i) => word === "content" && words[i + 1] === "=");
  const value = option < 0 ? null : tokens[option + 2]!;
  return {
    module: unquoted(words[words.indexOf("using") + 1]!),
    content: value === "," || value === ")" ? "" : value && unquoted(value),
  };
}
