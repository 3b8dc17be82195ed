// Plants a bug: makes a scratch copy of the compiled tree in which a few words are replaced. Production code has no
// switch for bugs, so nothing can turn one on.

import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
import type { Edit, Mutant } from "./mutant.js";
import { SMALL_LIMITS } from "./small-limits.js";

export interface Planted {
  /** Contains what is needed of `dist/`, `package.json` and `node_modules`, laid out as in a checkout. */
  readonly directory: string;
  remove(): void;
}

/**
 * The parts of the compiled tree that a campaign or the explorer runs. Copying the rest would take longer than finding
 * most bugs.
 */
function isNeeded(path: string): boolean {
  return !/\.(test\.js|d\.ts|map)$|[/\\]dist[/\\](bench|program|src[/\\]server[/\\]etcd)$/.test(path);
}

/**
 * Makes a copy with `mutant`, or without a bug if it is null. If the text does not occur exactly once, throws and
 * leaves nothing behind.
 */
export function plant(mutant: Mutant | null): Planted {
  const directory = mkdtempSync(join(tmpdir(), "synod-mutant-"));
  const remove = () => rmSync(directory, { recursive: true, force: true });
  try {
    cpSync(join(ROOT, "dist"), join(directory, "dist"), { recursive: true, filter: isNeeded });
    cpSync(join(ROOT, "package.json"), join(directory, "package.json"));
    symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
    for (const limit of SMALL_LIMITS) change(directory, limit);
    if (mutant !== null) for (const edit of [mutant, ...(mutant.also ?? [])]) change(directory, edit);
  } catch (error) {
    remove();
    throw error;
  }
  return { directory, remove };
}

/** How often the text of `edit` occurs in the compiled tree. */
export function occurrences(edit: Edit): number {
  return readFileSync(compiledOf(ROOT, edit), "utf8").split(edit.find).length - 1;
}

function compiledOf(directory: string, { file }: Edit): string {
  return join(directory, "dist", file.replace(/\.ts$/, ".js"));
}

function change(directory: string, edit: Edit): void {
  const path = compiledOf(directory, edit);
  const pieces = readFileSync(path, "utf8").split(edit.find);
  if (pieces.length !== 2) {
    throw new Error(`${edit.file}: "${edit.find}" is there ${pieces.length - 1} times, must be once`);
  }
  writeFileSync(path, pieces.join(edit.replace));
}
