// Starts a node: a replica whose state machine has the program's objects, or its part of a cluster with shards.

import { checkKnown } from "../base/known-options.js";
import { type OwnOptions, type ReplicaOptions, startServerReplica } from "../library/create-replica.js";
import { NODE_PLATFORM } from "../library/node/platform.js";
import { REPLICA_OPTIONS } from "../library/node/replica-options.js";
import type { ObjectTypes } from "./machine/json-object.js";
import { type ObjectOptions, objectMachine } from "./machine/object-machine.js";
import { nodeOf, type ObjectNode } from "./node/object-node.js";
import { type Assembly, startShardedNode } from "./shards/assembly.js";
import { refusingOtherForm } from "./shards/data-form.js";
import { type Folders, NODE_FOLDERS } from "./shards/host/copy-folders.js";
import { SHARD_OPTIONS, type ShardOptions, shardSettingsOf } from "./shards/shard-options.js";

/** Those of `createReplica`, with `objects` in place of `machine`. */
export interface NodeOptions<Types extends ObjectTypes>
  extends ObjectOptions<Types>,
    ShardOptions,
    Omit<ReplicaOptions<never>, "machine" | "storage"> {
  /** A directory for this node alone. Created if it does not exist. */
  readonly dataDir: string;
}

const OPTIONS = [
  "objects",
  "cacheSize",
  "driver",
  ...SHARD_OPTIONS,
  ...REPLICA_OPTIONS.filter((name) => name !== "machine" && name !== "storage"),
];

/**
 * Starts a node. Throws a `TypeError` if an option is invalid. Other problems reject `started()` and `ready()`, or
 * resolve `crashed`.
 */
export function createNode<Types extends ObjectTypes>(options: NodeOptions<Types>): ObjectNode<Types> {
  return startNode({ waitsForLock: true }, options);
}

export function startNode<Types extends ObjectTypes>(
  {
    folders = NODE_FOLDERS,
    platform = NODE_PLATFORM,
    ...search
  }: OwnOptions & { readonly folders?: Folders },
  options: NodeOptions<Types>,
): ObjectNode<Types> {
  checkKnown("createNode", options, OPTIONS);
  const { objects, cacheSize, driver } = options;
  const program = { objects, cacheSize, driver };
  const rest = Object.fromEntries(
    Object.entries(options).filter(([name]) => REPLICA_OPTIONS.includes(name)),
  ) as Assembly<Types>["replica"];
  const settings = shardSettingsOf(options);
  const own = {
    ...search,
    platform: refusingOtherForm(platform, folders, options.dataDir, settings !== null),
  };
  if (settings !== null) return startShardedNode({ own, folders, settings, program, replica: rest });
  const machine = objectMachine(program);
  const replica = startServerReplica(own, { ...rest, machine });
  return nodeOf(replica, machine.objects, replica);
}
