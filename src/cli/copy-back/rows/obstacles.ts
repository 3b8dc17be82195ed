// What keeps a staged row from being written, as conditions in SQL. They let the other rows be copied: a constraint
// that they do not foresee, such as a new CHECK, fails the whole transaction.
import { quoted } from "../../../sql/text/quoted.js";
import { CommandFailed } from "../../failures.js";
import type { Verdict } from "../report.js";
import type { Catalog, ForeignKey } from "./catalog.js";
import type { Staged } from "./comparison.js";
import { mentions } from "./definitions.js";
import { collated, haveSameKey, imageOf, inMain, valuesOf } from "./expressions.js";
import type { RowOptions } from "./options.js";
import { IS_WRITTEN, LIVE, NUMBER, SEEN, STAGED, type StagingTable, VERDICT } from "./staging-table.js";
import type { Table } from "./tables.js";

interface Obstacle {
  readonly verdict: Verdict;
  readonly cause: string;
  readonly condition: string;
}

/** In the end, a live row that is itself overwritten is no longer in the way. */
type Moment = "now" | "inTheEnd";

const PARENT = "_synod_parent";
const CHILD = "_synod_child";
const REPLACEMENT = "_synod_replacement";

export class Obstacles {
  readonly #catalog: Catalog;
  readonly #staged: Staged;
  readonly #options: RowOptions;

  constructor(catalog: Catalog, staged: Staged, options: RowOptions) {
    this.#catalog = catalog;
    this.#staged = staged;
    this.#options = options;
  }

  /** Excludes rows until the rest can be written, since each may hold back others. Resolves with their number. */
  async excludeBlocked(maxRounds: number = Number.POSITIVE_INFINITY): Promise<number> {
    let excluded = 0;
    for (let round = 0; round < maxRounds; round += 1) {
      const before = excluded;
      for (const staging of this.#staged.values()) {
        const obstacles = [...this.#liveRowsInTheWay(staging, "inTheEnd"), ...this.#lostParents(staging)];
        for (const { verdict, cause, condition } of obstacles)
          excluded += await staging.exclude(verdict, cause, condition);
      }
      if (excluded === before) return excluded;
    }
    throw new CommandFailed("too much was written since the comparison: run the command again");
  }

  /** The condition that a row must wait until another is overwritten. */
  mustWait(staging: StagingTable): string {
    return (
      this.#liveRowsInTheWay(staging, "now")
        .map(({ condition }) => `(${condition})`)
        .join(" OR ") || "0"
    );
  }

  #liveRowsInTheWay(staging: StagingTable, moment: Moment): Obstacle[] {
    return staging.match.isDropped
      ? []
      : [...this.#collisions(staging, moment), ...this.#referrers(staging, moment)];
  }

  #collisions(staging: StagingTable, moment: Moment): Obstacle[] {
    const { table, shared, key } = staging.match;
    const added = table.columns.filter((column) => !shared.includes(column));
    // The expressions of an index name columns without a table, or with the real name of theirs.
    const row = quoted(table.name);
    return table.uniques.flatMap(({ terms, where }) => {
      const cause = terms.map(({ sql }) => sql).join(", ");
      const isIndexed = `(${where ?? 1})`;
      if (terms === key || added.some(({ name }) => mentions(`${cause} ${isIndexed}`, name))) return [];
      const ofStaged = `FROM temp.${staging.name} AS ${row} WHERE ${NUMBER} = ${STAGED}.${NUMBER} AND ${isIndexed}`;
      const tests = terms.map(
        ({ sql, collation }) => `${collated({ sql: `(${sql})`, collation })} = (SELECT ${sql} ${ofStaged})`,
      );
      if (key !== null) tests.push(`(${haveSameKey(row, STAGED, key)}) IS NOT 1`);
      if (moment === "inTheEnd") tests.push(`NOT ${this.#isOverwritten(table, row)}`);
      const condition = `EXISTS (SELECT 1 FROM ${inMain(table)} WHERE ${isIndexed} AND ${tests.join(" AND ")})`;
      return { verdict: "collides", cause, condition };
    });
  }

