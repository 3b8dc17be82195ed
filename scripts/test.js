// Runs the compiled tests of a suite: `--quick` (the default), `--system`, `--search`, `--tools` or `--large`. With
// words, it runs the tests whose path contains one of them, from any suite unless one is named.
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join, sep } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { fileURLToPath, pathToFileURL } from "node:url";
import { suiteOf, TEST_SUITES } from "../dist/test/support/suites.js";

/** These start first, in this order, so that no core is idle while a long one finishes. */
const LONGEST = [
  // It installs the packages that `sqlite-orms-faults` needs too. Side by side, both would install them.
  "system/sqlite-orms.",
  "system/package.",
  "system/cluster/store-damage.",
  "system/cluster/upgrade.",
  "system/cluster/faults.",
  "system/client",
  "system/cluster/changing-members.",
  "system/cli/snapshot.",
  "system/cli/joining.",
  "system/cluster/",
  "crash-states/",
  "explore/",
  "src/database/",
  "src/objects/",
  "test/cluster/",
  "test/server/",
  "test/real-cluster.",
];
/**
 * Quick tests of one folder share a process, up to this many files. They load and optimise mostly the same code, which
 * takes a third of the time if each does it again.
 */
const FILES_IN_PROCESS = 12;
/** Tests often wait for a timer or a disk, so one more file runs at a time than there are cores. */
const AT_ONCE = availableParallelism() + 1;
/** For each process: one that leaves something open after a failure would never end. */
const TIMEOUT_MS = 900_000;

const rankOf = (file) => [...LONGEST, ""].findIndex((part) => file.includes(part));

/** A hook outside any `describe` would also run for the tests of other files. */
const mayShare = (file) =>
  suiteOf(file) === "quick" && !/^(before|after)(Each)?\(/m.test(readFileSync(file, "utf8"));

/**
 * Returns the modules to run, in the order of `files`, each with the files that it runs. A module is a file of tests,
 * or imports several.
 */
function modulesFor(files, folder) {
  const groups = [];
  const lastByKey = new Map();
  for (const file of files) {
    const key = mayShare(file) ? dirname(file) : file;
    if ((lastByKey.get(key)?.length ?? FILES_IN_PROCESS) === FILES_IN_PROCESS) {
      lastByKey.set(key, []);
      groups.push(lastByKey.get(key));
    }
    lastByKey.get(key).push(file);
  }
  const entries = groups.map((group) => {
    const name = join(folder, group[0].replaceAll("/", "-"));
    const module =
      group.length === 1 ? group[0] : importing(group, `${name}-and-${group.length - 1}-more.mjs`);
    return [module, group];
  });
  return new Map(entries);
}

/** Writes a module that imports `files`, and returns its path. */
function importing(files, path) {
  writeFileSync(path, files.map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`).join(""));
  return path;
}

process.chdir(dirname(dirname(fileURLToPath(import.meta.url))));
const args = process.argv.slice(2);
const suite = TEST_SUITES.find((name) => args.includes(`--${name}`));
const words = args.filter((word) => word !== `--${suite}`);
const isAnySuite = suite === undefined && words.length > 0;
const chosen = readdirSync("dist", { recursive: true })
  .map((name) => join("dist", name).replaceAll(sep, "/"))
  .filter((file) => file.endsWith(".test.js"))
  .filter((file) => isAnySuite || suiteOf(file) === (suite ?? "quick"))
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .sort((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b));
if (chosen.length === 0) {
  console.error(
    `no test matches ${args.join(" ")}: give --system, --search, --tools, --large, or words from the paths of tests`,
  );
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), "synod-tests-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
// The many processes and threads of the tests then compile each module only once.
process.env.NODE_COMPILE_CACHE ??= join(folder, "compiled");

// CI names a file, and lists the slowest tests from it. Tests that start this runner must not add theirs.
const timesFile = process.env.TEST_TIMES_FILE;
delete process.env.TEST_TIMES_FILE;

const modules = modulesFor(chosen, folder);
// `node --test` would sort the files by name.
run({ files: [...modules.keys()], concurrency: AT_ONCE, timeout: TIMEOUT_MS })
  .on("test:complete", ({ name, details }) => {
    if (timesFile === undefined || !modules.has(name)) return;
    const [first, ...others] = modules.get(name);
    const rest = others.length === 0 ? "" : ` and ${others.length} more`;
    appendFileSync(timesFile, `${Math.round(details.duration_ms / 1000)} ${first}${rest}\n`);
  })
  .on("test:fail", () => {
    process.exitCode = 1;
  })
  .compose(new spec())
  .pipe(process.stdout);
