// Dumps an FTS5 table that takes its text from another table. The application decides what is indexed, so a rebuild
// could make drafts or private columns searchable. Rule: only the rows and columns that have words now are indexed.
import { quoted } from "../../../sql/text/quoted.js";
import { insertInto } from "./formats.js";
import { literal } from "./literals.js";
import { hasTable } from "./schema.js";
import { pagesOf, type Read } from "./table-rows.js";

/** In hex digits. FTS5 stores one for each column of an indexed row, with the number of its words. */
const VARINT = /(?:[89a-f].)*[0-7]./g;

export async function* searchIndexOf(
  read: Read,
  name: string,
  warn: (text: string) => void,
): AsyncIterable<string[]> {
  const sizes = `${name}_docsize`;
  if (!(await hasTable(read, sizes))) {
    warn(`${name} does not record which rows it has indexed (columnsize=0), so loading the dump indexes all`);
    return yield [`${insertInto(name, [name])} ('rebuild');`];
  }
  const table = quoted(name);
  const names = await read(`SELECT name FROM pragma_table_info(${literal(name)}, 'main')`);
  const columns = names.map(([column]) => quoted(column as string));
  const shape = { name: sizes, columns: ["id", "sz"], key: [{ column: "id", collation: "BINARY" }] };
  let stale = 0;
  for await (const rows of pagesOf(read, shape)) {
    const idsByColumns = new Map<string, string[]>();
    for (const [id, blob] of rows) {
      const counts = blob!.slice(2, -1).match(VARINT) ?? [];
      const list = ["rowid", ...columns.filter((_, i) => counts[i] !== "00")].join(", ");
      const ids = idsByColumns.get(list) ?? [];
      ids.push(id!);
      idsByColumns.set(list, ids);
    }
    // Without MATCH, the table shows the rows of its content, indexed or not.
    for (const [list, ids] of idsByColumns) {
      const found = await read(`SELECT count(*) FROM main.${table} WHERE rowid IN (${ids})`);
      stale += ids.length - Number(found[0]![0]);
      yield [`INSERT INTO ${table} (${list}) SELECT ${list} FROM ${table} WHERE rowid IN (${ids});`];
    }
  }
  if (stale > 0)
    warn(`${name} has indexed rows whose text is gone (${stale}), and the dump leaves those out`);
}
