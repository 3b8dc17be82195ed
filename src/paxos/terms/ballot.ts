// A ballot (a proposal number) is one safe integer, `round * 65536 + replicaId`. So ballots are compared with `<`, and
// two replicas can never use the same one. Source: Lamport, "Paxos Made Simple", section 2.2.
import { assert } from "../../base/assert.js";

/** Identifies a replica: 1 to 65535, never used twice in a cluster. */
export type ReplicaId = number;
/** The number of one instance of Paxos, that is, a position in the log. Starts at 1. */
export type Slot = number;
/** `round * 65536 + replicaId`; 0 means none. */
export type Ballot = number;

const REPLICAS = 65536;
export const NO_BALLOT: Ballot = 0;
/** As the end of a range of slots, it means "and all slots after that". */
export const LAST_SLOT: Slot = Number.MAX_SAFE_INTEGER;

export function ballotOf(round: number, replica: ReplicaId): Ballot {
  assert(Number.isSafeInteger(round) && round > 0, "a round is a positive integer");
  assert(Number.isInteger(replica) && replica > 0 && replica < REPLICAS, "a replica id is 1 to 65535");
  const ballot = round * REPLICAS + replica;
  assert(Number.isSafeInteger(ballot), "a ballot is a safe integer");
  return ballot;
}

export function roundOf(ballot: Ballot): number {
  return Math.floor(ballot / REPLICAS);
}

export function replicaOf(ballot: Ballot): ReplicaId {
  return ballot % REPLICAS;
}

/** The lowest ballot that belongs to `replica` and is higher than `ballot`. */
export function ballotAbove(ballot: Ballot, replica: ReplicaId): Ballot {
  return ballotOf(roundOf(ballot) + 1, replica);
}

/** `b7.2`: round 7, replica 2. */
export function describeBallot(ballot: Ballot): string {
  return ballot === NO_BALLOT ? "b0" : `b${roundOf(ballot)}.${replicaOf(ballot)}`;
}
