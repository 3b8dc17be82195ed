// Starts a node: a replica whose state machine has the program's objects, or its part of a cluster with shards.

import { checkKnown } from "../base/known-options.js";
import { libraryWording } from "../library/for-products/errors.js";
import { withAbsolutePaths } from "../library/for-products/files.js";
import {
  checkReplica,
  NODE_PLATFORM,
  type OwnOptions,
  REPLICA_OPTIONS,
  type ReplicaOptions,
  startReplica,
} from "../library/for-products/replicas.js";
import { withRegistry } from "../library/for-products/threads.js";
import { builtInDriver } from "../sqlite/shared/native/driver.js";
import type { ObjectTypes } from "./machine/json-object.js";
import { addBacklogMetrics } from "./node/metrics.js";
import type { NodeSnapshot } from "./node/node-snapshot.js";
import { nodeOf, type ObjectNode } from "./node/object-node.js";
import { type ObjectOptions, objectMachine } from "./object-machine.js";
import { type Assembly, startShardedNode } from "./shards/assembly.js";
import { OneShardBackups } from "./shards/backups/one-shard-backups.js";
import { refusingOtherForm } from "./shards/data-form.js";
import { NODE_FOLDERS } from "./shards/host/copy-folders.js";
import { SHARD_OPTIONS, type ShardOptions, shardSettingsOf } from "./shards/shard-options.js";
import { loadProgram, modulePathOf } from "./shards/threads/program-module.js";
import { startThreadedNode } from "./shards/threads/threaded-node.js";

/** Those of `createReplica`, with `objects` in place of `machine`. */
export interface NodeOptions<Types extends ObjectTypes>
  extends ObjectOptions<Types>,
    ShardOptions,
    Omit<ReplicaOptions<never>, "machine" | "storage"> {
  /** A directory for this node alone. Created if it does not exist. */
  readonly dataDir: string;
}

/** The options of `createNode` for objects in a module of their own, as `threads` needs them. */
export interface ModuleNodeOptions extends Omit<NodeOptions<ObjectTypes>, "objects"> {
  /** The `file:` URL of a module that exports each `jsonObject` under the name of its type, and perhaps a `driver`. */
  readonly objects: string | { readonly href: string };
}

/** The types of objects among the exports of a module. */
export type TypesIn<Module> = {
  readonly [Name in keyof Module as Module[Name] extends ObjectTypes[string] ? Name : never]: Extract<
    Module[Name],
    ObjectTypes[string]
  >;
};

const OPTIONS = [
  "objects",
  "cacheSize",
  "driver",
  ...SHARD_OPTIONS,
  ...REPLICA_OPTIONS.filter((name) => name !== "machine" && name !== "storage"),
];

/** Starts a node with the objects of a module. For their types, give `typeof import(...)` of it as `Module`. */
export function createNode<Module = ObjectTypes>(options: ModuleNodeOptions): ObjectNode<TypesIn<Module>>;
/**
 * Starts a node. Throws a `TypeError` if an option is invalid. Other problems reject `started()` and `ready()`, or
 * resolve `crashed`.
 *
 * @example
 * ```ts
 * import { createNode, jsonObject } from "synod/objects";
 *
 * const cart = jsonObject({
 *   initial: { items: [] as string[] },
 *   commands: { add: (state, item: string) => state.items.push(item) },
 *   queries: { items: (state) => state.items },
 * });
 * const members = { 1: "10.0.0.1:7000", 2: "10.0.0.2:7000", 3: "10.0.0.3:7000" };
 * const secret = process.env.CLUSTER_SECRET;
 * const node = createNode({ id: 1, members, secret, dataDir: "data", objects: { cart } });
 * await node.ready();
 * await node.objects.cart.get("ada").commands.add("tea");
 * ```
 */
export function createNode<Types extends ObjectTypes>(options: NodeOptions<Types>): ObjectNode<Types>;
export function createNode(options: NodeOptions<ObjectTypes> | ModuleNodeOptions): ObjectNode<ObjectTypes> {
  return startNode({ waitsForLock: true, reportsBlockedLoop: true }, withAbsolutePaths(options));
}

export function startNode<Types extends ObjectTypes>(
  {
    folders = NODE_FOLDERS,
    platform = NODE_PLATFORM,
    simulated,
    ...search
  }: OwnOptions & Partial<Pick<Assembly, "folders" | "simulated">>,
  options: NodeOptions<Types> | ModuleNodeOptions,
): ObjectNode<Types> {
  checkKnown("createNode", options, OPTIONS);
  const { objects, cacheSize, driver } = options;
  const path = modulePathOf(objects);
  const program = {
    cacheSize,
    ...(path === null ? { objects, driver } : loadProgram(path, driver)),
  } as ObjectOptions<Types>;
  const rest = Object.fromEntries(
    Object.entries(withRegistry(options)).filter(([name]) => REPLICA_OPTIONS.includes(name)),
  ) as Assembly<Types>["replica"];
  const settings = shardSettingsOf(options);
  if (settings !== null && settings.threads > 0) {
    if (path === null)
      throw new TypeError(
        'with threads, objects must be the URL of a module that exports them, such as import.meta.resolve("./objects.js")',
      );
    if (driver !== undefined)
      throw new TypeError(
        `with threads, each one loads the driver itself: remove the option, and export driver from ${path}`,
      );
    if (options.network)
      throw new TypeError("threads cannot use a network of your own: remove network or threads");
    // No replica runs on the program's event loop.
    const inThreads = { ...search, reportsBlockedLoop: false };
    return startThreadedNode({ path, cacheSize, search: inThreads, settings, replica: rest });
  }
  const own = {
    ...search,
    platform: refusingOtherForm(platform, folders, options.dataDir, settings !== null),
  };
  if (settings !== null)
    return startShardedNode({ own, folders, simulated, settings, program, replica: rest });
  const machine = objectMachine(program);
  const backing = { snapshot: (): Promise<NodeSnapshot> => backups.snapshot() };
  const checked = checkReplica(
    { backing, ...own, checksReplay: true, wording: libraryWording("node") },
    { ...rest, machine },
  );
  const started = startReplica(checked);
  const { admin, metrics } = checked;
  const backups = new OneShardBackups(started.replica, {
    ...platform,
    folders,
    dataDir: options.dataDir,
    driver: program.driver ?? builtInDriver("createNode"),
  });
  const node = nodeOf<Types>(started.replica, machine.objects, { ...started, admin, metrics }, backups);
  if (metrics) addBacklogMetrics(metrics, { status: node.status, isOpen: () => started.replica.isOpen });
  return node;
}
