// The metrics of shards, beside those of the placement group.
import { type Gauge, gaugeAdder } from "../node/metrics.js";
import type { PlacedShard } from "../node/node-status.js";

function perShard(read: (shard: PlacedShard) => number): Gauge["values"] {
  return ({ placement }) =>
    placement?.shards.map((shard, i) => ({ labels: { shard: String(i) }, value: read(shard) })) ?? [];
}

export const addShardMetrics = gaugeAdder([
  {
    name: "synod_node_connected",
    help: "1 while this node is connected to that one.",
    values: ({ placement }) =>
      placement?.nodes.map(({ id, zone, isConnected }) => ({
        labels: { node: String(id), zone },
        value: Number(isConnected),
      })) ?? [],
  },
  {
    name: "synod_node_alarms",
    help: "Current problems of this node and its copies.",
    values: ({ alarms }) => [{ labels: {}, value: alarms.length }],
  },
  {
    name: "synod_shard_leader",
    help: "The node that leads the shard; 0 if it is unavailable.",
    values: perShard(({ leader }) => leader),
  },
  {
    name: "synod_shard_serving_copies",
    help: "Copies of the shard that vote and are running.",
    values: perShard(({ serving }) => serving.length),
  },
  {
    name: "synod_shard_tolerated_failures",
    help: "How many more copies the shard can lose.",
    values: perShard(({ toleratedFailures }) => toleratedFailures),
  },
  {
    name: "synod_shard_moves",
    help: "Moves in progress.",
    values: ({ placement }) => [{ labels: {}, value: placement?.moves.length ?? 0 }],
  },
]);
