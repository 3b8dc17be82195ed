// The slow tests of the package: linters for packages, and an installation from git, which builds Synod again.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { pack, QUIETLY, run } from "./packing.js";

/** Commits the current checkout to a new repository, regardless of the user's git settings and hooks. */
function commitTree(repository: string, home: string): void {
  const author = {
    GIT_AUTHOR_NAME: "a",
    GIT_AUTHOR_EMAIL: "a@b",
    GIT_COMMITTER_NAME: "a",
    GIT_COMMITTER_EMAIL: "a@b",
  };
  const env = { PATH: process.env.PATH, HOME: home, GIT_DIR: repository, GIT_WORK_TREE: ROOT, ...author };
  for (const args of [
    ["init", "--quiet"],
    ["add", "--all"],
    ["commit", "--quiet", "--message", "all"],
  ]) {
    execFileSync("git", args, { cwd: ROOT, env });
  }
}

const project = scratchFolder();
const { filename, paths: files } = pack(project);
const archive = join(project, filename);

test("publint and Are The Types Wrong report nothing", () => {
  run(project, join(ROOT, "node_modules/.bin/publint"), "run", archive, "--strict");
  run(project, join(ROOT, "node_modules/.bin/attw"), archive);
});

test("an installation from a git URL has the same files", () => {
  const consumer = scratchFolder();
  const repository = join(consumer, "synod.git");
  commitTree(repository, consumer);
  writeFileSync(join(consumer, "package.json"), '{ "private": true }\n');
  run(consumer, "npm", "install", ...QUIETLY, "--omit=optional", `git+file://${repository}`);
  const installed = readdirSync(join(consumer, "node_modules/synod"), {
    recursive: true,
    withFileTypes: true,
  })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(join(consumer, "node_modules/synod"), join(entry.parentPath, entry.name)));
  assert.deepEqual(installed.sort(), [...files].sort());
});
