// The three decisions at the heart of Paxos, as pure functions: when an acceptor may promise, when it may accept, and
// which value a proposer must take over from the promises. `acceptor.ts` and `phase-one.ts` apply them. Source:
// Lamport, "Paxos Made Simple", section 2.2.
//
// A ballot is the paper's proposal number. It encodes the replica that owns it (`replicaOf`), so no two replicas share
// a ballot. `NO_BALLOT` is below them all.
import type { Ballot } from "../terms/ballot.js";
import { NO_BALLOT } from "../terms/ballot.js";
import type { Value } from "../terms/value.js";

/** A value that an acceptor has accepted, and the ballot at which it did so. */
export interface Vote {
  readonly ballot: Ballot;
  readonly value: Value;
}

/**
 * How an acceptor that has promised `promised` answers a `prepare` at `ballot` (A1). "promise" is a new promise, which
 * must be on disk before it is sent. "again" repeats the same promise, in case the first answer was lost.
 */
export function mayPromise(promised: Ballot, ballot: Ballot): "promise" | "again" | "reject" {
  if (ballot > promised) return "promise";
  return ballot === promised && ballot !== NO_BALLOT ? "again" : "reject";
}

/** An acceptor that has promised `promised` may accept at any ballot that is not lower (A2). */
export function mayAccept(promised: Ballot, ballot: Ballot): boolean {
  return ballot !== NO_BALLOT && ballot >= promised;
}

/**
 * Of all votes reported for one slot, the vote with the highest ballot; null if there are none. Its value may already
 * be chosen, so the proposer must propose it again (P3).
 */
export function highestVote<V extends Vote>(reports: Iterable<V>): V | null {
  let highest: V | null = null;
  for (const report of reports) if (highest === null || report.ballot > highest.ballot) highest = report;
  return highest;
}
