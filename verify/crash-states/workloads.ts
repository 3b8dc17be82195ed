// All workloads, and the share of the states that each gets.
import { LOG_WORKLOADS } from "./log-workloads.js";
import { REPLICA_WORKLOADS } from "./replica-workloads.js";
import type { Workload } from "./scene.js";

export const WORKLOADS: readonly Workload[] = [...LOG_WORKLOADS, ...REPLICA_WORKLOADS];

export function workloadNamed(name: string): Workload | null {
  return WORKLOADS.find((workload) => workload.name === name) ?? null;
}

/** Workloads that write little have few states. */
const SMALL_SHARES: Readonly<Record<string, number>> = { "first-start": 1, promise: 2 };
const SHARE = 4;

/** How many of the `states` each workload gets. */
export function sharesOf(states: number): Map<string, number> {
  const weights = new Map(WORKLOADS.map(({ name }) => [name, SMALL_SHARES[name] ?? SHARE]));
  const all = [...weights.values()].reduce((sum, weight) => sum + weight, 0);
  return new Map([...weights].map(([name, weight]) => [name, Math.ceil((states * weight) / all)]));
}
