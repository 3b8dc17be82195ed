// When a command counts as unhealthy. The search `volume` has it with real commits.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { HealthWatch } from "./health-watch.js";

const TIMEOUT_MS = 4000;

/** Resolves with the time at which the command is found to be unhealthy. */
async function verdictAt(passes: (ms: number) => boolean, isStalled: (ms: number) => boolean) {
  const clock = new PassingTime();
  const since = clock.now();
  const over = new AbortController();
  const ms = () => clock.now() - since;
  let verdict = 0;
  const watch = new HealthWatch({ clock, settings: { healthTimeoutMs: TIMEOUT_MS } } as never, {
    probe: async () => (passes(ms()) ? null : "it fails"),
    signal: over.signal,
    areCommitsStalled: () => isStalled(ms()),
    onReady() {},
    onUnhealthy() {
      verdict = ms();
      over.abort();
    },
  });
  await clock.answer(watch.watch());
  return verdict;
}

function assertSoonAfter(actual: number, earliest: number) {
  assert.ok(actual >= earliest - 250 && actual <= earliest + 1250, `${actual} is not soon after ${earliest}`);
}

test("neither a slow start nor failures between successes count", async () => {
  const passes = (ms: number) => ms > 20_000 && ms <= 40_000 && ms % 4000 < 1000;
  const verdict = await verdictAt(passes, () => false);
  assert.ok(verdict > 40_000 && verdict <= 46_000, String(verdict));
});

test("volume stalls count: time in which commits stall does not count", async () => {
  const verdict = await verdictAt(
    (ms) => ms <= 2000,
    (ms) => ms > 2000 && ms <= 20_000,
  );
  assertSoonAfter(verdict, 20_000 + TIMEOUT_MS);
});
