// An empty file that is in a data directory from before an import begins until it has finished. However that is
// interrupted, no command starts on a part of its files.
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { syncDirectory } from "../../library/node/directory/file-names.js";
import { CommandFailed } from "../failures.js";

const NAME = "importing";

export function refuseUnfinishedImport(dataDir: string): void {
  if (existsSync(join(dataDir, NAME)))
    throw new CommandFailed(
      `the import into ${dataDir} has not finished: wait for it, or if it was interrupted, delete that directory and import again`,
    );
}

/** If `work` fails, the mark stays. Of two imports at once, one fails before it has begun. */
export async function markedAsImporting<T>(dataDir: string, work: () => Promise<T>): Promise<T> {
  writeFileSync(join(dataDir, NAME), "", { flag: "wx", mode: 0o600 });
  await syncDirectory(dataDir);
  const result = await work();
  rmSync(join(dataDir, NAME));
  await syncDirectory(dataDir);
  return result;
}
