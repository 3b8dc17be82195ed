// What the placement group's leader does next, from the present state alone. Repairs come first, and each node receives
// one at a time. Drains follow, and then, only while all is well, balancing: one move at a time in the whole cluster.
import { isDeepStrictEqual } from "node:util";
import type { MemberStatus } from "../../../library/for-products/replicas.js";
import {
  type Catalog,
  catalogAfter,
  EMPTY_CATALOG,
  type Entries,
  nodesWithOtherProgram,
  shapeOf,
} from "../../machine/catalog.js";
import { mismatchOf } from "../../machine/shapes.js";
import { conflictWithShards } from "../mesh/early-migrations.js";
import type { Plan } from "../mesh/plan.js";
import { bestInformed, leaderAmong, type NodeId } from "../mesh/reports.js";
import {
  type FormedView,
  isMoving,
  ownFacts,
  type PlannedView,
  type ShardView,
  type View,
} from "../mesh/view.js";
import { hasArrived } from "./arrival.js";
import { afterMove, firstPlacement, improvement, type Move, spreadLeaders, targetsFor } from "./layout.js";

/** The other nodes are learners of the placement group, unless it needs their votes to survive the loss of a zone. */
export const PLACEMENT_VOTERS = 5;

export interface Situation<Stage extends View = View> {
  readonly view: Stage;
  /** Those of the placement group that have started, and are not being removed. */
  readonly members: readonly MemberStatus[];
  /** Those that have been away for longer than `replaceAfterMs`. */
  readonly overdue: readonly NodeId[];
  /** Of this node's program. */
  readonly entries: Entries;
  /** The placement group's own. */
  readonly lease: Plan["lease"];
  readonly version: number;
  newToken(): string;
}

export type Step =
  | { readonly kind: "revise"; readonly changes: Partial<Plan> }
  | { readonly kind: "promote" | "remove"; readonly node: NodeId };

export function nextStep(situation: Situation): Step | null {
  const { view } = situation;
  if (view.stage === "joining") return revision(firstPlan(situation));
  const settings = newSettings({ ...situation, view });
  if (settings !== null || view.stage === "forming") return revision(settings);
  const formed = { ...situation, view };
  return revision(newArrivals(formed) ?? newPlaces(formed)) ?? memberChange(formed);
}

function revision(changes: Partial<Plan> | null): Step | null {
  return changes === null ? null : { kind: "revise", changes };
}

/** The value of an option on which all nodes agree; undefined if one is away or differs. */
function agreed({ view, members }: Situation, option: "shards" | "copies"): number | undefined {
  const own = ownFacts(view)[option];
  return members.every(({ id }) => view.nodes.get(id)?.facts[option] === own) ? own : undefined;
}

/** A node that is away keeps its `former` zone. */
function zonesOf({ view, members }: Situation, former: Plan["zones"]): Plan["zones"] {
  return Object.fromEntries(
    members.map(({ id }) => [id, view.nodes.get(id)?.facts.zone ?? former[id] ?? ""]),
  );
}

function firstPlan(situation: Situation): Omit<Plan, "revision"> | null {
  const { members, lease, version } = situation;
  if (!situation.view.nodes.has(situation.view.self)) return null;
  const shards = agreed(situation, "shards");
  const copies = agreed(situation, "copies");
  if (shards === undefined || copies === undefined) return null;
  const zones = zonesOf(situation, {});
  const nodes = members.map(({ id }) => id);
  const wanted = firstPlacement(shards, { copies, zones }, nodes);
  return {
    token: situation.newToken(),
    copies,
    zones,
    lease,
    version,
    catalog: EMPTY_CATALOG,
    founders: wanted,
    wanted,
    leaders: wanted.flatMap((holders) => holders.slice(0, 1)),
    draining: [],
    arrived: nodes,
  };
}

/** The catalog to put in force now, if any. The first one ends the forming. */
function newCatalog({ view, members, entries }: Situation<PlannedView>): Catalog | null {
  const { catalog, restored } = view.plan;
  if (view.stage === "forming") {
    if (view.shards.some(({ copies }) => leaderAmong(copies) === undefined)) return null;
    // A restored cluster begins with the backup's catalog, and gets to the program's as in any upgrade.
    if (restored !== undefined && restored.catalog.generation > 0) return restored.catalog;
  } else {
    const { sum } = ownFacts(view);
    const nodes = members.map(({ id }) => id);
    const others = nodesWithOtherProgram(nodes, (node) => view.nodes.get(node)?.facts.sum, sum);
    if (sum === catalog.sum || others === null || others.length > 0) return null;
    if (mismatchOf(catalog.entries, entries) !== null || !mayShardsTake(view, entries)) return null;
  }
  return catalogAfter(catalog, entries);
}

