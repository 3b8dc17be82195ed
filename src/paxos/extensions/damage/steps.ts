// The ballot boost. A follower that has lost the tail of its log may have lost votes at the leader's current ballot. It
// asks for a new ballot in its acknowledgements, and the leader runs phase 1 again (A8).
import type { PaxosState } from "../../state.js";
import { startPrepare } from "../../steps/phase-1.js";
import { isPhase1Quorum } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";

/** In units of T. A replica that keeps crashing and restarting must not keep the leader in phase 1. */
const MIN_BOOST_INTERVAL = 4;

/** The promises of the replicas that ask do not count, so the leader boosts only if it can win without them. */
export function boostBallot(p: PaxosState, now: number, out: Outbox): void {
  const { heartbeats, damage, electionMs } = p;
  if (!p.isLeading || heartbeats.asking.size === 0 || now < damage.nextBoostAt) return;
  const covering = [p.self, ...heartbeats.content(now - electionMs)];
  if (!isPhase1Quorum(p.membership, covering)) return;
  damage.nextBoostAt = now + MIN_BOOST_INTERVAL * electionMs;
  startPrepare(p, now, out);
}
