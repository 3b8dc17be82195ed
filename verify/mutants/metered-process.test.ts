// A metered process is ended for the CPU time that it uses, even in an endless loop, not for waiting.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { runMetered } from "./metered-process.js";

async function run(program: string, limit: number, signal = new AbortController().signal) {
  const folder = scratchFolder();
  writeFileSync(join(folder, "program.js"), program);
  let spent = 0;
  const spend = (seconds: number): void => {
    spent += seconds;
  };
  const ended = await runMetered(folder, ["program.js"], { limit, spend, signal });
  assert.ok(ended.seconds > 0 && Math.abs(spent - ended.seconds) < 1e-6, `${spent} of ${ended.seconds}`);
  return [ended.killedFor, ended.code, ended.output];
}

test("a loop is ended by the limit, or by the signal", async () => {
  assert.deepEqual(await run("for (;;);", 0.2), ["limit", null, ""]);
  assert.deepEqual(await run("for (;;);", 1000, AbortSignal.abort()), ["signal", null, ""]);
});

test("waiting does not count", async () => {
  assert.deepEqual(await run("setTimeout(console.log, 2500, 'done');", 2), [null, 0, "done\n"]);
});
