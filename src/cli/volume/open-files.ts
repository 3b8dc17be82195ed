// Finds a program that is still running on the files that are to be imported. Their copy could be torn, and would lack
// all that the program confirms afterwards.
import {
  constants,
  fstatSync,
  lstatSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  type Stats,
  statSync,
} from "node:fs";
import { join } from "node:path";
import { codeOf } from "../../base/thrown.js";

/** The process or its file has gone or is another user's, or the file's path is too long or leads nowhere here. */
const UNSEEN: readonly unknown[] = ["ENOENT", "ESRCH", "EPERM", "EACCES", "ENAMETOOLONG", "ENOTDIR"];

export interface Writer {
  readonly pid: number;
  readonly name: string;
  readonly path: string;
}

/**
 * Another process that has a file under this real path open for writing. It sees only Linux processes that this user
 * may inspect, and that know the file by the same path.
 */
export function writerIn(directory: string): Writer | null {
  const pids = orNullIfUnseen(() => readdirSync("/proc")) ?? [];
  for (const pid of pids.map(Number).filter((each) => Number.isInteger(each) && each !== process.pid)) {
    for (const descriptor of orNullIfUnseen(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
      const writer = orNullIfUnseen(() => writerThrough(pid, descriptor, directory));
      if (writer !== null) return writer;
    }
  }
  return null;
}

function writerThrough(pid: number, descriptor: string, directory: string): Writer | null {
  const link = `/proc/${pid}/fd/${descriptor}`;
  // The link's own mode says how the file was opened.
  if ((lstatSync(link).mode & constants.S_IWUSR) === 0) return null;
  // The path comes first, since a file elsewhere may be on a mount that hangs.
  const path = readlinkSync(link);
  if (!path.startsWith(join(directory, "/"))) return null;
  const open = statSync(link);
  // In a container, the same path can lead to another file.
  if (!open.isFile() || !isSameFile(open, statSync(path))) return null;
  // A parent such as `sudo` also has the log of this very command open.
  if (isSameFile(open, fstatSync(process.stdout.fd)) || isSameFile(open, fstatSync(process.stderr.fd)))
    return null;
  return { pid, path, name: readFileSync(`/proc/${pid}/comm`, "utf8").trimEnd() };
}

function isSameFile(a: Stats, b: Stats): boolean {
  return a.dev === b.dev && a.ino === b.ino;
}

function orNullIfUnseen<T>(look: () => T): T | null {
  try {
    return look();
  } catch (error) {
    if (UNSEEN.includes(codeOf(error))) return null;
    throw error;
  }
}
