// A registry with only the standard process metrics.
import { collectDefaultMetrics, type Gauge, type LabelValues, Registry } from "prom-client";

/** prom-client counts the time between two samples of the event loop as lag. This is its default. */
const USUAL_SAMPLE_MS = 10;
const LAG_FIGURES = ["min", "max", "mean", "p50", "p90", "p99"];

/** A longer `loopSampleMs` wakes the process less often, and does not raise the figures. */
export function processRegistry(loopSampleMs = USUAL_SAMPLE_MS): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: loopSampleMs });
  for (const figure of LAG_FIGURES) {
    const gauge = register.getSingleMetric(`nodejs_eventloop_lag_${figure}_seconds`) as Gauge;
    const set = gauge.set.bind(gauge);
    const corrected = (labels: LabelValues<string>, seconds: number): void =>
      set(labels, Math.max(0, seconds - (loopSampleMs - USUAL_SAMPLE_MS) / 1000));
    Object.assign(gauge, { set: corrected });
  }
  return register;
}
