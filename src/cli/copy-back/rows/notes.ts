// What an operator must know about a plan besides its rows: what it leaves undone, and how to do that.
import { shellWord } from "../../../base/shell-words.js";
import { quoted } from "../../../sql/text/quoted.js";
import { mentions } from "./definitions.js";
import { type Plan, rowsIn, writtenTables } from "./plan.js";
import { isSameName, named, type Table } from "./tables.js";

export function notesOf(plan: Plan): string[] {
  const notes = [
    ...[...plan.staged.keys()].flatMap((table) => conflictNotes(plan, table)),
    ...writtenTables(plan).flatMap((table) =>
      [columnNotes, childNotes, triggerNotes, searchNotes].flatMap((of) => of(plan, table)),
    ),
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
      `Rows of ${table.name} that differ may be new ones with reused ids. ${flagFor(table)} --overwrite replaces them.`,
    );
  if (rowsIn(plan, table, "withheld") > 0)
    notes.push(
      `To get the withheld rows, use ${flagFor(table)} once their parents are back, ` +
        "or with --trust-ids if these were only updated.",
    );
  if (rowsIn(plan, table, "overwrite") > 0 && !plan.options.trustIds) {
    const children = plan.catalog.foreignKeys.filter(
      ({ parent, child, onDelete }) =>
        parent === table && onDelete === "CASCADE" && rowsIn(plan, child, "insert") > 0,
    );
    if (children.length > 0)
      notes.push(
        `Overwritten rows of ${table.name} get their deleted children back. ` +
          "If the mistake was an UPDATE, prevent that with --trust-ids.",
      );
  }
  return notes;
}

function columnNotes({ staged }: Plan, table: Table): string[] {
  const { old, key, isDropped } = staged.get(table)!.match;
  const onlyIn = (one: Table, other: Table): string =>
    namesOf(one.columns.filter(({ name, isGenerated }) => !isGenerated && !named(other.columns, name)));
  const added = onlyIn(table, old);
  const dropped = onlyIn(old, table);
  const notes: string[] = [];
  if (key === null && !isDropped)
    notes.push(
      `${table.name} has no usable key, so a row that was updated counts as missing, ` +
        "and comes back beside its new version.",
    );
  if (added !== "") notes.push(`Copied rows of ${table.name} get the defaults of its new columns: ${added}.`);
  if (dropped !== "") notes.push(`Columns that ${table.name} no longer has are not copied: ${dropped}.`);
  return notes;
}

function childNotes(plan: Plan, table: Table): string[] {
  const { backup, live, chosen } = plan.catalog;
  if (rowsIn(plan, table, "insert") === 0) return [];
  return backup.tables.flatMap((child) => {
    const actions = child.references
      .filter(({ parent }) => isSameName(parent, table.name))
      .map(({ onDelete }) => onDelete);
    const isChosen = named(chosen, child.name) !== undefined;
    if (actions.length === 0) return [];
    if (!named(live.tables, child.name))
      return isChosen
        ? []
        : `${child.name} referred to ${table.name}, and no longer exists. ${flagFor(child)} brings it back.`;
    const clearing = actions.find((action) => action.startsWith("SET "));
    if (clearing === undefined || (isChosen && plan.options.overwrite)) return [];
    return (
      `ON DELETE ${clearing} may have cleared references from ${child.name} to ${table.name}. ` +
      `${flagFor(child)} --overwrite puts them back.`
    );
  });
}

function triggerNotes({ catalog, options }: Plan, table: Table): string[] {
  const triggers = namesOf(catalog.objectsOf(table, "trigger"));
  if (triggers === "") return [];
  const effect = options.triggers
    ? "fire, and may change or delete other rows"
    : "do not fire without --triggers";
  return [`The triggers of ${table.name} ${effect}: ${triggers}.`];
}

function searchNotes({ catalog, options }: Plan, table: Table): string[] {
  const { objects } = catalog.live;
  // It grows by the views that show the table, also through other views.
  const sources = new Set<{ readonly name: string }>([table]);
  for (const { name } of sources)
    for (const view of objects) if (view.type === "view" && mentions(view.sql, name)) sources.add(view);
  return objects
    .filter(({ module }) => module === "fts5")
    .flatMap((index) => {
      const { name, content } = index;
      const hasTrigger = catalog.objectsOf(table, "trigger").some(({ sql }) => mentions(sql, name));
      const isStale = hasTrigger
        ? !options.triggers
        : content !== null && named([...sources], content) !== undefined;
      if (!isStale || named(catalog.chosen, name)) return [];
      const start = `The full-text index ${name} does not get these rows`;
      if (content === null) return `${start}. Mend it by copying it too: ${flagFor(index)}`;
      if (content === "")
        return `${start}, and has no text to be rebuilt from. Use --triggers, or insert them yourself.`;
      return (
        `${start}. Mend it right after the copy: ` +
        `INSERT INTO ${quoted(name)} (${quoted(name)}) VALUES ('rebuild');`
      );
    });
}
