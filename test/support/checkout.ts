// Where the checkout is, for tests that read its files or run its programs.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT: string = dirname(fileURLToPath(import.meta.resolve("synod/package.json")));

/** The program `synod`, to be run by Node.js. */
export const PROGRAM: string = join(ROOT, "bin/synod.js");

/** The text of a file, by its path in the checkout. */
export const readText = (path: string): string => readFileSync(join(ROOT, path), "utf8");
