// The releases of a small application, for a developer who is careless with them. Its migrations change rows, so
// running one twice, skipping one or running it without its foreign keys shows in the data.
import { type SqlDatabase, sqliteMachine } from "../../src/sqlite/index.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import type { Dice } from "../dice.js";
import { textOf } from "./steps.js";

export interface Migration {
  readonly sql: string;
  /** SQLite alone runs it with foreign keys off. */
  readonly rebuilds: boolean;
}

export interface Release {
  readonly migrations: readonly Migration[];
  /** Besides `exec`, by name: the statement that each command runs. */
  readonly commands: Readonly<Record<string, string>>;
  /** What the SQL function `is_spam` looks for in a title. */
  readonly spamWord: string;
}

export const WORDS = ["casino", "lottery", "hello"];

const USERS = "(id INTEGER PRIMARY KEY, name TEXT, credit INTEGER NOT NULL DEFAULT 0)";

export const FIRST_RELEASE: Release = {
  migrations: [
    {
      sql: `CREATE TABLE users ${USERS};
        CREATE INDEX by_name ON users (name);
        CREATE TABLE sessions (user INTEGER REFERENCES users (id) ON DELETE CASCADE);
        CREATE TABLE tasks (id INTEGER PRIMARY KEY, title TEXT);
        CREATE TABLE todos (id INTEGER PRIMARY KEY, user INTEGER, task INTEGER);
        CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT);
        CREATE INDEX spam ON posts (id) WHERE is_spam(title);
        CREATE INDEX by_spam ON posts (is_spam(title), title);
        CREATE TABLE notes (text TEXT)`,
      rebuilds: false,
    },
  ],
  commands: {},
  spamWord: "casino",
};

/** The ids of the new rows depend on the order in which the query planner joins the tables. */
export const ASSIGN_TASKS =
  "DELETE FROM todos; INSERT INTO todos (user, task) SELECT users.id, tasks.id FROM tasks, users";

export const FIRST_ROWS = `
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50)
    INSERT INTO tasks (title) SELECT 'task' FROM n;
  INSERT INTO users (name) VALUES ('ann'), ('bob'), ('eve');
  INSERT INTO sessions SELECT id FROM users;
  INSERT INTO posts (title) VALUES ${WORDS.map((word) => `('${word}'), ('${word}')`).join(", ")}`;

export function drawWrite(dice: Dice): string {
  return dice.pick([
    `UPDATE users SET credit = credit + ${1 + dice.below(500)} WHERE id = ${1 + dice.below(3)}`,
    "INSERT INTO sessions SELECT max(id) FROM users",
    `INSERT INTO posts (title) VALUES ('${dice.pick(WORDS)}')`,
    `DELETE FROM posts WHERE id = (SELECT min(id) FROM posts WHERE title = '${dice.pick(WORDS)}')`,
    ASSIGN_TASKS,
  ]);
}

const MIGRATIONS = {
  bonus: (n: number) => `UPDATE users SET credit = credit + ${n}`,
  // The new user gets the id of the deleted one, so a session that survives violates no key.
  purge: (n: number) =>
    `DELETE FROM users WHERE id = (SELECT max(id) FROM users);\nINSERT INTO users (name) VALUES ('admin ${n}')`,
  rebuild: (n: number) =>
    `CREATE TABLE next_${n} ${USERS};\nINSERT INTO next_${n} SELECT * FROM users;\nDROP TABLE users;\n` +
    `ALTER TABLE next_${n} RENAME TO users;\nCREATE INDEX by_name ON users (name)`,
  analyze: (n: number) => `CREATE INDEX IF NOT EXISTS by_name ON users (name);\nANALYZE;\nSELECT ${n}`,
  dropIndex: (n: number) => `DROP INDEX IF EXISTS by_name;\nSELECT ${n}`,
  /** It succeeds on an empty database. */
  failing: (n: number) => `CREATE UNIQUE INDEX once_${n} ON tasks (title)`,
  table: (n: number) => `CREATE TABLE extra_${n} (value)`,
};

export type MigrationKind = keyof typeof MIGRATIONS;

/** `number` makes it differ from all others. */
export function migrationOf(kind: MigrationKind, number: number): Migration {
  return { sql: MIGRATIONS[kind](number), rebuilds: kind === "rebuild" };
}

export function programOf({ migrations, commands, spamWord }: Release) {
  const named = Object.entries(commands).map(([name, sql]) => [name, (db: SqlDatabase) => db.exec(sql)]);
  return () =>
    sqliteMachine({
      driver,
      migrations: migrations.map(({ sql }) => sql),
      functions: { is_spam: (title: string) => title.includes(spamWord) },
      commands: {
        ...(Object.fromEntries(named) as Record<never, never>),
        exec: (db, sql: string) => db.exec(sql),
      },
      queries: {
        rows: (db, sql: string) => textOf(db.prepare(sql, { arrays: true, bigints: true }).all()),
        version: (_db, _: undefined, { version }) => version,
      },
    });
}
