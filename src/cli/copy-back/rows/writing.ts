// The only statements that change the live database. They run in one transaction, with foreign keys checked at its end.
// Rule: none deletes a row, except from a full-text index, and no action of a foreign key changes one.

import { quoted } from "../../../sql/text/quoted.js";
import { CommandFailed } from "../../failures.js";
import { counted } from "../../format/counted.js";
import { ShellError } from "../../sql/shell/answers.js";
import { literal } from "../../sql/shell/literals.js";
import { hasConflictClause, mentions } from "./definitions.js";
import { haveSameKey, imageOf, inMain, valuesOf } from "./expressions.js";
import { clearingsOf, commandFor, indexesWith, indexTriggersOf, upkeepOf } from "./full-text.js";
import { type Plan, rowsIn, writtenTables } from "./plan.js";
import type { Span } from "./selection.js";
import type { Session } from "./session.js";
import { LIVE, NUMBER, ROWID, SEEN, STAGED, type StagingTable, VERDICT } from "./staging-table.js";
import { type Column, isSameName, named, type Table } from "./tables.js";

/** Rows that have passed unique values along take a round each, while the lock is held. */
const MAX_OVERWRITE_ROUNDS = 100;
/** These rounds go row by row, in the order of the unique values, which undoes a shift such as `pos = pos - 1`. */
const SWEEPS: Readonly<Record<number, Direction>> = { 5: "DESC", 6: "ASC" };
const MAX_SWEPT_ROWS = 2000;

type Direction = "ASC" | "DESC";

/** The statements that bring the dropped tables back, without rows. */
export async function creationsOf({ catalog }: Plan, backup: Session): Promise<string[]> {
  const hasCounters =
    (await backup.rows("SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'")).length > 0;
  const counters = hasCounters ? await backup.rows("SELECT name, seq FROM main.sqlite_sequence") : [];
  return catalog.dropped.flatMap((table) => [
    ...[table, ...catalog.objectsOf(table, "index"), ...catalog.objectsOf(table, "trigger")].map(
      ({ sql }) => sql,
    ),
    ...counters
      .filter(([name]) => name === table.name)
      .map((row) => `INSERT INTO main.sqlite_sequence VALUES (${row.map(literal)})`),
  ]);
}

export async function writeRows(live: Session, plan: Plan): Promise<void> {
  const { catalog, staged, options } = plan;
  const tables = writtenTables(plan);
  // SQL cannot turn triggers off. Nobody else sees that they are gone, since they are back before the commit.
  const silenced = options.triggers ? [] : tables.flatMap((table) => catalog.objectsOf(table, "trigger"));
  const upkeep = upkeepOf(plan);
  const standIns = options.triggers ? [] : tables.flatMap((table) => indexTriggersOf(plan, upkeep, table));
  const dropping = ({ name }: { readonly name: string }): string => `DROP TRIGGER main.${quoted(name)}`;
  await live.run([
    "PRAGMA defer_foreign_keys = ON",
    ...silenced.map(dropping),
    ...standIns.map(({ sql }) => sql),
    ...clearingsOf(upkeep),
  ]);
  // This comes first, because it may free unique values.
  const overwritten = tables.filter((table) => rowsIn(plan, table, "overwrite") > 0);
  await overwrite(plan, overwritten);
  if (!options.triggers) for (const table of overwritten) await checkSelfReferences(staged.get(table)!);
  for (const table of tables.filter((one) => rowsIn(plan, one, "insert") > 0)) {
    options.onProgress({ text: `copying into ${table.name}` });
    if ((await insert(staged.get(table)!)) !== rowsIn(plan, table, "insert"))
      throw new CommandFailed(`a trigger has kept rows out of ${table.name}: leave out --triggers`);
  }
  for (const table of options.triggers ? tables : [])
    if (await staged.get(table)!.lacksInserted())
      throw new CommandFailed(
        `a trigger changes the copied rows of ${table.name}, which has no usable key, ` +
          "so a second run would copy them again: leave out --triggers",
      );
  await live.run([
    ...indexesWith(upkeep, "rebuild").map((index) => commandFor(index, "rebuild")),
    ...standIns.map(dropping),
    ...silenced.map(({ sql }) => sql),
  ]);
}

