// What the leader does about proposals that are held back, lost or late (P7).

import type { Proposal } from "../../roles/proposer.js";
import type { PaxosState } from "../../state.js";
import { startPrepare } from "../../steps/phase-1.js";
import { sendAccepts } from "../../steps/phase-2.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { Outbox } from "../../terms/outbox.js";
import { quorumWithSlot } from "../health/hooks.js";
import { transferLeadership } from "../transfer/steps.js";
import { isWitness } from "../witness/hooks.js";
import { SLOWEST_BYTES_PER_MS } from "./retransmit-timeout.js";
import { isWithheld } from "./withholding-steps.js";

/** Busy disks differ somewhat by chance. A disk that is this many times slower than another has its own problem. */
const MUCH_SLOWER = 4;

/** Sends each voter the proposals that were lost, or were held back because it had no room. */
export function resend(p: PaxosState, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  for (const peer of p.others) {
    if (p.flows.to(peer).isBehind && !isWithheld(p, peer)) sendMissing(p, peer, now, out);
  }
}

/** Sends `peer` the proposals that it has not acknowledged and that are not on their way, as far as it has room. */
function sendMissing(p: PaxosState, peer: ReplicaId, now: number, out: Outbox): void {
  const progress = p.flows.to(peer);
  const { inFlight } = p.proposer;
  const missing: Proposal[] = [];
  progress.isBehind = false;
  for (const slot of [...inFlight.keys()].sort((a, b) => a - b)) {
    const proposal = inFlight.get(slot)!;
    if (proposal.votes.includes(peer) || progress.has(slot)) continue;
    if (!progress.take(slot, proposal.value.length, p.heartbeats.round, now)) break;
    missing.push(proposal);
  }
  sendAccepts(p, [peer], missing, out);
}

/** A long message is making slow progress on the link to `peer`. */
export function onCarrying(p: PaxosState, peer: ReplicaId, now: number): void {
  const progress = p.flows.others.get(peer);
  if (progress !== undefined) progress.carriedAt = now;
}

/** Looks for proposals that take too long: on the way to a follower, on the leader's own disk, or to be chosen. */
export function watchProposals(p: PaxosState, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  for (const peer of p.others) {
    p.flows.to(peer).loseLate(p.heartbeats.acked.get(peer) ?? 0, 4 * p.heartbeatMs, now);
  }
  if (p.flows.own.age(now) > 4 * p.electionMs) onSlowDisk(p, now, out);
  if (!p.isLeading) return;
  let oldest: Proposal | undefined;
  for (const proposal of p.proposer.inFlight.values()) {
    if (oldest === undefined || proposal.proposedAt < oldest.proposedAt) oldest = proposal;
  }
  if (oldest !== undefined && isStuck(p, oldest, now)) onStuckProposal(p, oldest, now, out);
}

/** Whether a proposal is overdue, although it is on the leader's own disk and no slow link explains the delay. */
function isStuck(p: PaxosState, { proposedAt, value, votes }: Proposal, now: number): boolean {
  const timeout = 4 * p.electionMs + value.length / SLOWEST_BYTES_PER_MS;
  // A wait for a voter that declines does not count. A new ballot would not help, and would stop the reads too (P9).
  if (now - Math.max(proposedAt, p.flows.waitedAt) <= timeout || !votes.includes(p.self)) return false;
  return !p.others.some((peer) => !votes.includes(peer) && now - p.flows.to(peer).movedAt <= timeout);
}

/** The leader first tries a new ballot. If nothing has been chosen since it last did so, it lets another voter try. */
function onStuckProposal(p: PaxosState, proposal: Proposal, now: number, out: Outbox): void {
  const text = `no quorum for slot ${proposal.slot}`;
  const votes = [...proposal.votes];
  if (p.flowControl.retriedAtSlot !== p.learner.chosenUpTo) {
    p.flowControl.retriedAtSlot = p.learner.chosenUpTo;
    out.notices.push({ kind: "alarm", text: `${text}; retrying with a higher ballot`, votes });
    startPrepare(p, now, out);
    return;
  }
  p.flowControl.retriedAtSlot = -1;
  out.notices.push({ kind: "alarm", text: `${text}; another voter takes over the leadership`, votes });
  if (!transferLeadership(p, 0, now, out)) startPrepare(p, now, out);
}

/**
 * The others can form a quorum without the leader's vote, until too much is waiting for the leader's disk. Then the
 * leader transfers its leadership, but only to a replica with a much faster disk. If all disks are slow, a new leader
 * would not help, and would have to propose everything again.
 */
function onSlowDisk(p: PaxosState, now: number, out: Outbox): void {
  const { own } = p.flows;
  const { slot } = own.parcels[0]!;
  const text = `the disk of this leader is too slow: it is still writing slot ${slot}`;
  const quickest = !own.isFull ? 0 : quickestDisk(p, slot, own.age(now) / MUCH_SLOWER, now);
  if (quickest !== 0 && transferLeadership(p, quickest, now, out)) {
    out.notices.push({ kind: "alarm", text: `${text}; another voter takes over the leadership` });
  } else if (p.flowControl.slowDiskSlot !== slot && !p.diskSpace.isFull) {
    p.flowControl.slowDiskSlot = slot;
    out.notices.push({ kind: "alarm", text: `${text}; check that disk, and what else writes to it` });
  }
}

/** Of the voters that have synced `slot`, the one with the fastest disk, if that takes less than `ms`; otherwise 0. */
function quickestDisk(p: PaxosState, slot: Slot, ms: number, now: number): ReplicaId {
  let quickest: ReplicaId = 0;
  let least = ms;
  // A hung disk can look quick, because its values count as lost and are then no longer in flight (E10).
  for (const peer of quorumWithSlot(p, slot, now)) {
    const progress = p.flows.to(peer);
    const delay = Math.max(progress.lately, progress.age(now));
    if (delay >= least || isWitness(p, peer)) continue;
    quickest = peer;
    least = delay;
  }
  return quickest;
}
