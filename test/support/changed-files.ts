// What `--changed` means, for `npm run check` and `npm run mutants`.
import { spawnSync } from "node:child_process";
import { ROOT } from "./checkout.js";

/** Without `--since`, the first of these that exists. */
const DEFAULT_BASES = ["origin/main", "main", "HEAD"];

/**
 * The files that were added, changed or removed since this checkout branched off `since`, committed or not. A file that
 * has moved is there with both its paths.
 */
export function changedFiles(since?: string, root = ROOT): string[] {
  const git = (...args: string[]): string | null => {
    const { status, stdout, error } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
    if (error !== undefined) throw error;
    return status === 0 ? stdout : null;
  };
  const base = (since === undefined ? DEFAULT_BASES : [since])
    .map((name) => git("merge-base", "--end-of-options", name, "HEAD")?.trim())
    .find((commit) => commit !== undefined);
  if (base === undefined)
    throw new Error(
      `git cannot compare this checkout with ${since ?? "main"}: give --since a branch or commit`,
    );
  const tracked = git("diff", "--name-only", "--no-renames", "-z", base, "--");
  const untracked = git("ls-files", "--others", "--exclude-standard", "-z");
  if (tracked === null || untracked === null)
    throw new Error("git cannot list the changes: try `git status`");
  return `${tracked}${untracked}`.split("\0").filter((path) => path !== "");
}
