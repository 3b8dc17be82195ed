// Where the volume is not mounted, its path must fail (M9). An empty directory there would make a cron job believe that
// all files were deleted, and no mode keeps root out. So the mount point exists only while it is needed.
import { closeSync, constants, openSync, rmdirSync, statfsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { codeOf } from "../../../base/thrown.js";
import type { CallC } from "../../daemon/c-library.js";
import { withDirectory } from "./path-owners.js";
import { isOfSystem, statsOf } from "./places.js";

/** Linux's values. */
const Lock = { shared: 1, exclusive: 2, withoutWaiting: 4 } as const;
/** The types that `statfs` gives for NFS, SMB in two versions, Ceph, 9P and FUSE. */
const NETWORK_FILE_SYSTEMS: readonly number[] = [
  0x6969, 0xff53_4d42, 0xfe53_4d42, 0x00c3_6400, 0x0102_1997, 0x6573_5546,
];
/** A directory with files has an alarm of its own. */
const NOTHING_TO_REMOVE: readonly unknown[] = ["ENOENT", "ENOTDIR", "ENOTEMPTY"];
const OBSTACLES: Readonly<Record<string, string>> = {
  EBUSY: "another file system is mounted there",
  EAGAIN: "another supervisor has mounted on the same directory",
};

/** All that a keeper needs to know of a mount point. */
export interface BareMountPoint {
  /** Absolute, and without links. */
  readonly path: string;
  /** Why removing the directory would be unsafe, or would break the next start or mount. Null if it may be removed. */
  readonly neededFor: string | null;
}

/**
 * Linux lets a directory be removed even if something is mounted on it in another container, and then unmounts that.
 * This lock prevents it, until the function that is returned is called.
 */
export function holdMountPoint(call: CallC, directory: string): () => void {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(directory, constants.O_DIRECTORY);
    call("flock", descriptor, Lock.shared | Lock.withoutWaiting);
  } catch (error) {
    // The mount matters more. Any user could take that lock, and a directory may be unreadable.
    if (!isOfSystem(error)) throw error;
  }
  return () => descriptor !== undefined && closeSync(descriptor);
}

/** Does nothing while a volume is mounted there. Returns why an empty directory has to stay, or null. */
export function removeMountPoint(call: CallC, { path, neededFor }: BareMountPoint): string | null {
  if (statsOf(path)?.isDirectory() !== true) return null;
  if (neededFor !== null) return neededFor;
  try {
    return withDirectory(dirname(path), (parent) => {
      if (NETWORK_FILE_SYSTEMS.includes(statfsSync(parent).type))
        return "it is on a network or FUSE file system, where the owner may have mounted on it";
      removeUnlessHeld(call, `${parent}/${basename(path)}`);
      return null;
    });
  } catch (error) {
    if (!isOfSystem(error)) throw error;
    const code = String(codeOf(error));
    if (NOTHING_TO_REMOVE.includes(code)) return null;
    return OBSTACLES[code] ?? `this supervisor cannot change the directory above it (${code})`;
  }
}

function removeUnlessHeld(call: CallC, directory: string): void {
  const descriptor = openSync(directory, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    call("flock", descriptor, Lock.exclusive | Lock.withoutWaiting);
    rmdirSync(directory);
  } finally {
    closeSync(descriptor);
  }
}
