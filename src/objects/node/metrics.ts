// The metrics of a node, beside those of its replica. Several nodes in a process can share a registry.
import { type ScrapedMetric, scrapedMetric } from "../../base/scraped-metric.js";
import type { MetricsRegistry } from "../../library/for-products/replicas.js";
import type { WorkBacklog } from "../machine/pending-work.js";
import type { NodeStatus } from "./node-status.js";

export interface MeasuredNode {
  isOpen(): boolean;
  status(): NodeStatus;
}

export interface Gauge {
  readonly name: string;
  readonly help: string;
  values(status: NodeStatus): { readonly labels: Record<string, string>; readonly value: number }[];
}

interface Fleet {
  readonly nodes: Set<MeasuredNode>;
  readonly metrics: readonly ScrapedMetric[];
}

/** Returns a function that adds these gauges of a node to a registry, until the node is closed. */
export function gaugeAdder(
  gauges: readonly Gauge[],
): (registry: MetricsRegistry, node: MeasuredNode) => void {
  const fleets = new WeakMap<MetricsRegistry, Fleet>();
  return (registry, node) => {
    const { nodes = new Set<MeasuredNode>(), metrics = metricsOf(gauges, nodes) } =
      fleets.get(registry) ?? {};
    fleets.set(registry, { nodes: nodes.add(node), metrics });
    for (const metric of metrics) registry.registerMetric(metric as never);
  };
}

function metricsOf(gauges: readonly Gauge[], nodes: Set<MeasuredNode>): ScrapedMetric[] {
  const statuses = (): NodeStatus[] => {
    for (const node of nodes) if (!node.isOpen()) nodes.delete(node);
    return Array.from(nodes, (node) => node.status());
  };
  return gauges.map(({ name, help, values }) =>
    scrapedMetric(name, help, "gauge", () =>
      statuses().flatMap((status) =>
        values(status).map(({ labels, value }) => ({
          labels: { cluster: status.clusterId, replica: String(status.id), ...labels },
          value,
        })),
      ),
    ),
  );
}

function perKind(read: (backlog: WorkBacklog) => number): Gauge["values"] {
  return ({ backlog }) =>
    backlog === undefined
      ? []
      : (["alarm", "effect", "message"] as const).map((kind) => ({
          labels: { kind },
          value: read(backlog[`${kind}s`]),
        }));
}

/** For how many seconds the oldest has been waiting. An alarm waits from when it is due. */
export function ageOf({ oldestAt }: WorkBacklog): number {
  return Math.max(0, Date.now() - (oldestAt ?? Number.POSITIVE_INFINITY)) / 1000;
}

export const addBacklogMetrics = gaugeAdder([
  {
    name: "synod_objects_pending",
    help: "Effects and messages that have not succeeded yet, and objects with an alarm, in the whole cluster.",
    values: perKind(({ pending }) => pending),
  },
  {
    name: "synod_objects_failing",
    help: "Alarms, effects and messages whose last attempt has failed, in the whole cluster.",
    values: perKind(({ failing }) => failing),
  },
  {
    name: "synod_objects_oldest_age_seconds",
    help: "For how long the oldest effect or message has been waiting, or an alarm has been due.",
    values: perKind(ageOf),
  },
  {
    name: "synod_objects_dead_letters",
    help: "Messages that were refused without onRefused, and are kept for retry, in the whole cluster.",
    values: ({ backlog }) => (backlog === undefined ? [] : [{ labels: {}, value: backlog.deadLetters ?? 0 }]),
  },
]);
