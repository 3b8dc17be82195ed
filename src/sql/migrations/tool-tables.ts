// The tables in which the migrators of Drizzle and Prisma note what they have run: an import reads them, and an extract
// writes them.
import { createHash, randomUUID } from "node:crypto";
import type { MigrationLabel } from "../../library/for-products/machines.js";
import type { WrittenMigration } from "./migration.js";

export const DRIZZLE_TABLE = "__drizzle_migrations";
export const PRISMA_TABLE = "_prisma_migrations";

/** The values of a label's `tool`. */
export const TOOLS = { drizzle: "drizzle", drizzle1: "drizzle 1", prisma: "prisma" } as const;

/** The checksum that both tools note for a file with the line ends of Unix. Prisma accepts it for either kind. */
export function toolHashOf(content: Buffer): string {
  return createHash("sha256")
    .update(content.toString("latin1").replaceAll("\r\n", "\n"), "latin1")
    .digest("hex");
}

/** Prisma sorts names as a dictionary does, so "_" comes before the digits. This is the same in every locale. */
export function inPrismaOrder<Each extends WrittenMigration>(migrations: readonly Each[]): Each[] {
  return migrations.toSorted((a, b) => a.label!.name.localeCompare(b.label!.name, "en"));
}

/** A tool may have read the file with either kind of line ends. */
export function hashesOf({ sql, label }: WrittenMigration): string[] {
  const unix = sql.replaceAll("\r\n", "\n");
  const hashes = [unix, unix.replaceAll("\n", "\r\n")].map((text) =>
    createHash("sha256").update(text).digest("hex"),
  );
  return label === undefined ? hashes : [label.hash, ...hashes];
}

export function toolTableOf(tool: string): { readonly table: string; readonly definition: string } {
  const table = tool === TOOLS.prisma ? PRISMA_TABLE : DRIZZLE_TABLE;
  return { table, definition: `CREATE TABLE IF NOT EXISTS ${table} (${COLUMNS[tool]})` };
}

/** The statement with which the tool would note a migration that it has run at `ranAt`. Only Prisma has an `id`. */
export function notingOf(
  label: MigrationLabel,
  ranAt: number,
  id: string = randomUUID(),
): { readonly sql: string; readonly values: readonly (string | number)[] } {
  const row = rowOf(label, ranAt, id);
  const names = Object.keys(row);
  const sql = `INSERT INTO ${toolTableOf(label.tool).table} (${names.join(", ")}) VALUES (${names.map(() => "?").join(", ")})`;
  return { sql, values: Object.values(row) };
}

const COLUMNS: Readonly<Record<string, string>> = {
  [TOOLS.drizzle]: "id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric",
  [TOOLS.drizzle1]:
    "id INTEGER PRIMARY KEY, hash text NOT NULL, created_at numeric, name text, applied_at TEXT",
  [TOOLS.prisma]:
    "id TEXT PRIMARY KEY NOT NULL, checksum TEXT NOT NULL, finished_at DATETIME, migration_name TEXT NOT NULL, " +
    "logs TEXT, rolled_back_at DATETIME, started_at DATETIME NOT NULL DEFAULT current_timestamp, " +
    "applied_steps_count INTEGER UNSIGNED NOT NULL DEFAULT 0",
};

function rowOf(
  { tool, name, hash, writtenAt }: MigrationLabel,
  ranAt: number,
  id: string,
): Record<string, string | number> {
  if (tool === TOOLS.drizzle) return { hash, created_at: writtenAt };
  if (tool === TOOLS.drizzle1) return { hash, created_at: writtenAt, name };
  return {
    id,
    checksum: hash,
    migration_name: name,
    started_at: ranAt,
    finished_at: ranAt,
    applied_steps_count: 1,
  };
}
