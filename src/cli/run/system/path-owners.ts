// Who can decide where a path leads (M12). A supervisor that is root must not go where the command's user sends it.
import { closeSync, constants, mkdirSync, openSync, type Stats } from "node:fs";
import { dirname } from "node:path";
import { shellWord } from "../../../base/shell-words.js";
import { codeOf } from "../../../base/thrown.js";
import { type Step, statsOf, stepsTo } from "./places.js";

export interface User {
  readonly uid: number;
  readonly gid: number;
}

const O_PATH = 0o10_000_000;
const GROUP_WRITES = 0o020;
const OTHERS_WRITE = 0o002;
const STICKY = 0o1000;

/** One user, or several. */
export interface Users {
  hasUser(uid: number): boolean;
  hasGroup(gid: number): boolean;
}

export const ANYONE_BUT_ROOT: Users = { hasUser: (uid) => uid !== 0, hasGroup: (gid) => gid !== 0 };

export function isRoot(): boolean {
  return process.getuid?.() === 0;
}

export function only(user: User): Users {
  return { hasUser: (uid) => uid === user.uid, hasGroup: (gid) => gid === user.gid };
}

/** An owner can always give itself the permission. */
export function canWrite({ uid, gid, mode }: Pick<Stats, "uid" | "gid" | "mode">, users: Users): boolean {
  return (
    users.hasUser(uid) || (mode & OTHERS_WRITE) !== 0 || (users.hasGroup(gid) && (mode & GROUP_WRITES) !== 0)
  );
}

/** Whether it works like /tmp: other users can create entries there, but cannot replace existing ones. */
export function isSharedFolder(place: string): boolean {
  const mode = statsOf(place)?.mode ?? 0;
  return (mode & STICKY) !== 0 && (mode & (GROUP_WRITES | OTHERS_WRITE)) !== 0;
}

/** Whether they can make `path` lead somewhere else. */
export function canRedirect(path: string, users: Users): boolean {
  return stepsTo(path).some(({ place, stats }) => {
    const folder = statsOf(dirname(place));
    if (folder === undefined) return false;
    const isTheirs = stats === undefined || users.hasUser(stats.uid);
    if (stats?.isSymbolicLink() && isTheirs) return true;
    const isProtected = (folder.mode & STICKY) !== 0 && !users.hasUser(folder.uid) && !isTheirs;
    return canWrite(folder, users) && !isProtected;
  });
}

/**
 * Why root must not follow these steps, or null. Another user's link may lead only to a directory of that user or of
 * the command's, or to one directly in such a directory, which they could replace anyway. The directory at `missing`
 * counts as removed.
 */
export function objectionToLinks(
  steps: readonly Step[],
  commandUid: number,
  missing?: string,
): string | null {
  if (!isRoot()) return null;
  for (const { place, stats, target } of steps) {
    if (target === null || stats!.uid === 0) continue;
    const owners = [target === missing ? undefined : statsOf(target)?.uid, ownerOfNearest(dirname(target))];
    if (owners.includes(stats!.uid) || owners.includes(commandUid)) continue;
    return `${place} is a link of user ${stats!.uid} to ${target}, which belongs neither to that user nor to the command's. If you trust it, run "chown -h root ${shellWord(place)}"`;
  }
  return null;
}

function ownerOfNearest(place: string): number {
  return statsOf(place)?.uid ?? ownerOfNearest(dirname(place));
}

/**
 * Calls `use` with a path that leads to this directory even if somebody renames or replaces it meanwhile. It fails
 * with `ENOTDIR` at a link.
 */
export function withDirectory<T>(directory: string, use: (pinned: string) => T, { creates = false } = {}): T {
  const flags = O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  let descriptor = openSync("/", flags);
  try {
    for (const name of directory.split("/").filter((each) => each !== "")) {
      const next = (creates ? openOrCreate : openSync)(`/proc/self/fd/${descriptor}/${name}`, flags);
      closeSync(descriptor);
      descriptor = next;
    }
    return use(`/proc/self/fd/${descriptor}`);
  } finally {
    closeSync(descriptor);
  }
}

function openOrCreate(path: string, flags: number): number {
  try {
    return openSync(path, flags);
  } catch (error) {
    if (codeOf(error) !== "ENOENT") throw error;
  }
  try {
    // With `recursive`, Node.js would report a full or read-only disk as a missing path.
    mkdirSync(path);
  } catch (error) {
    // Another supervisor may create the same parent at this moment.
    if (codeOf(error) !== "EEXIST") throw error;
  }
  return openSync(path, flags);
}
