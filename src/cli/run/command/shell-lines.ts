// Runs the operator's lines for the shell, each with a time limit: `--cleanup` (M15), and `--health-check` (M20).
import { spawn } from "node:child_process";
import { durationText } from "../../../base/duration-text.js";
import { killTrees } from "../system/descendants.js";
import { asHelper } from "../system/own-children.js";
import type { Launch } from "./keeper-messages.js";

/** A successor waits this much longer, so it is short. */
export const CLEANUP_TIMEOUT_MS = 5000;
const MAX_COMPLAINT_LENGTH = 200;

interface LineOptions {
  readonly timeoutMs: number;
  readonly isDetached: boolean;
  /** Otherwise its output is dropped, apart from the beginning of its standard error. */
  readonly showsOutput: boolean;
}

/**
 * The shell enters the directory itself, as the command's user. That may wait for the mount, and if a deploy has
 * removed the directory, the line still runs.
 */
export function shellLine(line: string, { cwd, env, user }: Pick<Launch, "cwd" | "env" | "user">): Launch {
  return {
    file: "/bin/sh",
    args: ["-c", 'cd -- "$0" 2>/dev/null; exec /bin/sh -c "$1"', cwd, line],
    cwd: "/",
    env,
    user,
  };
}

/**
 * Resolves with what has gone wrong, or with null. In a supervisor, it must be detached, or the command's user would
 * share a terminal with root. In a keeper it must not, or it would be killed as a part of the command.
 */
export async function runCleanup(
  cleanup: Launch,
  { isDetached }: Pick<LineOptions, "isDetached">,
): Promise<string | null> {
  const failure = await runLine(cleanup, { timeoutMs: CLEANUP_TIMEOUT_MS, isDetached, showsOutput: true });
  return (
    failure && `--cleanup ${failure}: let it kill without waiting, and succeed if there is nothing to clean`
  );
}

/** For a keeper, whose namespaces it needs. */
export async function runHealthCheck(
  line: string,
  launch: Launch,
  timeoutMs: number,
): Promise<string | null> {
  const failure = await runLine(shellLine(line, launch), {
    timeoutMs,
    isDetached: false,
    showsOutput: false,
  });
  return failure && `it ${failure}`;
}

/** It does not wait for what it has killed, which may be another user's, or stuck. */
function runLine({ file, args, cwd, env, user }: Launch, options: LineOptions): Promise<string | null> {
  const { timeoutMs, isDetached, showsOutput } = options;
  let timer: NodeJS.Timeout | undefined;
  return new Promise<string | null>((resolve, reject) => {
    const child = spawn(file, args, {
      cwd,
      env,
      ...user,
      stdio: showsOutput ? ["ignore", "inherit", "inherit"] : ["ignore", "ignore", "pipe"],
      detached: isDetached,
    });
    asHelper(child);
    let complaint = "";
    child.stderr?.on("data", (bytes: Buffer) => {
      complaint = `${complaint}${bytes}`.slice(0, MAX_COMPLAINT_LENGTH);
    });
    timer = setTimeout(() => {
      killTrees(({ pid }) => pid === child.pid);
      resolve(`has not ended within ${durationText(timeoutMs)}`);
    }, timeoutMs);
    child.on("error", reject).on("exit", (status, signal) => {
      const [said] = complaint.trim().split("\n");
      child.stderr?.destroy();
      resolve(
        status === 0 ? null : `has ended with ${signal ?? `status ${status}`}${said ? ` (${said})` : ""}`,
      );
    });
  })
    .catch(({ message }: Error) => `cannot be started (${message})`)
    .finally(() => clearTimeout(timer));
}
