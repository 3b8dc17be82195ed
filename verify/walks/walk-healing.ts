// The end of a random walk: everything works again except for a few replicas that never return, and the others must
// make progress (E2).
import assert from "node:assert/strict";
import type { Random } from "../../src/base/random.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { Cluster } from "../../test/core/cluster.js";
import type { Moves } from "./walk-members.js";
import type { Log } from "./walk-traffic.js";

/**
 * A command or read that a caller gave to `id`. It must be executed everywhere, or answered, if that life of the
 * replica continues.
 */
export interface Asked {
  readonly id: ReplicaId;
  readonly incarnation: number;
  /** The command; null: a read. */
  readonly text: string | null;
  /** The number of the read. */
  readonly read: number;
}

export interface Healing {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly asked: Asked[];
  readonly log: Log;
  readonly hiddenEnds: { readonly victims: ReadonlySet<ReplicaId>; readonly strikes: number };
  readonly moves: Pick<Moves, "all" | "isEnough">;
  readonly rot: { mustFence(alive: readonly ReplicaId[], timeoutMs: number): void };
}

/** In milliseconds. */
const TIMEOUT_MS = 10_000;

/** Ends the life of `id`. Any prefix of its unsynced writes may survive. */
export function kill(
  { cluster, random, log }: Pick<Healing, "cluster" | "random" | "log">,
  id: ReplicaId,
): void {
  const pending = cluster.replica(id).waiting.length;
  const survivors = {
    turns: random.below(pending + 1),
    records: random.below(3),
    promise: random.next() < 0.5,
  };
  log(() => `crash ${id}, of ${pending} turns ${survivors.turns} survive`);
  cluster.crash(id, survivors);
}

/**
 * Within 10 s, all running replicas must have caught up without a new command, and everything that they were asked must
 * be done. Within another 10 s they must complete new requests, and it must stay that way.
 */
export function healForGood(healing: Healing): void {
  const { cluster, random, asked, log } = healing;
  const dead = chooseDead(healing);
  const alive = cluster.ids.filter((id) => !dead.includes(id));
  log(() => `heal for good without ${dead.join(", ")}`);
  const isPowerCut = random.next() < 0.2;
  for (const id of isPowerCut ? cluster.ids : dead) {
    if (cluster.replica(id).core !== null) kill(healing, id);
  }
  for (const id of alive) if (cluster.replica(id).core === null) cluster.restart(id);
  cluster.heal();
  const isLevel = () => {
    if (cluster.leaders.length !== 1) return false;
    const [first, ...others] = alive.map((id) => cluster.replica(id).executed.length);
    return others.every((length) => length === first) && pendingOf(healing, alive).length === 0;
  };
  const levelled = cluster.run(TIMEOUT_MS, isLevel);
  assert.ok(levelled, `progress: none after healing: ${evidence(healing, alive)}`);
  healing.rot.mustFence(alive, TIMEOUT_MS);
  const first = alive[0]!;
  asked.push({ ...lifeOf(cluster, first), text: "last", read: 0 });
  cluster.propose(first, "last");
  for (const id of alive) asked.push({ ...lifeOf(cluster, id), text: null, read: cluster.read(id) });
  const done = cluster.run(TIMEOUT_MS, () => pendingOf(healing, alive).length === 0);
  assert.ok(done, `progress: nothing new is done after healing: ${evidence(healing, alive)}`);
  // A8 must work even if no election happens because of it.
  const isCovering = () =>
    alive.every((id) => !cluster.core(id).state.isVoter || !cluster.core(id).state.acceptor.isFreeFaulty);
  assert.ok(
    cluster.run(TIMEOUT_MS, isCovering),
    `progress: free slots stay faulty: ${evidence(healing, alive)}`,
  );
  cluster.run(1_000);
  assert.ok(
    isLevel(),
    `progress: the replicas do not stay level under one leader: ${evidence(healing, alive)}`,
  );
}

/**
 * Chooses the replicas that never return: none, or so few that the others form both kinds of quorums with intact logs.
 */
function chooseDead({ cluster, random, hiddenEnds, moves }: Healing): ReplicaId[] {
  const { voters, phase1, phase2 } = cluster.memberships.first;
  let most = random.below(voters.length - Math.max(phase1, phase2) + 1);
  let alive = cluster.ids;
  for (const id of cluster.ids) {
    if (most === 0 || random.next() < 0.5) continue;
    if (hiddenEnds.strikes > 0 && !hiddenEnds.victims.has(id)) continue;
    const others = alive.filter((other) => other !== id);
    if (!moves.all.every((membership) => moves.isEnough(membership, others))) continue;
    most -= 1;
    alive = others;
  }
  return cluster.ids.filter((id) => !alive.includes(id));
}

function pendingOf({ cluster, asked }: Healing, alive: readonly ReplicaId[]): Asked[] {
  return asked.filter(({ id, incarnation, text, read }) => {
    if (!alive.includes(id) || cluster.replica(id).incarnation !== incarnation) return false;
    if (text === null) return !cluster.replica(id).answered.has(read);
    return alive.some((at) => !cluster.hasExecuted(at, text));
  });
}

export function lifeOf(cluster: Cluster, id: ReplicaId): Pick<Asked, "id" | "incarnation"> {
  return { id, incarnation: cluster.replica(id).incarnation };
}

function evidence(healing: Healing, alive: readonly ReplicaId[]): string {
  const { cluster } = healing;
  const states = cluster.ids.map((id) => `replica ${id}\n${cluster.replica(id).core?.describe() ?? "down"}`);
  return `${JSON.stringify(pendingOf(healing, alive))}\n${states.join("\n")}`;
}
