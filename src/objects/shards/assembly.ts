// Puts a node with shards together: a router for the program's calls, a hub, and a host for the copies.
import { Agent, type AgentCalls, type ProductReport } from "../../library/for-products/admin.js";
import {
  type OwnOptions,
  type Platform,
  type ReplicaOptions,
  timesOf,
} from "../../library/for-products/replicas.js";
import { builtInDriver } from "../../sqlite/shared/native/driver.js";
import type { ObjectTypes } from "../machine/json-object.js";
import type { Objects } from "../machine/objects.js";
import { Pace } from "../node/leader/pace.js";
import { type Control, controlOf, type ObjectNode } from "../node/object-node.js";
import { type ObjectOptions, objectMachine } from "../object-machine.js";
import type { HostOptions } from "./host/copy.js";
import type { Folders } from "./host/copy-folders.js";
import { closeAll, Host } from "./host/host.js";
import { Hub } from "./hub.js";
import type { HubPort } from "./mesh/messages.js";
import { SharedClock } from "./mesh/shared-clock.js";
import { drainNode } from "./placement/node-changes.js";
import {
  type CheckedPlacementGroup,
  checkPlacementGroup,
  forgetInPlan,
} from "./placement/placement-group.js";
import { Router } from "./routing/router.js";
import type { ShardSettings } from "./shard-options.js";
import { reportOf, shardedNode } from "./sharded-node.js";

/** Twice that of a replica. Requests go to the leaders, so none of them waits for a heartbeat. */
const HEARTBEAT_MS = 100;

/** What only the search sets. */
export interface Simulated {
  /** The shards are split as among this many threads. */
  readonly hosts: number;
  readonly windowBytes: number | undefined;
  /** The thread counts as busy all the time. Otherwise it never would, because work takes no virtual time. */
  readonly isSaturated?: boolean;
  /** A real folder for the temporary files of backups. */
  readonly workDir: string;
}

export interface Assembly<Types extends ObjectTypes = ObjectTypes> {
  readonly own: OwnOptions & { readonly platform: Platform };
  readonly folders: Folders;
  readonly simulated?: Simulated | undefined;
  readonly settings: ShardSettings;
  readonly program: ObjectOptions<Types>;
  readonly replica: Omit<ReplicaOptions<never>, "machine"> & { readonly dataDir: string };
}

/** All parts in this thread. */
export function startShardedNode<Types extends ObjectTypes>(assembly: Assembly<Types>): ObjectNode<Types> {
  const timing = timingOf(assembly);
  const checked = checkNode(assembly, timing);
  const { hub, control, agent }: StartedHub = startHub(assembly, timing, checked, {
    closeHosts: () => closeAll(hosts),
    describe: async () => reportOf(control, router),
  });
  const router = startRouter(assembly, timing, hub);
  const length = assembly.simulated?.hosts ?? 1;
  const hosts: Host[] = Array.from({ length }, (_, index) =>
    startHost(assembly, timing, { hub, cluster: router }, index),
  );
  hub.attach(router, hosts);
  return shardedNode(control, router, checked.objects.types, {
    ...assembly.replica,
    folders: assembly.folders,
    admin: checked.placementGroup.admin,
    agent,
  });
}

/** What the parts in one thread share. */
interface Timing {
  readonly platform: Platform & { readonly clock: SharedClock };
  readonly times: HostOptions["times"];
  readonly pace: Pace;
}

export function timingOf({ own, replica, simulated }: Assembly): Timing {
  const times = timesOf(replica);
  const beatMs = replica.heartbeatMs ?? Math.min(HEARTBEAT_MS, times.electionMs / 5);
  const clock = new SharedClock(own.platform.clock, beatMs);
  const pace =
    simulated?.isSaturated === true
      ? new Pace({ clock, workMs: () => clock.now(), leastTasks: 1 })
      : new Pace({ clock, workMs: () => clock.workMs });
  return { platform: { ...own.platform, clock }, times: { ...times, heartbeatMs: clock.heartbeatMs }, pace };
}

export function startRouter(
  { settings }: Assembly,
  { platform, times }: Timing,
  hub: Pick<HubPort, "send">,
): Router {
  return new Router({ ...times, ...platform, hub, shards: settings.shards });
}

export function startHost(
  { own, folders, settings, simulated, program, replica: { dataDir } }: Assembly,
  timing: Timing,
  ports: Pick<HostOptions, "hub" | "cluster" | "stopwatch">,
  index: number,
): Host {
  const { platform: _platform, waitsForLock: _waits, reportsBlockedLoop: _reports, ...search } = own;
  const hosts = simulated?.hosts ?? (settings.threads || 1);
  return new Host(index, hosts, { ...timing, ...ports, folders, program, dataDir, search });
}

interface CheckedNode {
  readonly objects: Pick<Objects, "types" | "ownEntries" | "ownSum">;
  readonly placementGroup: CheckedPlacementGroup;
}

/** Throws a `TypeError` if an option is invalid. Starts nothing, so any thread can call it. */
export function checkNode(
  { own, settings, program, replica }: Assembly,
  { platform, times }: Timing,
): CheckedNode {
  const { objects } = objectMachine(program);
  // The planner removes the nodes that stay away, after it has moved their copies.
  const discover = replica.discover && { ...replica.discover, replaceAfterMs: undefined };
  const options = { ...replica, ...times, discover };
  return {
    objects,
    placementGroup: checkPlacementGroup(settings.shards, objects.ownEntries, { ...own, platform }, options),
  };
}

/** What the hub needs of the node's other parts, which may be in other threads. */
interface OtherParts {
  closeHosts(): Promise<unknown>;
  describe(): Promise<ProductReport>;
}

interface StartedHub {
  readonly hub: Hub;
  readonly control: Control;
  readonly agent: AgentCalls;
}

export function startHub(
  { folders, settings, simulated, program, replica }: Assembly,
  { platform, times }: Timing,
  { objects, placementGroup }: CheckedNode,
  { closeHosts, describe }: OtherParts,
): StartedHub {
  const { ownEntries: entries, ownSum: sum } = objects;
  const { replaceAfterMs, threads: _, ...facts } = settings;
  const hub = new Hub({
    placementGroup,
    facts: { ...facts, sum },
    entries,
    replaceAfterMs,
    windowBytes: simulated?.windowBytes,
    clock: platform.clock,
    backups: {
      ...times,
      ...platform,
      folders,
      shards: settings.shards,
      dataDir: simulated?.workDir ?? replica.dataDir,
      driver: program.driver ?? builtInDriver("createNode"),
    },
  });
  const agent = new Agent(hub.placementGroup.replica, hub.placementGroup.backups, describe);
  return { hub, control: hubControl(hub, closeHosts), agent: agent.calls };
}

function hubControl(hub: Hub, closeHosts: () => Promise<unknown>): Control {
  const { placementGroup, crashed } = hub;
  return {
    ...controlOf(placementGroup.embedded),
    crashed,
    removeMember: (id) => drainNode(hub, id),
    forgetInPlan: (type) => forgetInPlan(placementGroup, type),
    snapshot: (options) => hub.backups.snapshot(options),
    close: async () => {
      try {
        await closeHosts();
      } finally {
        await hub.close();
      }
    },
  };
}
