// The lag of the event loop in the process metrics.
import assert from "node:assert/strict";
import { test } from "node:test";
import { processRegistry } from "./process-registry.js";

test("the time between rare samples is not reported as lag", async () => {
  const gauge = processRegistry(100).getSingleMetric("nodejs_eventloop_lag_p99_seconds")!;
  // prom-client calls this with what it has measured.
  (gauge as unknown as { set(labels: object, seconds: number): void }).set({}, 0.35);
  assert.equal((await gauge.get()).values[0]!.value.toFixed(3), "0.260");
});
