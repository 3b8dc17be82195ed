// Reads the SQLite file of a stopped replica, for the products that have one.
import { stat } from "node:fs/promises";
import { latin1OfBytes } from "../../base/latin1.js";
import { noSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { DataDirectoryError, MachineMismatch, StateCorrupt } from "../../library/for-products/errors.js";
import { SQLITE_MAGIC, withPart } from "../../library/for-products/files.js";
import { type Inspection, withStateCopy } from "../../library/for-products/offline.js";
import { extractDatabase } from "./extract-database.js";
import { DatabaseFolder } from "./files/database-folder.js";
import { builtInDriverIfAny, localErrorOf, type SqliteDriver } from "./native/driver.js";
import { isUnreadableSchema } from "./state/integrity.js";

/** Where a product has its file, and how that is read. */
export interface StoredDatabase<Head> {
  /** In the data directory. */
  readonly folder: string;
  readonly kind: "objects" | "database";
  /** Null if nothing was ever committed. With `isDeep`, it checks all of the file. Throws if that is damaged. */
  readHead(driver: SqliteDriver, path: string, isDeep: boolean): Promise<Head | null>;
}

/** Throws `MachineMismatch` if this Node.js has none. */
export function offlineDriver(): SqliteDriver {
  const driver = builtInDriverIfAny();
  if (driver !== undefined) return driver;
  throw new MachineMismatch(
    `reading objects needs Node.js 26 or later, and this is ${process.version}: run synod with that`,
  );
}

export async function isSqliteFile(head: Uint8Array): Promise<boolean> {
  return latin1OfBytes(head).startsWith(SQLITE_MAGIC);
}

export function extractFile(backup: string, to: string): Promise<void> {
  return withPart(to, "refuse", (part) => extractDatabase(backup, part));
}

/** Calls `use` with the path of a temporary copy of the file. */
export function withFileCopy<T>(
  folder: string,
  dataDir: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  return withStateCopy(folder, dataDir, async (copy) =>
    use((await DatabaseFolder.open(copy, folder, false)).current),
  );
}

/** The file is damaged, or of a later release. */
class Unusable extends DataDirectoryError {}

/** The last commit in a data directory. Rejects with `DataDirectoryError` if the file cannot be used. */
export function readLastCommit<Head>(
  { folder, readHead }: StoredDatabase<Head>,
  dataDir: string,
  driver: SqliteDriver,
  isDeep: boolean,
): Promise<{ readonly head: Head | null; readonly bytes: number }> {
  return withFileCopy(folder, dataDir, async (path) => {
    try {
      return { head: await readHead(driver, path, isDeep), bytes: (await stat(path)).size };
    } catch (error) {
      const cause = error instanceof StateCorrupt ? error.cause : error;
      if (localErrorOf(cause) === "full") throw noSpace(`no space left for ${path}`, cause);
      let what = "damaged";
      if (cause instanceof MachineMismatch) what += ", or of a later release of Synod";
      else if (isUnreadableSchema(cause)) what += ", or of a later version of SQLite";
      throw new Unusable(`it is ${what} (${messageOf(cause).replaceAll(path, "the file")})`);
    }
  });
}

export async function inspectFile(
  stored: StoredDatabase<{ readonly slot: number }>,
  dataDir: string,
  found: Inspection,
  isDeep: boolean,
): Promise<void> {
  const { folder, kind } = stored;
  const driver = builtInDriverIfAny();
  if (driver === undefined)
    return found.note(folder, null, "is not checked, because that needs Node.js 26 or later");
  try {
    const { head, bytes } = await readLastCommit(stored, dataDir, driver, isDeep);
    found.state = { kind, slot: head?.slot ?? 0, bytes };
  } catch (error) {
    if (!(error instanceof Unusable)) throw error;
    const step = kind === "objects" ? "the node sets it aside" : "you move this folder away";
    found.find(folder, null, `${error.message}; if ${step}, ${found.sourceOfState}`);
  }
}
