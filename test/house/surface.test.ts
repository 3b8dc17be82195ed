// The public API, frozen in golden files: every declaration that the exports of the package expose. A change here
// affects users: `UPDATE=1 npm test` rewrites the files, and CHANGELOG.md must mention it.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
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

for (const { name, types } of ENTRY_POINTS) {
  test(`the API of ${name} is the one in test/golden`, () => {
    const surface = surfaceOf(types);
    const text = [...surface.keys()]
      .sort()
      .map((key) => `${surface.get(key)!.map(withoutComments).join("\n")}\n`);
    const golden = join(ROOT, "test/golden", `${name.replace("synod", "surface").replaceAll("/", "-")}.txt`);
    if (process.env.UPDATE) {
      mkdirSync(dirname(golden), { recursive: true });
      writeFileSync(golden, text.join("\n"));
    }
    assert.equal(text.join("\n"), readFileSync(golden, "utf8"));
  });
}
