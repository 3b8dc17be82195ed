// Each shard puts migrations in force on its own (O10).
// Rule: all do so in the same order, or no program would fit them.
import { type Entries, shapeOf } from "../../machine/catalog.js";
import type { Types } from "../../machine/object-type.js";
import type { CopyReport } from "./reports.js";
import type { PlannedView, ShardView } from "./view.js";

/** For a copy's report. */
export function earlyMigrationsIn(entries: Entries): Pick<CopyReport, "early"> {
  const early = [...entries].flatMap(([type, entry]) =>
    entry.early ? { type, migrations: entry.migrations } : [],
  );
  return early.length === 0 ? {} : { early };
}

/** Those that have a migration in force which the program lacks. */
export function shardsAheadOf(types: Types, { shards }: PlannedView): ShardView[] {
  const isAhead = ({ early = [] }: CopyReport): boolean =>
    early.some(
      ({ type, migrations }) => types.get(type)?.entry.migrations.includes(Math.max(...migrations)) === false,
    );
  return shards.filter(({ copies }) => copies.some(isAhead));
}

/** A sentence if a shard has begun with other migrations than the program has; otherwise null. */
export function conflictWithShards({ plan, shards }: PlannedView, own: Entries): string | null {
  for (const { shard, early = [] } of shards.flatMap(({ copies }) => copies)) {
    for (const { type, migrations } of early) {
      const agreed = plan.catalog.entries.get(type);
      const isNew = (number: number): boolean => agreed !== undefined && number > shapeOf(agreed);
      const theirs = migrations.filter(isNew);
      const ours = own.get(type)?.migrations.filter(isNew) ?? [];
      if (ours.slice(0, theirs.length).some((number, i) => number !== theirs[i]))
        return `shard ${shard} has the migrations ${theirs.join(", ")} of ${type} in force, but this program has ${ours.join(", ")}: keep those, and give the others higher numbers`;
    }
  }
  return null;
}
