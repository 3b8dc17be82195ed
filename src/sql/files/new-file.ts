// Writes a file that must not exist yet, completely or not at all.
import { rmSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";

/** Creates the file and syncs it. If `write` rejects, or the process exits before, nothing is left of it. */
export async function writeNewFile(path: string, write: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, "wx+", 0o600);
  const onExit = (): void => rmSync(path, { force: true });
  process.on("exit", onExit);
  try {
    await write(file);
    await file.sync();
  } catch (error) {
    await file.close();
    await rm(path);
    throw error;
  } finally {
    process.off("exit", onExit);
  }
  await file.close();
}
