// The Drizzle machine with which `record.ts` creates data, and the tests open it. Its migrations are in a folder as
// drizzle-kit writes it, and the second one rebuilds a table that others refer to.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sql } from "drizzle-orm";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { drizzleMachine } from "../../src/drizzle/index.js";
import { createReplica } from "../../src/index.js";
import { freePort } from "../support/free-port.js";

const MIGRATIONS = [
  {
    tag: "0000_tables",
    when: 1_790_000_000_000,
    statements: [
      "CREATE TABLE `authors` (`id` integer PRIMARY KEY NOT NULL, `name` text);",
      "CREATE TABLE `notes` (`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL, `author` integer NOT NULL, " +
        "`tags` text, `token` text, `at` integer, FOREIGN KEY (`author`) REFERENCES `authors`(`id`) " +
        "ON UPDATE no action ON DELETE cascade);",
    ],
  },
  {
    tag: "0001_required_name",
    when: 1_790_000_060_000,
    statements: [
      "PRAGMA foreign_keys=OFF;",
      "CREATE TABLE `__new_authors` (`id` integer PRIMARY KEY NOT NULL, `name` text NOT NULL);",
      'INSERT INTO `__new_authors`("id", "name") SELECT "id", "name" FROM `authors`;',
      "DROP TABLE `authors`;",
      "ALTER TABLE `__new_authors` RENAME TO `authors`;",
      "PRAGMA foreign_keys=ON;",
    ],
  },
];

function writeMigrations(folder: string, count: number): void {
  mkdirSync(join(folder, "meta"), { recursive: true });
  const entries = MIGRATIONS.slice(0, count).map(({ tag, when, statements }, idx) => {
    writeFileSync(join(folder, `${tag}.sql`), statements.join("--> statement-breakpoint\n"));
    return { idx, version: "6", when, tag, breakpoints: true };
  });
  const journal = { version: "7", dialect: "sqlite", entries };
  writeFileSync(join(folder, "meta", "_journal.json"), JSON.stringify(journal));
}

function notesMachine(migrations: string, version: number) {
  const authors = sqliteTable("authors", {
    id: integer().primaryKey(),
    name: version < 2 ? text() : text().notNull(),
  });
  const notes = sqliteTable("notes", {
    id: integer().primaryKey({ autoIncrement: true }),
    author: integer()
      .notNull()
      .references(() => authors.id, { onDelete: "cascade" }),
    tags: text({ mode: "json" }),
    token: text(),
    at: integer({ mode: "timestamp_ms" }).$defaultFn(() => new Date()),
  });
  return drizzleMachine({
    schema: { authors, notes },
    migrations,
    commands: {
      join: (db, name: string) => db.insert(authors).values({ name }).returning().get().id,
      write: (db, author: number, { random }) =>
        db
          .insert(notes)
          .values({ author, tags: [random()], token: sql`hex(randomblob(8))` })
          .returning()
          .get().id,
    },
    queries: {
      all: (db, _: undefined, context) => ({
        version: context.version,
        authors: db.select().from(authors).orderBy(authors.id).all(),
        notes: db.select().from(notes).orderBy(notes.id).all(),
      }),
    },
  });
}

/** A single replica whose program has this many migrations. Resolves when it serves. */
export async function openNotes(dataDir: string, version: number, restore?: string) {
  const migrations = `${dataDir}-migrations`;
  writeMigrations(migrations, version);
  const replica = createReplica({
    id: 1,
    members: { 1: "localhost:2380" },
    listen: `127.0.0.1:${await freePort()}`,
    dataDir,
    restore,
    machine: () => notesMachine(migrations, version),
  });
  await replica.ready();
  return replica;
}
