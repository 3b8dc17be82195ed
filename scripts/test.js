// Runs the compiled tests of a suite: `--quick` (the default), `--system`, `--search` or `--tools`. With words, it runs
// the tests whose path contains one of them, from any suite unless one is named.
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join, sep } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { fileURLToPath, pathToFileURL } from "node:url";
import { HAS_SQLITE, runOnNewerNode } from "./sqlite-node.js";

const SUITES = ["system", "search", "tools", "quick"];
/** These start first, in this order, so that no core is idle while a long one finishes. */
const LONGEST = [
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
  "test/cluster/",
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

/** A path names its suite in a folder or in the file's name: `test/system/x.test.js`, `x.search.test.js`. */
const suiteOf = (file) =>
  SUITES.find((suite) => file.includes(`/${suite}/`) || file.includes(`.${suite}.`)) ?? "quick";
const rankOf = (file) => [...LONGEST, ""].findIndex((part) => file.includes(part));

/** Tests with these words in their path need `node:sqlite`. For those in src/, another driver will do. */
const canRun = (file) =>
  !/sqlite|drizzle|objects|wallets/.test(file) ||
  HAS_SQLITE ||
  (process.env.TEST_SQLITE_DRIVER !== undefined && /src\/(sqlite|drizzle|objects)\//.test(file));

/** A hook outside any `describe` would also run for the tests of other files. */
const mayShare = (file) =>
  suiteOf(file) === "quick" && !/^(before|after)(Each)?\(/m.test(readFileSync(file, "utf8"));

/** Returns the modules to run, in the order of `files`. Each is a file of tests, or imports several. */
function modulesFor(files) {
  const folder = mkdtempSync(join(tmpdir(), "synod-tests-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const groups = [];
  const lastOfFolder = new Map();
  for (const file of files) {
    const key = mayShare(file) ? dirname(file) : file;
    if ((lastOfFolder.get(key)?.length ?? FILES_IN_PROCESS) === FILES_IN_PROCESS) {
      lastOfFolder.set(key, []);
      groups.push(lastOfFolder.get(key));
    }
    lastOfFolder.get(key).push(file);
  }
  return groups.map((group) => {
    if (group.length === 1) return group[0];
    const path = join(folder, `${group[0].replaceAll("/", "-")}-and-${group.length - 1}-more.mjs`);
    writeFileSync(path, group.map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`).join(""));
    return path;
  });
}

process.chdir(dirname(dirname(fileURLToPath(import.meta.url))));
const args = process.argv.slice(2);
const suite = SUITES.find((name) => args.includes(`--${name}`));
const words = args.filter((word) => word !== `--${suite}`);
const chosen = readdirSync("dist", { recursive: true })
  .map((name) => join("dist", name).replaceAll(sep, "/"))
  .filter((file) => file.endsWith(".test.js"))
  .filter((file) => suiteOf(file) === (suite ?? "quick") || (suite === undefined && words.length > 0))
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .sort((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b));
if (chosen.length === 0) {
  console.error(
    `no test matches ${args.join(" ")}: give --system, --search, --tools, or words from the paths of tests`,
  );
  process.exit(2);
}

const files = chosen.filter(canRun);
const rest = chosen.filter((file) => !canRun(file));
let failures = 0;
if (files.length > 0) {
  // `node --test` would sort the files by name.
  const report = run({ files: modulesFor(files), concurrency: AT_ONCE, timeout: TIMEOUT_MS })
    .on("test:fail", () => {
      failures += 1;
      process.exitCode = 1;
    })
    .compose(new spec());
  report.pipe(process.stdout);
  await once(report, "end");
}
if (rest.length > 0) {
  console.log(`\n${rest.length} files of tests need node:sqlite, and run on a newer Node.js`);
  const status = await runOnNewerNode([fileURLToPath(import.meta.url), ...rest]);
  if (status !== 0) process.exitCode = status;
  if (failures > 0) console.log(`\n${failures} failed before that, on Node.js ${process.version}: see above`);
}
