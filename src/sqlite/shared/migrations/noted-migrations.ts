// Reads and writes the tables of Drizzle's and Prisma's migrators in a native database.
import type { MigrationLabel } from "../../../library/for-products/machines.js";
import type { Migration } from "../../../sql/migrations/migration.js";
import {
  DRIZZLE_TABLE,
  hashesOf,
  notingOf,
  PRISMA_TABLE,
  toolTableOf,
} from "../../../sql/migrations/tool-tables.js";
import type { Connection } from "../native/connection.js";

/** A migration that a tool has run. Drizzle before 1.0 notes no name, and Prisma no time. */
export interface NotedMigration {
  readonly name?: string | null;
  readonly hash?: string;
  readonly writtenAt?: number | null;
}

export function notedByDrizzle(db: Connection): NotedMigration[] {
  const rows = db.rows<{ name?: string | null; hash: string; created_at: number | null }>(
    `SELECT * FROM ${DRIZZLE_TABLE}`,
  );
  return rows.map(({ name = null, hash, created_at }) => ({ name, hash, writtenAt: created_at }));
}

export function notedByPrisma(db: Connection): NotedMigration[] {
  const rows = db.rows<{ migration_name: string; checksum?: string; finished_at: unknown }>(
    `SELECT * FROM ${PRISMA_TABLE} WHERE rolled_back_at IS NULL`,
  );
  const failed = rows.find(({ finished_at }) => finished_at === null);
  if (failed !== undefined) {
    throw new Error(
      `its migration ${failed.migration_name} has failed: finish or undo it, and run "prisma migrate resolve"`,
    );
  }
  return rows.map(({ migration_name, checksum = "" }) => ({ name: migration_name, hash: checksum }));
}

/** The positions of the program's `migrations` that are among the `noted` ones, in whatever order those have run. */
export function positionsOf(noted: readonly NotedMigration[], migrations: readonly Migration[]): Set<number> {
  const hashes = migrations.map(hashesOf);
  // The surest sign comes first, because several migrations may have the same text.
  const signs: ((row: NotedMigration, position: number) => boolean)[] = [
    ({ name }, position) => typeof name === "string" && name === migrations[position]!.label?.name,
    ({ writtenAt }, position) => Boolean(writtenAt) && writtenAt === migrations[position]!.label?.writtenAt,
    ({ hash }, position) => hashes[position]!.includes(hash ?? ""),
  ];
  const unmatched = new Set(noted);
  const positions = new Set<number>();
  for (const matches of signs) {
    for (const row of unmatched) {
      const position = migrations.findIndex((_, at) => !positions.has(at) && matches(row, at));
      if (position < 0) continue;
      positions.add(position);
      unmatched.delete(row);
    }
  }
  return positions;
}

/** Notes the migrations as their tool would have, had it run them at `now`. */
export function writeToolTable(db: Connection, labels: readonly MigrationLabel[], now: number): void {
  const { tool } = labels.at(-1)!;
  const { table, definition } = toolTableOf(tool);
  db.exec(`DROP TABLE IF EXISTS ${table}; ${definition}`);
  for (const [index, label] of labels.entries()) {
    // Prisma takes the order from these times.
    const { sql, values } = notingOf({ ...label, tool }, now - labels.length + index);
    db.prepare(sql).run(...values);
  }
}
