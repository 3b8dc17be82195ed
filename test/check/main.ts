// `npm run check`: what to run before a change is submitted. It stops at the first step that fails.
import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { runsOf } from "../../verify/search/searches.js";
import { readSources } from "../house/sources.js";
import { changedFiles } from "../support/changed-files.js";
import { ROOT } from "../support/checkout.js";
import { helpIfAsked } from "../support/help.js";
import { everything, type Selection, select } from "./selection.js";

const USAGE = `npm run check -- [--changed [--since REF]] [--list]

Checks format, lint, types and unused code. Then runs the tests outside test/system/, and a few seeds of the searches.

Options:
  --changed     run only what your changes can reach, committed or not, and the related tests in test/system/
  --since REF   compare with this branch or commit (default: origin/main, or else main)
  --list        list the tests and searches, and run nothing`;

/** Ends the process if the arguments are invalid. */
function readArguments(): Selection & { readonly onlyLists: boolean } {
  try {
    const { changed, since, list } = parseArgs({
      options: { changed: { type: "boolean" }, since: { type: "string" }, list: { type: "boolean" } },
    }).values;
    if (since !== undefined && !changed) throw new Error("--since needs --changed");
    const sources = readSources(/\.ts$/, ["src", "test", "verify", "bench", "examples"]);
    const selection = changed ? select(changedFiles(since), sources) : everything(sources);
    return { ...selection, onlyLists: list === true };
  } catch (error) {
    console.error(`Error: ${(error as Error).message}\nUsage: ${USAGE}`);
    process.exit(2);
  }
}

function step(title: string, program: string, args: readonly string[]): void {
  console.log(`\n== ${title}`);
  const { status, error } = spawnSync(program, args, { cwd: ROOT, stdio: "inherit" });
  if (error !== undefined) throw error;
  if (status === 0) return;
  console.error(`\ncheck failed: ${title}`);
  process.exit(status ?? 1);
}

helpIfAsked(USAGE);
const { tests, searches, unknown, onlyLists } = readArguments();
const runs = runsOf("check", searches);
if (unknown.length > 0) console.error(`selecting everything, because ${unknown[0]} may affect any test`);
if (onlyLists) {
  for (const test of tests) console.log(test);
  for (const run of runs) console.log(`npm run sim -- ${run}`);
} else {
  step("npm run check:read", "npm", ["run", "--silent", "check:read"]);
  const compiled = tests.map((path) => `dist/${path.replace(/\.ts$/, ".js")}`);
  if (tests.length > 0)
    step(`${tests.length} test files`, process.execPath, ["scripts/test.js", ...compiled]);
  for (const run of runs)
    step(`npm run sim -- ${run}`, process.execPath, ["dist/verify/search/main.js", ...run.split(" ")]);
  console.log(`\ncheck passed: lint and types, ${tests.length} test files, ${runs.length} searches`);
}
