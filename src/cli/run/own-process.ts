// Keeps what a supervisor has inherited from steering it, or from reaching the command unasked (M12).
import { readdirSync } from "node:fs";
import { delimiter } from "node:path";
import { codeOf } from "../../volume/store/connection.js";
import type { CallC } from "../daemon/c-library.js";
import { isRoot } from "./path-owners.js";
import { pathOutside } from "./places.js";

const F_SETFD = 2;
const FD_CLOEXEC = 1;
const STDERR = 2;
/** The last two are those of NixOS. */
const SYSTEM_FOLDERS = [
  "/usr/sbin",
  "/usr/bin",
  "/sbin",
  "/bin",
  "/usr/local/sbin",
  "/usr/local/bin",
  "/run/wrappers/bin",
  "/run/current-system/sw/bin",
];

/** Sets `PATH` for all tools that this process runs. The inherited one may begin with the application's files. */
export function useSystemPath(volume: string): void {
  const inherited = isRoot() ? [] : (process.env.PATH?.split(delimiter) ?? []);
  process.env.PATH = pathOutside(volume, [...SYSTEM_FOLDERS, ...inherited].join(delimiter));
}

/** Node.js does this only for descriptors with low numbers. */
export function closeDescriptorsOnExec(call: CallC): void {
  for (const descriptor of readdirSync("/proc/self/fd").map(Number)) {
    try {
      if (descriptor > STDERR) call("fcntl", descriptor, F_SETFD, FD_CLOEXEC);
    } catch (error) {
      // The listing has had one of its own.
      if (codeOf(error) !== "EBADF") throw error;
    }
  }
}