/**
 * SQLite only counts violations of foreign keys, and refuses any count but zero. Rows that were orphans before and now
 * have a parent can make it negative. So after a refusal, the tables that could have new orphans are searched for any.
 */
export async function commit(live: Session, plan: Plan): Promise<void> {
  try {
    await live.commit();
  } catch (error) {
    const isOfForeignKey = error instanceof ShellError && error.code === "SQLITE_CONSTRAINT_FOREIGNKEY";
    if (!isOfForeignKey || plan.options.triggers) throw error;
    const referrers = plan.catalog.foreignKeys.filter(({ parent }) => rowsIn(plan, parent, "overwrite") > 0);
    for (const { name } of new Set([...writtenTables(plan), ...referrers.map(({ child }) => child)])) {
      const orphans = await live.rows(`SELECT 1 FROM pragma_foreign_key_check(${literal(name)}) LIMIT 1`);
      if (orphans.length > 0) throw new ShellError(`${error.message} in ${name}`, error.code);
    }
    // This resets the count.
    await live.run(["PRAGMA defer_foreign_keys = OFF"]);
    await live.commit();
  }
}

/** Overrides the schema's REPLACE or IGNORE. It would also override those in triggers, so it is not always given. */
function conflictClauseFor({ sql }: Table): string {
  return hasConflictClause(sql) ? "OR ABORT" : "";
}

async function insert(staging: StagingTable): Promise<number> {
  const { table, stored } = staging.match;
  const names = stored.map(({ name }) => quoted(name));
  const copy = (columns: readonly string[], values: readonly string[], condition: string): Promise<number> =>
    staging.change(
      (inPage) => `INSERT ${conflictClauseFor(table)} INTO ${inMain(table)} (${columns})
      SELECT ${values} FROM ${staging.aliased}
        WHERE ${inPage} AND ${VERDICT} = 'insert' AND ${condition} ORDER BY ${NUMBER}`,
    );
  if (table.rowid === null || named(table.columns, table.rowid)) return copy(names, names, "1");
  // A full-text index may refer to a hidden rowid, so a row gets its old one unless that is taken.
  await staging.change(
    (inPage) => `UPDATE ${staging.aliased} SET ${ROWID} = NULL
    WHERE ${inPage} AND EXISTS (SELECT 1 FROM ${inMain(table)} AS ${LIVE} WHERE ${LIVE}.${table.rowid} = ${ROWID})`,
  );
  const withOldRowid = await copy([table.rowid, ...names], [ROWID, ...names], `${ROWID} NOT NULL`);
  return withOldRowid + (await copy(names, names, `${ROWID} IS NULL`));
}

/** Every statement that overwrites such a table reads its children, so one for each row would take too long. */
function isReferencedBeyondKey({ catalog, staged }: Plan, table: Table): boolean {
  const key = staged.get(table)!.match.key!.map(({ sql }) => sql);
  return catalog.foreignKeys.some(
    ({ parent, parentColumns }) =>
      parent === table && parentColumns.some(({ name }) => !key.includes(quoted(name))),
  );
}

