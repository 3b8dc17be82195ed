// What the log says of slow file operations.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { OperationMetrics } from "./operation-metrics.js";

test("a very slow operation is logged at most once a minute, and an ordinary one never", () => {
  let now = 0;
  const warnedAt: number[] = [];
  const log = { warn: () => void warnedAt.push(now), info: assert.fail };
  const metrics = new OperationMetrics({ now: () => now }, new Registry(), log);
  for (; now < 200_000; now += 10_000)
    metrics.onAnswered({ operation: "fsync", error: null, isLacking: false, ms: now < 30_000 ? 900 : 9000 });
  assert.deepEqual(warnedAt, [30_000, 90_000, 150_000]);
});
