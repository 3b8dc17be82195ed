// Sending heartbeats, at the leader.
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";
import type { HealthSurvey } from "../../terms/health.js";
import type { HeartbeatMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { emptyAbove, ruleOutLostVotes } from "../damage/hooks.js";
import { knownPositions, takeSurvey } from "../health/hooks.js";
import { withLeaseRequest } from "../leases/hooks.js";

/**
 * In heartbeat intervals: how long rounds for reads may go to a quorum only, and how long that quorum has to answer.
 */
const QUORUM_ONLY = 0.1;

/** This replica has become the leader, and tells the others at once. */
export function start(p: PaxosState, now: number, out: Outbox): void {
  const promised = p.proposer.phaseOne.reports.map((report) => report.replica);
  p.heartbeats.start(promised, now);
  p.health.reports.clear();
  sendHeartbeat(p, now, out);
}

/** A message of this turn brings the followers the commit index, so it needs no announcement of its own. */
export function noteCommitIndexSent(p: PaxosState): void {
  p.heartbeats.announcedUpTo = p.learner.chosenUpTo;
}

/** Starts a round of heartbeats to every replica. */
export function sendHeartbeat(p: PaxosState, now: number, out: Outbox): void {
  noteCommitIndexSent(p);
  const survey = p.health.sendsSurvey ? { ...takeSurvey(p, now), positions: knownPositions(p, now) } : null;
  if (survey !== null) p.health.note(survey, now);
  sendRound(p, p.heartbeats.begin(now, p.heartbeatMs), p.audience, survey, now, out);
}

/** A quorum is enough to confirm reads, so rounds in quick succession go only to the voters that answer first (R1). */
export function sendReadRound(p: PaxosState, now: number, out: Outbox): void {
  const { heartbeats } = p;
  const interval = p.heartbeatMs * QUORUM_ONLY;
  const quorum = heartbeats.quickestQuorum(now, p.membership, p.self);
  if (quorum === null) {
    heartbeats.quorumOnlyUntil = now + interval;
    sendHeartbeat(p, now, out);
  } else {
    // A round for every replica follows after `interval`, in case these voters do not answer.
    sendRound(p, heartbeats.beginForQuorum(now, interval), quorum, null, now, out);
  }
}

function sendRound(
  p: PaxosState,
  round: number,
  to: readonly ReplicaId[],
  survey: HealthSurvey | null,
  now: number,
  out: Outbox,
): void {
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  const message: HeartbeatMessage = {
    kind: "heartbeat",
    ballot,
    chosenUpTo,
    round,
    quorumConnected: p.isQuorumConnected(now),
    emptyAbove: emptyAbove(p),
    full: p.diskSpace.isQuorumFull,
    digests: p.digests.newest(p.membership.voters),
    ...(survey !== null && { survey }),
  };
  // The leader's own log may have lost its tail too, and the leader does not receive its own heartbeats (A8).
  ruleOutLostVotes(p, message, out);
  if (to.length > 0) out.send(to, withLeaseRequest(p, message, now));
}
