// Keeps what a supervisor has inherited from steering it, or from reaching the command unasked (M12).
import { readdirSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { codeOf } from "../../base/thrown.js";
import type { CallC } from "../daemon/c-library.js";
import type { AllSettings } from "../daemon/settings.js";
import { directoryOf } from "./command/launch.js";
import { STANDARD_DATA_DIR } from "./settings.js";
import { isRoot } from "./system/path-owners.js";
import { pathOutside } from "./system/places.js";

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
export function useSystemPath(volume: string | null): void {
  const inherited = isRoot() ? [] : (process.env.PATH?.split(delimiter) ?? []);
  const path = [...SYSTEM_FOLDERS, ...inherited].join(delimiter);
  process.env.PATH = volume === null ? path : pathOutside(volume, path);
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

/**
 * A working directory in the volume may be a dead mount, in which no thread or process can start (M21). So this process
 * leaves it, and returns settings that no longer depend on it.
 */
export function leaveVolume(settings: AllSettings, env: NodeJS.ProcessEnv): AllSettings {
  const absolute = new Map(settings);
  if (!settings.has("data-dir")) absolute.set("data-dir", { text: STANDARD_DATA_DIR, source: "--data-dir" });
  for (const [name, given] of absolute)
    if (
      /^volume$|^command-env$|-(?:dir|file)$/.test(name) &&
      given.text !== "" &&
      !given.text.includes("://")
    )
      absolute.set(name, { ...given, text: resolve(given.text) });
  absolute.set("chdir", { text: directoryOf(settings.get("chdir"), env), source: "--chdir" });
  process.chdir("/");
  return absolute;
}
