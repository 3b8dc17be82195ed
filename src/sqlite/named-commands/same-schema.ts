// Compares the schema of an existing database with the one that migrations make. It compares what SQLite has understood
// and not the text, since a first migration is often written years after the tables, or by another tool.

/** Each row is a phrase. Virtual tables have no root page, and their columns cannot be read without their module. */
const FACTS = `
  WITH objects AS (SELECT * FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'),
    tables AS (SELECT name FROM objects WHERE type = 'table' AND rootpage > 0)
  SELECT 'the ' || type || ' ' || name AS fact FROM objects
  UNION ALL
  SELECT 'the column ' || t.name || '.' || c.name || rtrim(' ' || replace(c.type, ' ', ''))
    || iif(c.pk > 0, ' primary key', iif(c."notnull", ' not null', ''))
    || iif(c.dflt_value IS NULL, '', ' with a default')
  FROM tables t, pragma_table_xinfo(t.name) c
  UNION ALL
  SELECT 'the unique key ' || t.name || ' ('
    || (SELECT group_concat(coalesce(name, '...'), ', ') FROM pragma_index_info(i.name)) || ')'
  FROM tables t, pragma_index_list(t.name) i WHERE i."unique" AND i.origin <> 'pk'
  UNION ALL
  SELECT 'the foreign key ' || t.name || '.' || k."from" || ' to ' || k."table"
    || ' on update ' || k.on_update || ' on delete ' || k.on_delete
  FROM tables t, pragma_foreign_key_list(t.name) k`;

const MOST_NAMED = 3;

type RowsOf = (sql: string) => readonly object[];

/** Throws if the `file` differs from the database that the first `count` migrations have `made`. */
export function checkSchema(file: RowsOf, made: RowsOf, count: number): void {
  const found = factsOf(file);
  const expected = factsOf(made);
  const differences = [...only("lacks", expected, found), ...only("also has", found, expected)];
  if (differences.length === 0) return;
  const migrations = count === 1 ? "migration makes" : `${count} migrations make`;
  throw new Error(
    `its schema is not what the program's first ${migrations}. It ${differences.join(", and ")}: ` +
      "give the right number with restore: { path, migrations }, or change the file or the migrations to match",
  );
}

/** In lower case, because SQLite ignores the case of names. */
function factsOf(rowsOf: RowsOf): Set<string> {
  return new Set(rowsOf(FACTS).map((row) => (row as { fact: string }).fact.toLowerCase()));
}

function only(verb: string, these: ReadonlySet<string>, others: ReadonlySet<string>): string[] {
  const facts = [...these].filter((fact) => !others.has(fact));
  const more = facts.length > MOST_NAMED ? ", ..." : "";
  return facts.length === 0 ? [] : [`${verb} ${facts.slice(0, MOST_NAMED).join(", ")}${more}`];
}
