// What the directory's leader does next, from the present state alone. Repairs come first, and each node receives one
// at a time. Drains follow, and then, only while all is well, balancing: one move at a time in the whole cluster.
import { isDeepStrictEqual } from "node:util";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import { catalogAfter, EMPTY_CATALOG, type Entries } from "../../machine/catalog.js";
import {
  bestInformed,
  isFormed,
  isMoving,
  leaderAmong,
  type NodeFacts,
  type NodeId,
  type Plan,
  type View,
} from "../mesh/view.js";
import { afterMove, firstPlacement, improvement, type Move, spreadLeaders, targetsFor } from "./placement.js";

/** The other nodes are learners of the directory, unless it needs their votes to survive the loss of a zone. */
export const DIRECTORY_VOTERS = 5;

export interface Situation {
  readonly view: View;
  /** Those of the directory that have started, and are not being removed. */
  readonly members: readonly MemberStatus[];
  /** Those that have been away for longer than `replaceAfterMs`. */
  readonly overdue: readonly NodeId[];
  /** Of this node's program. */
  readonly entries: Entries;
  /** The directory's own. */
  readonly lease: Plan["lease"];
  readonly version: number;
  newToken(): string;
}

export type Step =
  | { readonly kind: "revise"; readonly changes: Partial<Plan> }
  | { readonly kind: "promote" | "remove"; readonly node: NodeId };

export function nextStep(situation: Situation): Step | null {
  const { plan } = situation.view;
  const changes =
    plan === null
      ? firstPlan(situation)
      : (newSettings(situation, plan) ?? (isFormed(plan) ? newPlaces(situation, plan) : null));
  if (changes !== null) return { kind: "revise", changes };
  return isFormed(plan) ? memberChange(situation, plan!) : null;
}

/** The value on which all nodes agree; undefined if one is away or differs. */
function agreed<Name extends keyof NodeFacts>(
  { view, members }: Situation,
  name: Name,
): NodeFacts[Name] | undefined {
  const own = view.nodes.get(view.self)!.facts[name];
  return members.every(({ id }) => view.nodes.get(id)?.facts[name] === own) ? own : undefined;
}

function zonesOf({ view, members }: Situation): Plan["zones"] {
  return Object.fromEntries(
    members.map(({ id }) => [id, view.nodes.get(id)?.facts.zone ?? view.plan?.zones[id] ?? ""]),
  );
}

function firstPlan(situation: Situation): Omit<Plan, "revision"> | null {
  const [shards, copies, zones] = [
    agreed(situation, "shards"),
    agreed(situation, "copies"),
    zonesOf(situation),
  ];
  const { lease, version } = situation;
  if (shards === undefined || copies === undefined) return null;
  const wanted = firstPlacement(
    shards,
    { copies, zones },
    situation.members.map(({ id }) => id),
  );
  return {
    ...{ token: situation.newToken(), copies, zones, lease, version, catalog: EMPTY_CATALOG },
    ...{ founders: wanted, wanted, leaders: wanted.map(([first]) => first!), draining: [] },
  };
}

function newSettings(situation: Situation, plan: Plan): Partial<Plan> | null {
  const { view, members, entries, lease, version } = situation;
  const isProgramDue = isFormed(plan)
    ? (agreed(situation, "sum") ?? plan.catalog.sum) !== plan.catalog.sum
    : view.copies.every((copies) => leaderAmong(copies) !== undefined);
  // A restored cluster begins with the backup's catalog, and gets to the program's as in any upgrade.
  if (
    isProgramDue &&
    plan.restored !== undefined &&
    plan.restored.catalog.generation > plan.catalog.generation
  )
    return { catalog: plan.restored.catalog };
  if (isProgramDue) return { catalog: catalogAfter(plan.catalog, entries) };
  const settings = {
    lease,
    version,
    zones: zonesOf(situation),
    copies: agreed(situation, "copies") ?? plan.copies,
    draining: plan.draining.filter((node) => members.some(({ id }) => id === node)),
  };
  return isDeepStrictEqual({ ...plan, ...settings }, plan) ? null : settings;
}

/** Nobody waits for it to come back. */
function isLost({ view, members, overdue }: Situation, node: NodeId): boolean {
  const isExpected = !overdue.includes(node) && (view.nodes.has(node) || !view.plan!.draining.includes(node));
  return !isExpected || members.every(({ id }) => id !== node);
}

