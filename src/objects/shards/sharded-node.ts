// What a program gets of a node with shards: the objects through the router, and the cluster through the directory.
import { checkSignal } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { waitUntil } from "../../library/api/waiting.js";
import type { ReadyOptions } from "../../library/replica/calls/call-options.js";
import { Unavailable } from "../../library/replica/calls/errors.js";
import type { ObjectTypes } from "../machine/json-object.js";
import type { Types } from "../machine/object-type.js";
import { type Control, type ObjectNode, withObjects } from "../node/object-node.js";
import { isFormed, type View } from "./mesh/view.js";
import type { Router } from "./routing/router.js";
import { disagreements, statusOf } from "./status.js";

/** How long `ready` waits for the last shards, and for a new program, which a rolling upgrade waits for in vain. */
const SHARDS_WAIT_MS = 3000;
const PROGRAM_WAIT_MS = 1000;

/** `control.close` closes all but the router. */
export function shardedNode<Given extends ObjectTypes>(
  control: Control,
  router: Router,
  types: Types,
): ObjectNode<Given> {
  let closing: Promise<void> | undefined;
  const close = (failure: Error | null): Promise<void> => {
    closing ??= router.close(failure).then(() => control.close());
    return closing;
  };
  // The first failure is the one to report, and a later `close` still rejects with this one.
  void control.crashed.then((failure) => Promise.allSettled([close(failure)]));
  return withObjects(
    {
      ...control,
      ready: (options) => ready(control, router, options),
      status: () => statusOf(control.status(), control.members(), router.view),
      close: () => close(null),
    },
    types,
    router,
  );
}

/** Neither the directory nor every shard is needed, because the others serve without them. */
async function ready(control: Control, router: Router, options: ReadyOptions = {}): Promise<void> {
  checkKnown("ready", options, ["signal"]);
  const { signal } = options;
  checkSignal(signal);
  const { clock, routes } = router;
  const isUseful = (): boolean => hasStarted(router.view) && routes.some(({ problem }) => problem === null);
  const useful = waitUntil(router, isUseful, { signal });
  const refusal = control.ready(options).then(() => useful);
  await Promise.race([useful, refusal]);
  if (signal?.aborted && router.isOpen && !isUseful()) {
    await refusal;
    const reason = disagreements(router.view)[0] ?? "its shards have not started: are all nodes running?";
    throw new Unavailable(`this node is not ready yet: ${reason}`, { cause: signal.reason });
  }
  const begun = clock.now();
  await waitUntil(router, () => isOwnInForce(router.view), { at: begun + PROGRAM_WAIT_MS, signal });
  await waitUntil(router, () => isComplete(router.view), { at: begun + SHARDS_WAIT_MS, signal });
  if (router.failure !== null) throw router.failure;
  router.checkOpen();
}

function hasStarted({ plan, copies, self }: View): boolean {
  return isFormed(plan) && !copies.flat().some(({ node, phase }) => node === self && phase === "starting");
}

function isOwnInForce({ plan, nodes, self }: View): boolean {
  return plan!.catalog.sum === nodes.get(self)!.facts.sum;
}

/** Whether every shard serves, and does so here if it has a vote here. */
function isComplete({ plan, copies, self }: View): boolean {
  return copies.every((all) => {
    const serving = all.filter(
      ({ isServing, leader, generation }) =>
        isServing && leader !== 0 && generation >= plan!.catalog.generation,
    );
    const votesHere = serving[0]?.members.some(({ node, isVoter }) => node === self && isVoter);
    return serving.some(({ node }) => !votesHere || node === self);
  });
}
