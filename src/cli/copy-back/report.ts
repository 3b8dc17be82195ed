// What `copy-back` would do or has done, as data and as text.

import { printableLine } from "../../base/printable.js";
import { counted } from "../format/counted.js";

/** What becomes of a row or key of the backup, in the order in which they are printed. */
export const VERDICTS = [
  "overwrite",
  "insert",
  "equal",
  "differs",
  "changed",
  "collides",
  "referenced",
  "withheld",
  "hadLease",
  "hasLease",
] as const;
export type Verdict = (typeof VERDICTS)[number];

export interface Group {
  /** A table or a prefix. */
  readonly place: string;
  readonly verdict: Verdict;
  /** The other table, or the unique columns, that the verdict is about. Otherwise empty. */
  readonly cause: string;
  readonly count: number;
  /** The keys of the first few. */
  readonly listed: readonly string[];
}

export interface Report {
  readonly unit: "row" | "key";
  readonly groups: readonly Group[];
  readonly createdTables: readonly string[];
  /** What could harm live data. These are printed first. */
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
}

export function countOf(groups: readonly Group[], ...verdicts: Verdict[]): number {
  return groups.reduce((sum, { verdict, count }) => sum + (verdicts.includes(verdict) ? count : 0), 0);
}

export function hasChanges({ groups, createdTables }: Pick<Report, "groups" | "createdTables">): boolean {
  return countOf(groups, "insert", "overwrite") + createdTables.length > 0;
}

export function reportText(report: Report, isApplied: boolean): string {
  const { unit, groups, createdTables, warnings, notes } = report;
  const lines = createdTables.map(
    (name) => `${name}: table ${isApplied ? "created" : "to create"}, with its indexes and triggers`,
  );
  for (const group of groups) {
    const { place, count, listed } = group;
    lines.push(`${place}: ${counted(count, unit)} ${verdictText(group, isApplied)}`);
    for (const key of listed) lines.push(`    ${key}`);
    if (listed.length > 0 && listed.length < count) lines.push(`    and ${count - listed.length} more`);
  }
  if (lines.length === 0) lines.push(`The backup has no such ${unit}s.`);
  const first = warnings.length === 0 ? [] : [...warnings.map((text) => `Warning: ${text}`), ""];
  return [...first, ...lines, "", ...notes, ...conclusionOf(report, isApplied)].map(printableLine).join("\n");
}

function verdictText({ verdict, cause }: Group, isApplied: boolean): string {
  return {
    insert: isApplied ? "copied" : "to copy",
    overwrite: isApplied ? "overwritten" : "to overwrite",
    equal: "already there",
    differs: "in conflict: different from the backup",
    changed: "in conflict: written since the comparison",
    collides: `in conflict: another row has the same ${cause}`,
    referenced: `in conflict: rows of ${cause} refer to a value that would change`,
    withheld: `withheld: the parent in ${cause} differs or is missing`,
    hadLease: "left out: attached to a lease in the backup",
    hasLease: "in conflict: attached to a live lease",
  }[verdict];
}

function conclusionOf(report: Report, isApplied: boolean): string[] {
  const { unit, groups } = report;
  const written = countOf(groups, "insert", "overwrite");
  const left = countOf(groups, ...VERDICTS) - countOf(groups, "equal") - written;
  const rest = left === 0 ? "" : `; ${counted(left, unit)} left out`;
  if (!hasChanges(report))
    return [
      `Nothing to copy${rest}.`,
      ...(left === 0 ? ["If data is still missing, use a backup from an earlier time or slot."] : []),
    ];
  if (isApplied) return [`Wrote ${counted(written, unit)}${rest}.`];
  const narrower = unit === "row" ? "--where" : "a longer --prefix";
  return [
    `The mistake cannot be told from later deletes and updates that were meant: narrow the plan with ${narrower}.`,
    `Nothing was changed. Add --apply to write ${counted(written, unit)}.`,
  ];
}
