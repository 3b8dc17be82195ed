// Turns a backup into an ordinary SQLite file.
import { writeNewFile } from "../sql/files/new-file.js";
import { ChunkReader } from "./blocks/files/chunk-reader.js";

/**
 * Writes the database in `backup`, a file with the pieces of `snapshot()`, to the new file `path`. It also takes the
 * backups of `synod/sqlite`. Rejects with `BadBackup` if the backup is damaged or of another state machine, and with
 * the code `EEXIST` if `path` exists.
 */
export async function extractDatabase(backup: string, path: string): Promise<void> {
  // A program that only opens a database does not load these.
  const { withBackup } = await import("../library/for-products/storage.js");
  const { extractOtherForm } = await import("./extract-other-form.js");
  const { plainFileIn, SNAPSHOT_MARK } = await import("./replica/pages/state/snapshot-format.js");
  return withBackup(backup, (opened) =>
    ChunkReader.over(opened.state(), async (reader) => {
      if (!(await reader.startsWith(SNAPSHOT_MARK))) return extractOtherForm(backup, path);
      return writeNewFile(path, async (file) => {
        for await (const chunk of plainFileIn(reader)) await file.writeFile(chunk);
      });
    }),
  );
}
