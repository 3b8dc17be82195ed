// Whether the command could start on this machine. A standby would otherwise find out only when it is needed. What is
// in the volume cannot be known there.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { accessSync, constants } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { printableLine } from "../../../base/printable.js";
import { CommandFailed } from "../../failures.js";
import { asHelper } from "../system/own-children.js";
import { isInside, realPlace, statsOf } from "../system/places.js";
import { type Launch, NOT_FOUND, NOT_RUNNABLE } from "./keeper-messages.js";

const CHECK_TIMEOUT_MS = 10_000;
const CANNOT_RUN = 3;

/** Returns the files that can be the command, or null if it may be in the volume. Throws `CommandFailed`. */
export function checkRunnable({ file, env, cwd }: Launch, volume: string): readonly string[] | null {
  if (!isInside(cwd, volume) && statsOf(cwd)?.isDirectory() !== true)
    throw new CommandFailed(
      `the command's directory ${cwd} is missing: create it, or correct --chdir`,
      NOT_RUNNABLE,
    );
  const folders = (env.PATH ?? "/usr/bin:/bin").split(delimiter);
  const paths = (file.includes("/") ? [file] : folders.map((folder) => join(folder, file))).map((path) =>
    resolve(cwd, path),
  );
  if (paths.some((path) => isInside(path, volume))) return null;
  const found = paths.filter((path) => statsOf(realPlace(path))?.isFile());
  if (found.some(isExecutable)) return found;
  if (found.length > 0)
    throw new CommandFailed(
      `${found[0]} is not executable: allow that with chmod +x, or put its interpreter before it`,
      NOT_RUNNABLE,
    );
  const advice = /[\s=]/.test(file)
    ? "no shell is used, so give its words separately, or put sh -c or env before it"
    : "install it on every machine, or give its full path";
  throw new CommandFailed(`the command "${printableLine(file)}" cannot be found: ${advice}`, NOT_FOUND);
}

/** Only a process of that user can tell, since root may enter every folder. Rejects with `CommandFailed`. */
export async function checkUserCanRun(
  { file, user, cwd }: Launch,
  volume: string,
  found: readonly string[] | null,
): Promise<void> {
  // A relative path begins in the command's directory, which that user need not be able to reach.
  const isRelative = file.includes("/") && !file.startsWith("/");
  if (user === null || found === null || (isRelative && isInside(cwd, volume))) return;
  const script = `for file; do test -x "$file" && exit; done; exit ${CANNOT_RUN}`;
  const child = spawn("/bin/sh", ["-c", script, "sh", ...(isRelative ? [file] : found)], {
    ...user,
    cwd: isRelative ? cwd : "/",
    env: {},
    stdio: "ignore",
    detached: true,
    timeout: CHECK_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  asHelper(child);
  const [status] = await once(child, "exit");
  if (status === CANNOT_RUN)
    throw new CommandFailed(
      `user ${user.uid} may not run ${found[0]}: let that user execute it and enter its folders, or install it elsewhere`,
      NOT_RUNNABLE,
    );
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
