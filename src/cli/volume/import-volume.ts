// `synod volume import`. It mounts nothing.
import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { untilCanceled } from "../../base/cancel.js";
import { printableLine } from "../../base/printable.js";
import { shellWord } from "../../base/shell-words.js";
import { isForeseen, messageOf } from "../../base/thrown.js";
import { type DatabaseOptions, openDatabase, type ReplicatedDatabase } from "../../database/index.js";
import { makeDirectory } from "../../library/node/directory/make-directory.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { ACCESS_LIST, DEFAULT_LIST } from "../../volume/copy/access-lists.js";
import { CopyFailed } from "../../volume/copy/copying.js";
import {
  type Affected,
  type ExtendedAttributes,
  type Imported,
  importFiles,
} from "../../volume/copy/import-files.js";
import { FileError } from "../../volume/files/file-error.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import type { Connection } from "../../volume/store/connection.js";
import { connectionTo } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { openCLibrary } from "../daemon/c-library.js";
import { CommandFailed, explained } from "../failures.js";
import { markedAsImporting, refuseUnfinishedImport } from "../run/import-mark.js";
import { moveAside, volumePathOf } from "../run/system/places.js";
import { hasData } from "../stored/data-dir-failure.js";
import { extendedAttributesWith } from "./extended-attributes.js";
import { writerIn } from "./open-files.js";
import { printCopied } from "./print-copied.js";

const IMPORT_FOLDER = "import-work";
const LIST_NAMES = new Map([
  [ACCESS_LIST, "the ACL"],
  [DEFAULT_LIST, "the default ACL"],
]);

export async function importVolume(directory: string, dataDir: string): Promise<void> {
  if (!statSync(directory).isDirectory())
    throw new CommandFailed(`${directory} is not a directory: give the folder that contains it`);
  if (await hasData(directory))
    throw new CommandFailed(
      `${directory} is a data directory of Synod: give the program's own files, and the new data directory in --data-dir`,
    );
  refuseUnfinishedImport(dataDir);
  if (await hasData(dataDir))
    throw new CommandFailed(
      `${dataDir} already contains data: move it aside, or choose another --data-dir. To add files to a volume, copy them into its mount on the owner`,
    );
  const source = realpathSync(directory);
  if (join(existingPlaceOf(dataDir), "/").startsWith(join(source, "/")))
    throw new CommandFailed(
      `${dataDir} is inside ${directory}, which is only to be read: choose another --data-dir`,
    );
  const writer = writerIn(source);
  if (writer !== null)
    throw new CommandFailed(
      printableLine(
        `process ${writer.pid} (${writer.name}) has ${writer.path} open for writing, and the volume would lack its later changes: stop it first`,
      ),
    );
  await makeDirectory(dataDir);
  const before = readdirSync(dataDir);
  let isOwn = false;
  const copied = await markedAsImporting(dataDir, () => {
    isOwn = true;
    return importAsRestored(source, volumePathOf(directory, process.env), dataDir);
  }).catch((error: unknown) => {
    // Unless another process had the directory first, the next attempt is to find it as it was.
    for (const name of isOwn ? readdirSync(dataDir) : [])
      if (!before.includes(name)) rmSync(join(dataDir, name), { recursive: true });
    throw error;
  });
  printDropped(copied);
  printCopied(copied, `Imported into ${dataDir}`);
  console.log(`If ${directory} is to be the volume, move it aside first: ${moveAside(source)}`);
  console.log(
    `Start synod run here with --data-dir ${shellWord(dataDir)}, and on the other machines with empty data directories.`,
  );
}

/**
 * The files go into a database of their own, whose backup is then restored. So the new replica waits until the others
 * have answered, as every restored one does, and cannot replace newer files of a machine that is away (M19).
 */
async function importAsRestored(source: string, path: string, dataDir: string): Promise<Imported> {
  const attributes = await extendedAttributes();
  const work = join(dataDir, IMPORT_FOLDER);
  const backup = join(work, "backup");
  const firstDataDir = join(work, "database");
  mkdirSync(work, 0o700);
  const copied = await withConnection({ dataDir: firstDataDir }, async (connection, database) => {
    const clock = new NodeClock();
    const over = new AbortController();
    const { signal } = over;
    const giveUp = (cause: unknown): void => over.abort(cause);
    const ports = { connection, clock, signal, giveUp, sizes: VOLUME_SIZES, disk: diskOf(dataDir, clock) };
    const result = await untilCanceled(
      importFiles(ports, { directory: source, path, hostname: hostname(), attributes }),
      signal,
    ).finally(() => over.abort());
    await writeFile(backup, (await database.snapshot()).pieces);
    return result;
  });
  rmSync(firstDataDir, { recursive: true });
  await withConnection({ dataDir, restore: backup }, async () => {});
  rmSync(work, { recursive: true });
  return copied;
}

async function withConnection<T>(
  options: DatabaseOptions,
  use: (connection: Connection, database: ReplicatedDatabase) => Promise<T>,
): Promise<T> {
  const database = openDatabase(options);
  database.on(
    "fault",
    ({ code, text }) => code === "STOPPED" || console.error(`Warning: ${printableLine(text)}`),
  );
  try {
    await database.ready();
    return await use(connectionTo(database), database);
  } catch (error) {
    if (error instanceof FileError)
      throw new CommandFailed(
        error.code === "ENOSPC"
          ? `the disk of ${options.dataDir} is too full: free some space, or choose another --data-dir`
          : `a volume cannot hold one of the files (${error.code}): its names have at most 255 bytes, and its files 4 TiB`,
      );
    const failure = explained(error);
    const hasAdvice = failure instanceof CopyFailed || failure instanceof NotAVolume || isForeseen(failure);
    throw hasAdvice ? new CommandFailed(printableLine(failure.message)) : failure;
  } finally {
    await database.close();
  }
}

/** The real path of `path`, or of the nearest folder above it that exists. */
function existingPlaceOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : existingPlaceOf(dirname(resolve(path)));
}

/** An import without the optional package has always worked, so it is not refused. */
async function extendedAttributes(): Promise<ExtendedAttributes> {
  try {
    return extendedAttributesWith(await openCLibrary());
  } catch (error) {
    console.error(
      `Warning: ACLs and extended attributes cannot be read (${messageOf(error)}), so the modes are taken as they are: if the files have ACLs, import them on Linux with the package ffi-rs installed`,
    );
    return { namesOf: () => [], valueOf: () => Buffer.alloc(0) };
  }
}

function printDropped({ dropped, narrowed, outwardLinks }: Imported): void {
  const listed = ({ count, paths }: Affected): string =>
    `${paths.join(", ")}${count > paths.length ? ` and ${count - paths.length} more` : ""}`;
  for (const [name, affected] of dropped)
    console.error(
      `Warning: a volume cannot keep ${LIST_NAMES.get(name) ?? `the extended attribute ${printableLine(name)}`} of ${listed(affected)}`,
    );
  if (narrowed.count > 0)
    console.error(
      `Warning: so that nobody gains access without their ACL, the group or others have lost permissions on ${listed(narrowed)}`,
    );
  for (const { path, target } of outwardLinks)
    console.error(
      `Warning: the link ${path} leads out of the directory, to ${target}, and the files there are not replicated: put them in place of the link, or provide them on every machine`,
    );
}
