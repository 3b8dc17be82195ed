// Turns an error of the file system into one sentence: the path, the cause, and the way out. For a refused access, it
// looks up which file or directory is in the way, and whose it is.
import { lstatSync, readdirSync, readlinkSync, type Stats, statSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname, resolve, sep } from "node:path";
import { isNoSpace } from "../../../base/no-space.js";
import { isError } from "../../../base/thrown.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { isMemberFile } from "../../wal/member-files.js";

type FileError = NodeJS.ErrnoException;

/** These need permission for the directory, not for the file. */
const OF_DIRECTORY: readonly unknown[] = ["mkdir", "rename", "rmdir", "unlink"];

/** The error of the system that `error` is, or that it repeats with the name of a file. Null for other errors. */
export function fileErrorIn(error: unknown): FileError | null {
  if (!isError(error)) return null;
  const { code, syscall, cause } = error as FileError;
  if (typeof code !== "string") return null;
  if (syscall !== undefined) return /^(spawn|listen|connect|getaddrinfo)/.test(syscall) ? null : error;
  return (cause as FileError | undefined)?.code === code ? fileErrorIn(cause) : null;
}

/**
 * `place` is named if the error has no path, as after a failed write. With `isOwn`, it is a data directory that should
 * belong to this process.
 */
export function fileSentence(error: FileError, place: string, isOwn = false): string {
  return `${error.path ?? place}: ${causeAndWayOut(error, place, isOwn)}`;
}

/** An error of the file system in the data directory of this process as a `DataDirectoryError`; others unchanged. */
export function ofDataDirectory<E>(error: E, dataDir: string): E | DataDirectoryError {
  const found = fileErrorIn(error);
  if (found === null) return error;
  const path = resolve(found.path ?? dataDir);
  if (!isWithin(path, resolve(dataDir)) && !isWithin(resolve(dataDir), path)) return error;
  return new DataDirectoryError(fileSentence(found, dataDir, true), { cause: error });
}

/** The part of `fileSentence` after the path. */
export function causeAndWayOut(error: FileError, place: string, isOwn: boolean): string {
  const path = resolve(error.path ?? place);
  if (isNoSpace(error as unknown)) return `not enough disk space (${error.code}); free some and try again`;
  if (process.platform === "win32" && ["EPERM", "EACCES", "EBUSY"].includes(error.code ?? "")) {
    return "access is denied; give this user access, or stop the program that has it open, such as a virus scanner";
  }
  switch (error.code) {
    case "EACCES":
      return denied(
        OF_DIRECTORY.includes(error.syscall) ? dirname(path) : path,
        isOwn ? resolve(place) : null,
      );
    case "EPERM":
      return "operation not permitted; correct its owner, or remove the attribute that protects it (see lsattr)";
    case "EROFS":
      return "the file system is read-only; mount it for writing (with systemd, see ReadWritePaths), or use another path";
    case "ENOENT":
      return `no such file or directory; ${missing(path)}`;
    case "ENOTDIR":
      return `${deepest(path).path} is not a directory; move it away, or correct the path`;
    case "EEXIST":
      return deepest(path).stats.isSymbolicLink()
        ? missing(path)
        : "something else is in the way; move it away";
    case "EISDIR":
    case "ERR_FS_EISDIR":
      return `${error.path === undefined ? "something in it" : path} is a directory, but must be a file; move that away`;
    case "ELOOP":
      return "its symbolic links form a loop; correct them";
    case "ENAMETOOLONG":
      return "the name is too long; use a shorter one";
    case "EMFILE":
    case "ENFILE":
      return "too many open files; raise the limit (ulimit -n, or LimitNOFILE with systemd)";
    case "EFBIG":
      return "a file is larger than allowed; raise the limit (ulimit -f, or LimitFSIZE with systemd)";
    default:
      return `${error.message}; check the disk and the kernel's log (dmesg), then try again`;
  }
}

function denied(wanted: string, dataDir: string | null): string {
  const { path, stats } = deepest(wanted);
  const user = ownName();
  const isMine = stats.uid === process.geteuid?.();
  const owner = isMine ? user : nameOf(stats.uid);
  const mode = (stats.mode & 0o777).toString(8).padStart(3, "0");
  const cause = `permission denied to user ${user}, because ${path} has owner ${owner} and mode ${mode}`;
  if (dataDir !== null && isWithin(path, dataDir)) {
    // Nobody should be advised to take over all of /var/lib.
    if (isShared(dataDir)) return `${cause}; it contains other files, so give Synod a directory of its own`;
    // With the slash, the commands follow a data directory that is a link.
    const command = `${isMine ? "chmod -R u+rwX" : `chown -R ${user}`} ${quoted(dataDir + sep)}`;
    return `${cause}; if this is the right directory, correct the owner or mode: ${command}`;
  }
  if (dataDir !== null && lookUp(dataDir) === "ENOENT") {
    return `${cause}; use another directory, or create this one as root: install -d -m 700 -o ${user} ${quoted(dataDir)}`;
  }
  return `${cause}; correct that owner or mode, or run as a user who has access`;
}

/** Whether the directory is known to contain files, but none of a member. */
function isShared(directory: string): boolean {
  try {
    const names = readdirSync(directory).filter((name) => !["lost+found", "lock"].includes(name));
    return names.length > 0 && !names.some(isMemberFile);
  } catch (error) {
    if (fileErrorIn(error) === null) throw error;
    return false;
  }
}

function missing(wanted: string): string {
  const { path, stats } = deepest(wanted);
  if (stats.isSymbolicLink()) {
    return `${path} is a link to ${readlinkSync(path)}, which does not exist: mount or create that, or correct the link`;
  }
  const above = dirname(wanted);
  return isWithin(path, above) ? "correct the path" : `create the directory ${above}, or correct the path`;
}

/** The path itself, or the closest one above it that this process can see. It is a link only if that leads nowhere. */
function deepest(wanted: string): { readonly path: string; readonly stats: Stats } {
  for (let path = wanted; ; path = dirname(path)) {
    const stats = [lookUp(path), lookUp(path, lstatSync)].find((found) => typeof found !== "string");
    if (stats !== undefined) return { path, stats };
  }
}

/** Returns the code of the error if the path cannot be seen. */
function lookUp(path: string, look: (path: string) => Stats = statSync): Stats | string {
  try {
    return look(path);
  } catch (error) {
    if (dirname(path) === path) throw error;
    return String((error as FileError).code);
  }
}

function isWithin(path: string, directory: string): boolean {
  return (path + sep).startsWith(directory.endsWith(sep) ? directory : directory + sep);
}

function ownName(): string {
  try {
    return userInfo().username;
  } catch {
    // In a container, a user often has no name.
    return nameOf(process.geteuid?.() ?? 0);
  }
}

function nameOf(uid: number): string {
  return uid === 0 ? "root" : String(uid);
}

/** For a shell. */
function quoted(path: string): string {
  return /^[\w@%+=:,./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}