  /** Changing a value that live rows refer to would orphan them, or change them through ON UPDATE. */
  #referrers(staging: StagingTable, moment: Moment): Obstacle[] {
    const { table, key } = staging.match;
    const catalog = this.#catalog;
    if (key === null || !this.#options.overwrite) return [];
    return catalog.foreignKeys.flatMap(({ child, columns, parent, parentColumns }) => {
      if (parent !== table || catalog.dropped.includes(child)) return [];
      const referenced = `(${valuesOf(LIVE, parentColumns)})`;
      const known = parentColumns.filter((column) => staging.match.shared.includes(column));
      // The backup cannot say what a new generated column will become.
      const isUnforeseeable = parentColumns.some((column) => column.isGenerated && !known.includes(column));
      const changes = known.map(({ name }) => `${LIVE}.${quoted(name)} IS NOT ${STAGED}.${quoted(name)}`);
      const movesAway =
        moment === "inTheEnd" && catalog.isInBackup(child, columns)
          ? this.#isOverwritten(
              child,
              CHILD,
              `${imageOf(REPLACEMENT, columns)} <> ${imageOf(CHILD, columns)}`,
            )
          : "0";
      // CASE keeps SQLite from reading the children unless the value changes.
      const condition = this.#liveRowMeets(
        staging,
        STAGED,
        `CASE WHEN ${[Number(isUnforeseeable), ...changes].join(" OR ")}
        THEN ${referenced} IN (SELECT ${valuesOf(CHILD, columns)}
        FROM ${inMain(child)} AS ${CHILD} WHERE NOT ${movesAway}) END`,
      );
      return { verdict: "referenced", cause: child.name, condition };
    });
  }

  #lostParents(staging: StagingTable): Obstacle[] {
    return this.#catalog.foreignKeys.flatMap((foreignKey) => {
      const { child, columns, parent } = foreignKey;
      if (child !== staging.match.table || !this.#catalog.isInBackup(child, columns)) return [];
      const refers = valuesOf(STAGED, columns).map((value) => `${value} NOT NULL`);
      const keepsParent = this.#liveRowMeets(
        staging,
        STAGED,
        `${imageOf(LIVE, columns)} = ${imageOf(STAGED, columns)}`,
      );
      const condition = `${refers.join(" AND ")} AND NOT ${this.#hasParent(foreignKey)} AND NOT ${keepsParent}`;
      return { verdict: "withheld", cause: parent.name, condition };
    });
  }

  #hasParent(foreignKey: ForeignKey): string {
    const { columns, parent, parentColumns } = foreignKey;
    // As in a foreign key, the parent's affinity and collation apply. The plus removes the child's affinity.
    const isParent = (row: string): string =>
      valuesOf(row, parentColumns)
        .map((value, i) => `${value} = +${STAGED}.${quoted(columns[i]!.name)}`)
        .join(" AND ");
    const staging = this.#staged.get(parent);
    if (staging === undefined || !this.#catalog.canFollow(foreignKey))
      return `EXISTS (SELECT 1 FROM ${inMain(parent)} AS ${LIVE} WHERE ${isParent(LIVE)})`;
    const ways = [IS_WRITTEN, `${VERDICT} = 'equal'`];
    if (this.#catalog.trusted.includes(parent))
      ways.push(`${SEEN} NOT NULL AND ${this.#liveRowMeets(staging, PARENT, isParent(LIVE))}`);
    return `EXISTS (SELECT 1 FROM temp.${staging.name} AS ${PARENT}
        WHERE ${isParent(PARENT)} AND (${ways.join(" OR ")}))`;
  }

  /** The condition that the staged `row` has a live counterpart, for which `condition` holds. */
  #liveRowMeets({ match: { table, key, isDropped } }: StagingTable, row: string, condition: string): string {
    if (key === null || isDropped) return "0";
    return `EXISTS (SELECT 1 FROM ${inMain(table)} AS ${LIVE} WHERE ${haveSameKey(LIVE, row, key)} AND ${condition})`;
  }

  /** The condition that the live `row` gets a replacement, for which `condition` holds. */
  #isOverwritten(table: Table, row: string, condition = "1"): string {
    const staging = this.#staged.get(table);
    if (!this.#options.overwrite || !staging?.match.key) return "0";
    return `EXISTS (SELECT 1 FROM temp.${staging.name} AS ${REPLACEMENT}
      WHERE ${haveSameKey(REPLACEMENT, row, staging.match.key)} AND ${VERDICT} = 'overwrite' AND ${condition})`;
  }
}
