// The live rows that refer to rows which are to be overwritten. If an id was reused, they get the wrong parent.
import { quoted } from "../../../sql/text/quoted.js";
import type { Catalog, ForeignKey } from "./catalog.js";
import type { Staged } from "./comparison.js";
import { collated, haveSameKey, inMain, valuesOf } from "./expressions.js";
import { LIVE, STAGED, VERDICT } from "./staging-table.js";

export async function countLiveChildren(catalog: Catalog, staged: Staged): Promise<Map<ForeignKey, number>> {
  const counts = new Map<ForeignKey, number>();
  for (const foreignKey of catalog.foreignKeys) {
    const { child, columns, parent, parentColumns } = foreignKey;
    if (!catalog.chosen.includes(parent) || catalog.trusted.includes(parent)) continue;
    const staging = staged.get(parent)!;
    const { key, isDropped } = staging.match;
    if (key === null || isDropped || catalog.dropped.includes(child)) continue;
    const values = columns.map(({ name }, i) =>
      collated({ sql: quoted(name), collation: parentColumns[i]!.collation }),
    );
    const pages = await staging.forEachPage((inPage) => {
      const parents = `SELECT ${valuesOf(LIVE, parentColumns)} FROM ${staging.aliased}
        CROSS JOIN ${inMain(parent)} AS ${LIVE}
        WHERE ${inPage} AND ${VERDICT} = 'overwrite' AND ${haveSameKey(LIVE, STAGED, key)}`;
      // CASE keeps SQLite from reading the children for a page that overwrites nothing.
      return `SELECT CASE WHEN EXISTS (${parents})
        THEN (SELECT count(*) FROM ${inMain(child)} WHERE (${values}) IN (${parents})) ELSE 0 END`;
    });
    counts.set(
      foreignKey,
      pages.reduce((sum, { rows }) => sum + Number(rows[0]![0]), 0),
    );
  }
  return counts;
}
