// The timers of a replica, and the pre-vote with which it decides whether to run for leader. The messages of a pre-vote
// are called `canvass` and `canvassReply`.
import type { PaxosState } from "../../state.js";
import { catchUpFrom } from "../../steps/learn.js";
import { sendPrepare, startPrepare } from "../../steps/phase-1.js";
import { stepDown } from "../../steps/step-down.js";
import { NO_BALLOT, type ReplicaId } from "../../terms/ballot.js";
import type { CanvassMessage, CanvassReplyMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { sendHeartbeat } from "../heartbeats/hooks.js";
import { promiseInFlightTo } from "../stalls/hooks.js";
import { isWitness } from "../witness/hooks.js";

/** Does what is due because time has passed: a heartbeat, a repeated prepare, stepping down, or a pre-vote. */
export function tick(p: PaxosState, now: number, out: Outbox): void {
  switch (p.proposer.phase) {
    case "leading":
      // A leader without a quorum gets nothing chosen, so it steps down. A new leader has T to find its quorum, since
      // phase 2 may need more voters than have promised (E3).
      if (now - p.proposer.startedAt >= p.electionMs && !p.isQuorumConnected(now)) stepDown(p, now, "later");
      else if (now >= p.heartbeats.nextAt) sendHeartbeat(p, now, out);
      return;
    case "preparing":
      if (now - p.proposer.startedAt >= p.electionMs) stepDown(p, now, "later");
      else if (now - p.proposer.preparedAt >= p.heartbeatMs) sendPrepare(p, p.others, now, out);
      return;
    case "idle":
      tickFollower(p, now, out);
  }
}

/** When the next heartbeat, prepare or pre-vote is due, or the leader will count as silent. */
export function nextTickAt(p: PaxosState, now: number): number {
  const { proposer, election } = p;
  if (proposer.phase === "leading") return p.heartbeats.nextAt;
  if (proposer.phase === "preparing") {
    return Math.min(proposer.preparedAt + p.heartbeatMs, proposer.startedAt + p.electionMs);
  }
  if (election.canvass !== null || election.via !== 0)
    return Math.min(election.candidacyAt, now + p.heartbeatMs);
  if (election.hearsLeader(now)) return Math.min(election.candidacyAt, election.heardAt + p.electionMs);
  return election.candidacyAt;
}

/** A follower starts a pre-vote when its timer ends, and prepares a ballot once a quorum is willing to follow (P1). */
function tickFollower(p: PaxosState, now: number, out: Outbox): void {
  const { election } = p;
  if (!p.isVoter) {
    if (now >= election.candidacyAt) informVoters(p, now, out);
    return;
  }
  if (!mayRunForLeader(p)) {
    election.candidacyAt = Number.POSITIVE_INFINITY;
    return;
  }
  // While this replica has granted a lease to another leader, it must not promise any other ballot, not even its own
  // (R3).
  const isBound = p.grant.keepsOut(p.self, now);
  if (now >= election.candidacyAt) onElectionTimeout(p, isBound, now, out);
  if (!election.isElectable(p.membership)) return;
  if (isBound || waitsToCatchUp(p, now)) return;
  startPrepare(p, now, out);
}

/**
 * A witness never leads (W1). A replica that is stopping or has a wrong state starts no pre-vote, unless it is the only
 * voter.
 */
function mayRunForLeader(p: PaxosState): boolean {
  if (isWitness(p, p.self)) return false;
  return !(p.election.isLeaving || p.digests.isFenced) || p.others.length === 0;
}

/** Starts a pre-vote, unless there is a reason to wait longer. Either way, it sets the timer again. */
function onElectionTimeout(p: PaxosState, isBound: boolean, now: number, out: Outbox): void {
  const { election, diskSpace, grant } = p;
  if (now < p.snapshots.offeredUntil) {
    // This replica needs a snapshot, so it could not make progress as the leader (F27).
    election.postpone(p.snapshots.offeredUntil, 0, p.electionMs / 4);
  } else if (election.hearsLeader(now)) {
    election.postpone(election.heardAt, p.electionMs, 2 * p.electionMs);
  } else if (isBound && !election.isSuspected) {
    election.postpone(grant.until, 0, p.heartbeatMs);
  } else if (diskSpace.isFull && !diskSpace.hasDelayedCandidacy && p.others.length > 0) {
    // A full leader would refuse commands that the others have room for, so they get the first chance (F29).
    diskSpace.hasDelayedCandidacy = true;
    election.postpone(now, p.electionMs, 1.5 * p.electionMs);
  } else {
    const round = election.begin(now);
    if (p.others.length > 0) out.send(p.others, { kind: "canvass", round, chosenUpTo: p.learner.chosenUpTo });
    // A replica that is bound by a lease cannot run yet. It asks anyway, because the answers can name a relay (E5).
    if (isBound && election.candidacyAt > grant.until) election.postpone(grant.until, 0, p.heartbeatMs);
  }
}

/** A replica that lacks more than alpha values could propose nothing, so it catches up first, for T at most (E4). */
function waitsToCatchUp(p: PaxosState, now: number): boolean {
  const { election } = p;
  if (p.catchUp.heardUpTo - p.learner.chosenUpTo <= p.memberships.alpha) return false;
  if (election.catchUpUntil === 0) election.catchUpUntil = now + p.electionMs;
  return now < election.catchUpUntil;
}

/**
 * A replica that is not a voter never runs for leader, but it sends a pre-vote request if it hears no leader. The
 * request says how much is chosen, which matters if the voters do not know yet that they are voters (E6). If they do
 * hear a leader, their answers name a relay to it, so this replica asks as often as a refused candidate does (E5).
 */
function informVoters(p: PaxosState, now: number, out: Outbox): void {
  const { election } = p;
  election.postpone(now, p.electionMs, 2 * p.electionMs);
  if (election.hearsLeader(now) || p.others.length === 0) return;
  election.postpone(now, p.electionMs / 8, p.electionMs / 4);
  out.send(p.others, { kind: "canvass", round: election.nextRound, chosenUpTo: p.learner.chosenUpTo });
}

/** Answers whether this replica would follow `from`. The answer is only advice, and promises nothing (E2). */
export function onPreVote(p: PaxosState, from: ReplicaId, m: CanvassMessage, now: number, out: Outbox): void {
  const leads = p.isLeading && p.isQuorumConnected(now);
  // A candidate that knows more chosen values may have become a voter while this replica was away (E6).
  const mayLead = p.membership.voters.includes(from) || m.chosenUpTo > p.learner.chosenUpTo;
  // A long promise needs time to arrive, so this replica refuses other candidates while it is on its way (E2).
  const isPromising = ![0, from].includes(promiseInFlightTo(p, now));
  const isFree = !p.grant.keepsOut(from, now) && !isPromising;
  const willing = isFree && !leads && mayLead && p.election.isWilling(from, now, p.membership);
  const hears = p.election.hearsLeader(now);
  out.send([from], {
    kind: "canvassReply",
    round: m.round,
    willing,
    promised: p.acceptor.promised,
    chosenUpTo: p.learner.chosenUpTo,
    leader: leads ? p.self : hears ? p.election.leader : 0,
  });
  if (willing && p.proposer.phase === "idle") p.election.yield(now);
  catchUpFrom(p, from, m.chosenUpTo, now + p.heartbeatMs);
}

/** Counts an answer. If it completes a quorum, `tick` prepares a ballot at the end of this turn. */
export function onPreVoteReply(p: PaxosState, from: ReplicaId, m: CanvassReplyMessage, now: number): void {
  catchUpFrom(p, from, m.chosenUpTo, now);
  if (p.proposer.phase !== "idle") return;
  if (p.isVoter) p.election.answer(from, m, now, p.membership);
  else p.election.route(from, m.leader, now, p.membership);
}

/** Tells the program when the leader or its ballot has changed. A leader counts if it is heard or has a relay. */
export function reportLeader(p: PaxosState, now: number, out: Outbox): void {
  const { election } = p;
  const isKnown = p.isLeading || election.hearsLeader(now) || election.via !== 0;
  const leader = isKnown ? election.leader : 0;
  const ballot = isKnown ? election.leaderBallot : NO_BALLOT;
  if (leader === election.reportedLeader && ballot === election.reportedBallot) return;
  election.reportedLeader = leader;
  election.reportedBallot = ballot;
  out.notices.push({ kind: "leader", leader, ballot });
}
