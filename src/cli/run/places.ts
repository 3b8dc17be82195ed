// What may be inside the volume's directory (M9). The supervisor must use no file there, because a process that waits
// for its own mount never returns, and the mount must not hide the user's files unnoticed.
import { lstatSync, readdirSync, readlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { shellWord } from "../../base/shell-words.js";
import type { DatabaseOptions } from "../../database/program/api.js";
import type { AllSettings } from "../daemon/settings.js";
import { CommandFailed, UsageError } from "../failures.js";
import { volumeAt } from "./mount-table.js";

/** As in Linux. */
const MAX_LINKS = 40;

/** Like `realpath`, but the path need not exist, and nothing in a mounted volume is touched, since that may hang. */
export function realPlace(path: string, links = 0): string {
  const absolute = resolve(path);
  if (absolute === "/") return absolute;
  if (links > MAX_LINKS) throw new UsageError(`${path} is a loop of symbolic links`);
  const parent = realPlace(dirname(absolute), links);
  const place = join(parent, basename(absolute));
  if (isInVolume(place) || !isLink(place)) return place;
  return realPlace(resolve(parent, readlinkSync(place)), links + 1);
}

/** `PATH` often has folders of another user. Whoever needs such a path reports the error. */
function isLink(place: string): boolean {
  try {
    return lstatSync(place).isSymbolicLink();
  } catch {
    return false;
  }
}

function isInVolume(place: string): boolean {
  return place !== "/" && (volumeAt(place) !== null || isInVolume(dirname(place)));
}

export function isInside(path: string, folder: string): boolean {
  const prefix = join(folder, "/");
  return [resolve(path), realPlace(path)].some((place) => join(place, "/").startsWith(prefix));
}

/** `PATH` for the supervisor's own helpers. The command's may have folders in the volume, such as a virtualenv. */
export function pathOutside(volume: string): string {
  return (process.env.PATH ?? "/usr/bin:/bin")
    .split(delimiter)
    .filter((folder) => !isInside(folder, volume))
    .join(delimiter);
}

/** Throws `UsageError`. */
export function checkPlaces(
  volume: string,
  settings: AllSettings,
  { dataDir, backups }: DatabaseOptions,
): void {
  const files = [...settings]
    .filter(([name]) => name.endsWith("-file"))
    .map(([, given]) => [given.source, given.text]);
  const places = [
    ["the data directory", dataDir],
    ["the folder for backups", backups?.to.includes("://") ? undefined : backups?.to],
    ...files,
    ["the standard output", fileOf(1)],
    ["the log", fileOf(2)],
    ["the folder for temporary files", tmpdir()],
    ["Node.js", process.execPath],
    ["Synod itself", dirname(fileURLToPath(import.meta.url))],
  ];
  for (const [what, path] of places)
    if (path !== undefined && isInside(path, volume))
      throw new UsageError(
        `${what} (${resolve(path)}) is inside the volume ${volume}, where the mount would hide it: move it out, or give --volume only the folder with the program's data`,
      );
  if (isInside(volume, realPlace(dataDir)))
    throw new UsageError(
      `the volume ${volume} is inside the data directory, which is for Synod's own files: use two separate folders`,
    );
}

/** A pipe or a socket has no path. */
function fileOf(descriptor: number): string | undefined {
  const target = readlinkSync(`/proc/self/fd/${descriptor}`);
  return target.startsWith("/") ? target : undefined;
}

/** Whether a mount at `volume` would hide something. Null while there is one. */
export function hidesFiles(volume: string): boolean | null {
  if (volumeAt(volume) !== null) return null;
  if (lstatSync(volume, { throwIfNoEntry: false })?.isDirectory() !== true) return false;
  return readdirSync(volume).some((name) => name !== "lost+found");
}

export function moveAside(volume: string): string {
  return `mv ${shellWord(volume)} ${shellWord(`${volume}.before-synod`)}`;
}

export function notEmpty(volume: string, dataDir: string): CommandFailed {
  return new CommandFailed(
    `${volume} is not empty, and the mount would hide its files. To start with them, stop the program, and run ` +
      `"synod volume import ${shellWord(volume)} --data-dir ${shellWord(dataDir)}" on one machine only. ` +
      `Then, or if the cluster has them already, move them aside with "${moveAside(volume)}"`,
  );
}
