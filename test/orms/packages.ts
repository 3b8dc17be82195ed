// Installs the packages of this folder's package.json, apart from the checkout's own: they take 550 MB.
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { ROOT, readText } from "../support/checkout.js";
import { start } from "../support/process.js";

const FILES = ["package.json", "package-lock.json"];

/** Resolves with their `node_modules`. `source` is the folder with the package.json. */
export async function ormPackages(source = "test/orms"): Promise<string> {
  const sum = createHash("sha256")
    .update(readText(`${source}/package-lock.json`))
    .digest("hex");
  const cache = join(ROOT, "node_modules/.cache");
  const folder = join(cache, `orms-${sum.slice(0, 12)}`);
  if (!existsSync(folder)) {
    mkdirSync(cache, { recursive: true });
    const unfinished = mkdtempSync(`${folder}-`);
    try {
      for (const name of FILES) cpSync(join(ROOT, source, name), join(unfinished, name));
      // Prisma's script would download an engine that none of this needs.
      await start("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], {
        cwd: unfinished,
      }).succeeded();
      if (!existsSync(folder)) renameSync(unfinished, folder);
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
  }
  return join(folder, "node_modules");
}

/** Makes them available to the programs in `project`, which has a `node_modules`. */
export async function addOrmPackages(project: string, source?: string): Promise<void> {
  const packages = await ormPackages(source);
  for (const name of readdirSync(packages))
    symlinkSync(join(packages, name), join(project, "node_modules", name));
}
