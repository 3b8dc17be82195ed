// What may be inside the volume's directory (M9). The supervisor must use no file there, because a process that waits
// for its own mount never returns, and the mount must not hide the user's files unnoticed.
import { lstatSync, readdirSync, readlinkSync, type Stats } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, isAbsolute, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { shellWord } from "../../../base/shell-words.js";
import type { DatabaseOptions } from "../../../database/program/api.js";
import type { AllSettings } from "../../daemon/settings.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { mountedVolumes, volumeAt } from "./mount-table.js";

/** As in Linux. */
const MAX_LINKS = 40;
export const OWN_FOLDER = dirname(fileURLToPath(import.meta.url));

type Variables = Readonly<Record<string, string | undefined>>;

/** One name on the way along a path. */
export interface Step {
  /** Absolute, and without links before its last part. */
  readonly place: string;
  /** Undefined if it is missing, out of reach, or in a mounted volume. */
  readonly stats: Stats | undefined;
  /** Where it leads in the end. Null unless it is a link. */
  readonly target: string | null;
}

/** Like `realpath`, but the path need not exist, and nothing in a mounted volume is touched, since that may hang. */
export function realPlace(path: string): string {
  return endOf(stepsTo(path));
}

/** The absolute path, with the links of `$PWD`. */
export function logicalPathOf(text: string, { PWD = "" }: Variables): string {
  return resolve(isAbsolute(PWD) && realPlace(PWD) === process.cwd() ? PWD : process.cwd(), text);
}

/** A relative path keeps the links of `$PWD`, unless it leads elsewhere that way, as `..` may. */
export function volumePathOf(text: string, env: Variables): string {
  const logical = logicalPathOf(text, env);
  return realPlace(logical) === realPlace(text) ? logical : realPlace(text);
}

export function endOf(steps: readonly Step[]): string {
  const last = steps.at(-1);
  return last?.target ?? last?.place ?? "/";
}

/** The steps that a link stands for come before it. As in the kernel, `..` leaves the place that a link has led to. */
export function stepsTo(path: string): Step[] {
  const volumes = mountedVolumes();
  const steps: Step[] = [];
  let links = 0;
  const walk = (from: string, text: string): string => {
    let at = isAbsolute(text) ? "/" : from;
    for (const name of text.split("/").filter((each) => each !== "" && each !== ".")) {
      const place = join(at, name);
      const stats = statsOf(place, volumes);
      const isLink = stats?.isSymbolicLink() === true;
      links += Number(isLink);
      if (links > MAX_LINKS) throw new UsageError(`${path} is a loop of symbolic links`);
      const target = isLink ? walk(at, readLink(place, stats)) : null;
      steps.push({ place, stats, target });
      at = target ?? place;
    }
    return at;
  };
  walk("/", isAbsolute(path) ? path : `${process.cwd()}/${path}`);
  return steps;
}

/** The owner in `stats` must be that of the link which is read, and not of one that it has just replaced. */
function readLink(place: string, stats: Stats): string {
  try {
    const text = readlinkSync(place);
    if (lstatSync(place).ctimeMs === stats.ctimeMs) return text;
  } catch {
    // It is gone, or no longer a link.
  }
  throw new UsageError(`the link ${place} has changed while it was followed: try again`);
}

/** `PATH` often has folders of another user. Whoever needs such a path reports the error. */
export function statsOf(place: string, volumes = mountedVolumes()): Stats | undefined {
  const isInVolume = (each: string): boolean =>
    volumes.has(each) || (each !== "/" && isInVolume(dirname(each)));
  try {
    return isInVolume(place) ? undefined : lstatSync(place);
  } catch {
    return undefined;
  }
}

export function isInside(path: string, folder: string): boolean {
  const prefix = join(folder, "/");
  return [resolve(path), realPlace(path)].some((place) => join(place, "/").startsWith(prefix));
}

/** A `PATH` for programs that must not wait for the mount. The command's may have a virtualenv there. */
export function pathOutside(volume: string, path = "/usr/bin:/bin"): string {
  return path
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
    ["Synod itself", OWN_FOLDER],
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

/** Whether a system call has failed, as opposed to a bug. */
export function isOfSystem(error: unknown): boolean {
  return error instanceof Error && "syscall" in error;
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
