// Refuses a data directory of the other form of replicated SQLite, before anything in it changes. Their logs differ, so
// data moves between them only through a backup.
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { DataDirectoryError } from "../../library/for-products/errors.js";

function hasState(folder: string): boolean {
  const isFolder = statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder && readdirSync(folder).some((name) => /^state-\d+\./.test(name));
}

/** For `openDatabase`. */
export function refuseLoggedSql(dataDir: string): void {
  if (!hasState(join(dataDir, "sqlite"))) return;
  throw new DataDirectoryError(
    `${dataDir} contains data from createDatabase or sqliteMachine, which openDatabase cannot use in place. To move it: ` +
      "start the earlier program, stop its writes, and save the pieces of snapshot() to a file; " +
      "then give every replica of openDatabase a new dataDir, and that file in the restore option",
  );
}

/** For the machines of `synod/sqlite`. */
export function refuseLoggedPages(dataDir: string, machine: string): void {
  if (!hasState(join(dataDir, "database"))) return;
  throw new DataDirectoryError(
    `${dataDir} contains data from openDatabase, which ${machine} cannot use in place: open it with synod/database. ` +
      "To move it, turn a backup into a file with synod snapshot extract; " +
      "then give every replica a new dataDir, and that file in the restore option",
  );
}
