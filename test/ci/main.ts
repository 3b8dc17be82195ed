// `main.js FOLDER ARGUMENT...` reads the arguments of `.ci/run`, and writes the plan of that run into a new folder, as
// files with one item on each line. It writes nothing if the arguments are invalid (exit status 2) or ask for help.
import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/thrown.js";
import { ROOT } from "../support/checkout.js";
import { helpIfAsked } from "../support/help.js";
import { SHIFTS } from "./parts.js";
import { partsFor, planFor } from "./plan.js";

const USAGE = `.ci/run [--no-core] [SHIFT... | core | all]

Runs the core, and the shift that the commit decides, or the given ones: ${Object.keys(SHIFTS).join(", ")}

Options:
  --no-core  leave out the core`;

function headCommit(): string {
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" });
  if (status !== 0) throw new Error("git cannot tell the commit, which decides the shift: name a shift");
  return stdout.trim();
}

/** Ends the process if the arguments are invalid. */
function readParts(args: string[]): string[] {
  try {
    const { values, positionals } = parseArgs({
      args,
      options: { "no-core": { type: "boolean", default: false } },
      allowPositionals: true,
    });
    return partsFor(positionals, values["no-core"], headCommit);
  } catch (error) {
    console.error(`Error: ${messageOf(error)}\nUsage: ${USAGE}`);
    process.exit(2);
  }
}

helpIfAsked(USAGE);
const [folder, ...args] = process.argv.slice(2);
const parts = readParts(args);
const { needs, foreground, background, tests } = planFor(parts);
const shifts = parts.filter((name) => name !== "core");
mkdirSync(folder!);
for (const [name, lines] of Object.entries({
  shifts,
  needs,
  foreground,
  background,
  ...Object.fromEntries(tests),
}))
  writeFileSync(join(folder!, name), lines.map((line) => `${line}\n`).join(""));
