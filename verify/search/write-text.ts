// Writes a text file atomically: first under a temporary name, then renamed.
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { CommandFailed } from "../../src/cli/failures.js";

/** Creates missing directories. Throws `CommandFailed`. */
export function writeText(path: string, text: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  } catch (error) {
    throw new CommandFailed(`cannot write ${path}: ${(error as Error).message}`);
  }
}
