// The leader takes a new ballot to help a damaged replica, if that replica may have voted at the current ballot before
// the damage (A8). It does so only if it can be elected without that replica.

import type { PaxosState } from "../state.js";
import { isPhase1Quorum } from "../terms/membership.js";
import type { Outbox } from "../terms/outbox.js";
import { startPrepare } from "./leadership.js";

/**
 * In units of T: the shortest time between two new ballots. A replica that keeps crashing and restarting must not bring
 * the others to a halt.
 */
const PACE = 4;

export function renewBallot(p: PaxosState, now: number, out: Outbox): void {
  const { heartbeats, electionMs } = p;
  if (!p.isLeading || heartbeats.asking.size === 0 || now < p.damage.nextBoostAt) return;
  const covering = [p.self, ...heartbeats.content(now - electionMs)];
  if (!isPhase1Quorum(p.membership, covering)) return;
  p.damage.nextBoostAt = now + PACE * electionMs;
  startPrepare(p, now, out);
}
