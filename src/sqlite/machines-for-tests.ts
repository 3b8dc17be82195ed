// Machines for the tests of this folder, on `node:sqlite` or on the driver whose folder is in TEST_SQLITE_DRIVER.
import { createRequire } from "node:module";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import type { StateMachine } from "../library/machine/machine.js";
import { builtInDriver, type DriverConnection, type SqliteDriver } from "./driver.js";
import type { SqlDatabase } from "./sql-database.js";
import { sqliteMachine } from "./sqlite-machine.js";

const other = process.env.TEST_SQLITE_DRIVER;
export const driver =
  other === undefined ? builtInDriver() : (createRequire(import.meta.url)(other) as SqliteDriver);

/** SQLite without Synod. */
export function plainDatabase(path = ":memory:"): DriverConnection {
  return new driver(path) as DriverConnection;
}

export const ORDERS = "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT NOT NULL, at INTEGER)";

/** Runs any SQL, and so stands for any program. */
export function anySql(migrations: readonly string[] = [ORDERS], ownDriver = driver) {
  const all = (db: SqlDatabase, sql: string) => db.prepare(sql).all();
  return sqliteMachine({
    driver: ownDriver,
    migrations,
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
