// Installs the programs of others that the large tests run, once for a checkout.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../support/checkout.js";
import { start } from "../support/process.js";

export const CACHE = join(ROOT, "node_modules/.cache/volume");

/** Each resolves with the path of the program. */
export async function fromCrates(name: string, version: string): Promise<string> {
  const folder = join(CACHE, `${name}-${version}`);
  const program = join(folder, "bin", name);
  if (!existsSync(program))
    await start("cargo", [
      "install",
      "--debug",
      "--locked",
      "--root",
      folder,
      `${name}@${version}`,
    ]).succeeded();
  return program;
}

export async function fromNpm(name: string, version: string): Promise<string> {
  const folder = join(CACHE, `${name}-${version}`);
  const program = join(folder, "node_modules/.bin", name);
  if (!existsSync(program))
    await start("npm", [
      "install",
      "--no-audit",
      "--no-fund",
      "--prefix",
      folder,
      `${name}@${version}`,
    ]).succeeded();
  return program;
}
