// What can be seen of a replica's core, as plain data: for pictures of a cluster.

import type { PaxosState } from "../state.js";
import type { Ballot, ReplicaId, Slot } from "../terms/ballot.js";
import type { Accepted, ChosenEntry } from "../terms/message.js";

export interface CoreStatus {
  readonly role: "follower" | "candidate" | "leader";
  /** The ballot that it leads or prepares; 0 for a follower. */
  readonly ballot: Ballot;
  /** Whom it follows or is itself; 0 if it knows no leader, or has promised a higher ballot than that leader's. */
  readonly leader: ReplicaId;
  readonly promised: Ballot;
  /** Who has promised its ballot to this candidate or leader. */
  readonly promises: readonly ReplicaId[];
  /** For a leader: who has voted, by slot. */
  readonly votes: ReadonlyMap<Slot, readonly ReplicaId[]>;
  /** Its own votes, and values known to be chosen above a gap. */
  readonly accepted: readonly Accepted[];
  readonly learned: readonly ChosenEntry[];
}

export const NO_VOTES: CoreStatus["votes"] = new Map();

export function statusOf(state: PaxosState): CoreStatus {
  const { acceptor, election, learner, proposer, isLeading } = state;
  const isCandidate = proposer.phase === "preparing";
  const isActive = isLeading || isCandidate;
  return {
    role: isLeading ? "leader" : isCandidate ? "candidate" : "follower",
    ballot: isActive ? proposer.ballot : 0,
    leader: acceptor.promised > election.leaderBallot ? 0 : election.reportedLeader,
    promised: acceptor.promised,
    promises: isActive ? proposer.phaseOne.reports.map(({ replica }) => replica) : [],
    votes: isLeading
      ? new Map([...proposer.inFlight.values()].map(({ slot, votes }) => [slot, [...votes]]))
      : NO_VOTES,
    accepted: [...acceptor.votes.values()],
    learned: Array.from(learner.above, ([slot, value]) => ({ slot, value })),
  };
}