/** Whether a shard that moves lacks its target, or a majority. */
export function waitsForAbsent({ plan, nodes, copies }: View, shard: number): boolean {
  const voters = bestInformed(copies[shard]!)!.members.filter(({ isVoter }) => isVoter);
  const running = voters.filter(({ id }) =>
    copies[shard]!.some((copy) => copy.id === id && copy.phase === "running"),
  );
  const absent = plan!.wanted[shard]!.filter((node) => !nodes.has(node));
  const votes = (node: NodeId): boolean => voters.some((voter) => voter.node === node);
  return !absent.every(votes) || (absent.length > 0 && 2 * running.length <= voters.length);
}

function newPlaces(situation: Situation, plan: Plan): Partial<Plan> | null {
  const { view, members } = situation;
  const { wanted, draining } = plan;
  const open = members.map(({ id }) => id).filter((node) => view.nodes.has(node) && !draining.includes(node));
  // Nothing can be done for a shard without a leader.
  const led = wanted.flatMap((nodes, shard) => {
    const roster = leaderAmong(view.copies[shard])?.members;
    if (roster === undefined) return [];
    const arriving = nodes.filter((node) => !roster.some((member) => member.node === node && member.isVoter));
    return { shard, nodes, arriving };
  });
  const making = (move: Move): Partial<Plan> => ({ wanted: afterMove(wanted, move) });

  const receiving = led.flatMap(({ arriving }) => arriving);
  for (const { shard, nodes, arriving } of led) {
    // Draining its target is the way out of a move that cannot finish.
    const from =
      nodes.find((node) => isLost(situation, node)) ?? arriving.find((node) => draining.includes(node));
    if (from === undefined && nodes.length >= plan.copies) continue;
    if (nodes.length > plan.copies) return making({ shard, from });
    const to = targetsFor(plan, open, shard, from).find((node) => !receiving.includes(node));
    if (to !== undefined) return making({ shard, from, to });
  }

  // A move that waits for an absent node must not hold up the others.
  if (wanted.some((_, shard) => isMoving(view, shard) && !waitsForAbsent(view, shard))) return null;
  for (const { shard, nodes } of led) {
    const from = nodes.find((node) => draining.includes(node));
    if (from === undefined || isMoving(view, shard)) continue;
    if (nodes.length > plan.copies) return making({ shard, from });
    const [to] = targetsFor(plan, open, shard, from);
    if (to !== undefined) return making({ shard, from, to });
  }

  const isWell = wanted.every((nodes, shard) =>
    nodes.every((node) => view.copies[shard]!.some((copy) => copy.node === node && copy.isServing)),
  );
  if (!isWell || led.length < wanted.length) return null;
  const move = improvement(plan, open);
  if (move !== null) return making(move);
  const leaders = spreadLeaders(wanted, plan.leaders);
  return isDeepStrictEqual(leaders, plan.leaders) ? null : { leaders };
}

function countInZoneOf(node: NodeId, nodes: readonly NodeId[], zones: Plan["zones"]): number {
  return zones[node] ? nodes.filter((other) => zones[other] === zones[node]).length : 0;
}

/**
 * The learner that the directory should promote, if any. No request demotes a voter, so a zone with at least half of
 * the votes is outnumbered instead, provided that the other zones have enough nodes.
 */
export function nextVoter(
  voters: readonly NodeId[],
  learners: readonly NodeId[],
  zones: Plan["zones"],
): NodeId | undefined {
  const votesInZoneOf = (node: NodeId): number => countInZoneOf(node, voters, zones);
  const [best, ...others] = learners.toSorted((a, b) => votesInZoneOf(a) - votesInZoneOf(b));
  if (best === undefined || voters.length < DIRECTORY_VOTERS) return best;
  const most = Math.max(...voters.map(votesInZoneOf));
  if (voters.length > 2 * most || votesInZoneOf(best) === most) return undefined;
  const isEnough = voters.length === 2 * most;
  return isEnough || nextVoter([...voters, best], others, zones) !== undefined ? best : undefined;
}

/** A node is cut off when it leaves the directory, so it stays as long as any shard may need it. */
function memberChange(situation: Situation, { wanted, draining, zones }: Plan): Step | null {
  const { view, members } = situation;
  const leaving = members.filter(({ id }) => draining.includes(id) || isLost(situation, id));
  const isNeeded = (node: NodeId): boolean =>
    view.copies.some((copies, shard) => {
      const roster = leaderAmong(copies)?.members;
      return (
        roster === undefined ||
        wanted[shard]!.includes(node) ||
        [...roster, ...copies].some((one) => one.node === node)
      );
    });
  // Those that are down go first, or the directory might be left without a majority.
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
  if (promoted !== undefined && (next === undefined || voters.length < DIRECTORY_VOTERS))
    return { kind: "promote", node: promoted };
  return next === undefined ? null : { kind: "remove", node: next.id };
}
