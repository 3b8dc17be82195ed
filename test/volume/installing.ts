// Installs the programs of others that the large tests run, once for a checkout.
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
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
  return join(await modulesWith(name, version), ".bin", name);
}

/** Resolves with the package's exports, of which the caller declares those that it uses. */
export async function libraryFromNpm<Exports>(name: string, version: string): Promise<Exports> {
  return createRequire(import.meta.url)(join(await modulesWith(name, version), name));
}

async function modulesWith(name: string, version: string): Promise<string> {
  const folder = join(CACHE, `${name}-${version}`);
  const modules = join(folder, "node_modules");
  // npm writes this file last, so an interrupted installation is repeated.
  if (!existsSync(join(modules, ".package-lock.json")))
    await start("npm", [
      "install",
      "--no-audit",
      "--no-fund",
      "--prefix",
      folder,
      `${name}@${version}`,
    ]).succeeded();
  return modules;
}
