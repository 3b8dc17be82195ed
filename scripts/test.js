// Runs the compiled tests of a suite: the quick ones, `--system` or `--search`. With words, it runs the tests whose
// path contains one of them, from any suite unless one is named.
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, sep } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { fileURLToPath } from "node:url";

const SUITES = ["system", "search"];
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
  "sim/cli/",
  "crash-states/",
  "explore/",
];
/** Tests often wait for a timer or a disk, so one more file runs at a time than there are cores. */
const AT_ONCE = availableParallelism() + 1;
/** For each file: one that leaves something open after a failure would never end. */
const TIMEOUT_MS = 900_000;

/** A path names its suite in a folder or in the file's name: `test/system/x.test.js`, `x.search.test.js`. */
const suiteOf = (file) => SUITES.find((suite) => file.includes(`/${suite}/`) || file.includes(`.${suite}.`));
const rankOf = (file) => [...LONGEST, ""].findIndex((part) => file.includes(part));

/** Tests with `sqlite` in their path need `node:sqlite`. For those of the machine, another driver will do. */
const canRun = (file) =>
  !file.includes("sqlite") ||
  process.getBuiltinModule("node:sqlite") !== undefined ||
  (process.env.TEST_SQLITE_DRIVER !== undefined && file.includes("src/sqlite/"));

process.chdir(dirname(dirname(fileURLToPath(import.meta.url))));
const args = process.argv.slice(2);
const suite = SUITES.find((name) => args.includes(`--${name}`));
const words = args.filter((word) => word !== `--${suite}`);
const chosen = readdirSync("dist", { recursive: true })
  .map((name) => join("dist", name).replaceAll(sep, "/"))
  .filter((file) => file.endsWith(".test.js"))
  .filter((file) => suiteOf(file) === suite || (suite === undefined && words.length > 0))
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .sort((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b));
const files = chosen.filter(canRun);
if (files.length < chosen.length) {
  console.error(`${chosen.length - files.length} files of tests need node:sqlite: run them with Node.js 24`);
  if (files.length === 0) process.exit(2);
}
if (files.length === 0) {
  console.error(
    `no test matches ${args.join(" ")}: give --system, --search, or words from the paths of tests`,
  );
  process.exit(2);
}

// `node --test` would sort the files by name.
run({ files, concurrency: AT_ONCE, timeout: TIMEOUT_MS })
  .on("test:fail", () => {
    process.exitCode = 1;
  })
  .compose(new spec())
  .pipe(process.stdout);
