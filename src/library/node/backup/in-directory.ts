// Backups in a directory. One that is not verified yet has a name that ends in `.part`.

import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { PIECES_FOLDER } from "./archive/piece-names.js";
import { piecesIn } from "./archive/pieces-in-folder.js";
import { type Access, type Copy, type Destination, DIFFERS } from "./destination.js";
import {
  chunksOf,
  type Fill,
  finalNameOf,
  type IfTaken,
  isAbandonedPart,
  writeChecked,
} from "./local-files.js";
import { parseBackupName } from "./names.js";

export function inDirectory(path: string, { signal }: Access): Destination {
  const store = (name: string, ifTaken: IfTaken, copy: Copy): Promise<void> => {
    const fill: Fill = async (write) => {
      for await (const chunk of copy.chunks) {
        signal?.throwIfAborted();
        await write(chunk);
      }
    };
    return writeChecked(join(path, name), ifTaken, fill, async (part) => {
      if (!(await copy.matches(chunksOf(part, signal)))) throw new BadBackup(DIFFERS);
    });
  };
  return {
    pieces: piecesIn(join(path, PIECES_FOLDER)),
    placeOf: (name) => join(path, name),
    list: async () => {
      await mkdir(path, { recursive: true, mode: 0o700 });
      const entries = await readdir(path, { withFileTypes: true });
      return entries.flatMap((entry) => {
        const finalName = finalNameOf(entry.name);
        const backup = entry.isFile() ? parseBackupName(finalName ?? entry.name) : null;
        return backup === null ? [] : { ...backup, isVerified: finalName === null, files: [entry.name] };
      });
    },
    // A directory has no clock of its own.
    checkClock: () => {},
    read: (name) => chunksOf(join(path, name), signal),
    add: (name, copy) => store(name, "refuse", copy),
    replace: (name, newCopy) => store(name, "replace", newCopy()),
    isAbandoned: ({ files }) => isAbandonedPart(join(path, files[0]!)),
    delete: ({ files }) => rm(join(path, files[0]!)),
  };
}
