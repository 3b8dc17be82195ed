// A virtual environment with the packages of requirements.txt. It is kept in node_modules/.cache.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT, readText } from "../../support/checkout.js";
import { start } from "../../support/process.js";
import { findProgram } from "../find-program.js";

const REQUIREMENTS = "test/programs/python/requirements.txt";

const installed = new Map<string, Promise<string>>();

/** Returns the environment's folder. It still works when copied, as long as programs are run with `bin/python -m`. */
export function pythonEnvironment(requirements = REQUIREMENTS): Promise<string> {
  if (!installed.has(requirements)) installed.set(requirements, install(requirements));
  return installed.get(requirements)!;
}

async function install(requirements: string): Promise<string> {
  // Unlike a Python in somebody's home directory, the system's can be run by the user that PostgreSQL runs as.
  const python = findProgram("python3", "install Debian's python3-venv", ["/usr/bin"]);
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
