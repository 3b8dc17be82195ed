// Copies the SQLite file out of a backup whose state is one whole file, as with the two older SQL forms.
import { BadBackup } from "../../library/for-products/errors.js";
import { SQLITE_MAGIC as MAGIC } from "../../library/for-products/files.js";
import { withBackup } from "../../library/for-products/storage.js";
import { writeNewFile } from "./new-file.js";

/** Two bytes of the header say whether a database uses a write-ahead log, which needs files beside it. */
const MODE_AT = 18;
const WITHOUT_LOG = Uint8Array.of(1, 1);

/** `finish` may change the new file before it is synced. If `finish` throws, the file is removed. */
export function extractWholeFile(backup: string, path: string, finish: () => void): Promise<void> {
  return withBackup(backup, (opened) =>
    writeNewFile(path, async (file) => {
      for await (const chunk of opened.state()) await file.writeFile(chunk);
      const { buffer } = await file.read(Buffer.alloc(MAGIC.length), 0, MAGIC.length, 0);
      if (buffer.toString("latin1") !== MAGIC)
        throw new BadBackup(`${backup} has no SQLite database: it is a backup of another state machine`);
      await file.write(WITHOUT_LOG, 0, WITHOUT_LOG.length, MODE_AT);
      finish();
    }),
  );
}
