// Builds an earlier release from the history of this repository, with its own lock file and build script.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../support/checkout.js";

/** The releases that tests run, each with the newest protocol version that it knows. */
export const RELEASES = {
  "0.3.0": { commit: "2585bf19d73b66f277898001f9897aa284acf129", version: 5 },
  "0.4.0": { commit: "3f6b5a77dd6e769414116d51a5d24b1b8f8c4d54", version: 6 },
  "0.9.0": { commit: "a217e12babfe90d028f88b9434248b7f2c58b15a", version: 11 },
};

type Release = keyof typeof RELEASES;

/** The only one from which a running cluster is upgraded. */
export const PREVIOUS_RELEASE: Release = "0.9.0";

const CACHE = join(ROOT, "node_modules/.cache/synod-releases");
const PROGRAM = "bin/synod.js";

/** Returns the program of a release, to be run by Node.js. Only the first call in a checkout builds. */
export function earlierRelease(name: Release): string {
  const { commit } = RELEASES[name];
  const release = join(CACHE, commit);
  if (!existsSync(release)) {
    mkdirSync(CACHE, { recursive: true });
    // The build runs elsewhere, so that it cannot use the packages of this checkout.
    const source = mkdtempSync(join(tmpdir(), "synod-release-"));
    const unfinished = mkdtempSync(`${release}-`);
    try {
      build(commit, source);
      for (const part of ["package.json", PROGRAM, "dist", "node_modules"]) {
        cpSync(join(source, part), join(unfinished, part), { recursive: true, verbatimSymlinks: true });
      }
      // Another run of the tests may have been faster.
      if (!existsSync(release)) renameSync(unfinished, release);
    } finally {
      for (const folder of [source, unfinished]) rmSync(folder, { recursive: true, force: true });
    }
  }
  return join(release, PROGRAM);
}

function build(commit: string, folder: string): void {
  const { status, error } = spawnSync("git", ["cat-file", "-e", commit], { cwd: ROOT });
  assert.ifError(error);
  assert.ok(
    status === 0,
    `this test builds commit ${commit}, which is missing here: use a git clone, and run \`git fetch --unshallow\` if it is shallow`,
  );
  const archive = join(folder, "source.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: folder, encoding: "utf8" });
  run("tar", "-xf", archive);
  // Checking its types again would take longer than all the rest, and does not change the output.
  const config = join(folder, "tsconfig.json");
  const { compilerOptions, ...files } = JSON.parse(readFileSync(config, "utf8"));
  const unchecked = { ...compilerOptions, noCheck: true };
  const withoutTests = { include: ["src"], exclude: [...(files.exclude ?? []), "**/*.test.ts"] };
  writeFileSync(config, JSON.stringify({ ...files, ...withoutTests, compilerOptions: unchecked }));
  run("npm", "run", "build", "--prefer-offline");
  run("npm", "prune", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund");
}
