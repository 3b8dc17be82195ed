// Keeps full-text indexes in step with the copied rows. If an index misses a row of its content table, SQLite refuses
// to change that row. Rule: an index is maintained by the schema's own statements if possible, since those know what it
// leaves out.
import { shellWord } from "../../../base/shell-words.js";
import { quoted } from "../../../sql/text/quoted.js";
import { CommandFailed } from "../../failures.js";
import { hasTable, type SchemaObject } from "../../sql/shell/schema.js";
import type { Catalog } from "./catalog.js";
import { mentions } from "./definitions.js";
import { type Plan, rowsIn, writtenTables } from "./plan.js";
import type { Session } from "./session.js";
import { isSameName, named, type Table } from "./tables.js";
import { parseTrigger, type TriggerEvent, type TriggerStatement, triggerWith } from "./triggers.js";

/**
 * - `follow`: the triggers' statements for the index run.
 * - `refill`: the same, on an empty index. Dropping a table fires no trigger, and so leaves its entries behind.
 * - `rebuild`: no triggers keep it in step, so it is built again from its content table.
 * - `keep`: no trigger has removed the entries of deleted rows, so inserting the rows must not add them again.
 */
type Method = "follow" | "refill" | "rebuild" | "keep";

export interface Upkeep {
  readonly table: Table;
  readonly index: SchemaObject;
  readonly method: Method;
}

/** Leaves out the indexes that the user has named, which are copied like tables. */
export function upkeepOf(plan: Plan): Upkeep[] {
  const { live, chosen, dropped } = plan.catalog;
  const indexes = live.objects.filter(({ module, name }) => module === "fts5" && !named(chosen, name));
  return [...new Set([...writtenTables(plan), ...dropped])].flatMap((table) =>
    indexes.flatMap((index) => {
      const method = methodFor(plan, table, index);
      return method === null ? [] : { table, index, method };
    }),
  );
}

function methodFor(plan: Plan, table: Table, index: SchemaObject): Method | null {
  const { catalog } = plan;
  const triggers = catalog.objectsOf(table, "trigger").map(({ sql }) => parseTrigger(sql));
  const follows = (wanted: TriggerEvent): boolean =>
    triggers.some(
      ({ event, statements }) => event === wanted && statements.some((one) => writesTo(one, index)),
    );
  const isContent =
    index.content !== null && named(sourcesShowing(catalog, table), index.content) !== undefined;
  if (catalog.dropped.includes(table)) {
    if (follows("insert")) return "refill";
    return isContent ? "rebuild" : null;
  }
  const inserts = rowsIn(plan, table, "insert") > 0;
  if (isContent) {
    const missesInserts = inserts && !(follows("insert") && follows("delete"));
    const missesUpdates = rowsIn(plan, table, "overwrite") > 0 && !follows("update");
    return missesInserts || missesUpdates ? "rebuild" : "follow";
  }
  if (!follows("insert") && !follows("update")) return null;
  return inserts && follows("insert") && !follows("delete") ? "keep" : "follow";
}

function writesTo({ target }: TriggerStatement, { name }: SchemaObject): boolean {
  return target !== null && isSameName(target, name);
}

/** The table, and the views that show it, also through other views. */
function sourcesShowing({ live }: Catalog, table: Table): { readonly name: string }[] {
  const sources = new Set<{ readonly name: string }>([table]);
  for (const { name } of sources)
    for (const view of live.objects) if (view.type === "view" && mentions(view.sql, name)) sources.add(view);
  return [...sources];
}

export function indexesWith(upkeep: readonly Upkeep[], wanted: Method): SchemaObject[] {
  return [...new Set(upkeep.filter(({ method }) => method === wanted).map(({ index }) => index))];
}

