// Cuts links of a working core so that it stays connected and one replica that can lead still reaches a quorum. The
// core must commit again, serve clients at every replica with a path to the leader (F28), and keep one leader
// (OmniPaxos, EuroSys 2023, 2).

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { GOOD_WIRE } from "../../../src/testing/virtual/network.js";
import type { Dice } from "../../dice.js";
import type { Host } from "../world/host.js";
import type { HealedCore } from "./healed-core.js";

/** T, measured by a clock that is slow by a fifth. */
const T_MS = 625;
/** E2: something is committed again within 4 T. */
const COMMIT_MS = 4 * T_MS;
/** Commands forwarded to a leader that is gone are forwarded again T later. */
const SERVE_MS = COMMIT_MS + 2 * T_MS;
const KEPT_MS = 1000;
/**
 * A witness looks once a second whether it needs the values around its votes. Meanwhile a replica that asks it for them
 * waits longer and longer, up to 4 s, and asks its other peers in turn.
 */
const WITNESS_MS = 15_000;
const SHAPES = ["quorum-loss", "constrained", "chained", "random", "random"] as const;

/** The pairs that keep their link, lower id first, and the replica that loses all its links. */
interface Shape {
  readonly name: string;
  readonly links: readonly (readonly [ReplicaId, ReplicaId])[];
  readonly cutOff: readonly ReplicaId[];
}

export async function cutPartly(core: HealedCore, random: Dice): Promise<void> {
  const { world } = core;
  if (!core.isSound || !core.isQuorum(core.hosts)) return;
  const leader = core.leader!;
  let shape = drawShape(core, leader.id, random);
  while (!hasCandidate(core, shape)) shape = drawShape(core, leader.id, random);
  const isTold = random.next() < 0.5;
  const shown = shape.links.map(([a, b]) => `${a}-${b}`).join(" ");
  world.reach(`cut ${shape.name}`);
  world.tell(
    0,
    `${leader.id} leads; links cut, ${shape.name}, ${isTold ? "closed" : "silent"}; left: ${shown}`,
  );
  cut(core, shape, isTold);
  await serves(core, shape);
  mend(core);
  await core.levelAgain("links that are back", 3 * T_MS);
}

function drawShape(core: HealedCore, leader: ReplicaId, random: Dice): Shape {
  const name = random.choose("cut", SHAPES);
  const all = core.hosts.map(({ id }) => id);
  const others = all.filter((id) => id !== leader);
  const hub = others[random.below(others.length)]!;
  const { phase1 } = core.world.ghost.memberships.newest.membership;
  switch (name) {
    case "quorum-loss":
      return { name, links: star(hub, all), cutOff: [] };
    case "constrained": {
      const cutOff = others.length >= phase1 ? [leader] : [];
      return { name, links: star(hub, cutOff.length > 0 ? others : all), cutOff };
    }
    case "chained": {
      const last = others.filter((id) => id !== hub);
      const row = [leader, hub, ...last];
      return { name, links: row.slice(1).map((id, at) => pair(row[at]!, id)), cutOff: [] };
    }
    case "random":
      return { name, links: connected(all, phase1, random), cutOff: [] };
  }
}

/** Whether a replica that can lead has links to a quorum of voters, counting itself. */
function hasCandidate(core: HealedCore, { links }: Shape): boolean {
  return core.candidatesAmong(core.hosts).some(({ id }) => core.isQuorum(around(core, links, id)));
}

/** `id` and the replicas that it has links to. */
function around(core: HealedCore, links: Shape["links"], id: ReplicaId): Host[] {
  return [id, ...neighbours(links, id)].map((one) => core.world.host(one));
}

function pair(a: ReplicaId, b: ReplicaId): readonly [ReplicaId, ReplicaId] {
  return a < b ? [a, b] : [b, a];
}

function star(hub: ReplicaId, ids: readonly ReplicaId[]): (readonly [ReplicaId, ReplicaId])[] {
  return ids.filter((id) => id !== hub).map((id) => pair(hub, id));
}

/** A random connected graph in which one replica has links to a quorum, counting itself. */
function connected(
  ids: readonly ReplicaId[],
  phase1: number,
  random: Dice,
): (readonly [ReplicaId, ReplicaId])[] {
  for (;;) {
    const links = ids.flatMap((a) => ids.filter((b) => a < b && random.next() < 0.5).map((b) => pair(a, b)));
    const hasQuorum = ids.some((id) => neighbours(links, id).length >= phase1 - 1);
    if (hasQuorum && reachable(links, ids[0]!).size === ids.length) return links;
  }
}

