// A virtual environment with the packages of requirements.txt. It is kept in node_modules/.cache.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { realpath, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT, readText } from "../../support/checkout.js";
import { start } from "../../support/process.js";
import { findProgram } from "../find-program.js";

const REQUIREMENTS = "test/programs/python/requirements.txt";

const installed = new Map<string, Promise<string>>();

/**
 * Returns the environment's folder. It still works when copied, as long as programs are run with `bin/python -m`.
 * `python3` is looked for in the folders `first`, and then in PATH.
 */
export function pythonEnvironment(requirements = REQUIREMENTS, first: string[] = []): Promise<string> {
  if (!installed.has(requirements)) installed.set(requirements, install(requirements, first));
  return installed.get(requirements)!;
}

/** Without shims and links, which may be in a home directory that the user of PostgreSQL cannot enter. */
async function findPython(first: string[]): Promise<string> {
  const python = findProgram("python3", "install Python 3.15", first);
  const path = await start(python, ["-c", "import sys; print(sys.executable)"]).succeeded();
  return realpath(path.trim());
}

async function install(requirements: string, first: string[]): Promise<string> {
  const python = await findPython(first);
  const version = await start(python, ["--version"]).succeeded();
  const hash = createHash("sha256").update(version).update(readText(requirements)).digest("hex");
  const folder = join(ROOT, "node_modules/.cache", `python-${hash.slice(0, 12)}`);
  const complete = join(folder, "complete");
  if (existsSync(complete)) return folder;

  console.log(`installing ${requirements}`);
  await rm(folder, { recursive: true, force: true });
  await start(python, ["-m", "venv", folder]).succeeded();
  const flags = ["--quiet", "--no-deps", "--no-compile", "--requirement", join(ROOT, requirements)];
  await start(join(folder, "bin/python"), ["-m", "pip", "install", ...flags]).succeeded();
  await writeFile(complete, "");
  return folder;
}
