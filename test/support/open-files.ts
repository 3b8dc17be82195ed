// Node.js ends the process if the garbage collector finds an open `FileHandle`, so tests look for those that are left.
import { readdirSync, readlinkSync } from "node:fs";

/** Returns the files below `directory` that this process has open. */
export function openFilesIn(directory: string): string[] {
  return readdirSync("/proc/self/fd")
    .map((descriptor) => {
      try {
        return readlinkSync(`/proc/self/fd/${descriptor}`);
      } catch {
        // The descriptor of this listing itself.
        return "";
      }
    })
    .filter((path) => path.startsWith(directory));
}
