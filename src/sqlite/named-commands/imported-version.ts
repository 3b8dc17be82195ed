// Finds out how many of the program's migrations an existing database has. Rule: they must be the program's first
// ones, or the cluster would run one of them again and skip another.
import { decodeUtf8 } from "../../base/utf8.js";
import { conflictOfScripts, decodeProgress } from "../../library/for-products/machines.js";
import { type Migration, sumOf } from "../../sql/migrations/migration.js";
import { DRIZZLE_TABLE, PRISMA_TABLE } from "../../sql/migrations/tool-tables.js";
import {
  type NotedMigration,
  notedByDrizzle,
  notedByPrisma,
  positionsOf,
} from "../shared/migrations/noted-migrations.js";
import type { Connection } from "../shared/native/connection.js";

export const SAY_HOW_MANY =
  "say how many of the program's migrations it has, with restore: { path, migrations }";

/** The first comes from `extractDatabase`, and is newer than the others beside it. */
export const HISTORY_TABLES = ["_synod", DRIZZLE_TABLE, PRISMA_TABLE];

/** `table` is one of `HISTORY_TABLES`. An error says what is wrong with "it". */
export function importedVersion(db: Connection, table: string, migrations: readonly Migration[]): number {
  if (table === "_synod") return versionOfExtract(db, migrations);
  const noted = table === DRIZZLE_TABLE ? notedByDrizzle(db) : notedByPrisma(db);
  if (noted.length <= migrations.length) checkAreFirst(noted, migrations);
  return noted.length;
}

function versionOfExtract(db: Connection, migrations: readonly Migration[]): number {
  const [row] = db.rows<{ progress: Uint8Array }>("SELECT progress FROM _synod WHERE rowid = 1");
  const { version, first, manifest } = decodeProgress(row!.progress);
  if (version > migrations.length) return version;
  const texts =
    first === null || first.bytes.length === 0 ? [] : (JSON.parse(decodeUtf8(first.bytes)!) as string[]);
  const recorded =
    manifest?.migrations ?? texts.map((text, index) => ({ version: index + 1, sum: sumOf(text) }));
  const own = migrations.map(({ sum, label }, index) => ({ version: index + 1, sum, label }));
  const conflict = conflictOfScripts(recorded, own);
  if (conflict?.isFatal === true) throw new Error(`${conflict.text}; or ${SAY_HOW_MANY}`);
  return version;
}

function checkAreFirst(noted: readonly NotedMigration[], migrations: readonly Migration[]): void {
  const positions = positionsOf(noted, migrations);
  const missing = migrations.findIndex((_, position) => position < noted.length && !positions.has(position));
  if (missing < 0) return;
  const later = [...positions].find((position) => position >= noted.length);
  const nameAt = (position: number): string => migrations[position]!.label?.name ?? String(position + 1);
  if (later !== undefined) {
    throw new Error(
      `it has migration ${nameAt(later)}, but not migration ${nameAt(missing)}, which comes before that: ` +
        "run the missing one on the file, or move or rename it so that it comes after those that have run",
    );
  }
  // A list of texts, or the folder of another tool, need not have the files that have run. Its schema is compared.
  if (migrations[missing]!.label === undefined || positions.size === 0) return;
  throw new Error(
    `it has another migration in place of ${nameAt(missing)}: put that one back into the folder, or ${SAY_HOW_MANY}`,
  );
}
