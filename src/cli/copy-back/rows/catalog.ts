// Matches the backup's schema with the live one, which may have changed since. The live constraints are what counts.
import { quoted } from "../../../sql/text/quoted.js";
import { CommandFailed } from "../../failures.js";
import { folded, type SchemaObject } from "../../sql/shell/schema.js";
import type { Session } from "./session.js";
import { type Column, isSameName, named, type Schema, type Table, type Term, type Unique } from "./tables.js";

export interface ForeignKey {
  readonly child: Table;
  readonly columns: readonly Column[];
  readonly parent: Table;
  readonly parentColumns: readonly Column[];
  readonly onDelete: string;
}

/** One table in both databases. */
export interface Match {
  readonly table: Table;
  readonly old: Table;
  readonly isDropped: boolean;
  /** The live columns that the backup has too. */
  readonly shared: readonly Column[];
  /** Those of them that are compared and written. */
  readonly stored: readonly Column[];
  /** It identifies a row in both. Without one, all of a row's values do. */
  readonly key: readonly Term[] | null;
}

export class Catalog {
  readonly backup: Schema;
  readonly live: Schema;
  /** The tables that the user has named. */
  readonly chosen: readonly Table[];
  /** Those of them that only the backup has. */
  readonly dropped: readonly Table[];
  /** The tables in which, as the user says, no id was reused. */
  readonly trusted: readonly Table[];
  readonly foreignKeys: readonly ForeignKey[];

  constructor(backup: Schema, live: Schema, names: readonly string[], trusted: readonly string[] = []) {
    this.backup = backup;
    this.live = live;
    this.chosen = [...new Set(names.map((name) => this.#choose(name)))];
    this.dropped = this.chosen.filter((table) => !live.tables.includes(table));
    this.trusted = trusted.map((name) => this.#choose(name));
    const tables = [...live.tables, ...this.dropped];
    this.foreignKeys = tables.flatMap((table) => foreignKeysOf(table, tables));
  }

  #choose(name: string): Table {
    for (const { objects, tables } of [this.backup, this.live]) {
      if (
        named(
          objects.filter(({ type }) => type !== "trigger"),
          name,
        ) &&
        !named(tables, name)
      )
        throw new CommandFailed(
          `${name} is a view, an index or a virtual table that cannot be copied: name the table that has its data`,
        );
    }
    const old = named(this.backup.tables, name);
    if (old !== undefined) return named(this.live.tables, name) ?? old;
    const known = this.backup.tables.map((table) => table.name).join(", ") || "none";
    throw new CommandFailed(`the backup has no table ${name}; it has ${known}`);
  }

  isInBackup(table: Table, columns: readonly Column[]): boolean {
    const old = named(this.backup.tables, table.name);
    return old !== undefined && columns.every(({ name }) => named(old.columns, name));
  }

  /** Whether the backup has both of its ends. */
  canFollow({ child, columns, parent, parentColumns }: ForeignKey): boolean {
    return this.isInBackup(child, columns) && this.isInBackup(parent, parentColumns);
  }

  /** A column that identifies rows and is only in the backup, if the live table has a new one for that purpose. */
  renamedKeyOf(table: Table): string | undefined {
    const old = named(this.backup.tables, table.name);
    if (old === undefined || identifiersOf(table, this.live).every((name) => named(old.columns, name)))
      return undefined;
    return identifiersOf(old, this.backup).find((name) => !named(table.columns, name));
  }

  /** In the order of their creation, on which the order of firing depends. */
  objectsOf(table: Table, type: "index" | "trigger"): SchemaObject[] {
    const { objects } = this.dropped.includes(table) ? this.backup : this.live;
    return objects.filter((object) => object.type === type && isSameName(object.owner, table.name));
  }

  async match(table: Table, backup: Session): Promise<Match> {
    const old = named(this.backup.tables, table.name)!;
    const shared = table.columns.filter(({ name }) => named(old.columns, name));
    const stored = shared.filter(({ isGenerated }) => !isGenerated);
    const key = await keyOf(table, old, backup);
    if (stored.length === 0 || (key === null && (table.rowid === null || old.rowid === null)))
      throw new CommandFailed(
        `the rows of ${table.name} cannot be matched, because its key or its columns have changed: ` +
          "export them with synod sql BACKUP --insert",
      );
    return { table, old, isDropped: this.dropped.includes(table), shared, stored, key };
  }
}

/** The columns of the primary key, and those that foreign keys refer to. */
function identifiersOf({ name, primaryKey }: Table, { tables }: Schema): string[] {
  const incoming = tables
    .flatMap(({ references }) => references)
    .filter(({ parent }) => isSameName(parent, name));
  return [...primaryKey, ...incoming.flatMap(({ parentColumns }) => parentColumns)];
}

/** Leaves out those whose parent does not exist. SQLite refuses to write to their tables. */
function foreignKeysOf(child: Table, tables: readonly Table[]): ForeignKey[] {
  return child.references.flatMap((reference) => {
    const parent = named(tables, reference.parent);
    if (parent === undefined) return [];
    const names = reference.parentColumns.length > 0 ? reference.parentColumns : parent.primaryKey;
    const parentColumns = names.flatMap((name) => named(parent.columns, name) ?? []);
    const columns = reference.columns.map((name) => named(child.columns, name)!);
    if (parentColumns.length !== columns.length) return [];
    return { child, columns, parent, parentColumns, onDelete: reference.onDelete };
  });
}

async function keyOf(table: Table, old: Table, backup: Session): Promise<readonly Term[] | null> {
  const isMandatory = ({ sql }: Term): boolean =>
    table.columns.some(({ name, isNullable }) => quoted(name) === sql && !isNullable);
  for (const unique of table.uniques) {
    const { terms, where, isPrimary } = unique;
    if (where !== null || !(isPrimary || terms.every(isMandatory))) continue;
    if (!old.uniques.some((other) => signatureOf(other) === signatureOf(unique))) continue;
    // SQLite allows NULL in most primary keys, and in any number of rows.
    const hasNull = terms.map(({ sql }) => `${sql} IS NULL`).join(" OR ");
    if ((await backup.rows(`SELECT 1 FROM main.${quoted(old.name)} WHERE ${hasNull} LIMIT 1`)).length === 0)
      return terms;
  }
  return null;
}

function signatureOf({ terms, where }: Unique): string {
  return JSON.stringify([where, terms.map(({ sql, collation }) => `${folded(sql)} ${collation}`).sort()]);
}
