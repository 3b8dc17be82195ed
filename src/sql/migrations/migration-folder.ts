// Reads the migrations that drizzle-kit or Prisma has written. Rule: every checkout of a folder gives the same texts in
// the same order, on any system and in any locale, because replicas compare them.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { messageOf } from "../../base/thrown.js";
import type { WrittenMigration } from "./migration.js";
import { TOOLS, toolHashOf } from "./tool-tables.js";

const JOURNAL = join("meta", "_journal.json");
const PRISMA_LOCK = "migration_lock.toml";
/** drizzle-kit writes SQLite's SQL for both. */
const DIALECTS: readonly unknown[] = ["sqlite", "turso"];

/** Drizzle ends a statement at this mark, even one without a semicolon. */
const BREAKPOINT = "--> statement-breakpoint";

interface MigrationFile {
  readonly path: string;
  readonly tool: string;
  readonly name: string;
  readonly writtenAt: number;
}

/** The migrations in order. Throws a `TypeError` that says what is wrong with the folder. */
export function migrationsIn(folder: string | URL): WrittenMigration[] {
  const isUrl = typeof folder !== "string" || folder.startsWith("file:");
  const path = isUrl ? fileURLToPath(folder) : resolve(folder);
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new TypeError(
      `there is no folder ${path}: run "drizzle-kit generate" or "prisma migrate dev", and pass their folder as migrations, or a list of SQL texts`,
    );
  }
  const files = existsSync(join(path, JOURNAL)) ? filesOfJournal(path) : filesOfSubfolders(path);
  if (files.length === 0) {
    throw new TypeError(
      `${path} has no migrations: make the first with "drizzle-kit generate" or "prisma migrate dev"`,
    );
  }
  return files.map(({ path, tool, name, writtenAt }) => ({
    sql: textOf(path).replaceAll(BREAKPOINT, ";"),
    label: { tool, name, hash: toolHashOf(readFileSync(path)), writtenAt },
    fileHash: createHash("sha256").update(readFileSync(path)).digest("hex"),
  }));
}

/** drizzle-kit before 1.0 lists its files in a journal. */
function filesOfJournal(path: string): MigrationFile[] {
  const journal = join(path, JOURNAL);
  const { dialect, entries } = jsonOf(journal);
  checkDialect(journal, dialect);
  if (!Array.isArray(entries) || !entries.every((entry) => typeof entry?.tag === "string"))
    throw new TypeError(`${journal} has no list of entries with a tag each: restore the file`);
  const names = entries.map(({ tag }) => `${tag}.sql`);
  const unlisted = namesIn(path).find((name) => name.endsWith(".sql") && !names.includes(name));
  if (unlisted !== undefined) {
    throw new TypeError(
      `${join(path, unlisted)} is not in ${JOURNAL}, so it would never run: remove it, or add it with "drizzle-kit generate --custom"`,
    );
  }
  return entries.map(({ tag, when }) => ({
    path: join(path, `${tag}.sql`),
    tool: TOOLS.drizzle,
    name: tag,
    writtenAt: Number(when) || 0,
  }));
}

/** Prisma, and drizzle-kit from 1.0 on, make a folder for each migration, whose name begins with the time. */
function filesOfSubfolders(path: string): MigrationFile[] {
  const lock = join(path, PRISMA_LOCK);
  if (existsSync(lock)) checkDialect(lock, /^provider\s*=\s*"(.*)"/m.exec(textOf(lock))?.[1]);
  const names = namesIn(path).flatMap((name) => {
    if (!statSync(join(path, name)).isDirectory()) return [];
    const snapshot = join(path, name, "snapshot.json");
    if (existsSync(snapshot)) checkDialect(snapshot, jsonOf(snapshot).dialect);
    return name;
  });
  const fileOf = (name: string): string => join(path, name, "migration.sql");
  const loose = namesIn(path).find((name) => name.endsWith(".sql") && !names.includes(name));
  if (loose !== undefined && !existsSync(lock) && !names.some((name) => existsSync(fileOf(name)))) {
    throw new TypeError(
      `${path} has ${loose}, but no ${JOURNAL} and no folder with a migration.sql: give the whole folder that drizzle-kit or Prisma has written`,
    );
  }
  // A deploy may have left out all files but the SQL.
  const isOfDrizzle = (name: string): boolean =>
    existsSync(join(path, name, "snapshot.json")) || textOf(fileOf(name)).includes(BREAKPOINT);
  const tool = !existsSync(lock) && names.some(isOfDrizzle) ? TOOLS.drizzle1 : TOOLS.prisma;
  // Prisma ignores such a file. In Drizzle's folder, it may be a migration from before 1.0.
  if (loose !== undefined && tool !== TOOLS.prisma)
    throw new TypeError(
      `${join(path, loose)} is not in its own folder, so it would never run: remove it, or add it with "drizzle-kit generate --custom"`,
    );
  return names.map((name) => ({ path: fileOf(name), tool, name, writtenAt: timeIn(name) }));
}

/** Of a name such as 20260301120000_credit; 0 for one without a time. */
function timeIn(name: string): number {
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/.exec(name);
  if (parts === null) return 0;
  const [, year, month, day, hour, minute, second] = parts;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`) || 0;
}

/** Without hidden files, which editors, macOS and Kubernetes add. */
function namesIn(path: string): string[] {
  return readdirSync(path)
    .filter((name) => !name.startsWith("."))
    .sort();
}

function checkDialect(file: string, dialect: unknown): void {
  if (DIALECTS.includes(dialect)) return;
  throw new TypeError(
    `${file} says that the migrations are for ${dialect ?? "an unknown database"}: generate them for sqlite`,
  );
}

function jsonOf(file: string): Record<string, unknown> {
  const text = textOf(file);
  try {
    return { ...JSON.parse(text) };
  } catch (cause) {
    throw new TypeError(`${file} is not JSON (${messageOf(cause)}): restore the file`, { cause });
  }
}

/** Without a byte-order mark and the line ends of Windows, where PowerShell's `>` also writes UTF-16. */
function textOf(file: string): string {
  if (!existsSync(file)) throw new TypeError(`the migration ${file} is missing: restore the file`);
  const bytes = readFileSync(file);
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll("\r\n", "\n");
  } catch (cause) {
    throw new TypeError(`${file} is not valid text: save it as UTF-8`, { cause });
  }
}
