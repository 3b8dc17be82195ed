// What a program gets of a node with shards: the objects through the router, and the cluster through the placement
// group.

import { join } from "node:path";
import { type AgentCalls, type ProductReport, withAdminPort } from "../../library/for-products/admin.js";
import type { Logger, MetricsRegistry } from "../../library/for-products/replicas.js";
import { type CheckedAdmin, scrape } from "../../library/for-products/threads.js";
import type { ObjectTypes } from "../machine/json-object.js";
import type { Types } from "../machine/object-type.js";
import { addBacklogMetrics } from "../node/metrics.js";
import { type Control, type ObjectNode, withObjects } from "../node/object-node.js";
import { type Folders, SHARDS_NAME } from "./host/copy-folders.js";
import { addShardMetrics } from "./metrics.js";
import { Readiness } from "./readiness.js";
import type { Router } from "./routing/router.js";
import { statusOf } from "./status.js";
import { SHARD_WORDING } from "./wording.js";

interface NodeParts {
  readonly folders: Folders;
  readonly dataDir: string;
  readonly metrics?: MetricsRegistry | undefined;
  readonly logger?: Logger | undefined;
  readonly admin: CheckedAdmin | null;
  readonly agent: AgentCalls;
}

export function reportOf(control: Control, { view, writes }: Router): ProductReport {
  return { alarms: statusOf(control.status(), control.members(), view).alarms, writes };
}

/** `control.close` closes all but the router. */
export function shardedNode<Given extends ObjectTypes>(
  control: Control,
  router: Router,
  types: Types,
  { folders, dataDir, metrics, logger, admin, agent }: NodeParts,
): ObjectNode<Given> {
  let closing: Promise<void> | undefined;
  const close = (failure: Error | null): Promise<void> => {
    closing ??= router.close(failure).then(() => control.close());
    return closing;
  };
  // The first failure is the one to report, and a later `close` still rejects with this one.
  void control.crashed.then((failure) => Promise.allSettled([close(failure)]));
  const status: Control["status"] = () => statusOf(control.status(), control.members(), router.view);
  if (metrics)
    for (const add of [addShardMetrics, addBacklogMetrics])
      add(metrics, { status, isOpen: () => router.isOpen });
  const readiness = new Readiness(control, router, types, folders.list(join(dataDir, SHARDS_NAME)));
  const ofNode: Control = {
    ...control,
    ready: (options) => readiness.ready(options),
    status,
    keepState: () => notWithShards("keepState", SHARD_WORDING.advice.keepState),
    resetTime: () => notWithShards("resetTime", SHARD_WORDING.advice.resetTime),
    changeQuorums: () =>
      notWithShards("changeQuorums", "every shard uses majorities; set their size with the option copies"),
    changePriority: () => notWithShards("changePriority", "the leaders are spread over all nodes"),
    close: () => close(null),
  };
  const served = withAdminPort(admin, { control: ofNode, agent, logger, metrics: () => scrape(metrics) });
  return withObjects(served, types, router);
}

async function notWithShards(method: keyof Control, instead: string): Promise<never> {
  throw new TypeError(`${method} is for a cluster with one shard: with more, ${instead}`);
}
