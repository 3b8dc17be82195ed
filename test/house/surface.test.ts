// The public API, frozen in golden files: every declaration that the exports of the package expose. A change here
// affects users: `UPDATE=1 npm test` rewrites the files, and CHANGELOG.md must mention it.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { type Declaration, ENTRY_POINTS, surfaceOf } from "./declarations.js";

function withoutComments({ text }: Declaration): string {
  return text
    .replace(/\/\*[\s\S]*?\*\/|\/\/[^\n]*/g, "")
    .split("\n")
    .map((line) => line.trimEnd())
    .filter((line) => line !== "")
    .join("\n");
}

function assertGolden(name: string, text: string): void {
  const golden = join(ROOT, "test/golden", name);
  if (process.env.UPDATE) {
    mkdirSync(dirname(golden), { recursive: true });
    writeFileSync(golden, text);
  }
  assert.equal(text, readFileSync(golden, "utf8"));
}

for (const { name, types } of ENTRY_POINTS) {
  test(`the API of ${name} is the one in test/golden`, () => {
    const surface = surfaceOf(types);
    const text = [...surface.keys()]
      .sort()
      .map((key) => `${surface.get(key)!.map(withoutComments).join("\n")}\n`);
    assertGolden(`${name.replace("synod", "surface").replaceAll("/", "-")}.txt`, text.join("\n"));
  });
}

// Users do not see these, but every name makes the library harder to change.
test("the names that products import from the library are those in test/golden", () => {
  const folder = join(ROOT, "src/library/for-products");
  const lines = readdirSync(folder).flatMap((file) => {
    const lists = readFileSync(join(folder, file), "utf8").matchAll(/^export (?:type )?\{([^}]*)\}/gm);
    const names = [...lists].flatMap(([, list]) => list!.match(/\w+(?=\s*(?:,|$))/g) ?? []);
    return names.map((name) => `${file} ${name}\n`);
  });
  assertGolden("for-products.txt", lines.sort().join(""));
});
