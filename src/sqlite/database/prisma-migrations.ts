// Does what `prisma migrate deploy` does, which cannot use libSQL's protocol. Each migration is one transaction with
// its row in Prisma's table.
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { shown } from "../../library/node/option-values.js";
import type { SqliteDriver } from "../driver.js";
import type { WrittenMigration } from "../migration.js";
import { migrationsIn } from "../migration-folder.js";
import { hashesOf, inPrismaOrder, notingOf, PRISMA_TABLE, TOOLS, toolTableOf } from "../tool-tables.js";
import type { Result } from "./machine/results.js";
import { callOf, scriptOf } from "./prisma-script.js";
import type { Call } from "./sessions/call.js";
import { Session } from "./sessions/session.js";
import type { Sessions } from "./sessions/sessions.js";
import { SqlError } from "./statements/sql-error.js";

const MOST_BYTES = 32 << 20;
/** A virtual table makes its shadow tables itself. */
const SCHEMA = `SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*'
  AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY type <> 'table', rowid`;

/** Resolves with the names of those that it has run. */
export async function applyPrismaMigrations(
  sessions: Sessions,
  folder: string | { readonly href: string },
  driver: SqliteDriver,
): Promise<string[]> {
  const migrations = prismaMigrationsIn(pathOf(folder));
  return sessions.writers.exclusively(async () => {
    const checksums = await checksumsOfFinished(sessions);
    const applied: string[] = [];
    for (const migration of migrations) {
      const { name } = migration.label!;
      if (!checksums.has(name)) {
        await apply(sessions, migration, driver);
        applied.push(name);
      } else if (![migration.fileHash, ...hashesOf(migration)].includes(String(checksums.get(name))))
        sessions.access.replica.report(
          `the migration ${name} was edited after it had run, which has no effect: undo that, and add a new one`,
        );
    }
    if (applied.length > 0) await reportFlaws(sessions);
    return applied;
  });
}

/** They are not refused, because the migrations may have run elsewhere, and then cannot be edited. */
async function reportFlaws({ access }: Sessions): Promise<void> {
  const flaws = await access.use(null, (state) => {
    state.endTrial();
    return state.flaws;
  });
  for (const flaw of flaws) access.replica.report(`the ${flaw}`);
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
    throw new TypeError(`${folder} has the migrations of Drizzle: run its own migrator, in exclusively()`);
  return inPrismaOrder(written);
}

/** By name. */
async function checksumsOfFinished(sessions: Sessions): Promise<Map<unknown, unknown>> {
  if ((await rowsOf(sessions, `SELECT 1 FROM sqlite_schema WHERE name = '${PRISMA_TABLE}'`)).length === 0)
    return new Map();
  const rows = await rowsOf(
    sessions,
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

async function apply(
  sessions: Sessions,
  { sql: text, label }: WrittenMigration,
  driver: SqliteDriver,
): Promise<void> {
  try {
    const schema = (await rowsOf(sessions, SCHEMA)).map(([definition]) => String(definition));
    const { hasForeignKeys, calls } = scriptOf(text, schema, driver);
    const session = new Session(sessions, { hasForeignKeys, rowid: 0n, acceptsFlaws: true });
    const { sql, values } = notingOf(label!, sessions.access.replica.wallNow());
    await runAll(session, [
      ...calls,
      callOf(toolTableOf(TOOLS.prisma).definition),
      callOf(
        sql,
        values.map((value) => (typeof value === "number" ? BigInt(Math.floor(value)) : value)),
      ),
    ]);
  } catch (cause) {
    if (!(cause instanceof SqlError)) throw cause;
    throw new Error(`the migration ${label!.name} has failed: ${cause.message}`, { cause });
  }
}

async function rowsOf(sessions: Sessions, sql: string): Promise<Result["rows"]> {
  return (await runAll(new Session(sessions), [callOf(sql)]))[0]!.rows;
}

async function runAll(session: Session, calls: readonly Call[]): Promise<readonly Result[]> {
  const outcomes = await session.executeAll(calls, MOST_BYTES);
  const last = outcomes instanceof SqlError ? outcomes : outcomes.at(-1);
  if (last instanceof SqlError) throw last;
  return outcomes as readonly Result[];
}
