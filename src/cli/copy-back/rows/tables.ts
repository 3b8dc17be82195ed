// The tables of one database, with their columns and constraints.
import { quoted } from "../../../sql/text/quoted.js";
import { literal } from "../../sql/shell/literals.js";
import { folded, type SchemaObject, schemaOf } from "../../sql/shell/schema.js";
import { collationsIn, indexPartsOf } from "./definitions.js";
import type { Session } from "./session.js";

export interface Column {
  readonly name: string;
  /** It gives the same affinity in a table that is not STRICT. */
  readonly type: string;
  readonly collation: string;
  readonly isGenerated: boolean;
  readonly isNullable: boolean;
  /** An INSERT must give it a value. */
  readonly isRequired: boolean;
}

/** A quoted column or an expression in an index. */
export interface Term {
  readonly sql: string;
  readonly collation: string;
}

export interface Unique {
  readonly terms: readonly Term[];
  /** The condition of a partial index. */
  readonly where: string | null;
  readonly isPrimary: boolean;
}

export interface Reference {
  readonly columns: readonly string[];
  readonly parent: string;
  /** Empty for the parent's primary key. */
  readonly parentColumns: readonly string[];
  readonly onDelete: string;
}

export interface Table {
  readonly name: string;
  readonly sql: string;
  readonly columns: readonly Column[];
  readonly primaryKey: readonly string[];
  /** The primary key comes first. */
  readonly uniques: readonly Unique[];
  readonly references: readonly Reference[];
  /** The name under which SQL reaches it, which may be that of a column. */
  readonly rowid: string | null;
}

export interface Schema {
  readonly version: bigint;
  readonly objects: readonly SchemaObject[];
  /** Of the virtual tables, only full-text indexes that store their text are here. */
  readonly tables: readonly Table[];
}

type ColumnRow = [
  name: string,
  type: string,
  notNull: bigint,
  hasDefault: bigint,
  keyPosition: bigint,
  hidden: bigint,
];

const ROWID_NAMES = ["rowid", "_rowid_", "oid"];
const FULL_TEXT_KEY: ColumnRow = ["rowid", "INTEGER", 0n, 0n, 1n, 0n];

export function isSameName(one: string, other: string): boolean {
  return folded(one) === folded(other);
}

export function named<T extends { readonly name: string }>(all: readonly T[], name: string): T | undefined {
  return all.find((one) => isSameName(one.name, name));
}

export async function schemaVersionOf(session: Session): Promise<bigint> {
  return (await session.rows<[bigint]>("PRAGMA main.schema_version"))[0]![0];
}

export async function readSchema(session: Session): Promise<Schema> {
  const version = await schemaVersionOf(session);
  const objects = await schemaOf((sql) => session.rows(sql), []);
  const tables: Table[] = [];
  for (const object of objects) {
    const hasRows = object.module === null || (object.module === "fts5" && object.content === null);
    if (object.type === "table" && hasRows) tables.push(await readTable(session, object));
  }
  return { version, objects, tables };
}

async function readTable(session: Session, { name, sql, module }: SchemaObject): Promise<Table> {
  const table = literal(name);
  const [traits] = await session.rows<[bigint, bigint]>(`SELECT wr, strict FROM pragma_table_list(${table})`);
  const [isWithoutRowid, isStrict] = (traits ?? []).map(Boolean);
  const rows = await session.rows<ColumnRow>(
    `SELECT name, type, "notnull", dflt_value NOT NULL, pk, hidden FROM pragma_table_xinfo(${table}) WHERE hidden <> 1`,
  );
  if (module !== null) rows.push(FULL_TEXT_KEY);
  const primaryKey: string[] = [];
  for (const [column, , , , position] of rows) if (position > 0n) primaryKey[Number(position) - 1] = column;
  const uniques = await readUniques(session, table);
  // An INTEGER PRIMARY KEY has no index.
  const alias = uniques[0]?.isPrimary ? undefined : primaryKey[0];
  if (alias !== undefined)
    uniques.unshift({ terms: [{ sql: quoted(alias), collation: "binary" }], where: null, isPrimary: true });
  const collations = module === null ? collationsIn(sql) : [];
  const columns = rows.map(([column, type, notNull, hasDefault, , hidden], i) => ({
    name: column,
    type: type === "" || (isStrict && isSameName(type, "ANY")) ? "BLOB" : type,
    collation: collations[i] ?? "binary",
    isGenerated: hidden > 0n,
    isNullable: notNull === 0n,
    isRequired: notNull > 0n && hasDefault === 0n && hidden === 0n && column !== alias,
  }));
  const rowid = isWithoutRowid ? null : (alias ?? ROWID_NAMES.find((one) => !named(columns, one)) ?? null);
  return { name, sql, columns, primaryKey, uniques, references: await readReferences(session, table), rowid };
}

async function readUniques(session: Session, table: string): Promise<Unique[]> {
  const rows = await session.rows<[string, string | null, string]>(
    `SELECT origin, (SELECT sql FROM main.sqlite_schema WHERE type = 'index' AND name = list.name),
      (SELECT json_group_array(json_array(name, lower(coll))) FROM pragma_index_xinfo(list.name) WHERE key)
    FROM pragma_index_list(${table}) AS list WHERE "unique" ORDER BY origin <> 'pk', name`,
  );
  return rows.map(([origin, sql, json]) => {
    const parts = sql === null ? null : indexPartsOf(sql);
    const terms = (JSON.parse(json) as [string | null, string][]).map(([column, collation], i) => ({
      sql: column === null ? parts!.terms[i]! : quoted(column),
      collation,
    }));
    return { terms, where: parts?.where ?? null, isPrimary: origin === "pk" };
  });
}

async function readReferences(session: Session, table: string): Promise<Reference[]> {
  const rows = await session.rows<[string, string, string, string]>(
    `SELECT "table", on_delete, json_group_array("from" ORDER BY seq),
      json_group_array("to" ORDER BY seq) FILTER (WHERE "to" NOT NULL)
    FROM pragma_foreign_key_list(${table}) GROUP BY id`,
  );
  return rows.map(([parent, onDelete, from, to]) => ({
    parent,
    onDelete,
    columns: JSON.parse(from),
    parentColumns: JSON.parse(to),
  }));
}
