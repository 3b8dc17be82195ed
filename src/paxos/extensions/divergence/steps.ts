// What a replica does when digests arrive. If its state differs from the majority's, it is fenced: it stops leading and
// answers no reads. It still promises and votes, because its log is correct (C1).
import type { PaxosState } from "../../state.js";
import { stepDown } from "../../steps/step-down.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { StateDigest } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { transferToBest } from "../transfer/steps.js";

/** In units of T: if digests differ, how long to wait for missing ones before reporting that no majority agrees. */
const DIGEST_TIMEOUT = 4;

/** The program has computed the digest of this replica's state after `slot`. */
export function onOwnDigest(p: PaxosState, slot: Slot, digest: number, now: number, out: Outbox): void {
  if (p.digests.note({ replica: p.self, slot, digest })) compare(p, now, out);
}

/** A follower has sent its digest to the leader. */
export function onDigest(p: PaxosState, digest: StateDigest, now: number, out: Outbox): void {
  if (noteOther(p, digest)) compare(p, now, out);
}

/** The leader has passed on the digests of all voters. */
export function onDigests(p: PaxosState, digests: readonly StateDigest[], now: number, out: Outbox): void {
  let hasNew = false;
  for (const digest of digests) if (noteOther(p, digest)) hasNew = true;
  if (hasNew) compare(p, now, out);
}

/** Stores the digest of another voter, and returns whether it is new. This replica knows its own digests best. */
function noteOther(p: PaxosState, digest: StateDigest): boolean {
  return digest.replica !== p.self && p.membership.voters.includes(digest.replica) && p.digests.note(digest);
}

/** If digests differ and the missing ones are overdue, this reports that no majority agrees. */
export function watchDigests(p: PaxosState, now: number, out: Outbox): void {
  const { dividedSince, dividedAt } = p.digests;
  if (now < dividedSince + DIGEST_TIMEOUT * p.electionMs || dividedAt > 0) return;
  compare(p, now, out);
}

function compare(p: PaxosState, now: number, out: Outbox): void {
  const { digests } = p;
  if (digests.isFenced) return;
  const verdict = digests.judge(p.self, p.membership.voters);
  switch (verdict.kind) {
    case "open":
      return;
    case "sound":
      clearDivided(p, out);
      return;
    case "diverged":
      clearDivided(p, out);
      out.notices.push(verdict);
      onFenced(p, verdict.members, now, out);
      return;
    case "divided": {
      // The program hears of a difference twice at most: when it appears, and when no digest can decide it any more.
      const { slot } = verdict;
      const isNew = !digests.isDivided;
      digests.dividedSince = Math.min(digests.dividedSince, now);
      const isOpen = !verdict.isFinal && now < digests.dividedSince + DIGEST_TIMEOUT * p.electionMs;
      if (digests.dividedAt > 0 || (isOpen && !isNew)) return;
      if (!isOpen) digests.dividedAt = slot;
      out.notices.push({ kind: "divided", slot, isOpen });
      return;
    }
  }
}

/** Tells the program that a difference without a majority is over, if there was one. */
function clearDivided({ digests }: PaxosState, out: Outbox): void {
  if (!digests.isDivided) return;
  digests.dividedSince = Number.POSITIVE_INFINITY;
  digests.dividedAt = 0;
  out.notices.push({ kind: "divided", slot: 0, isOpen: false });
}

/** This replica's state is wrong, so its digests no longer count. If it leads, one of `members` takes over. */
export function onFenced(p: PaxosState, members: readonly ReplicaId[], now: number, out: Outbox): void {
  p.digests.isFenced = true;
  p.digests.forget(p.self);
  if (transferToBest(p, members, now, out)) return;
  if (p.proposer.phase !== "idle") stepDown(p, now, "later");
}

/**
 * This replica's state was replaced by a correct one, or the operator has chosen to keep it (C3). The states of other
 * replicas may have been replaced too, so the comparison starts again.
 */
export function onResynced(p: PaxosState, now: number, out: Outbox): void {
  p.digests.isFenced = false;
  p.digests.forgetAll();
  clearDivided(p, out);
  if (p.proposer.phase === "idle") p.election.postpone(now, p.electionMs, 2 * p.electionMs);
}
