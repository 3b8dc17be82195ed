// When a node with shards is ready: when it has done its part, so that the next node may be stopped (H12).
import { checkSignal, untilCanceled } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { Unavailable } from "../../library/for-products/errors.js";
import { type ReadyOptions, waitUntil } from "../../library/for-products/replicas.js";
import type { Types } from "../machine/object-type.js";
import { LACKS_MIGRATION } from "../node/deploys/program-readiness.js";
import type { Control } from "../node/object-node.js";
import { shardsAheadOf } from "./mesh/early-migrations.js";
import type { NodeId } from "./mesh/reports.js";
import { hasMajority, ownFacts, type ShardView, servingAmong, type View, votersOf } from "./mesh/view.js";
import { hasArrived } from "./placement/arrival.js";
import type { Router } from "./routing/router.js";
import { disagreements } from "./status.js";

/** How long `ready` waits for the last shards, and for a new program. In a rolling upgrade, that wait times out. */
const SHARDS_WAIT_MS = 3000;
const PROGRAM_WAIT_MS = 1000;
/** Nothing tells the router when this node gets its vote in the placement group. */
const LOOK_MS = 100;
const NOT_FORMED =
  "the shards are not formed: all first nodes must be running; if one has lost its disk, start all with empty data directories";
const NOT_SERVING = "no shard serves yet: start the nodes that are down, or check the network";
const NOT_ARRIVED =
  "a new node waits until all shards have all their copies: start the nodes that are down, or remove those that are gone";

export class Readiness {
  readonly #control: Control;
  readonly #router: Router;
  readonly #types: Types;
  readonly #listed: Promise<void>;
  #hasStartedEmpty = false;
  #isNewWithoutList = false;
  /** What it has once done counts until it stops. Otherwise a probe would fail on all nodes during a repair. */
  #hasDoneItsPart = false;
  /** Its program has once had the migrations of all shards, so it was not started by a rollback (O10). */
  #hasFitted = false;

  /** `ownCopies` are the folders that the node has at its start. */
  constructor(control: Control, router: Router, types: Types, ownCopies: Promise<readonly string[]>) {
    this.#control = control;
    this.#router = router;
    this.#types = types;
    const stopObserving = router.waiters.observe(() => {
      const { view } = router;
      this.#hasFitted ||=
        view.stage === "formed" && isComplete(view) && shardsAheadOf(types, view).length === 0;
      if (this.#hasFitted) stopObserving();
    });
    // If the folder cannot be read, the start reports why.
    this.#listed = Promise.allSettled([ownCopies]).then(([found]) => {
      this.#hasStartedEmpty = found.status === "fulfilled" && found.value.length === 0;
    });
  }

  async ready(options: ReadyOptions = {}): Promise<void> {
    checkKnown("ready", options, ["signal"]);
    const { signal } = options;
    checkSignal(signal);
    const router = this.#router;
    const notReady = (): Error => {
      const reason = disagreements(router.view)[0] ?? this.#obstacle() ?? NOT_SERVING;
      return new Unavailable(`this node is not ready yet: ${reason}`, { cause: signal?.reason });
    };
    const cancelable = (wait: Promise<void>): Promise<void> =>
      signal ? untilCanceled(wait, signal, notReady) : wait;
    const first = this.#untilNoObstacle(options);
    // The placement group is not needed. But if it is not ready either, its error says more.
    await Promise.race([first, this.#control.ready(options).then(() => cancelable(first))]);
    // A group of one needs nobody. It is not ready once it has found a rival (G13).
    if (this.#control.members().length === 1)
      await this.#control.ready(options).catch((error: unknown) => Promise.reject(router.failure ?? error));
    const begun = router.clock.now();
    await waitUntil(router, () => isOwnInForce(router.view), { at: begun + PROGRAM_WAIT_MS, signal });
    await waitUntil(router, () => isComplete(router.view), { at: begun + SHARDS_WAIT_MS, signal });
    // More shards may have got a majority meanwhile.
    if (this.#obstacle() !== null) await cancelable(this.#untilNoObstacle(options));
    if (router.failure !== null) throw router.failure;
    router.checkOpen();
    this.#hasDoneItsPart = true;
    this.#hasFitted = true;
  }

  /** Also resolves when the node has stopped. After the signal, it never settles. */
  async #untilNoObstacle({ signal }: ReadyOptions): Promise<void> {
    const router = this.#router;
    await this.#listed;
    while (router.isOpen && this.#obstacle() !== null) {
      if (signal?.aborted) return new Promise(() => {});
      const at = router.clock.now() + LOOK_MS;
      await waitUntil(router, () => this.#obstacle() === null, { at });
    }
  }

  /** What this node waits for without a limit, as the end of a sentence; null if there is nothing. */
  #obstacle(): string | null {
    const { view, ways } = this.#router;
    if (view.stage !== "formed") return NOT_FORMED;
    if (shardsAheadOf(this.#types, view).some((shard) => !this.#hasFitted || !hasFittingCopy(shard)))
      return LACKS_MIGRATION;
    // Not every shard is needed, because the others serve without it.
    if (!hasStarted(view) || ways.every(({ problem }) => problem !== null)) return NOT_SERVING;
    const lagging = view.shards.find((shard) => lagsAlone(shard, view.self));
    if (lagging !== undefined)
      return `its copy of shard ${lagging.shard} is far behind the others: check its disk and its network`;
    if (this.#hasDoneItsPart) return null;
    const { self, plan, shards } = view;
    // A plan of release 0.4.0 has no list, and the leader begins one with all nodes that it finds.
    if (plan.arrived === undefined && this.#hasStartedEmpty) this.#isNewWithoutList = true;
    const isNew = this.#isNewWithoutList || plan.arrived?.includes(self) === false;
    if (isNew && !hasArrived(view, self, this.#control.members())) return NOT_ARRIVED;
    const lacking = shards.find(
      (shard) =>
        hasMajority(shard) && votersOf(shard).includes(self) && servingAmong(shard, [self]).length === 0,
    );
    if (lacking === undefined) return null;
    return `its copy of shard ${lacking.shard} does not serve yet; if that lasts, see the alarms in its status`;
  }
}

/** If most copies are behind, the shard is at fault, and must not take their nodes away from the other shards. */
function lagsAlone({ copies }: ShardView, self: NodeId): boolean {
  const behind = copies.filter(({ isFarBehind }) => isFarBehind);
  const keepingUp = copies.filter(({ isServing, isFarBehind }) => isServing && !isFarBehind);
  return behind.some(({ node }) => node === self) && behind.length <= keepingUp.length;
}

function hasFittingCopy({ copies }: ShardView): boolean {
  return copies.some(({ isServing, lacksMigration }) => isServing && !lacksMigration);
}

function hasStarted(view: View): boolean {
  return view.nodes.get(view.self)?.copies.every(({ phase }) => phase !== "starting") === true;
}

function isOwnInForce(view: View): boolean {
  return view.stage === "formed" && view.plan.catalog.sum === ownFacts(view).sum;
}

/** Whether every shard serves, and does so here if it has a vote here, and the next start will not count as new. */
function isComplete(view: View): boolean {
  if (view.stage !== "formed" || view.plan.arrived?.includes(view.self) === false) return false;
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
