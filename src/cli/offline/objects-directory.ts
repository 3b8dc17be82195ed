// What `synod check` and `synod status` add for the data directory of a node of `synod/objects`: its database, and
// the copies of shards in it.
import { join, relative } from "node:path";
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { fileErrorIn } from "../../library/node/directory/file-errors.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { LOCK_NAME } from "../../library/wal/identity.js";
import { OBJECTS_NAME } from "../../objects/machine/saved-objects.js";
import { copyFoldersOf, formOf, readSavedState } from "../../objects/offline/copies.js";
import { inspectDirectory } from "../../server/inspect/inspect-directory.js";
import { type Finding, Inspection } from "../../server/inspect/inspection.js";
import { builtInDriverIfAny, type SqliteDriver } from "../../sqlite/shared/native/driver.js";
import { CommandFailed } from "../failures.js";

export interface InspectedCopy {
  readonly shard: number;
  /** Relative to the data directory. */
  readonly folder: string;
  readonly found: Inspection;
}

/** Throws `CommandFailed` if this Node.js has none. */
export function sqliteDriver(): SqliteDriver {
  const driver = builtInDriverIfAny();
  if (driver !== undefined) return driver;
  throw new CommandFailed(
    `reading objects needs Node.js 22.16 or later, and this is ${process.version}: run synod with that`,
  );
}

/** Returns whether the replica at `path` has a database of objects. */
export async function inspectObjects(path: string, found: Inspection, isDeep: boolean): Promise<boolean> {
  if ((await formOf(path)) !== "one shard") return false;
  const driver = builtInDriverIfAny();
  if (driver === undefined) {
    found.note(OBJECTS_NAME, null, `is not checked, because that needs Node.js 22.16 or later`);
    return true;
  }
  const state = await readSavedState(path, driver, isDeep);
  if (state.kind === "intact")
    found.state = { kind: "objects", slot: state.head?.slot ?? 0, bytes: state.bytes };
  else found.find(OBJECTS_NAME, null, `${state.reason}; if the node sets it aside, ${found.sourceOfState}`);
  return true;
}

/** Inspects each copy of a shard, and adds its problems to those of the `node`. */
export async function inspectCopies(
  dataDir: string,
  node: Inspection,
  isDeep: boolean,
): Promise<InspectedCopy[]> {
  const copies: InspectedCopy[] = [];
  for (const { shard, path } of await copyFoldersOf(dataDir)) {
    const folder = relative(dataDir, path);
    const found = await inspectCopy(path, isDeep);
    const inFolder = (finding: Finding): Finding => ({ ...finding, file: join(folder, finding.file) });
    node.findings.push(...found.findings.map(inFolder));
    node.notes.push(...found.notes.map(inFolder));
    // After a kill, every copy has a lock file, like the node.
    node.leftOver.push(...found.leftOver.filter(({ file }) => file !== LOCK_NAME).map(inFolder));
    copies.push({ shard, folder, found });
  }
  return copies;
}

/** One folder that cannot be inspected must not hide the others. */
async function inspectCopy(path: string, isDeep: boolean): Promise<Inspection> {
  try {
    return await inspectDirectory(path, isDeep, inspectObjects);
  } catch (error) {
    const isOfFiles = error instanceof DataDirectoryError || fileErrorIn(error) !== null;
    if (!isOfFiles || isNoSpace(error)) throw error;
    const found = new Inspection();
    found.find("", null, messageOf(error));
    return found;
  }
}
