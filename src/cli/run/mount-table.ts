// Finds out whether a volume is mounted at a path, and by whom, without touching the mount: that may be dead or stuck.
import { readFileSync } from "node:fs";

export const SUBTYPE = "synod";
const SOURCE_PREFIX = "synod-";

/** What the table shows as the source of this process's mounts. */
export const OWN_SOURCE = `${SOURCE_PREFIX}${process.pid}`;

/** The id of the process that has mounted the topmost file system at `path`, or null unless that is a volume. */
export function volumeAt(path: string): number | null {
  if (process.platform !== "linux") return null;
  const inOctal = (char: string): string => `\\${char.charCodeAt(0).toString(8).padStart(3, "0")}`;
  const escaped = path.replace(/[ \t\n\\]/g, inOctal);
  const mounts = readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" "));
  const [source = "", , type] = mounts.findLast(([, place]) => place === escaped) ?? [];
  return type === `fuse.${SUBTYPE}` ? Number(source.slice(SOURCE_PREFIX.length)) : null;
}
