// The leader decides whether the witness gets values. It gets all other messages, like any voter (W2).
import type { PaxosState } from "../../state.js";
import { holdersOf, isPhase2Quorum, type Membership } from "../../terms/membership.js";
import { isWitness } from "./hooks.js";

/** In units of T: how long a voter may take to answer before the witness takes its place. */
const VOTER_TIMEOUT = 0.5;

/** This runs once a turn, before anything is proposed. */
export function watch(p: PaxosState, now: number): void {
  if (!p.isLeading) return;
  const { membership, memberships, flows } = p;
  const newest = memberships.newest.membership;
  if (membership.witness === undefined && newest.witness === undefined) return;
  p.witness.getsValues =
    !hasQuorumWithoutWitness(p, membership, now) || !hasQuorumWithoutWitness(p, newest, now);
  if (p.witness.getsValues) return;
  for (const peer of p.others) {
    const progress = flows.to(peer);
    // A voter that counts as behind gets no new proposals. When it is needed, it gets all that are still open.
    if (isWitness(p, peer) && !progress.isBehind) progress.loseAll();
  }
}

/** Whether the voters that have a state, and answer, are a quorum. The leader itself counts if its disk keeps up. */
function hasQuorumWithoutWitness(p: PaxosState, membership: Membership, now: number): boolean {
  const timeout = VOTER_TIMEOUT * p.electionMs;
  const answering = holdersOf(membership).filter((voter) => {
    if (voter === p.self) return p.flows.own.age(now) <= timeout;
    const heardAt = p.heartbeats.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY;
    const isAlive = p.election.linked.has(voter) && heardAt > now - timeout;
    return isAlive && (p.flows.others.get(voter)?.age(now) ?? 0) <= timeout;
  });
  return isPhase2Quorum(membership, answering);
}
