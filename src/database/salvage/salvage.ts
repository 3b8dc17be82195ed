// Saves what is readable of a database that its replica has set aside as damaged, as an ordinary SQLite file.
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { StoppedReplica } from "../../library/for-products/offline.js";
import { writeNewFile } from "../../sql/files/new-file.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { BLOCK_BYTES } from "../blocks/blocks.js";
import { nodeScratchDisk, pagesFolder } from "../blocks/files/node-disk.js";
import { openPlainFile } from "../blocks/files/plain-file.js";
import { type ByteFile, ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { DAMAGED_NAME, keptPagesAmong } from "../replica/pages/saved/recovery.js";
import { copyLastState } from "./last-state.js";
import { MendedFile } from "./mended-file.js";
import { copyReadable, type Loss } from "./readable-rows.js";

/** Writes the new file `path`. Resolves with what may be lost. Rejects with `DataDirectoryError`. */
export async function salvage(dataDir: string, path: string): Promise<Loss[]> {
  const folder = pagesFolder(dataDir);
  const name = keptPagesAmong(existsSync(folder) ? readdirSync(folder) : []) ?? DAMAGED_NAME;
  const damaged = join(folder, name);
  if (!existsSync(damaged))
    throw new DataDirectoryError(
      `there is no ${damaged}: give the data directory of a replica that has reported a damaged database`,
    );
  let losses: Loss[] = [];
  try {
    await StoppedReplica.with(dataDir, (replica) =>
      writeNewFile(path, async () => {
        const file = openPlainFile(path);
        losses = await salvageInto(file, replica, name, dirname(path)).finally(() => file.close());
      }),
    );
    return losses;
  } catch (cause) {
    if (!(cause instanceof SqlError) || ["SQLITE_FULL", "SQLITE_IOERR"].includes(cause.code)) throw cause;
    throw new DataDirectoryError(
      `the schema in ${damaged} cannot be read (${cause.message}): use the directory of another replica or a backup, or try the sqlite3 shell's .recover command on a copy of that file`,
    );
  }
}

async function salvageInto(
  file: ByteFile,
  replica: StoppedReplica,
  pagesName: string,
  scratchFolder: string,
): Promise<Loss[]> {
  const copy = new MendedFile(file);
  const gap = await copyLastState(replica, pagesName, copy);
  const losses: Loss[] = gap === null ? [] : [{ text: `the last commits may be missing: ${gap}` }];
  const damaged = copy.mend();
  if (damaged.size === 0 && copy.isChecked && gap === null) return losses;
  if (!copy.isChecked) losses.push({ text: "checksums are missing, so some values may be wrong" });
  const disk = nodeScratchDisk(scratchFolder);
  const rebuilt = new ScratchFile(disk, PAGE_SIZES);
  try {
    losses.push(...copyReadable(file, damaged, rebuilt, disk));
    const buffer = new Uint8Array(PAGE_SIZES.stepBlocks * BLOCK_BYTES);
    for (let at = 0; at < rebuilt.size; at += buffer.length)
      file.write(at, buffer.subarray(0, rebuilt.read(at, buffer)));
    file.truncate(rebuilt.size);
    return losses;
  } finally {
    rebuilt.close();
  }
}
