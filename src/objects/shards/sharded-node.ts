// What a program gets of a node with shards: the objects through the router, and the cluster through the placement
// group.

import { join } from "node:path";
import { checkSignal, untilCanceled } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import type { MetricsRegistry } from "../../library/api/fill-registry.js";
import { waitUntil } from "../../library/api/waiting.js";
import type { ReadyOptions } from "../../library/replica/calls/call-options.js";
import { Unavailable } from "../../library/replica/calls/errors.js";
import type { ObjectTypes } from "../machine/json-object.js";
import type { Types } from "../machine/object-type.js";
import { type Control, type ObjectNode, withObjects } from "../node/object-node.js";
import { type Folders, SHARDS_NAME } from "./host/copy-folders.js";
import { leaderAmong } from "./mesh/reports.js";
import { ownFacts, type ShardView, type View } from "./mesh/view.js";
import { addShardMetrics } from "./metrics.js";
import type { Router } from "./routing/router.js";
import { disagreements, statusOf } from "./status.js";
import { SHARD_WORDING } from "./wording.js";

/** How long `ready` waits for the last shards, and for a new program. In a rolling upgrade, that wait times out. */
const SHARDS_WAIT_MS = 3000;
const PROGRAM_WAIT_MS = 1000;
const LACKS_COPIES = "some shards lack copies: start the nodes that are down, or remove those that are gone";
const NOT_FORMED =
  "the shards are not formed: all first nodes must be running; if one has lost its disk, start all with empty data directories";

/** `control.close` closes all but the router. */
export function shardedNode<Given extends ObjectTypes>(
  control: Control,
  router: Router,
  types: Types,
  { folders, dataDir, metrics }: { folders: Folders; dataDir: string; metrics?: MetricsRegistry | undefined },
): ObjectNode<Given> {
  let closing: Promise<void> | undefined;
  const close = (failure: Error | null): Promise<void> => {
    closing ??= router.close(failure).then(() => control.close());
    return closing;
  };
  // The first failure is the one to report, and a later `close` still rejects with this one.
  void control.crashed.then((failure) => Promise.allSettled([close(failure)]));
  const status: Control["status"] = () => statusOf(control.status(), control.members(), router.view);
  if (metrics) addShardMetrics(metrics, { status, isOpen: () => router.isOpen });
  const arrival = untilArrived(router, folders.list(join(dataDir, SHARDS_NAME)));
  return withObjects(
    {
      ...control,
      ready: (options) =>
        ready(
          control,
          router,
          arrival.then(() => waitUntil(router, () => isUseful(router))),
          options,
        ),
      status,
      keepState: () => notWithShards("keepState", SHARD_WORDING.advice.keepState),
      resetTime: () => notWithShards("resetTime", SHARD_WORDING.advice.resetTime),
      changeQuorums: () =>
        notWithShards("changeQuorums", "every shard uses majorities; set their size with the option copies"),
      changePriority: () => notWithShards("changePriority", "the leaders are spread over all nodes"),
      close: () => close(null),
    },
    types,
    router,
  );
}

async function notWithShards(method: keyof Control, instead: string): Promise<never> {
  throw new TypeError(`${method} is for a cluster with one shard: with more, ${instead}`);
}

/** Neither the placement group nor every shard is needed, because the others serve without them. */
function isUseful({ view, routes }: Router): boolean {
  return hasStarted(view) && routes.some(({ problem }) => problem === null);
}

/**
 * As in G9, a node that starts without data also waits until the shards have all their copies. Otherwise an
 * orchestrator that replaces one machine after the other would take a second copy away before the first is rebuilt.
 */
async function untilArrived(router: Router, ownCopies: Promise<readonly string[]>): Promise<void> {
  // If the folder cannot be read, the start reports why.
  const [found] = await Promise.allSettled([ownCopies]);
  if (found.status === "rejected" || found.value.length > 0) return;
  const hasArrived = (view: View): boolean =>
    view.stage === "formed" && view.self in view.plan.zones && view.shards.every(hasAllCopies);
  await waitUntil(router, () => hasArrived(router.view));
}

function hasAllCopies({ copies }: ShardView): boolean {
  const voters = leaderAmong(copies)?.members.filter(({ isVoter }) => isVoter);
  return voters?.every(({ id }) => copies.some((copy) => copy.id === id && copy.isServing)) ?? false;
}

async function ready(
  control: Control,
  router: Router,
  arrival: Promise<void>,
  options: ReadyOptions = {},
): Promise<void> {
  checkKnown("ready", options, ["signal"]);
  const { signal } = options;
  checkSignal(signal);
  const { clock } = router;
  const notReady = (): Error => {
    const reason =
      disagreements(router.view)[0] ?? (router.view.stage === "formed" ? LACKS_COPIES : NOT_FORMED);
    return new Unavailable(`this node is not ready yet: ${reason}`, { cause: signal?.reason });
  };
  // If the placement group is not ready either, its error says more.
  await Promise.race([
    arrival,
    control.ready(options).then(() => (signal ? untilCanceled(arrival, signal, notReady) : arrival)),
  ]);
  const begun = clock.now();
  await waitUntil(router, () => isOwnInForce(router.view), { at: begun + PROGRAM_WAIT_MS, signal });
  await waitUntil(router, () => isComplete(router.view), { at: begun + SHARDS_WAIT_MS, signal });
  if (router.failure !== null) throw router.failure;
  router.checkOpen();
}

function hasStarted(view: View): boolean {
  return (
    view.stage === "formed" &&
    view.nodes.get(view.self)?.copies.every(({ phase }) => phase !== "starting") === true
  );
}

function isOwnInForce(view: View): boolean {
  return view.stage === "formed" && view.plan.catalog.sum === ownFacts(view).sum;
}

/** Whether every shard serves, and does so here if it has a vote here. */
function isComplete(view: View): boolean {
  if (view.stage !== "formed") return false;
  const { plan, shards, self } = view;
  return shards.every(({ copies }) => {
    const serving = copies.filter(
      ({ isServing, leader, generation }) =>
        isServing && leader !== 0 && generation >= plan.catalog.generation,
    );
    const votesHere = serving[0]?.members.some(({ node, isVoter }) => node === self && isVoter);
    return serving.some(({ node }) => !votesHere || node === self);
  });
}
