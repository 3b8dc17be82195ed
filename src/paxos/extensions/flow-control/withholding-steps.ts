// The leader withholds values from some voters for as long as the others make a quorum. A witness has no use for them
// (W2). A voter that is far behind would have to keep them in memory, and they would take its link from the values that
// it lacks (P9). Such a voter gets all other messages. This is safe, because to withhold a value is to lose a message.
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";
import type { Ailment } from "../../terms/health.js";
import { isPhase2Quorum, type Membership } from "../../terms/membership.js";
import { ailmentOf } from "../health/hooks.js";
import { isWitness } from "../witness/hooks.js";
import { declines, isCatchingUp } from "./hooks.js";

/** In units of T: how long a voter may take to answer before those without values take its place. */
const VOTER_TIMEOUT = 0.5;
const ABSENCES: readonly (Ailment | null)[] = ["unreachable", "silent"];

/** This runs once a turn, before anything is proposed. */
export function watch(p: PaxosState, now: number): void {
  if (!p.isLeading) return;
  const { flows, membership, memberships } = p;
  const hasOnDemand = p.others.some((peer) => isOnDemand(p, peer));
  flows.needsAllVoters =
    hasOnDemand &&
    !(hasRegularQuorum(p, membership, now) && hasRegularQuorum(p, memberships.newest.membership, now));
  flows.waitsForCatchUp = flows.needsAllVoters && waitsForCatchUp(p, now);
  if (flows.waitsForCatchUp) flows.waitedAt = now;
  if (!hasOnDemand) return;
  for (const peer of p.others) {
    const progress = flows.to(peer);
    // A voter that counts as behind gets no new proposals. When it is needed, it gets all that are still open.
    if (!progress.isBehind && isWithheld(p, peer)) progress.loseAll();
  }
}

export function isWithheld(p: PaxosState, peer: ReplicaId): boolean {
  return !p.flows.needsAllVoters && isOnDemand(p, peer);
}

/** Whether `voter` gets values only while it is needed. */
function isOnDemand(p: PaxosState, voter: ReplicaId): boolean {
  return isWitness(p, voter) || isCatchingUp(p, voter);
}

function waitsForCatchUp(p: PaxosState, now: number): boolean {
  const { voters } = p.membership;
  // A voter with another ailment may still vote, be it slowly or only for a deletion.
  const voting = voters.filter(
    (voter) => !declines(p, voter) && !ABSENCES.includes(ailmentOf(p, voter, now)),
  );
  return voters.some((voter) => declines(p, voter)) && !isPhase2Quorum(p.membership, voting);
}

/** Whether the voters that always get values, and answer, are a quorum. The leader counts if its disk keeps up. */
function hasRegularQuorum(p: PaxosState, membership: Membership, now: number): boolean {
  const timeout = VOTER_TIMEOUT * p.electionMs;
  const answering = membership.voters.filter((voter) => {
    if (voter === p.self) return p.flows.own.age(now) <= timeout;
    const heardAt = p.heartbeats.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY;
    const isAlive = p.election.linked.has(voter) && heardAt > now - timeout;
    return isAlive && !isOnDemand(p, voter) && (p.flows.others.get(voter)?.age(now) ?? 0) <= timeout;
  });
  return isPhase2Quorum(membership, answering);
}
