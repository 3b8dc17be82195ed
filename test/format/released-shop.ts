// The SQLite machine with which `record.ts` creates data, and the tests open it.
import { createReplica } from "../../src/index.js";
import { sqliteMachine } from "../../src/sqlite/index.js";
import { freePort } from "../support/free-port.js";

const MIGRATIONS = [
  "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT CHECK (item <> ''), at INTEGER, token REAL)",
  "ALTER TABLE orders ADD COLUMN shipped TEXT; CREATE INDEX waiting ON orders (id) WHERE shipped IS NULL",
];

const shop = (version: number) =>
  sqliteMachine({
    migrations: MIGRATIONS.slice(0, version),
    commands: {
      order: (db, item: string, { now, random }) =>
        db.prepare("INSERT INTO orders (item, at, token) VALUES (?, ?, ?)").run(item, now, random())
          .lastInsertRowid,
      ship: (db, id: number) =>
        db.prepare("UPDATE orders SET shipped = CURRENT_TIMESTAMP WHERE id = ?").run(id).changes,
    },
    queries: {
      all: (db, _: undefined, { version }) => ({
        version,
        orders: db.prepare("SELECT * FROM orders ORDER BY id").all(),
      }),
    },
  });

/** A single replica whose program has this many migrations. Resolves when it serves. */
export async function openShop(dataDir: string, version: number, restore?: string) {
  const listen = `127.0.0.1:${await freePort()}`;
  const members = { 1: "localhost:2380" };
  const replica = createReplica({ id: 1, members, listen, dataDir, restore, machine: () => shop(version) });
  await replica.ready();
  return replica;
}
