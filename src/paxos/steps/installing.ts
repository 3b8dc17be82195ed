// Installing a snapshot, when the other replicas' logs no longer have the values that this replica is missing (A5, L4).
// A snapshot never lowers anything and leaves the votes above its slot alone. If this replica is already as far, the
// snapshot is ignored.

import type { PaxosState } from "../state.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { Memberships } from "../terms/membership.js";
import type { Outbox } from "../terms/outbox.js";
import { transfer } from "./leadership.js";
import { advance } from "./learning.js";
import { stopLeading } from "./stepping-down.js";

/**
 * A replica that needs a snapshot hands leadership to the replica that offers one, because it could soon propose
 * nothing (P5). It does not run for leader until T has passed since the last offer (F27).
 */
export function onOffered(p: PaxosState, from: ReplicaId, upTo: Slot, now: number, out: Outbox): void {
  if (upTo <= p.learner.chosenUpTo) return;
  p.snapshots.offeredUntil = now + p.electionMs;
  p.catchUp.askSoon(now + 2 * p.heartbeatMs);
  if (p.proposer.phase === "preparing") stopLeading(p, now, false);
  else transfer(p, from, now, out);
}

/** The state after `upTo` has been installed and is durable, and the log no longer contains the slots up to it. */
export function onInstalled(
  p: PaxosState,
  upTo: Slot,
  memberships: Memberships | undefined,
  now: number,
  out: Outbox,
): void {
  // The digests of the previous state do not apply to this one, which will get its own.
  p.digests.forget(p.self);
  if (upTo <= p.learner.chosenUpTo) {
    p.learner.compact(upTo);
    return;
  }
  // P6: the snapshot does not tell whether the values we proposed were chosen, or others. L2 needs a leader that knows.
  for (const slot of p.proposer.inFlight.keys()) {
    if (slot > upTo) continue;
    stopLeading(p, now, true);
    break;
  }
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
  if (p.isLeading) p.flows.reach(p.others);
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askAt = now;
}
