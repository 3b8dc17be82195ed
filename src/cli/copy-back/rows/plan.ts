// The result of a comparison, and what follows from it for each table.

import { shellWord } from "../../../base/shell-words.js";
import { CommandFailed } from "../../failures.js";
import { countOf, type Group, type Verdict } from "../report.js";
import type { Catalog, ForeignKey } from "./catalog.js";
import type { Staged } from "./comparison.js";
import type { Obstacles } from "./obstacles.js";
import type { RowOptions } from "./options.js";
import { type Column, isSameName, named, type Table } from "./tables.js";
import { parseTrigger } from "./triggers.js";

const MIGRATE = "get an SQLite file with synod snapshot extract, migrate it, and copy back from that";

export interface Plan {
  readonly options: RowOptions;
  readonly catalog: Catalog;
  readonly staged: Staged;
  readonly obstacles: Obstacles;
  /** How many live rows referred to overwritten ones at the comparison. */
  readonly liveChildren: ReadonlyMap<ForeignKey, number>;
  /** For each table with rows to overwrite, the columns in which any of them differs. */
  readonly changedColumns: ReadonlyMap<Table, readonly Column[]>;
  readonly groups: readonly Group[];
}

export function rowsIn({ groups }: Plan, table: Table, ...verdicts: Verdict[]): number {
  return countOf(
    groups.filter(({ place }) => place === table.name),
    ...verdicts,
  );
}

/** Parents come first, as far as cycles allow: while a foreign key is violated, each new row causes a search. */
export function writtenTables(plan: Plan): Table[] {
  const unvisited = new Set(
    [...plan.staged.keys()].filter((table) => rowsIn(plan, table, "insert", "overwrite") > 0),
  );
  const visit = (table: Table): Table[] => {
    if (!unvisited.delete(table)) return [];
    return [
      ...plan.catalog.foreignKeys.flatMap(({ child, parent }) => (child === table ? visit(parent) : [])),
      table,
    ];
  };
  return [...unvisited].flatMap(visit);
}

/** Throws if the schema is certain to refuse the plan, or if it would not do what was asked. */
export function checkPlan(plan: Plan): void {
  const { live, chosen, dropped } = plan.catalog;
  for (const table of dropped) refuseBrokenTriggers(plan.catalog, table);
  for (const [table, { match }] of plan.staged) {
    if (rowsIn(plan, table, "insert") === 0) continue;
    refuseRenamedKeys(plan.catalog, table);
    if (plan.options.overwrite && match.key === null && !match.isDropped && chosen.includes(table))
      throw new CommandFailed(
        `${table.name} has no usable key, so its rows cannot be overwritten: ` +
          "delete the wrong ones yourself, and copy it without --overwrite",
      );
    const required = table.columns.find((column) => column.isRequired && !match.shared.includes(column));
    if (required !== undefined)
      throw new CommandFailed(
        `${table.name}.${required.name} needs a value, but is not in the backup: ${MIGRATE}`,
      );
    const dangling = table.references.find(({ parent }) => !named([...live.tables, ...dropped], parent));
    if (dangling !== undefined)
      throw new CommandFailed(
        `${table.name} refers to ${dangling.parent}, which does not exist: name that table too, with another --table`,
      );
  }
}

/** A trigger that writes to a missing table fails every statement that fires it. */
function refuseBrokenTriggers(catalog: Catalog, table: Table): void {
  const { backup, live, dropped } = catalog;
  for (const { name, sql } of catalog.objectsOf(table, "trigger"))
    for (const { target } of parseTrigger(sql).statements) {
      const old = backup.objects.find((one) => one.type !== "trigger" && isSameName(one.name, target ?? ""));
      if (old === undefined || named([...live.objects, ...dropped], old.name)) continue;
      const wayOut = named(backup.tables, old.name)
        ? `add --table ${shellWord(old.name)}`
        : `first run: ${old.sql}`;
      throw new CommandFailed(`the trigger ${name} writes to ${old.name}, which no longer exists: ${wayOut}`);
    }
}

function refuseRenamedKeys(catalog: Catalog, table: Table): void {
  const own = catalog.renamedKeyOf(table);
  if (own !== undefined)
    throw new CommandFailed(
      `${table.name}.${own} was renamed or replaced, so copied rows would lose their ids: ${MIGRATE}`,
    );
  for (const foreignKey of catalog.foreignKeys) {
    const { child, parent } = foreignKey;
    if (child !== table || catalog.canFollow(foreignKey) || catalog.trusted.includes(parent)) continue;
    const renamed = catalog.renamedKeyOf(parent);
    if (renamed !== undefined)
      throw new CommandFailed(
        `${parent.name}.${renamed} was renamed or replaced, so the parents of ${table.name} cannot be compared. ` +
          `If no id was reused, add --trust-ids ${shellWord(parent.name)}; otherwise ${MIGRATE}`,
      );
  }
}
