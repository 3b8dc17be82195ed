// When a command counts as unhealthy, or as too slow to start. The search `volume` has it with real commits.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { HealthWatch } from "./health-watch.js";

const TIMEOUT_MS = 6000;

interface Story {
  passes(ms: number): boolean;
  isStalled?(ms: number): boolean;
  readonly startLimitMs?: number;
}

/** Resolves with the verdict, its time, and the times of all probes. */
async function watch({ passes, isStalled = () => false, startLimitMs = Number.POSITIVE_INFINITY }: Story) {
  const clock = new PassingTime();
  const since = clock.now();
  const over = new AbortController();
  const ms = () => clock.now() - since;
  const result = { verdict: "", at: 0, probes: [] as number[] };
  const endWith = (verdict: string) => () => {
    Object.assign(result, { verdict, at: ms() });
    over.abort();
  };
  const health = new HealthWatch({ clock, settings: { healthTimeoutMs: TIMEOUT_MS } } as never, {
    async probe() {
      result.probes.push(ms());
      return passes(ms()) ? null : "it fails";
    },
    signal: over.signal,
    areCommitsStalled: () => isStalled(ms()),
    startLimitMs: () => startLimitMs,
    onReady() {},
    onSlowStart: endWith("slowStart"),
    onUnhealthy: endWith("unhealthy"),
  });
  await clock.answer(health.watch());
  return result;
}

test("neither a slow start nor failures between successes count", async () => {
  const { verdict, at } = await watch({ passes: (ms) => ms > 20_000 && ms <= 40_000 && ms % 4000 < 1000 });
  assert.equal(verdict, "unhealthy");
  assert.ok(at > 40_000 && at <= 49_000, String(at));
});

test("a passing check runs every third of the timeout, and the timeout starts at the first failure", async () => {
  const { at, probes } = await watch({ passes: (ms) => ms < 7000 });
  assert.deepEqual(probes.slice(0, 7), [0, 2000, 4000, 6000, 8000, 9000, 10_000]);
  assert.equal(at, 8000 + TIMEOUT_MS);
});

test("volume stalls count: time in which commits stall does not count", async () => {
  const isStalled = (ms: number) => ms > 2000 && ms <= 20_000;
  const running = await watch({ passes: (ms) => ms < 2000, isStalled });
  assert.deepEqual([running.verdict, running.at], ["unhealthy", 20_000 + TIMEOUT_MS]);
  const starting = await watch({ passes: () => false, isStalled, startLimitMs: 5000 });
  assert.deepEqual([starting.verdict, starting.at], ["slowStart", 23_000]);
});
