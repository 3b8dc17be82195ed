// What an operator must know about a plan besides its rows: what could harm, what it leaves undone, and how to do that.
import { shellWord } from "../../../base/shell-words.js";
import { quoted } from "../../../sql/text/quoted.js";
import { counted } from "../../format/counted.js";
import { indexesWith, upkeepOf } from "./full-text.js";
import { type Plan, rowsIn, writtenTables } from "./plan.js";
import { isSameName, named, type Table } from "./tables.js";

/** How the plan could harm live data. */
export function warningsOf(plan: Plan): string[] {
  const tables = writtenTables(plan);
  return [
    ...tables.flatMap((table) => overwriteWarnings(plan, table)),
    ...tables.flatMap((table) => [keyWarnings, triggerWarnings].flatMap((of) => of(plan, table))),
    ...indexesWith(upkeepOf(plan), "rebuild").map(
      ({ name }) => `The full-text index ${name} is rebuilt from all its content, while other writers wait.`,
    ),
  ];
}

export function notesOf(plan: Plan): string[] {
  const notes = [
    ...[...plan.staged.keys()].flatMap((table) =>
      [conflictNotes, cascadeNotes].flatMap((of) => of(plan, table)),
    ),
    ...writtenTables(plan).flatMap((table) =>
      [columnNotes, childNotes, triggerNotes].flatMap((of) => of(plan, table)),
    ),
    ...searchNotes(plan),
  ];
  return [...new Set(notes)];
}

function namesOf(all: readonly { readonly name: string }[]): string {
  return all.map(({ name }) => name).join(", ");
}

function flagFor({ name }: { readonly name: string }): string {
  return `--table ${shellWord(name)}`;
}

function conflictNotes(plan: Plan, table: Table): string[] {
  const notes: string[] = [];
  if (rowsIn(plan, table, "differs") > 0)
    notes.push(
      `Rows of ${table.name} that differ may be new ones with reused ids. ${flagFor(table)} --overwrite replaces them, ` +
        "which would destroy such new rows. To keep both, insert the old rows yourself under new ids.",
    );
  for (const { place, verdict, cause } of plan.groups)
    if (place === table.name && verdict === "withheld")
      notes.push(
        `To get the withheld rows, use ${flagFor(table)} once their parents are back, ` +
          `or with --trust-ids ${shellWord(cause)} if these were only updated.`,
      );
  return notes;
}

function overwriteWarnings(plan: Plan, table: Table): string[] {
  const { foreignKeys, trusted } = plan.catalog;
  const changed = plan.changedColumns.get(table);
  if (changed === undefined) return [];
  const rows = counted(rowsIn(plan, table, "overwrite"), "row");
  const notes = [`--overwrite changes these columns in ${rows} of ${table.name}: ${namesOf(changed)}.`];
  if (trusted.includes(table)) return notes;
  notes.push(
    `Rows of ${table.name} that differ may be new ones with reused ids, which --overwrite destroys. ` +
      "Leave those out with --where.",
  );
  for (const foreignKey of foreignKeys.filter(({ parent }) => parent === table)) {
    const { child, columns, onDelete } = foreignKey;
    const count = plan.liveChildren.get(foreignKey) ?? 0;
    if (count > 0)
      notes.push(
        `Overwritten rows of ${table.name} are the parents of ${counted(count, "live row")} of ${child.name} ` +
          `(${namesOf(columns)}). If an id was reused, its children end up with the wrong parent.`,
      );
    if (onDelete === "CASCADE" && rowsIn(plan, child, "insert") > 0)
      notes.push(
        `Overwritten rows of ${table.name} get their deleted children back. ` +
          `If the mistake was an UPDATE, prevent that with --trust-ids ${shellWord(table.name)}.`,
      );
  }
  return notes;
}

