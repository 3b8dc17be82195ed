// A metered process is ended for the CPU time that it uses, even in an endless loop, not for waiting.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { runMetered } from "./metered-process.js";

async function run(program: string, limit: number) {
  const folder = scratchFolder();
  writeFileSync(join(folder, "program.js"), program);
  const ended = await runMetered(folder, ["program.js"], limit);
  assert.ok(ended.seconds > 0);
  return [ended.isOverLimit, ended.code, ended.output];
}

test("a loop is ended by the limit", async () => {
  assert.deepEqual(await run("for (;;);", 0.2), [true, null, ""]);
});

test("waiting does not count", async () => {
  assert.deepEqual(await run("setTimeout(console.log, 2500, 'done');", 2), [false, 0, "done\n"]);
});
