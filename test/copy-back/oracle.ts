// What a copy must leave in the database, worked out on arrays from the drawn schema. It shares no code with the
// command, and uses no SQL.
import type { DrawnReference, DrawnTable } from "./schemas.js";

/** Each value is its type and its content, or null. */
export type Row = Readonly<Record<string, string | null>>;
export type Contents = ReadonlyMap<DrawnTable, readonly Row[]>;

export interface Case {
  /** It lacks the columns that were dropped since. */
  readonly backup: Contents;
  readonly selected: ReadonlySet<Row>;
  /** The live rows during the comparison, and when the lock is taken. */
  readonly compared: Contents;
  readonly locked: Contents;
  readonly overwrite: boolean;
  readonly trustIds: readonly string[];
}

function idOf(row: Row, columns: readonly string[]): string {
  return columns.map((column) => row[column]?.toLowerCase()).join();
}

function isSame(old: Row, live: Row | undefined): boolean {
  return live !== undefined && Object.keys(old).every((column) => old[column] === live[column]);
}

function uniqueValueOf({ unique }: DrawnTable, { mail }: Row): string | null {
  if (unique === "no" || !mail) return null;
  if (unique === "partial") return mail === "text m0" ? null : mail;
  return mail.toLowerCase();
}

/** A row that is inserted lacks the columns that were added since. */
export function expectedContents({
  backup,
  selected,
  compared,
  locked,
  overwrite,
  trustIds,
}: Case): Contents {
  const tableOf = new Map([...backup].flatMap(([table, rows]) => rows.map((row) => [row, table] as const)));
  const isTrusted = (row: Row): boolean => trustIds.includes(tableOf.get(row)!.name);
  const twinIn = (contents: Contents, row: Row): Row | undefined => {
    const table = tableOf.get(row)!;
    const rows = contents.get(table)!;
    if (table.kind !== "none") return rows.find((live) => idOf(live, table.key) === idOf(row, table.key));
    const position = backup
      .get(table)!
      .filter((other) => isSame(row, other))
      .indexOf(row);
    return rows.filter((live) => isSame(row, live))[position];
  };
  const parentOf = (row: Row, { parent, columns }: DrawnReference): Row | undefined =>
    backup.get(parent)!.find((other) => idOf(other, parent.key) === idOf(row, columns));

  const reached = new Set(selected);
  for (const row of reached) {
    const twin = twinIn(compared, row);
    if (twin !== undefined && (isTrusted(row) || isSame(row, twin))) continue;
    for (const [child, { references }] of tableOf)
      if (references.some((one) => one.onDelete === "CASCADE" && parentOf(child, one) === row))
        reached.add(child);
  }
  const written = new Set(
    [...reached].filter((row) => {
      const twin = twinIn(compared, row);
      return twin === undefined || (overwrite && selected.has(row) && !isSame(row, twin));
    }),
  );

  const hasParent = (row: Row, reference: DrawnReference, live: Contents): boolean => {
    const twin = twinIn(live, row);
    if (reference.columns.every((column) => row[column] === null || row[column] === twin?.[column]))
      return true;
    const parent = parentOf(row, reference);
    if (parent === undefined) return false;
    const twins = [twinIn(compared, parent), twinIn(live, parent)];
    return (
      written.has(parent) ||
      twins.every((one) => (isTrusted(parent) ? one !== undefined : isSame(parent, one)))
    );
  };
  const untouched = (table: DrawnTable, live: Contents): Row[] => {
    const replaced = [...written].map((row) => twinIn(live, row));
    return live.get(table)!.filter((row) => !replaced.includes(row));
  };
  const fits = (row: Row, live: Contents): boolean => {
    const table = tableOf.get(row)!;
    const value = uniqueValueOf(table, row);
    return (
      JSON.stringify(twinIn(live, row)) === JSON.stringify(twinIn(compared, row)) &&
      (value === null || untouched(table, live).every((other) => uniqueValueOf(table, other) !== value)) &&
      table.references.every((reference) => hasParent(row, reference, live))
    );
  };
  for (const live of [compared, locked]) {
    const misfit = (): Row | undefined => [...written].find((row) => !fits(row, live));
    for (let row = misfit(); row !== undefined; row = misfit()) written.delete(row);
  }
  return new Map(
    [...backup].map(([table, rows]) => [
      table,
      [
        ...untouched(table, locked),
        ...rows.filter((row) => written.has(row)).map((row) => ({ ...twinIn(locked, row), ...row })),
      ],
    ]),
  );
}
