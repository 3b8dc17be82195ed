// Turns a backup into an ordinary SQLite file, on which Drizzle's or Prisma's migrator can go on.
import { checkKnown } from "../../base/known-options.js";
import { decodeProgress } from "../../library/for-products/machines.js";
import { extractWholeFile } from "../../sql/files/whole-file-backup.js";
import { dropHeldTable, machineOf } from "./files/held-table.js";
import { writeToolTable } from "./migrations/noted-migrations.js";
import { Connection } from "./native/connection.js";
import { builtInDriverIfAny, checkDriver, type SqliteDriver } from "./native/driver.js";

const NO_DRIVER =
  "the extracted file does not tell Drizzle or Prisma which migrations have run: for that, extract it with Node.js " +
  "26 or later, or pass better-sqlite3 to extractDatabase as driver";

export interface ExtractOptions {
  /** What better-sqlite3 exports. Default: `node:sqlite`. */
  readonly driver?: SqliteDriver | undefined;
}

/**
 * Writes the database in `backup`, a file with the pieces of `snapshot()`, to the new file `path`. If the migrations
 * came from a folder, it gets the table in which Drizzle or Prisma notes them; without any driver, a process warning
 * says that it has not. Rejects with `BadBackup` if the backup is damaged or of another state machine, and with the
 * code `EEXIST` if `path` exists.
 */
export async function extractDatabase(
  backup: string,
  path: string,
  options: ExtractOptions = {},
): Promise<void> {
  checkKnown("extractDatabase", options, ["driver"]);
  checkDriver(options.driver);
  const driver = options.driver ?? builtInDriverIfAny();
  await extractWholeFile(backup, path, () => {
    if (driver === undefined) process.emitWarning(NO_DRIVER);
    else handOverToTool(driver, path);
  });
}

/** The tool's table replaces ours, which the tool would not keep up to date, and Prisma would report as drift. */
function handOverToTool(driver: SqliteDriver, path: string): void {
  const db = new Connection(driver, path);
  try {
    const machine = machineOf(db);
    // The tools have run there themselves.
    if (machine === "createDatabase") dropHeldTable(db);
    // The database of `synod/objects` has no such table.
    if (machine !== "sqliteMachine") return;
    const [row] = db.rows<{ progress: Uint8Array }>("SELECT progress FROM _synod WHERE rowid = 1");
    const migrations = decodeProgress(row!.progress).manifest?.migrations ?? [];
    const labels = migrations.flatMap(({ label }) => label ?? []);
    if (labels.length === 0 || labels.length < migrations.length) return;
    db.exec("BEGIN; DROP TABLE _synod");
    writeToolTable(db, labels, Date.now());
    db.exec("COMMIT");
  } finally {
    db.close();
  }
}
