// A registry with only the standard process metrics.
import { collectDefaultMetrics, Registry } from "prom-client";

export function processRegistry(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register });
  return register;
}