/** Only the running copies of a shard can tell which migrations it has had early (O10). */
function mayShardsTake(view: PlannedView, entries: Entries): boolean {
  const hasSeveral = [...view.plan.catalog.entries].some(([type, old]) => {
    const added = entries.get(type)?.migrations.filter((number) => number > shapeOf(old)) ?? [];
    return added.length > 1;
  });
  if (hasSeveral && view.shards.some(({ copies }) => leaderAmong(copies) === undefined)) return false;
  return conflictWithShards(view, entries) === null;
}

function newSettings(situation: Situation<PlannedView>): Partial<Plan> | null {
  const catalog = newCatalog(situation);
  if (catalog !== null) return { catalog };
  const { view, members, lease, version } = situation;
  const { plan } = view;
  const settings = {
    lease,
    version,
    zones: zonesOf(situation, plan.zones),
    copies: agreed(situation, "copies") ?? plan.copies,
    draining: plan.draining.filter((node) => members.some(({ id }) => id === node)),
  };
  return isDeepStrictEqual({ ...plan, ...settings }, plan) ? null : settings;
}

/** The plan remembers who has arrived, so that a node which restarts knows whether it is still new. */
function newArrivals({ view, members }: Situation<FormedView>): Partial<Plan> | null {
  const before = view.plan.arrived;
  // After release 0.4.0, nothing says which nodes are new.
  const arrived = members
    .map(({ id }) => id)
    .filter((node) => before === undefined || before.includes(node) || hasArrived(view, node, members));
  return isDeepStrictEqual(arrived, before) ? null : { arrived };
}

/** Nobody waits for it to come back. */
function isLost({ view, members, overdue }: Situation<FormedView>, node: NodeId): boolean {
  const isExpected = !overdue.includes(node) && (view.nodes.has(node) || !view.plan.draining.includes(node));
  return !isExpected || members.every(({ id }) => id !== node);
}

/** Whether a shard that moves lacks its target, or a majority. */
export function waitsForAbsent({ nodes }: View, { wanted, copies }: ShardView): boolean {
  const voters = bestInformed(copies)?.members.filter(({ isVoter }) => isVoter) ?? [];
  const running = voters.filter(({ id }) =>
    copies.some((copy) => copy.id === id && copy.phase === "running"),
  );
  const absent = wanted.filter((node) => !nodes.has(node));
  const votes = (node: NodeId): boolean => voters.some((voter) => voter.node === node);
  return !absent.every(votes) || (absent.length > 0 && 2 * running.length <= voters.length);
}

/** A shard that has a leader. Nothing can be done for the others. */
interface LedShard extends ShardView {
  /** The nodes on which it is wanted, but has no vote yet. */
  readonly arriving: readonly NodeId[];
}

function ledShards({ shards }: FormedView): LedShard[] {
  return shards.flatMap((shard) => {
    const roster = leaderAmong(shard.copies)?.members;
    if (roster === undefined) return [];
    const votes = (node: NodeId): boolean => roster.some((member) => member.node === node && member.isVoter);
    return { ...shard, arriving: shard.wanted.filter((node) => !votes(node)) };
  });
}

function newPlaces(situation: Situation<FormedView>): Partial<Plan> | null {
  const { view, members } = situation;
  const { plan, shards } = view;
  const targets = members
    .map(({ id }) => id)
    .filter((node) => view.nodes.has(node) && !plan.draining.includes(node));
  const led = ledShards(view);
  const making = (move: Move): Partial<Plan> => ({ wanted: afterMove(plan.wanted, move) });

  const repair = nextRepair(situation, led, targets);
  if (repair !== null) return making(repair);

  // A move that waits for an absent node must not hold up the others.
  if (shards.some((shard) => isMoving(shard) && !waitsForAbsent(view, shard))) return null;
  const drain = nextDrainMove(plan, led, targets);
  if (drain !== null) return making(drain);

  const isWell = shards.every(({ wanted, copies }) =>
    wanted.every((node) => copies.some((copy) => copy.node === node && copy.isServing)),
  );
  if (!isWell || led.length < shards.length) return null;
  const move = improvement(plan, targets);
  if (move !== null) return making(move);
  const leaders = spreadLeaders(plan.wanted, plan.leaders);
  return isDeepStrictEqual(leaders, plan.leaders) ? null : { leaders };
}

