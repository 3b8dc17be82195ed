// The pages of docs/ that are generated from the source are current.
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { apiReference, pageOf } from "./api-reference.js";
import { commandReference } from "./command-reference.js";
import { ENTRY_POINTS } from "./declarations.js";

const UPDATE = "UPDATE=1 npm test -- house/references";

function check(page: string, parts: readonly string[]): void {
  const text = `<!-- Generated from the source. Change that, and run: ${UPDATE} -->\n\n${parts.join("\n\n")}\n`;
  if (process.env.UPDATE) writeFileSync(join(ROOT, page), text);
  const stored = existsSync(join(ROOT, page)) ? readText(page) : "";
  assert.ok(stored === text, `${page} is out of date. Run this, and commit the result: ${UPDATE}`);
}

test("docs/commands.md has the help of every command", async () =>
  check("docs/commands.md", await commandReference()));

for (const entryPoint of ENTRY_POINTS) {
  const page = `docs/api/${pageOf(entryPoint.name)}`;
  test(`${page} has everything that ${entryPoint.name} exports`, () => check(page, apiReference(entryPoint)));
}
