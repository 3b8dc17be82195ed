// Finds out whether a volume is mounted at a path, and by whom, without touching the mount: that may be dead or stuck.
import { readFileSync } from "node:fs";

export const SUBTYPE = "synod";
const SOURCE_PREFIX = "synod-";

/** What the table shows as the source of this process's mounts. */
export const OWN_SOURCE = `${SOURCE_PREFIX}${process.pid}`;

/** The id of the process that has mounted the topmost file system at `path`, or null unless that is a volume. */
export function volumeAt(path: string): number | null {
  return mountedVolumes().get(path) ?? null;
}

/** The same for all paths. */
export function mountedVolumes(): ReadonlyMap<string, number> {
  const volumes = new Map<string, number>();
  if (process.platform !== "linux") return volumes;
  for (const line of readFileSync("/proc/self/mounts", "utf8").split("\n")) {
    const [source = "", escaped = "", type] = line.split(" ");
    const place = escaped.replace(/\\(\d{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    if (type === `fuse.${SUBTYPE}`) volumes.set(place, Number(source.slice(SOURCE_PREFIX.length)));
    else volumes.delete(place);
  }
  return volumes;
}
