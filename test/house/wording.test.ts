// Programs that embed the library do not have the server's flags, so its advice goes through `Wording`.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";

/** These are for a child process of Node.js. */
const OF_NODE = ["--dns-result-order", "--eval"];

test("the library names no flag of the program", () => {
  const flags = readdirSync(join(ROOT, "src/library"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
    .flatMap((name) => readText(`src/library/${name}`).match(/(?<=[ ("`])--[a-z][a-z-]+/g) ?? []);
  assert.deepEqual(flags, OF_NODE);
});
