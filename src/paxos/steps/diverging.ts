// What a replica does when its state differs from the majority's (C1). It stops leading and answers no reads, but still
// promises, accepts and acknowledges, because its votes are correct.

import type { PaxosState } from "../state.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { StateDigest } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { transfer } from "./leadership.js";
import { stopLeading } from "./stepping-down.js";

/**
 * In units of T: when digests differ, how long to wait for the missing ones before reporting that no majority agrees.
 */
const DIGEST_TIMEOUT = 4;

/** This replica's own digest after `slot`. */
export function onDigest(p: PaxosState, slot: Slot, digest: number, now: number, out: Outbox): void {
  if (p.digests.note({ replica: p.self, slot, digest })) judge(p, now, out);
}

/** Digests of other replicas. Only this replica itself reports its own, so others' reports about it are ignored. */
export function onVoices(p: PaxosState, voices: readonly StateDigest[], now: number, out: Outbox): void {
  let isNews = false;
  for (let i = 0; i < voices.length; i += 1) if (isNewsOf(p, voices[i]!)) isNews = true;
  if (isNews) judge(p, now, out);
}

/** Like `onVoices`, for a single digest. */
export function onVoice(p: PaxosState, voice: StateDigest, now: number, out: Outbox): void {
  if (isNewsOf(p, voice)) judge(p, now, out);
}

function isNewsOf(p: PaxosState, voice: StateDigest): boolean {
  return voice.replica !== p.self && p.membership.voters.includes(voice.replica) && p.digests.note(voice);
}

/** Called as time passes: missing digests may be overdue, and then it is reported that no majority agrees. */
export function watchDigests(p: PaxosState, now: number, out: Outbox): void {
  const { dividedSince, dividedAt } = p.digests;
  if (now < dividedSince + DIGEST_TIMEOUT * p.electionMs || dividedAt > 0) return;
  judge(p, now, out);
}

function judge(p: PaxosState, now: number, out: Outbox): void {
  const { digests } = p;
  if (digests.isFenced) return;
  const verdict = digests.judge(p.self, p.membership.voters);
  switch (verdict.kind) {
    case "open":
      return;
    case "sound":
      calm(p, out);
      return;
    case "diverged":
      calm(p, out);
      out.notices.push(verdict);
      onFenced(p, verdict.members, now, out);
      return;
    case "divided": {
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

function calm(p: PaxosState, out: Outbox): void {
  const { digests } = p;
  if (!digests.isDivided) return;
  digests.dividedSince = Number.POSITIVE_INFINITY;
  digests.dividedAt = 0;
  out.notices.push({ kind: "divided", slot: 0, isOpen: false });
}

/** This replica's state must not be used, and no longer votes for itself. If it leads, one of `members` takes over. */
export function onFenced(p: PaxosState, members: readonly ReplicaId[], now: number, out: Outbox): void {
  p.digests.isFenced = true;
  p.digests.forget(p.self);
  if (members.some((member) => member !== p.self && transfer(p, member, now, out))) return;
  if (p.proposer.phase !== "idle") stopLeading(p, now, false);
}

/**
 * The state was replaced by a right one, or the operator has chosen it (C3). Others may have been replaced too, so the
 * comparison starts again.
 */
export function onResynced(p: PaxosState, now: number, out: Outbox): void {
  p.digests.isFenced = false;
  p.digests.forgetAll();
  calm(p, out);
  if (p.proposer.phase === "idle") p.election.postpone(now, p.electionMs, 2 * p.electionMs);
}
