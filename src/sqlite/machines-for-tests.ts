// Machines for the tests of this folder, on `node:sqlite` or on the driver whose folder is in TEST_SQLITE_DRIVER.
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import type { StateMachine } from "../library/machine/machine.js";
import type { SqlDatabase, SqlValue } from "./named-commands/sql-database.js";
import { sqliteMachine } from "./named-commands/sqlite-machine.js";
import { builtInDriver, type DriverConnection, type SqliteDriver } from "./shared/native/driver.js";

const other = process.env.TEST_SQLITE_DRIVER;
export const driver =
  other === undefined ? builtInDriver() : (createRequire(import.meta.url)(other) as SqliteDriver);

/** SQLite without Synod. */
export function plainDatabase(path = ":memory:"): DriverConnection {
  return new driver(path) as DriverConnection;
}

export const ORDERS = "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT NOT NULL, at INTEGER)";

/** Runs any SQL, and so stands for any program. */
export function anySql(
  migrations: readonly string[] | string = [ORDERS],
  ownDriver = driver,
  functions: Readonly<Record<string, (...values: never[]) => SqlValue>> = {},
) {
  const all = (db: SqlDatabase, sql: string) => db.prepare(sql).all();
  return sqliteMachine({
    driver: ownDriver,
    migrations,
    functions,
    commands: {
      all,
      run: (db, sql: string) => db.prepare(sql).run(),
      exec: (db, sql: string) => db.exec(sql),
      order: (db, item: string, { now }) =>
        db.prepare("INSERT INTO orders (item, at) VALUES (?, ?)").run(item, now).lastInsertRowid,
      attempt(db, sql: string) {
        try {
          db.exec(sql);
          return "done";
        } catch {
          return "failed";
        }
      },
    },
    queries: { all, version: (_db, _: undefined, { version }) => version },
  });
}

export type AnySql = ReturnType<typeof anySql>;

export async function opened(
  machine = anySql(),
  dataDir = scratchFolder(),
  faults: string[] = [],
): Promise<AnySql> {
  await machine.durable.openIn!({ dataDir, mustSync: false, tell: (fault) => faults.push(fault) });
  return machine;
}

/** 2030-01-02 03:04:05.678 */
export const NOW = 1_893_553_445_678;

/** Executes a command as a replica would. */
export function execute<C, R, Q, A>(machine: StateMachine<C, R, Q, A>, command: NoInfer<C>, seed = 1): R {
  return machine.apply(machine.decode(machine.encode(command, { now: NOW, seed })), 1);
}

/** The first value of each row. */
export function column(rows: unknown): unknown[] {
  return (rows as object[]).map((row) => Object.values(row)[0]);
}

/** A driver whose next statement with `fault.at` in it fails with `fault.code`. */
export function faulty(): {
  readonly driver: SqliteDriver;
  readonly fault: { at: string | null; code: string };
} {
  const fault = { at: null as string | null, code: "SQLITE_FULL" };
  const driver = failingDriver((sql) => {
    if (fault.at === null || !sql.includes(fault.at)) return;
    fault.at = null;
    throw Object.assign(new Error("the disk says no"), { code: fault.code });
  });
  return { driver, fault };
}

/** A driver whose statements fail if `check` throws. That also gets the path of the database. */
export function failingDriver(check: (sql: string, path: string) => void): SqliteDriver {
  function open(path: string): DriverConnection {
    const db = plainDatabase(path);
    return {
      ...(db.unsafeMode && { unsafeMode: (isOn: boolean) => db.unsafeMode!(isOn) }),
      exec(sql) {
        check(sql, path);
        db.exec(sql);
      },
      prepare: (sql) =>
        new Proxy(db.prepare(sql), {
          get: (statement, name: "all") =>
            typeof statement[name] !== "function"
              ? statement[name]
              : (...given: unknown[]) => {
                  check(sql, path);
                  return statement[name](...given);
                },
        }),
      function: (...given) => db.function(...given),
      loadExtension: (extension) => db.loadExtension(extension),
      close: () => db.close(),
    };
  }
  return open as unknown as SqliteDriver;
}

/** A folder of migrations by name, as Prisma writes it. */
export function prismaFolder(migrations: Readonly<Record<string, string>>): string {
  const folder = scratchFolder();
  writeFileSync(join(folder, "migration_lock.toml"), 'provider = "sqlite"\n');
  for (const [name, sql] of Object.entries(migrations)) {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, "migration.sql"), sql);
  }
  return folder;
}

/** The same as drizzle-kit before 1.0 writes it. Each name begins with the time of its migration, and an underscore. */
export function drizzleFolder(migrations: Readonly<Record<string, string>>): string {
  const folder = scratchFolder();
  const entries = Object.keys(migrations).map((tag) => ({ tag, when: Number.parseInt(tag, 10) }));
  mkdirSync(join(folder, "meta"));
  writeFileSync(join(folder, "meta", "_journal.json"), JSON.stringify({ dialect: "sqlite", entries }));
  for (const [name, sql] of Object.entries(migrations)) writeFileSync(join(folder, `${name}.sql`), sql);
  return folder;
}

/** Proposes and executes the library's commands that bring a machine's version in force, with its manifest. */
export function raiseVersion({ control, apply, decode }: AnySql): void {
  if (!control!.first!.isKnown()) apply(decode(control!.first!.command()), 1);
  apply(decode(control!.raise(control!.version, NOW, control!.manifest!.commands)), 1);
}
