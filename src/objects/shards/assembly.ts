// Puts a node with shards together: a router for the program's calls, a hub, and a host for the copies.
import type { OwnOptions, ReplicaOptions } from "../../library/create-replica.js";
import type { Platform } from "../../library/node/platform.js";
import { timesOf } from "../../library/node/replica-options.js";
import { builtInDriver } from "../../sqlite/driver.js";
import type { ObjectTypes } from "../machine/json-object.js";
import { type ObjectOptions, objectMachine } from "../machine/object-machine.js";
import { type Control, controlOf, type ObjectNode } from "../node/object-node.js";
import { addNode, drainNode } from "./directory/node-changes.js";
import type { Folders } from "./host/copy-folders.js";
import { Host } from "./host/host.js";
import { Hub } from "./hub.js";
import { SharedClock } from "./mesh/shared-clock.js";
import { Router } from "./routing/router.js";
import type { ShardSettings } from "./shard-options.js";
import { shardedNode } from "./sharded-node.js";

export interface Assembly<Types extends ObjectTypes> {
  readonly own: OwnOptions & { readonly platform: Platform };
  readonly folders: Folders;
  readonly settings: ShardSettings;
  readonly program: ObjectOptions<Types>;
  readonly replica: Omit<ReplicaOptions<never>, "machine"> & { readonly dataDir: string };
}

export function startShardedNode<Types extends ObjectTypes>({
  own,
  folders,
  settings,
  program,
  replica,
}: Assembly<Types>): ObjectNode<Types> {
  const { types, ownEntries: entries, ownSum: sum } = objectMachine(program).objects;
  const { replaceAfterMs, ...facts } = settings;
  const { platform: given, waitsForLock: _, ...search } = own;
  const { discover, dataDir } = replica;
  const clock = new SharedClock(given.clock, timesOf(replica).heartbeatMs);
  const platform = { ...given, clock };
  const times = { ...timesOf(replica), heartbeatMs: clock.heartbeatMs };
  const hub = new Hub({
    ...{ own: { ...own, platform }, facts: { ...facts, sum }, entries, replaceAfterMs },
    backups: {
      ...times,
      ...platform,
      folders,
      dataDir,
      driver: program.driver ?? builtInDriver("createNode"),
    },
    // Discovery must not remove a node that a shard still needs.
    replica: { ...replica, ...times, discover: discover && { ...discover, replaceAfterMs: undefined } },
  });
  const router = new Router({ ...times, ...platform, hub, shards: facts.shards });
  const host = new Host(0, 1, { platform, folders, hub, program, dataDir, times, search });
  hub.attach(router, [host]);
  return shardedNode(
    hubControl(hub, () => host.close()),
    router,
    types,
  );
}

export function hubControl(hub: Hub, closeHosts: () => Promise<unknown>): Control {
  const { directory, crashed } = hub;
  return {
    ...controlOf(directory.embedded),
    crashed,
    addMember: (member) => addNode(directory, member),
    removeMember: (id) => drainNode(directory, id),
    snapshot: () => hub.backups.snapshot(),
    close: async () => {
      await closeHosts().finally(() => hub.close());
    },
  };
}
