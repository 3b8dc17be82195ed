// Does what `prisma migrate deploy` does, which cannot use libSQL's protocol. Each migration is one transaction with
// its row in Prisma's table.
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { shown } from "../../library/for-products/files.js";
import type { Result } from "../queries/results.js";
import { SqlError } from "../queries/sql-error.js";
import type { StoredValue } from "../queries/stored-value.js";
import type { WrittenMigration } from "./migration.js";
import { migrationsIn } from "./migration-folder.js";
import { hashesOf, inPrismaOrder, notingOf, PRISMA_TABLE, TOOLS, toolTableOf } from "./tool-tables.js";

/** Of the rows that a migration's statements return. */
export const MOST_BYTES = 32 << 20;

/** What differs between the forms of the database. Statements that fail reject with an `SqlError`. */
export interface Migrator {
  exclusively<T>(work: () => Promise<T>): Promise<T>;
  report(fault: string): void;
  rowsOf(sql: string): Promise<Result["rows"]>;
  /** Runs the migration and its `notesOf` in one transaction. */
  apply(migration: WrittenMigration): Promise<void>;
  afterChanges?(): Promise<void>;
}

/** Resolves with the names of those that it has run. */
export async function applyPrismaMigrations(
  migrator: Migrator,
  folder: string | { readonly href: string },
): Promise<string[]> {
  const migrations = prismaMigrationsIn(pathOf(folder));
  return migrator.exclusively(async () => {
    const checksums = await checksumsOfFinished(migrator);
    const applied: string[] = [];
    for (const migration of migrations) {
      const { name } = migration.label!;
      if (!checksums.has(name)) {
        await apply(migrator, migration);
        applied.push(name);
      } else if (![migration.fileHash, ...hashesOf(migration)].includes(String(checksums.get(name))))
        migrator.report(
          `the migration ${name} was edited after it had run, which has no effect: revert the edit, and add a new migration`,
        );
    }
    if (applied.length > 0) await migrator.afterChanges?.();
    return applied;
  });
}

function pathOf(folder: unknown): string {
  const path = folder instanceof URL ? fileURLToPath(folder) : folder;
  if (typeof path === "string" && (path.startsWith("file:") || existsSync(path))) return path;
  throw new TypeError(
    `applyPrismaMigrations needs the folder that "prisma migrate dev" has written, such as "prisma/migrations", but ${shown(path)} is not a folder`,
  );
}

function prismaMigrationsIn(folder: string): WrittenMigration[] {
  const written = migrationsIn(folder);
  if (written[0]!.label!.tool !== TOOLS.prisma)
    throw new TypeError(`${folder} contains Drizzle migrations: run Drizzle's migrator inside exclusively()`);
  return inPrismaOrder(written);
}

/** By name. */
async function checksumsOfFinished(migrator: Migrator): Promise<Map<unknown, unknown>> {
  if ((await migrator.rowsOf(`SELECT 1 FROM sqlite_schema WHERE name = '${PRISMA_TABLE}'`)).length === 0)
    return new Map();
  const rows = await migrator.rowsOf(
    `SELECT migration_name, checksum, finished_at FROM ${PRISMA_TABLE} WHERE rolled_back_at IS NULL`,
  );
  const failed = rows.find(([, , finishedAt]) => finishedAt === null);
  if (failed !== undefined) {
    throw new Error(
      `the migration ${failed[0]} had failed in the database that was restored: finish or undo it, and correct its row in ${PRISMA_TABLE}`,
    );
  }
  return new Map(rows.map(([name, checksum]) => [name, checksum]));
}

async function apply(migrator: Migrator, migration: WrittenMigration): Promise<void> {
  try {
    await migrator.apply(migration);
  } catch (cause) {
    if (!(cause instanceof SqlError)) throw cause;
    throw new Error(`the migration ${migration.label!.name} has failed: ${cause.message}`, { cause });
  }
}

/** The statements that record a migration in Prisma's table. */
export function notesOf({ label }: WrittenMigration, now: number): { sql: string; values: StoredValue[] }[] {
  const { sql, values } = notingOf(label!, now);
  return [
    { sql: toolTableOf(TOOLS.prisma).definition, values: [] },
    { sql, values: values.map((value) => (typeof value === "number" ? BigInt(Math.floor(value)) : value)) },
  ];
}
