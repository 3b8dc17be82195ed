// The metrics of shards, beside those of the placement group. Several nodes in a process can share a registry.
import { type ScrapedMetric, scrapedMetric } from "../../base/scraped-metric.js";
import type { MetricsRegistry } from "../../library/api/fill-registry.js";
import type { NodeStatus, PlacedShard, Placement } from "../node/node-status.js";

interface MeasuredNode {
  isOpen(): boolean;
  status(): NodeStatus;
}

type Values = (placement: Placement, status: NodeStatus) => [labels: Record<string, string>, value: number][];

const perShard =
  (read: (shard: PlacedShard) => number): Values =>
  ({ shards }) =>
    shards.map((shard, i) => [{ shard: String(i) }, read(shard)]);

const GAUGES: readonly (readonly [name: string, help: string, values: Values])[] = [
  [
    "synod_node_connected",
    "1 while this node is connected to that one.",
    ({ nodes }) =>
      nodes.map(({ id, zone, isConnected }) => [{ node: String(id), zone }, Number(isConnected)]),
  ],
  [
    "synod_node_alarms",
    "Current problems of this node and its copies.",
    (_, { alarms }) => [[{}, alarms.length]],
  ],
  [
    "synod_shard_leader",
    "The node that leads the shard; 0 if it is unavailable.",
    perShard(({ leader }) => leader),
  ],
  [
    "synod_shard_serving_copies",
    "Copies of the shard that vote and are running.",
    perShard(({ serving }) => serving.length),
  ],
  [
    "synod_shard_tolerated_failures",
    "How many more copies the shard can lose.",
    perShard(({ toleratedFailures }) => toleratedFailures),
  ],
  ["synod_shard_moves", "Moves in progress.", ({ moves }) => [[{}, moves.length]]],
];

const fleets = new WeakMap<
  MetricsRegistry,
  { readonly nodes: Set<MeasuredNode>; readonly metrics: readonly ScrapedMetric[] }
>();

/** Adds the metrics of `node` until it is closed. */
export function addShardMetrics(registry: MetricsRegistry, node: MeasuredNode): void {
  const { nodes = new Set<MeasuredNode>(), metrics = metricsOf(nodes) } = fleets.get(registry) ?? {};
  fleets.set(registry, { nodes: nodes.add(node), metrics });
  for (const metric of metrics) registry.registerMetric(metric as never);
}

function metricsOf(nodes: Set<MeasuredNode>): ScrapedMetric[] {
  const statuses = (): NodeStatus[] => {
    for (const node of nodes) if (!node.isOpen()) nodes.delete(node);
    return Array.from(nodes, (node) => node.status());
  };
  return GAUGES.map(([name, help, values]) =>
    scrapedMetric(name, help, "gauge", () =>
      statuses().flatMap((status) =>
        (status.placement === undefined ? [] : values(status.placement, status)).map(([labels, value]) => ({
          labels: { cluster: status.clusterId, replica: String(status.id), ...labels },
          value,
        })),
      ),
    ),
  );
}
