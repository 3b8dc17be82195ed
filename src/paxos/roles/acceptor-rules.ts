// The three decisions that make Paxos safe, as pure functions: when an acceptor may promise, when it may accept, and
// which value a proposer must take over from the promises. Single-decree and Multi-Paxos share them. Source: Lamport,
// "Paxos Made Simple", section 2.2 (P1a, P2c, and the two phases).
import type { Ballot } from "../terms/ballot.js";
import { NO_BALLOT } from "../terms/ballot.js";
import type { Value } from "../terms/value.js";

/** A vote, as reported in a promise. */
export interface Vote {
  readonly ballot: Ballot;
  readonly value: Value;
}

/**
 * How an acceptor that has promised `promised` answers `prepare` at `ballot` (A1): "promise" is a new promise, which
 * must be durable before the answer is sent; "again" repeats the promise it has already made.
 */
export function mayPromise(promised: Ballot, ballot: Ballot): "promise" | "again" | "reject" {
  if (ballot > promised) return "promise";
  return ballot === promised && ballot !== NO_BALLOT ? "again" : "reject";
}

/**
 * Whether an acceptor that has promised `promised` may accept at `ballot`. Accepting also promises `ballot` (A2, A3).
 */
export function mayAccept(promised: Ballot, ballot: Ballot): boolean {
  return ballot !== NO_BALLOT && ballot >= promised;
}

/**
 * Of all votes reported for one slot, the one with the highest ballot; null if there are none. Its value may already be
 * chosen, so the proposer must propose it again (P2c).
 */
export function highestVote<V extends Vote>(reports: Iterable<V>): V | null {
  let highest: V | null = null;
  for (const report of reports) if (highest === null || report.ballot > highest.ballot) highest = report;
  return highest;
}
