// Temporary copies of a store are large, and not encrypted. So they are deleted even if the process exits early.
import { rmSync } from "node:fs";
import { rm } from "node:fs/promises";

const WHOLLY = { recursive: true, force: true } as const;

/** Runs `work`, and then deletes what is left at `path`. */
export async function deletingAfter<T>(path: string, work: () => Promise<T>): Promise<T> {
  const onExit = (): void => rmSync(path, WHOLLY);
  process.on("exit", onExit);
  try {
    return await work();
  } finally {
    await rm(path, WHOLLY).finally(() => process.off("exit", onExit));
  }
}