/** The table's triggers, with only the statements that maintain its indexes. Throws if those need the others. */
export function indexTriggersOf(
  { catalog }: Plan,
  upkeep: readonly Upkeep[],
  table: Table,
): Pick<SchemaObject, "name" | "sql">[] {
  const rebuilt = indexesWith(upkeep, "rebuild");
  const ofTable = upkeep.filter((one) => one.table === table && !rebuilt.includes(one.index));
  return catalog.objectsOf(table, "trigger").flatMap(({ name, sql }) => {
    const trigger = parseTrigger(sql);
    const followed = ofTable.filter(({ method }) => method !== "keep" || trigger.event !== "insert");
    const kept = trigger.statements.filter((one) => followed.some(({ index }) => writesTo(one, index)));
    if (kept.length === 0 || trigger.event === "delete") return [];
    const isNeeded = (other: TriggerStatement, position: number): boolean =>
      other.target !== null &&
      !isSameName(other.target, table.name) &&
      trigger.statements
        .slice(position + 1)
        .some((one) => kept.includes(one) && dependsOn(one, other.target!));
    if (trigger.statements.some((one, position) => !kept.includes(one) && isNeeded(one, position)))
      throw new CommandFailed(
        `the trigger ${name} cannot maintain its full-text index without its other statements: add --triggers`,
      );
    return { name, sql: triggerWith(trigger, kept) };
  });
}

function dependsOn({ sql }: TriggerStatement, table: string): boolean {
  return [table, "last_insert_rowid", "changes"].some((name) => mentions(sql, name));
}

/** Throws if an index would not be intact after the copy. */
export async function checkUpkeep(plan: Plan, live: Session): Promise<void> {
  const upkeep = upkeepOf(plan);
  const finds = async (query: string): Promise<boolean> => (await live.rows(`${query} LIMIT 1`)).length > 0;
  if (!plan.options.triggers) for (const table of writtenTables(plan)) indexTriggersOf(plan, upkeep, table);
  for (const { table, index, method } of upkeep) {
    const { name, content } = index;
    const inMain = (suffix: string): string => `main.${quoted(name + suffix)}`;
    if (method === "refill" && !isOnlyOf(index, table)) {
      // The rows 1 and 10 describe the index itself.
      const entries = content === null ? inMain("") : `${inMain("_data")} WHERE id NOT IN (1, 10)`;
      if (await finds(`SELECT 1 FROM ${entries}`)) throw leftBehind(index, table);
    }
    // Without its content table, an index cannot list its rows.
    if (method !== "rebuild" || plan.catalog.dropped.includes(table)) continue;
    if (!(await hasTable((sql) => live.rows(sql), `${name}_docsize`))) continue;
    if (await finds(`SELECT 1 FROM ${inMain("")} WHERE rowid NOT IN (SELECT id FROM ${inMain("_docsize")})`))
      throw new CommandFailed(
        `no triggers keep the full-text index ${name} in step with ${table.name}, and rebuilding it would make rows ` +
          `searchable that it leaves out now. If it should have all rows, first run: ${commandFor(index, "rebuild")}`,
      );
  }
}

function isOnlyOf({ content }: SchemaObject, table: Table): boolean {
  return content !== null && isSameName(content, table.name);
}

function leftBehind(index: SchemaObject, table: Table): CommandFailed {
  const wayOut =
    index.content === null
      ? `copy it too, with --table ${shellWord(index.name)}`
      : `if it indexes nothing else, first run: ${commandFor(index, "delete-all")}`;
  return new CommandFailed(
    `the full-text index ${index.name} may still have entries of the dropped table ${table.name}: ${wayOut}`,
  );
}

/** These run before the rows are written. `checkUpkeep` has found the other indexes to refill empty. */
export function clearingsOf(upkeep: readonly Upkeep[]): string[] {
  return upkeep
    .filter(({ table, index, method }) => method === "refill" && isOnlyOf(index, table))
    .map(({ index }) => commandFor(index, "delete-all"));
}

export function commandFor({ name }: SchemaObject, command: "rebuild" | "delete-all"): string {
  return `INSERT INTO ${quoted(name)} (${quoted(name)}) VALUES ('${command}')`;
}
