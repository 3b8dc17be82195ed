// The heap of a busy server. Runs in a process of its own, because V8's flags apply to the whole process.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const MB = 1 << 20;

/** Makes garbage collections happen at the same points each time and never in parallel, so that the size is exact. */
const SCHEDULE = ["--single-threaded-gc", "--no-incremental-marking"];

/** Prints the largest size of each heap space while many objects are kept for a short time. */
const LOAD = `
  import { getHeapSpaceStatistics } from "node:v8";
  import { keepHeapSmall } from ${JSON.stringify(new URL("./v8-tuning.js", import.meta.url).href)};
  keepHeapSmall();
  const most = {};
  const kept = new Array(20_000);
  for (let i = 0; i < 1_000_000; i += 1) {
    kept[i % kept.length] = { i, more: [i, i] };
    if (i % 100 > 0) continue;
    for (const { space_name, space_size } of getHeapSpaceStatistics())
      most[space_name] = Math.max(most[space_name] ?? 0, space_size);
    await new Promise(setImmediate);
  }
  console.log(JSON.stringify(most));
`;

/** Prints the number of full collections while 1 GB of buffers passes through, with 16 MB of them in use. */
const BUFFERS = `
  import { constants, PerformanceObserver } from "node:perf_hooks";
  import { keepHeapSmall } from ${JSON.stringify(new URL("./v8-tuning.js", import.meta.url).href)};
  keepHeapSmall();
  let full = 0;
  new PerformanceObserver((list) => {
    full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ entryTypes: ["gc"] });
  globalThis.state = Array.from({ length: 400_000 }, (_, i) => ({ i }));
  const kept = new Array(256);
  for (let i = 0; i < 16_000; i += 1) {
    kept[i % kept.length] = [new Uint8Array(1 << 16), new Array(500).fill(i)];
    await new Promise(setImmediate);
  }
  console.log(JSON.stringify({ full }));
`;

function run(program: string, ...options: string[]): Record<string, number> {
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [...options, "--input-type=module", "--eval", program],
    { encoding: "utf8", env: {} },
  );
  assert.equal(stderr, "");
  return JSON.parse(stdout);
}

test("the young generation stays at 16 MB", () => {
  const most = run(LOAD, ...SCHEDULE);
  assert.ok(most.new_space! <= 16 * MB, `${most.new_space} bytes`);
});

test("a size set by the operator is kept", () => {
  const most = run(LOAD, ...SCHEDULE, "--max-semi-space-size=16");
  assert.ok(most.new_space! > 16 * MB, `${most.new_space} bytes`);
});

test("buffers that live briefly cause few full collections", () => {
  const { full } = run(BUFFERS);
  assert.ok(full! <= 20, `${full} full collections`);
});
