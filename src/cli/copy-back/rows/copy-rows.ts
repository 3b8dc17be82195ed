// Copies rows from a backup into a live database. It stages and compares them without the write lock. With the lock,
// it checks them again, which can only take rows out of the plan, and writes the rest in one transaction.

import { CommandFailed } from "../../failures.js";
import { ShellError } from "../../sql/shell/answers.js";
import type { Connection } from "../../sql/shell/connection.js";
import { countOf, type Group, hasChanges, type Report } from "../report.js";
import { Catalog } from "./catalog.js";
import { Comparison, type Staged } from "./comparison.js";
import { checkUpkeep } from "./full-text.js";
import { countLiveChildren } from "./live-children.js";
import { notesOf, warningsOf } from "./notes.js";
import { Obstacles } from "./obstacles.js";
import type { RowOptions } from "./options.js";
import { checkPlan, type Plan } from "./plan.js";
import { Session } from "./session.js";
import { type Column, readSchema, schemaVersionOf, type Table } from "./tables.js";
import { commit, creationsOf, differingColumns, writeRows } from "./writing.js";

/** Each round reads all staged rows, while other writers wait. */
const MAX_LOCKED_ROUNDS = 20;

/** Rejects with `CommandFailed`, whose message may have text from the database. */
export async function copyRows(from: Connection, to: Connection, options: RowOptions): Promise<Report> {
  try {
    return await Session.during(from, (backup) => Session.during(to, (live) => copy(backup, live, options)));
  } catch (error) {
    throw explained(error, options);
  }
}

async function copy(backup: Session, live: Session, options: RowOptions): Promise<Report> {
  const plan = await makePlan(backup, live, options);
  checkPlan(plan);
  await checkUpkeep(plan, live);
  const report = reportOf(plan);
  if (!options.apply || !hasChanges(report)) return report;
  const creations = await creationsOf(plan, backup);
  options.onProgress({ text: "taking the write lock, and checking again" });
  await live.begin();
  const checked = await checkedAgain(live, plan);
  await live.run(creations);
  await writeRows(live, checked);
  options.onProgress({ text: "committing" });
  await commit(live, checked);
  return reportOf(checked);
}

async function makePlan(backup: Session, live: Session, options: RowOptions): Promise<Plan> {
  const catalog = new Catalog(
    await readSchema(backup),
    await readSchema(live),
    options.tables,
    options.trustIds,
  );
  const staged = await new Comparison(backup, live, catalog, options).run();
  const obstacles = new Obstacles(catalog, staged, options);
  options.onProgress({ text: "checking constraints" });
  await obstacles.excludeBlocked();
  const liveChildren = options.overwrite ? await countLiveChildren(catalog, staged) : new Map();
  return { options, catalog, staged, obstacles, liveChildren, ...(await findingsOf(staged, options)) };
}

async function checkedAgain(live: Session, plan: Plan): Promise<Plan> {
  const { catalog, staged, obstacles, options } = plan;
  if ((await schemaVersionOf(live)) !== catalog.live.version)
    throw new CommandFailed("the schema has changed since the comparison: run the command again");
  let excluded = 0;
  for (const staging of staged.values()) excluded += await staging.markChanged();
  excluded += await obstacles.excludeBlocked(MAX_LOCKED_ROUNDS);
  return excluded === 0 ? plan : { ...plan, ...(await findingsOf(staged, options)) };
}

async function findingsOf(
  staged: Staged,
  { list }: RowOptions,
): Promise<Pick<Plan, "groups" | "changedColumns">> {
  const groups: Group[] = [];
  const changedColumns = new Map<Table, Column[]>();
  for (const [table, staging] of staged) {
    const ofTable = await staging.groups(list);
    groups.push(...ofTable);
    if (countOf(ofTable, "overwrite") > 0) changedColumns.set(table, await differingColumns(staging));
  }
  return { groups, changedColumns };
}

function reportOf(plan: Plan): Report {
  const createdTables = plan.catalog.dropped.map(({ name }) => name);
  return {
    unit: "row",
    groups: plan.groups,
    createdTables,
    warnings: warningsOf(plan),
    notes: notesOf(plan),
  };
}

function explained(error: unknown, { apply, triggers }: RowOptions): unknown {
  if (!(error instanceof ShellError || error instanceof CommandFailed)) return error;
  const code = error instanceof ShellError ? error.code : undefined;
  const retry = triggers
    ? "look at the rows first, since a second run may fire triggers again"
    : "run the command again, which is safe";
  if (code === "OUTCOME_UNKNOWN")
    return new CommandFailed(
      apply
        ? `the database gave no answer, so either all rows were written or none: ${retry}`
        : "the database gave no answer: run the command again",
    );
  const advice = code?.startsWith("SQLITE_CONSTRAINT")
    ? "; leave out the rows that the live schema refuses, with --where"
    : "";
  return new CommandFailed(`${error.message}${advice}. Nothing was changed`);
}
