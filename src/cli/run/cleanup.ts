// Runs `--cleanup`, which ends what the command has started elsewhere, such as a container (M15).
import { spawn } from "node:child_process";
import { killTrees } from "./descendants.js";
import type { Launch } from "./keeper-messages.js";

/** A successor waits this much longer, so it is short. */
export const CLEANUP_TIMEOUT_MS = 5000;

/**
 * Resolves with what has gone wrong, or with null. In a supervisor, it must be detached, or the command's user would
 * share a terminal with root. In a keeper it must not, or it would be killed as a part of the command.
 */
export function runCleanup(
  { file, args, cwd, env, user }: Launch,
  { isDetached }: { readonly isDetached: boolean },
): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<string | null>((resolve, reject) => {
    const child = spawn(file, args, {
      cwd,
      env,
      ...user,
      stdio: ["ignore", "inherit", "inherit"],
      detached: isDetached,
    });
    let isLate = false;
    timer = setTimeout(() => {
      isLate = true;
      killTrees(({ pid }) => pid === child.pid);
    }, CLEANUP_TIMEOUT_MS);
    child.on("error", reject).on("exit", (status, signal) => {
      if (status === 0) resolve(null);
      else if (isLate)
        resolve(
          `--cleanup has not ended within ${CLEANUP_TIMEOUT_MS / 1000} s: let it kill, and not ask to stop`,
        );
      else
        resolve(
          `--cleanup has ended with ${signal ?? `status ${status}`}: look at its output, and let it succeed if there is nothing to clean`,
        );
    });
  })
    .catch(({ message }: Error) => `--cleanup cannot be started: ${message}`)
    .finally(() => clearTimeout(timer));
}
