// What the core does when the log is compacted, and when a snapshot is offered or installed.
import type { PaxosState } from "../../state.js";
import { advance } from "../../steps/learn.js";
import { stepDown } from "../../steps/step-down.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { Memberships } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";
import { followMembership } from "../flow-control/hooks.js";
import { transferLeadership } from "../transfer/steps.js";

/** The state after `upTo` is on disk, so the log may drop the slots up to there (A5). */
export function onCompact(p: PaxosState, upTo: Slot, out: Outbox): void {
  p.learner.compact(upTo);
  out.notices.push({ kind: "compact", upTo });
}

/**
 * A replica that needs a snapshot could soon propose nothing (P5). So it transfers its leadership to the replica that
 * offers the snapshot, and does not run for leader until T has passed since the last offer (F27).
 */
export function onOffered(p: PaxosState, from: ReplicaId, upTo: Slot, now: number, out: Outbox): void {
  if (upTo <= p.learner.chosenUpTo) return;
  p.snapshots.offeredUntil = now + p.electionMs;
  p.catchUp.askSoon(now + 2 * p.heartbeatMs);
  if (p.proposer.phase === "preparing") stepDown(p, now, "later");
  else transferLeadership(p, from, now, out);
}

/**
 * The state after `upTo` is installed and on disk, and the log no longer has the slots up to it. The promise and the
 * votes above `upTo` stay, because the snapshot says nothing about them (A5).
 */
export function onInstalled(
  p: PaxosState,
  upTo: Slot,
  memberships: Memberships | undefined,
  now: number,
  out: Outbox,
): void {
  // The digests of the previous state say nothing about the installed one (C1).
  p.digests.forget(p.self);
  if (upTo <= p.learner.chosenUpTo) {
    p.learner.compact(upTo);
    return;
  }
  // A snapshot does not show whether this leader's proposals have won. The leader's commit index would claim that they
  // have, so the leader steps down (L2, P6).
  if ([...p.proposer.inFlight.keys()].some((slot) => slot <= upTo)) stepDown(p, now, "soon");
  p.learner.install(upTo);
  if (memberships !== undefined) {
    p.memberships = memberships;
    out.notices.push({ kind: "memberships", memberships });
  }
  p.durability.install(upTo);
  p.acceptor.settleUpTo(upTo);
  p.snapshots.offeredUntil = 0;
  p.catchUp.settle(upTo);
  advance(p, out);
  followMembership(p);
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askAt = now;
}
