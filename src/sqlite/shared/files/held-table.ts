// The table in which a database notes the slot of its last commit. Its name says which machine the file belongs to.
import { HELD_TABLES } from "../../../sql/files/held-tables.js";
import type { Connection } from "../native/connection.js";

export type MachineName = keyof typeof HELD_TABLES;

const definitionOf = (table: string): string =>
  `CREATE TABLE ${table} (format INTEGER, slot INTEGER, meta BLOB, progress BLOB, digest TEXT)`;

/** Returns null if the database is new, or was not created by Synod. */
export function machineOf(db: Connection): MachineName | null {
  const has = (name: MachineName): boolean =>
    db.rows("SELECT 1 FROM sqlite_schema WHERE name = ?", HELD_TABLES[name]).length > 0;
  return (Object.keys(HELD_TABLES) as MachineName[]).find(has) ?? null;
}

export function createHeldTable(db: Connection, machine: MachineName): void {
  const sql = definitionOf(HELD_TABLES[machine]);
  if (machine === "sqliteMachine") db.exec(sql);
  else withWritableSchema(db, () => db.exec(sql));
}

/** Makes it an ordinary database. */
export function dropHeldTable(db: Connection): void {
  const ordinary = HELD_TABLES.sqliteMachine;
  if (machineOf(db) === "createDatabase") {
    const rename = "UPDATE sqlite_schema SET name = ?, tbl_name = ?, sql = ? WHERE name = ?";
    withWritableSchema(db, () =>
      db.prepare(rename).run(ordinary, ordinary, definitionOf(ordinary), HELD_TABLES.createDatabase),
    );
  }
  db.exec(`DROP TABLE IF EXISTS ${ordinary}`);
}

function withWritableSchema(db: Connection, change: () => unknown): void {
  db.leaveDefensiveMode();
  db.exec("PRAGMA writable_schema = ON");
  try {
    change();
  } finally {
    db.exec("PRAGMA writable_schema = RESET");
  }
}
