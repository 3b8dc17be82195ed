// Reads the first sectors of snapshot files. Rule: a file of a newer version is refused before anything is changed.
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { readPart } from "../../wal/unreadable.js";
import { decodeFirstSector, type FirstSector, FORMAT, SECTOR } from "./format.js";
import { NAME } from "./names.js";

/** Throws `DataDirectoryError` if a newer version wrote any of the files. */
export async function checkFormats(disk: Disk): Promise<void> {
  for (const name of await disk.list()) if (NAME.test(name)) await readFirst(disk, name);
}

/** Null: the file is damaged. Throws `DataDirectoryError` if a newer version wrote it. */
export async function readFirst(disk: Disk, name: string): Promise<FirstSector | null> {
  const file = await disk.open(name, false);
  try {
    const first = decodeFirstSector(await readPart(file, 0, SECTOR));
    if (first !== null && first.format !== FORMAT) {
      throw new DataDirectoryError(
        `${name} has format ${first.format}, but this version supports ${FORMAT}: start a version that supports it`,
      );
    }
    return first?.bytes === (await file.size()) ? first : null;
  } finally {
    await file.close();
  }
}
