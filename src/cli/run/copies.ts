// `synod volume import`, and `synod snapshot extract` for the backup of a volume. Neither mounts anything.
import { existsSync, mkdirSync, readdirSync, realpathSync, renameSync, rmSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { formatSize } from "../../base/byte-size.js";
import { untilCanceled } from "../../base/cancel.js";
import { printableLine } from "../../base/printable.js";
import { shellWord } from "../../base/shell-words.js";
import { isForeseen } from "../../base/thrown.js";
import { type DatabaseOptions, openDatabase, type ReplicatedDatabase } from "../../database/index.js";
import { deletingAfter } from "../../library/node/backup/leftovers.js";
import { syncDirectory } from "../../library/node/directory/file-names.js";
import { makeDirectory } from "../../library/node/directory/make-directory.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { randomHex } from "../../library/node/random-hex.js";
import { type Copied, CopyFailed } from "../../volume/copy/copying.js";
import { extractFiles } from "../../volume/copy/extract-files.js";
import { importFiles } from "../../volume/copy/import-files.js";
import { FileError } from "../../volume/files/file-error.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import type { Connection } from "../../volume/store/connection.js";
import { connectionTo } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { CommandFailed, explained } from "../failures.js";
import { counted } from "../format/counted.js";
import { apartFromArchive } from "../sql/restore.js";
import { hasData } from "../stored/data-dir-failure.js";
import { markedAsImporting, refuseUnfinishedImport } from "./import-mark.js";
import { moveAside } from "./places.js";

const IMPORT_FOLDER = "import-work";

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
  await makeDirectory(dataDir);
  const before = readdirSync(dataDir);
  let isOwn = false;
  const copied = await markedAsImporting(dataDir, () => {
    isOwn = true;
    return importAsRestored(source, dataDir);
  }).catch((error: unknown) => {
    // Unless another process had the directory first, the next attempt is to find it as it was.
    for (const name of isOwn ? readdirSync(dataDir) : [])
      if (!before.includes(name)) rmSync(join(dataDir, name), { recursive: true });
    throw error;
  });
  print(copied, `Imported into ${dataDir}`);
  console.log(`If ${directory} is to be the volume, move it aside first: ${moveAside(source)}`);
  console.log(
    `Start synod run here with --data-dir ${shellWord(dataDir)}, and on the other machines with empty data directories.`,
  );
}

/**
 * The files go into a database of their own, whose backup is then restored. So the new replica waits until the others
 * have answered, as every restored one does, and cannot replace newer files of a machine that is away (M19).
 */
async function importAsRestored(source: string, dataDir: string): Promise<Copied> {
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
    const result = await untilCanceled(importFiles(ports, source, hostname()), signal).finally(() =>
      over.abort(),
    );
    await writeFile(backup, (await database.snapshot()).pieces);
    return result;
  });
  rmSync(firstDataDir, { recursive: true });
  await withConnection({ dataDir, restore: backup }, async () => {});
  rmSync(work, { recursive: true });
  return copied;
}

/** The directory gets its name only when it is complete. The database is opened beside it, where there is room. */
export async function extractVolume(backup: string, directory: string): Promise<void> {
  const path = resolve(directory);
  const part = `${path}.${randomHex(4)}.part`;
  const copied = await deletingAfter(part, async () => {
    mkdirSync(part, 0o700);
    const files = join(part, "files");
    const options = { dataDir: join(part, "database") };
    const extracted = await apartFromArchive(backup, (restore) =>
      withConnection({ ...options, restore }, (connection) => extractFiles(connection, files)),
    );
    renameSync(files, path);
    return extracted;
  });
  await syncDirectory(dirname(path));
  print(copied, `Files saved in ${directory}`);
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

function print({ files, bytes, skipped }: Copied, done: string): void {
  for (const path of skipped)
    console.error(`Warning: ${printableLine(path)} is a special file, and is left out`);
  console.log(`${done}: ${counted(files, "file")}, ${formatSize(bytes)}`);
}
