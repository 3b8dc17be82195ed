// What a leader does with a witness, a voter that has a log but no state. It gets no values while enough other voters
// answer (W2). Everything else is sent to it as to any voter.

import type { PaxosState } from "../state.js";
import type { ReplicaId } from "../terms/ballot.js";
import { holdersOf, isPhase2Quorum, type Membership } from "../terms/membership.js";

/** In units of T: how long a voter may take to answer before the witness takes its place. */
const VOTER_TIMEOUT = 0.5;

/** Whether `replica` is a witness now, or when the newest membership begins. */
export function isWitness({ membership, memberships }: PaxosState, replica: ReplicaId): boolean {
  return membership.witness === replica || memberships.newest.membership.witness === replica;
}

/** Decides whether the witness gets values. Call this once a turn, before anything is proposed. */
export function watchWitness(p: PaxosState, now: number): void {
  if (!p.isLeading) return;
  const { membership, memberships, flows } = p;
  const newest = memberships.newest.membership;
  if (membership.witness === undefined && newest.witness === undefined) return;
  p.witness.getsValues = !isAnswered(p, membership, now) || !isAnswered(p, newest, now);
  if (p.witness.getsValues) return;
  for (const peer of p.others) {
    const flow = flows.to(peer);
    // Once it is asked, it gets everything that is still in flight.
    if (isWitness(p, peer) && !flow.isBehind) flow.loseAll();
  }
}

/** Whether the voters that have a state, and answer, are a quorum. The leader itself counts if its disk keeps up. */
function isAnswered(p: PaxosState, membership: Membership, now: number): boolean {
  const timeout = VOTER_TIMEOUT * p.electionMs;
  const answering = holdersOf(membership).filter((voter) => {
    if (voter === p.self) return p.flows.own.age(now) <= timeout;
    const heardAt = p.heartbeats.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY;
    const isAlive = p.election.linked.has(voter) && heardAt > now - timeout;
    return isAlive && (p.flows.others.get(voter)?.age(now) ?? 0) <= timeout;
  });
  return isPhase2Quorum(membership, answering);
}
