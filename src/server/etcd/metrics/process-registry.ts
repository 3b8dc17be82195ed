// A registry with only the standard process metrics, for the SQL server.
import { collectDefaultMetrics, Registry } from "prom-client";

export function processRegistry(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register });
  return register;
}
