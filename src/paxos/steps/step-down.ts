// Giving up a ballot. A candidate or leader may do so at any moment without harm: the votes for its proposals stay with
// the acceptors, and the next leader finds them in phase 1. A ballot that was given up is never led again (P6).
import * as earlyLearning from "../extensions/early-learning/hooks.js";
import * as forwarding from "../extensions/forwarding/hooks.js";
import type { PaxosState } from "../state.js";
import type { Outbox } from "../terms/outbox.js";

/**
 * Gives up the ballot, with its proposals, lease and queued requests. `retry` says when this replica may run for leader
 * again.
 */
export function stepDown(p: PaxosState, now: number, retry: "soon" | "later"): void {
  p.proposer.stop();
  p.lease.giveUp();
  earlyLearning.stopLeading(p);
  // The reads and commands that were waiting here go to the next leader.
  p.reads.stop();
  forwarding.stopLeading(p);
  p.election.stop(now, retry === "soon");
}

/**
 * This replica's acceptor has just promised the ballot of another replica. The promise goes to disk (A3). The acceptor
 * would now reject this replica's own, lower ballot, so a candidate or leader steps down (P6).
 */
export function saveHigherPromise(p: PaxosState, now: number, out: Outbox): void {
  out.promise = p.acceptor.promised;
  if (p.proposer.phase !== "idle") stepDown(p, now, "later");
}
