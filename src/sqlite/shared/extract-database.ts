// Turns a backup into an ordinary SQLite file, on which Drizzle's or Prisma's migrator can go on.
import { checkKnown } from "../../base/known-options.js";
import { BadBackup } from "../../library/for-products/errors.js";
import { SQLITE_MAGIC as MAGIC } from "../../library/for-products/files.js";
import { decodeProgress } from "../../library/for-products/machines.js";
import { withBackup } from "../../library/for-products/storage.js";
import { writeNewFile } from "../../sql/files/new-file.js";
import { dropHeldTable, machineOf } from "./files/held-table.js";
import { writeToolTable } from "./migrations/noted-migrations.js";
import { Connection } from "./native/connection.js";
import { builtInDriverIfAny, checkDriver, type SqliteDriver } from "./native/driver.js";

/** Two bytes of the header say whether a database uses a write-ahead log, which needs files beside it. */
const MODE_AT = 18;
const WITHOUT_LOG = Uint8Array.of(1, 1);
const NO_DRIVER =
  "the extracted file does not tell Drizzle or Prisma which migrations have run: for that, extract it with Node.js " +
  "22.16 or later, or pass better-sqlite3 to extractDatabase as driver";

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
  await withBackup(backup, (opened) =>
    writeNewFile(path, async (file) => {
      for await (const chunk of opened.state()) await file.writeFile(chunk);
      const { buffer } = await file.read(Buffer.alloc(MAGIC.length), 0, MAGIC.length, 0);
      if (buffer.toString("latin1") !== MAGIC)
        throw new BadBackup(`${backup} has no SQLite database: it is a backup of another state machine`);
      await file.write(WITHOUT_LOG, 0, WITHOUT_LOG.length, MODE_AT);
      if (driver === undefined) process.emitWarning(NO_DRIVER);
      else handOverToTool(driver, path);
    }),
  );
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