function cascadeNotes(plan: Plan, table: Table): string[] {
  const { catalog } = plan;
  return catalog.foreignKeys.flatMap((foreignKey) => {
    const { child, columns, parent, onDelete } = foreignKey;
    if (parent !== table || onDelete !== "CASCADE") return [];
    if (!catalog.canFollow(foreignKey))
      return rowsIn(plan, table, "insert", "overwrite") === 0
        ? []
        : `ON DELETE CASCADE from ${table.name} to ${child.name} (${namesOf(columns)}) cannot be followed, ` +
            "because the backup lacks that table or a column. Rows that it deleted may stay lost.";
    if (rowsIn(plan, table, "equal") === 0 || catalog.chosen.includes(child)) return [];
    return (
      `If rows of ${table.name} that are already there were deleted and inserted again, as by REPLACE, ` +
      `they have lost their children in ${child.name}. ${flagFor(child)} looks for those.`
    );
  });
}

function keyWarnings({ staged }: Plan, table: Table): string[] {
  const { key, isDropped } = staged.get(table)!.match;
  if (key !== null || isDropped) return [];
  return [
    `${table.name} has no usable key, so a row that was updated counts as missing, ` +
      "and comes back beside its new version.",
  ];
}

function columnNotes({ staged }: Plan, table: Table): string[] {
  const { old } = staged.get(table)!.match;
  const onlyIn = (one: Table, other: Table): string =>
    namesOf(one.columns.filter(({ name, isGenerated }) => !isGenerated && !named(other.columns, name)));
  const added = onlyIn(table, old);
  const dropped = onlyIn(old, table);
  const notes: string[] = [];
  if (added !== "") notes.push(`Copied rows of ${table.name} get the defaults of its new columns: ${added}.`);
  if (dropped !== "") notes.push(`Columns that ${table.name} no longer has are not copied: ${dropped}.`);
  return notes;
}

function childNotes(plan: Plan, table: Table): string[] {
  const { backup, live, chosen } = plan.catalog;
  if (rowsIn(plan, table, "insert") === 0) return [];
  return backup.tables.flatMap((child) => {
    const references = child.references.filter(({ parent }) => isSameName(parent, table.name));
    const isChosen = named(chosen, child.name) !== undefined;
    if (references.length === 0) return [];
    if (!named(live.tables, child.name))
      return isChosen
        ? []
        : `${child.name} referred to ${table.name}, and no longer exists. ${flagFor(child)} brings it back.`;
    if (isChosen && plan.options.overwrite) return [];
    return references
      .filter(({ onDelete }) => onDelete.startsWith("SET "))
      .map(({ columns, onDelete }) => {
        const where = shellWord(`(${columns.map(quoted).join(", ")}) IN (...)`);
        return (
          `ON DELETE ${onDelete} may have cleared references from ${child.name} to ${table.name}. ` +
          `${flagFor(child)} --overwrite puts them back, but reverts whole rows: ` +
          `narrow it with --where ${where}, listing the keys of the copied rows.`
        );
      });
  });
}

function triggerWarnings({ catalog, options }: Plan, table: Table): string[] {
  const triggers = namesOf(catalog.objectsOf(table, "trigger"));
  if (triggers === "" || !options.triggers) return [];
  return [`The triggers of ${table.name} fire, and may change or delete other rows: ${triggers}.`];
}

function triggerNotes({ catalog, options }: Plan, table: Table): string[] {
  const triggers = namesOf(catalog.objectsOf(table, "trigger"));
  if (triggers === "" || options.triggers) return [];
  return [
    `The triggers of ${table.name} do not fire without --triggers, except to maintain full-text indexes: ${triggers}.`,
  ];
}

function searchNotes(plan: Plan): string[] {
  if (plan.options.triggers) return [];
  return indexesWith(upkeepOf(plan), "keep").map(
    (index) =>
      `No trigger deletes from the full-text index ${index.name}, so it should still have the copied rows. ` +
      `If your application has deleted them there too, add ${index.content === null ? flagFor(index) : "--triggers"}`,
  );
}
