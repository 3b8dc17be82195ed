// Copies of this release with small changes, to test how releases work together before there is another one.

import assert from "node:assert/strict";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/checkout.js";

/** A compiled file below `dist/src`, some text in it, and what replaces every occurrence of it. */
export type Patch = readonly [file: string, text: string, replacement: string];

/** Creates the release in `folder`, which must not exist, and returns its program, to be run by Node.js. */
export function patchedRelease(folder: string, patches: readonly Patch[]): string {
  const isNeeded = (path: string): boolean => !/\.d\.ts$|\.test\.js$/.test(path);
  for (const part of ["dist/src", "package.json"]) {
    cpSync(join(ROOT, part), join(folder, part), { recursive: true, filter: isNeeded });
  }
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  for (const [file, text, replacement] of patches) {
    const path = join(folder, "dist/src", file);
    const source = readFileSync(path, "utf8");
    assert.ok(source.includes(text), `${file} has ${text}`);
    writeFileSync(path, source.replaceAll(text, replacement));
  }
  return join(folder, "dist/src/cli/main.js");
}