/** A move for a shard that has too few copies, or one on a lost node. `targets` are the nodes that may get it. */
function nextRepair(
  situation: Situation<FormedView>,
  led: readonly LedShard[],
  targets: readonly NodeId[],
): Move | null {
  const { plan } = situation.view;
  const receiving = led.flatMap(({ arriving }) => arriving);
  for (const { shard, wanted, arriving } of led) {
    // Draining its target is the way out of a move that cannot finish.
    const from =
      wanted.find((node) => isLost(situation, node)) ?? arriving.find((node) => plan.draining.includes(node));
    if (from === undefined && wanted.length >= plan.copies) continue;
    if (wanted.length > plan.copies) return { shard, from };
    const to = targetsFor(plan, targets, shard, from).find((node) => !receiving.includes(node));
    if (to !== undefined) return { shard, from, to };
  }
  return null;
}

function nextDrainMove(plan: Plan, led: readonly LedShard[], targets: readonly NodeId[]): Move | null {
  for (const one of led) {
    const { shard, wanted } = one;
    const from = wanted.find((node) => plan.draining.includes(node));
    if (from === undefined || isMoving(one)) continue;
    if (wanted.length > plan.copies) return { shard, from };
    const [to] = targetsFor(plan, targets, shard, from);
    if (to !== undefined) return { shard, from, to };
  }
  return null;
}

function countInZoneOf(node: NodeId, nodes: readonly NodeId[], zones: Plan["zones"]): number {
  return zones[node] ? nodes.filter((other) => zones[other] === zones[node]).length : 0;
}

/**
 * The learner that the placement group should promote, if any. No request demotes a voter, so a zone with at least half
 * of the votes is outnumbered instead, provided that the other zones have enough nodes.
 */
export function nextVoter(
  voters: readonly NodeId[],
  learners: readonly NodeId[],
  zones: Plan["zones"],
): NodeId | undefined {
  const votesInZoneOf = (node: NodeId): number => countInZoneOf(node, voters, zones);
  const [best, ...others] = learners.toSorted((a, b) => votesInZoneOf(a) - votesInZoneOf(b));
  if (best === undefined || voters.length < PLACEMENT_VOTERS) return best;
  const most = Math.max(...voters.map(votesInZoneOf));
  if (voters.length > 2 * most || votesInZoneOf(best) === most) return undefined;
  const isEnough = voters.length === 2 * most;
  return isEnough || nextVoter([...voters, best], others, zones) !== undefined ? best : undefined;
}

/** The planner asks to remove a node only when all its copies have moved. Even then, H11 has the last word. */
function memberChange(situation: Situation<FormedView>): Step | null {
  const { view, members } = situation;
  const { draining, zones } = view.plan;
  const leaving = members.filter(({ id }) => draining.includes(id) || isLost(situation, id));
  const isNeeded = (node: NodeId): boolean =>
    view.shards.some(({ wanted, copies }) => {
      const roster = leaderAmong(copies)?.members;
      return (
        roster === undefined ||
        wanted.includes(node) ||
        [...roster, ...copies].some((one) => one.node === node)
      );
    });
  // Those that are down go first, or the placement group might be left without a majority.
  const idle = leaving.filter(({ id }) => !isNeeded(id));
  const next = idle.find(({ id }) => !view.nodes.has(id)) ?? idle[0];

  const staying = members.filter((member) => !leaving.includes(member)).map(({ id }) => id);
  const voting = members.filter(({ goal }) => goal === "voter").map(({ id }) => id);
  const voters = staying.filter((id) => voting.includes(id));
  // Leaving nodes vote until they are gone, so they break ties between zones.
  const learners = staying
    .filter((id) => !voting.includes(id) && view.nodes.has(id))
    .sort((a, b) => countInZoneOf(a, voting, zones) - countInZoneOf(b, voting, zones));
  const promoted = nextVoter(voters, learners, zones);
  // An extra voter that cannot catch up must not block a removal.
  if (promoted !== undefined && (next === undefined || voters.length < PLACEMENT_VOTERS))
    return { kind: "promote", node: promoted };
  return next === undefined ? null : { kind: "remove", node: next.id };
}