/** SQLite checks unique values row by row, so a row waits until the one that has its value is overwritten. */
async function overwrite(plan: Plan, tables: readonly Table[]): Promise<void> {
  const { staged, obstacles, options } = plan;
  const waiting = new Map(tables.map((table) => [table, rowsIn(plan, table, "overwrite")]));
  for (let round = 1; waiting.size > 0; round += 1) {
    let isStuck = true;
    for (const [table, count] of waiting) {
      options.onProgress({ text: `overwriting in ${table.name}` });
      const staging = staged.get(table)!;
      const sweep =
        count <= MAX_SWEPT_ROWS && !isReferencedBeyondKey(plan, table) ? SWEEPS[round] : undefined;
      const updated = await update(staging, `NOT (${obstacles.mustWait(staging)})`, sweep);
      isStuck &&= updated === 0;
      if (updated < count) waiting.set(table, count - updated);
      else waiting.delete(table);
    }
    if (waiting.size === 0 || (!isStuck && round < MAX_OVERWRITE_ROUNDS)) continue;
    const rows = [...waiting].map(([{ name }, count]) => `${counted(count, "row")} of ${name}`).join(" and ");
    if (!isStuck)
      throw new CommandFailed(
        `overwriting ${rows} would hold the write lock for too long, because each needs the unique value of the next: ` +
          "give them unused values first",
      );
    const otherCause = options.triggers ? ". If a trigger changes or skips them, leave out --triggers" : "";
    throw new CommandFailed(
      `${rows} cannot be overwritten, because they have each other's unique values: ` +
        `give them unused values first, or leave them out with --where${otherCause}`,
    );
  }
}

/** In one statement, a row may come to refer to a value that the next row gives up, and ON UPDATE then changes it. */
async function checkSelfReferences(staging: StagingTable): Promise<void> {
  const { name, references } = staging.match.table;
  if (
    references.some(({ parent }) => isSameName(parent, name)) &&
    (await differingColumns(staging)).length > 0
  )
    throw new CommandFailed(
      `ON UPDATE would change rows of ${name} again: overwrite their parents first, with --where`,
    );
}

function replacesLiveRow({ match }: StagingTable): string {
  return `${VERDICT} = 'overwrite' AND ${haveSameKey(LIVE, STAGED, match.key!)}`;
}

async function update(staging: StagingTable, condition: string, sweep?: Direction): Promise<number> {
  const { table, stored } = staging.match;
  // Setting a key, even to the value that it has, makes SQLite search for the children of every row.
  const columns = await differingColumns(staging);
  if (columns.length === 0) return 0;
  return staging.change(
    (inPage) => `UPDATE ${conflictClauseFor(table)} ${inMain(table)} AS ${LIVE}
    SET (${columns.map(({ name }) => quoted(name))}) = (${valuesOf(STAGED, columns)}) FROM ${staging.aliased}
    WHERE ${inPage} AND ${replacesLiveRow(staging)} AND ${SEEN} = ${imageOf(LIVE, stored)} AND ${condition}`,
    sweep && (await waitingRows(staging, columns, sweep)),
  );
}

function waitingRows(
  staging: StagingTable,
  differing: readonly Column[],
  direction: Direction,
): Promise<Span[]> {
  const { table, stored } = staging.match;
  const terms = table.uniques.flatMap((unique) => unique.terms);
  const shifted = differing.filter(({ name }) => terms.some(({ sql }) => mentions(sql, name)));
  return staging.singleRows(
    `EXISTS (SELECT 1 FROM ${inMain(table)} AS ${LIVE}
      WHERE ${replacesLiveRow(staging)} AND ${SEEN} = ${imageOf(LIVE, stored)})`,
    [...valuesOf(STAGED, shifted), NUMBER].map((value) => `${value} ${direction}`),
  );
}

export async function differingColumns(staging: StagingTable): Promise<Column[]> {
  const { table, stored } = staging.match;
  const tests = stored.map(({ name }) => {
    const live = `${LIVE}.${quoted(name)}`;
    const old = `${STAGED}.${quoted(name)}`;
    return `max(${live} IS NOT ${old} COLLATE BINARY OR typeof(${live}) <> typeof(${old}))`;
  });
  const pages = await staging.forEachPage(
    (inPage) => `SELECT ${tests} FROM ${staging.aliased} CROSS JOIN ${inMain(table)} AS ${LIVE}
      WHERE ${inPage} AND ${replacesLiveRow(staging)}`,
  );
  return stored.filter((_, i) => pages.some(({ rows }) => rows[0]![i] === 1n));
}
