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

/** A driver whose next statement with `fault.at` in it fails with `fault.code`. */
export function faulty(): {
  readonly driver: SqliteDriver;
  readonly fault: { at: string | null; code: string };
} {
  const fault = { at: null as string | null, code: "SQLITE_FULL" };
  const check = (sql: string) => {
    if (fault.at === null || !sql.includes(fault.at)) return;
    fault.at = null;
    throw Object.assign(new Error("the disk says no"), { code: fault.code });
  };
  function open(path: string): DriverConnection {
    const db = plainDatabase(path);
    return {
      ...(db.unsafeMode && { unsafeMode: (isOn: boolean) => db.unsafeMode!(isOn) }),
      exec(sql) {
        check(sql);
        db.exec(sql);
      },
      prepare: (sql) =>
        new Proxy(db.prepare(sql), {
          get: (statement, name: "all") =>
            typeof statement[name] !== "function"
              ? statement[name]
              : (...given: unknown[]) => {
                  check(sql);
                  return statement[name](...given);
                },
        }),
      function: (...given) => db.function(...given),
      loadExtension: (extension) => db.loadExtension(extension),
      close: () => db.close(),
    };
  }
  return { driver: open as unknown as SqliteDriver, fault };
}
