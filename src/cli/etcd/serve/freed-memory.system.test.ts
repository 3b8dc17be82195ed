// Freed memory goes back to the system. Runs in a process of its own, whose size is measured.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** Frees 96 MB between buffers that stay, and prints by how many MB the process shrinks afterwards. */
const PROGRAM = `
  import { keepReturningFreedMemory } from ${JSON.stringify(new URL("./freed-memory.js", import.meta.url).href)};
  await keepReturningFreedMemory();
  globalThis.kept = Array.from({ length: 3200 }, () => Buffer.alloc(32 << 10, 1)).filter((_, i) => i % 25 === 24);
  const before = process.memoryUsage.rss();
  await new Promise(setImmediate);
  gc();
  for (let i = 0; i < 600 && before - process.memoryUsage.rss() < 51 << 20; i += 1) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  console.log((before - process.memoryUsage.rss()) >> 20);
`;

test("memory that was freed in the middle of the heap is returned", () => {
  const options = ["--expose-gc", "--single-threaded-gc", "--input-type=module", "--eval", PROGRAM];
  const { stdout, stderr } = spawnSync(process.execPath, options, { encoding: "utf8", env: {} });
  assert.equal(stderr, "");
  assert.ok(Number(stdout) > 50, `${stdout} MB`);
});
