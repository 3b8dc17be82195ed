// Lets the rows of a table refer to rows that come later in the file. SQLite checks foreign keys after each statement,
// and a long file takes many, so the check is put off until the commit.
import { quoted } from "../../../../sql/text/quoted.js";
import { literal } from "../literals.js";
import type { Read } from "../table-rows.js";

/** Runs `insert` in the open transaction. It awaits `speedUp` once it knows that the file is long. */
export async function withForwardReferences(
  read: Read,
  table: string,
  insert: (speedUp: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const keys = await read(
    `SELECT json_group_array("from" ORDER BY seq) FROM pragma_foreign_key_list(${literal(table)})
    WHERE "table" = ${literal(table)} COLLATE NOCASE GROUP BY id`,
  );
  if (keys.length === 0) return insert(async () => {});
  // It ends with the transaction. Turning it off earlier would make SQLite forget the violations.
  await read("PRAGMA defer_foreign_keys = ON");
  const indexes: string[] = [];
  // While a parent is missing, SQLite searches for the children of every new row.
  await insert(async () => {
    for (const columns of keys.map(([json]) => namesIn(json))) {
      if (await hasIndexOn(read, table, columns)) continue;
      indexes.push(`_synod_import_${indexes.length}`);
      await read(`CREATE INDEX ${indexes.at(-1)} ON ${quoted(table)} (${columns.map(quoted)})`);
    }
  });
  for (const name of indexes) await read(`DROP INDEX ${name}`);
}

/** It must begin with all the columns, in any order: the first alone may have the same value in every row. */
async function hasIndexOn(read: Read, table: string, columns: readonly string[]): Promise<boolean> {
  const found = await read(
    `SELECT 1 FROM pragma_index_list(${literal(table)}) AS list, pragma_index_info(list.name) AS part
    WHERE NOT partial AND seqno < ${columns.length} AND part.name COLLATE NOCASE IN (${columns.map(literal)})
    GROUP BY list.name HAVING count(*) = ${columns.length}`,
  );
  return found.length > 0;
}

/** Describes the last row of the table that lacks a parent. Null if there is none. */
export async function missingParent(read: Read, table: string): Promise<string | null> {
  const [orphan] = await read(
    `SELECT found."rowid", parent, (SELECT json_group_array("from" ORDER BY seq)
      FROM pragma_foreign_key_list(${literal(table)}) WHERE id = fkid)
    FROM pragma_foreign_key_check(${literal(table)}) AS found ORDER BY 1 DESC LIMIT 1`,
  );
  if (orphan === undefined) return null;
  const [rowid, parent, json] = orphan as [bigint | null, string, string];
  const columns = namesIn(json);
  const quotes = columns.map((column) => `quote(${quoted(column)})`);
  const [values] =
    rowid === null ? [] : await read(`SELECT ${quotes} FROM ${quoted(table)} WHERE _rowid_ = ${rowid}`);
  const what =
    values === undefined
      ? `a value of ${columns.join(", ")}`
      : `${columns.join(", ")} = ${values.join(", ")}`;
  return `${what} refers to no row of ${parent}: correct it, or add that row`;
}

function namesIn(json: unknown): string[] {
  return JSON.parse(String(json));
}
