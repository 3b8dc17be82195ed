// Tries the files of a member before a start changes any. Otherwise one that belongs to another user would stop the
// replica only when it is needed, perhaps days later.
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { STORE_NAME } from "./whole-directory.js";

interface Files {
  /** Files that are opened for writing. */
  readonly written: RegExp;
  /** Files that are replaced by renaming, which needs no permission for them. */
  readonly replaced: RegExp;
}

const OF_MEMBER: Files = {
  written: /^(promise-[ab]|log-\d{10}|snapshot-\d{16}|reserve)$/,
  replaced: /^(identity|genesis|witness)$/,
};
/** Without `data.mdb` as a file, the store is damaged, and a start rebuilds it. */
const OF_STORE: Files = { written: /^(data\.mdb|lock\.mdb|scrub)$/, replaced: /^mark$/ };

/** The caller must have locked the directory. Rejects with the error of the system, or with `DataDirectoryError`. */
export async function assertUsable(directory: string, files = OF_MEMBER): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const { name } = entry;
    const path = join(directory, name);
    if (entry.isFile() && files.written.test(name)) await (await open(path, "r+")).close();
    if (!entry.isDirectory() || name === "data.mdb") continue;
    if (files.written.test(name) || files.replaced.test(name)) {
      throw new DataDirectoryError(
        `${path} is a directory, but must be a file: move it away, and put the file back if there was one`,
      );
    }
    if (name === STORE_NAME && files === OF_MEMBER) await assertUsable(path, OF_STORE);
  }
}