function neighbours(links: Shape["links"], id: ReplicaId): ReplicaId[] {
  return links.filter((link) => link.includes(id)).map(([a, b]) => (a === id ? b : a));
}

/** All replicas with a path to `from`. */
function reachable(links: Shape["links"], from: ReplicaId): Set<ReplicaId> {
  const found = new Set([from]);
  for (const id of found) for (const next of neighbours(links, id)) found.add(next);
  return found;
}

function cut({ world, ids }: HealedCore, { links }: Shape, isTold: boolean): void {
  const { network } = world;
  for (const a of ids) {
    for (const b of ids) {
      if (a >= b || links.some(([x, y]) => x === a && y === b)) continue;
      network.wire(a, b).blocked = true;
      network.wire(b, a).blocked = true;
      if (isTold) network.reset(a, b);
    }
  }
  network.changed();
}

function mend({ world, ids }: HealedCore): void {
  for (const a of ids) for (const b of ids) if (a !== b) Object.assign(world.network.wire(a, b), GOOD_WIRE);
  world.network.changed();
}

/**
 * The replicas that must serve clients: they reach the leader directly or through one voter that has the values (E5). A
 * witness has them only while the leader needs it for a quorum (W2), and keeps them only for voters (W3).
 */
function served(core: HealedCore, { links, cutOff }: Shape, withWitness = true): Host[] {
  const leader = core.hosts.find((host) => !cutOff.includes(host.id) && host.core?.isLeading === true);
  if (leader === undefined) return [];
  const near = around(core, links, leader.id);
  const { phase2 } = core.world.ghost.memberships.newest.membership;
  const candidates = core.candidatesAmong(near);
  const behindWitness = withWitness && candidates.length < phase2 ? core.votersAmong(core.hosts) : [];
  return core.holders.filter((host) => {
    const ways = behindWitness.includes(host) ? core.votersAmong(near) : candidates;
    return around(core, links, host.id).some((peer) => ways.includes(peer));
  });
}

/** Replicas whose only way to the leader is the witness can serve once that has fetched what it lacked (W3). */
async function catchUpThroughWitness(core: HealedCore, shape: Shape): Promise<boolean> {
  const { queue, ghost } = core.world;
  const { chosenPrefix } = ghost;
  const isLate = ({ core: one }: Host) => one!.paxos.state.learner.chosenUpTo < chosenPrefix;
  const direct = served(core, shape, false);
  const far = served(core, shape).filter((host) => !direct.includes(host));
  if (far.length === 0) return true;
  const what = () => `${shape.name}: nothing comes through the witness; ${core.levels}`;
  return core.demand(queue.now + WITNESS_MS, () => !far.some(isLate), what);
}

/** Demands a first commit in time, then that all requests complete at each replica, then that the leader stays. */
async function serves(core: HealedCore, shape: Shape): Promise<void> {
  const { world } = core;
  const { name } = shape;
  const begun = world.queue.now;
  const before = world.ghost.chosenPrefix;
  core.put(core.candidatesAmong(core.hosts).filter(({ id }) => !shape.cutOff.includes(id)));
  const hasChosen = () => world.ghost.chosenPrefix > before;
  if (!(await core.demand(begun + COMMIT_MS, hasChosen, () => `${name}: nothing is chosen; ${core.levels}`)))
    return;
  // A client may give up before the path to the leader is found, but requests after that must complete.
  if (
    !(await core.demand(
      begun + SERVE_MS,
      () => core.areClientsIdle,
      () => `${name}: ${core.levels}`,
    ))
  )
    return;
  const hasLeader = () => served(core, shape).length > 0;
  if (!(await core.demand(begun + SERVE_MS, hasLeader, () => `${name}: no leader; ${core.levels}`))) return;
  if (!(await catchUpThroughWitness(core, shape))) return;
  if (!(await core.mustDo(served(core, shape), SERVE_MS, `${name}, at every replica`))) return;
  await core.until(begun + COMMIT_MS, () => false);
  if (!(await core.mustDo(served(core, shape), T_MS, `${name}, at every replica again`))) return;
  if (!(await core.mustRenew(served(core, shape), T_MS, name))) return;
  const ballots = world.ghost.ballotLife.size;
  await core.until(world.queue.now + KEPT_MS, () => false);
  if (world.ghost.ballotLife.size !== ballots) core.fail(`${name}: the leader changes again; ${core.levels}`);
}
