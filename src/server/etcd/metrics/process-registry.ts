// A registry with the usual metrics of a process, for a server that has no etcd API.
import { collectDefaultMetrics, Registry } from "prom-client";

export function processRegistry(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register });
  return register;
}
