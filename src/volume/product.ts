// The volume, for the commands that work on stopped data directories and on backups. It is stored as a database.
import { dirname } from "node:path";
import { withBackupPages } from "../database/offline/backup-pages.js";
import { isOfTables, type StoredPages, withSqlOnPages } from "../database/offline/stored-sql.js";
import {
  applicationIdOfDirectory,
  DATABASE,
  fitsApplication,
  inspectDatabase,
  PAGES_NAME,
} from "../database/product.js";
import { DataDirectoryError } from "../library/for-products/errors.js";
import type { Product } from "../library/for-products/offline.js";
import type { Copied } from "./copy/copying.js";
import { extractFiles } from "./copy/extract-files.js";
import { inPrivate } from "./copy/in-private.js";
import { checkVolume } from "./offline/check.js";
import { NotAVolume, VOLUME_APPLICATION_ID } from "./store/schema.js";

const ADVICE =
  "save the files with synod snapshot extract, and import them into a new cluster, or restore a backup from before";

export const VOLUME = {
  ...DATABASE,
  name: "synod run",
  ownsDirectory: async (dataDir) =>
    (await DATABASE.ownsDirectory(dataDir)) &&
    (await applicationIdOfDirectory(dataDir)) === VOLUME_APPLICATION_ID,
  fitsHead: async (head) => fitsApplication(head, VOLUME_APPLICATION_ID),
  inspectState: (dataDir, found, isDeep) =>
    inspectDatabase(dataDir, found, isDeep, async (pages, scratchFolder) => {
      // A damaged state is set aside, and leaves an empty one.
      const flaws = pages.size === 0 ? [] : await flawsIn(pages, scratchFolder);
      for (const flaw of flaws) found.find(PAGES_NAME, null, `${flaw}; ${ADVICE}`);
    }),
  extract: extractVolume,
} satisfies Product;

async function flawsIn(pages: StoredPages, scratchFolder: string): Promise<string[]> {
  try {
    return await withSqlOnPages(pages, scratchFolder, (run) =>
      checkVolume(async (sql, ...values) => run(sql, ...values)),
    );
  } catch (error) {
    if (error instanceof NotAVolume) throw new DataDirectoryError(error.message);
    if (isOfTables(error)) return [`the tables of the volume cannot be read (${error.message})`];
    throw error;
  }
}

/**
 * Writes the file or directory at `inner`, a path in the volume, to `to`, which gets its name when it is complete. The
 * backup is read in place. Rejects with `BadBackup`, `CopyFailed`, `NotAVolume`, or the error of a file.
 */
function extractVolume(backup: string, to: string, inner = "."): Promise<Copied> {
  return inPrivate(to, (path) =>
    withBackupPages(backup, (pages) =>
      withSqlOnPages(pages, dirname(path), (run) =>
        extractFiles(async (sql, ...values) => run(sql, ...values), inner, path),
      ),
    ),
  );
}
