// Packs this checkout with npm, for the tests of the package.
import { execFileSync } from "node:child_process";
import { ROOT } from "../support/checkout.js";

export const QUIETLY: readonly string[] = ["--no-audit", "--no-fund", "--prefer-offline"];

/** Runs a program; if it fails, the error shows its output. */
export function run(cwd: string, command: string, ...args: string[]): string {
  // With this variable, a nested test run would report to this one and print nothing.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  return execFileSync(command, args, { cwd, env, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

/** Writes the archive into `folder`. Returns its name, and the paths and total size of the files in it. */
export function pack(folder: string): { filename: string; paths: string[]; unpackedSize: number } {
  const packed = run(ROOT, "npm", "pack", "--json", "--ignore-scripts", "--pack-destination", folder);
  const [{ filename, files, unpackedSize }] = JSON.parse(packed) as [
    { filename: string; files: { path: string }[]; unpackedSize: number },
  ];
  return { filename, paths: files.map(({ path }) => path), unpackedSize };
}
