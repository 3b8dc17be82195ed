// Compares a program with the catalog. Rule: a function only gets the shape of state that its program expects (O10).
import { MachineMismatch, Unavailable } from "../../library/for-products/errors.js";
import {
  agreedVersionOf,
  type CatalogEntry,
  type Entries,
  isRetired,
  shapeOf,
  withEarly,
} from "./catalog.js";

/** What a program expects of one type. The names of the fields travel between nodes. */
export type Expectation = Pick<CatalogEntry, "version" | "migrations">;

export type Fit =
  | "fits"
  /** It has migrations that follow those in force. */
  | "ahead"
  /** It lacks a version or a migration that is in force, or has a migration that can never come into force. */
  | "behind";

/** This node cannot answer the query, because its program is behind. */
export class ProgramBehind extends Unavailable {}

/** A type that only one of the two has causes no conflict. */
export function fitOfType(entry: CatalogEntry | undefined, own: Expectation | undefined): Fit {
  if (entry === undefined || own === undefined) return "fits";
  const lacksEarly = entry.early?.migrations.some((number) => !own.migrations.includes(number));
  if (lacksEarly || own.version < entry.version || skippedOf(entry, own) !== undefined) return "behind";
  if (!hasLaterMigration(entry, own)) return "fits";
  return own.version > agreedVersionOf(entry) ? "ahead" : "behind";
}

function hasLaterMigration(entry: CatalogEntry, own: Expectation): boolean {
  return own.migrations.some((number) => number > shapeOf(entry));
}

/** That of the type that fits worst. */
export function fitOf(entries: Entries, own: ReadonlyMap<string, Expectation>): Fit {
  const fits = Array.from(own, ([name, expectation]) => fitOfType(entries.get(name), expectation));
  if (fits.includes("behind")) return "behind";
  return fits.includes("ahead") ? "ahead" : "fits";
}

/** A migration that is not in force although a later one is, as after a merge of two branches. */
function skippedOf(entry: CatalogEntry, own: Expectation): number | undefined {
  return own.migrations.find((number) => number < shapeOf(entry) && !entry.migrations.includes(number));
}

/** The entry that has the shape which the program expects, unless that is behind. */
export function entryExpectedBy(own: CatalogEntry, entry: CatalogEntry): CatalogEntry {
  return fitOfType(entry, own) === "ahead" ? withEarly(entry, own) : entry;
}

/** Why a node must not run this program; null if it may. Only the cluster's latest catalog can tell. */
export function mismatchOf(entries: Entries, own: Entries): MachineMismatch | null {
  for (const [name, expectation] of own) {
    const entry = entries.get(name);
    if (entry === undefined) continue;
    if (expectation.version < agreedVersionOf(entry)) return tooOld(name, entry, expectation);
    if (hasLaterMigration(entry, expectation) && expectation.version === agreedVersionOf(entry))
      return new MachineMismatch(
        `${name} has a new migration, but still version ${expectation.version}, so the older program could run on migrated objects: raise its version`,
      );
    const skipped = skippedOf(entry, expectation);
    if (skipped !== undefined)
      return new MachineMismatch(
        `migration ${skipped} of ${name} is new, but objects have already had migration ${shapeOf(entry)}, so they would skip it: give it a number above ${shapeOf(entry)}`,
      );
  }
  return null;
}

/** Throws what `mismatchOf` finds. */
export function checkProgram(entries: Entries, own: Entries): void {
  const mismatch = mismatchOf(entries, own);
  if (mismatch !== null) throw mismatch;
}

/** Like `checkProgram`, for a catalog that may be out of date. A retired type may have been deleted since. */
export function checkVersions(entries: Entries, own: Entries): void {
  for (const [name, expectation] of own) {
    const entry = entries.get(name);
    if (entry !== undefined && !isRetired(entry) && expectation.version < agreedVersionOf(entry))
      throw tooOld(name, entry, expectation);
  }
}

function tooOld(name: string, entry: CatalogEntry, { version }: Expectation): MachineMismatch {
  const otherWay = isRetired(entry)
    ? `; for a new type of that name, first call deleteType("${name}") in a program without it`
    : "";
  return new MachineMismatch(
    `the cluster runs version ${entry.version} of ${name}, but this program has version ${version}: start the newer program here${otherWay}`,
  );
}
