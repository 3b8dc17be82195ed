// Watches which replicas have free disk space (F29). A leader whose disk is full lets one with free space lead. If too
// few replicas for a quorum have some, the leader rejects commands that grow the state, even if its own disk has room,
// and so do all others. Otherwise the full replicas would use up their reserves, and then not even a deletion could be
// chosen. A full replica is also the last choice in a handover and in an election (`leadership.ts`).

import type { PaxosState } from "../state.js";
import { makesPhase2Quorum } from "../terms/membership.js";
import type { Outbox } from "../terms/outbox.js";
import { transfer } from "./leadership.js";

/**
 * A full replica that leads again after a handover has found no other that can. Each attempt interrupts the commands
 * that still work, so it waits T before the next, and twice as long each time, up to this.
 */
const LONGEST_WAIT_MS = 60_000;

/** Call this once a turn, before heartbeats are sent. */
export function watchDiskSpace(p: PaxosState, now: number, out: Outbox): void {
  if (p.isLeading && p.diskSpace.isFull && now >= p.diskSpace.nextTransferAt) handOverToRoomy(p, now, out);
  if (p.diskSpace.hasDelayedCandidacy && (p.isLeading || p.election.hearsLeader(now)))
    p.diskSpace.hasDelayedCandidacy = false;
  if (p.isLeading) p.diskSpace.isQuorumFull = !hasQuorumSpace(p);
  // The leader decides. Once it is no longer heard, what it last said may be out of date.
  else if (p.diskSpace.isQuorumFull && !p.election.hearsLeader(now)) p.diskSpace.isQuorumFull = false;
  if (p.diskSpace.isQuorumFull === p.diskSpace.reportedQuorumFull) return;
  p.diskSpace.reportedQuorumFull = p.diskSpace.isQuorumFull;
  out.notices.push({ kind: "full", isFull: p.diskSpace.isQuorumFull });
}

/** This replica's disk has changed, or a peer has connected, so an earlier attempt to hand over says nothing. */
export function forgetHandovers(p: PaxosState, now: number): void {
  p.diskSpace.nextTransferAt = now;
  p.diskSpace.transfers = 0;
}

/** To the one that is furthest, because one that needs a snapshot would hand back. */
function handOverToRoomy(p: PaxosState, now: number, out: Outbox): void {
  const { acked, full, synced } = p.heartbeats;
  const roomy = p.others.filter((peer) => acked.has(peer) && !full.has(peer));
  roomy.sort((a, b) => (synced.get(b) ?? 0) - (synced.get(a) ?? 0));
  if (!roomy.some((peer) => transfer(p, peer, now, out))) return;
  p.diskSpace.nextTransferAt = now + Math.min(p.electionMs * 2 ** p.diskSpace.transfers, LONGEST_WAIT_MS);
  p.diskSpace.transfers += 1;
}

/** Replicas that have not reported a full disk count as having room. */
function hasQuorumSpace({ membership, heartbeats, self, diskSpace }: PaxosState): boolean {
  const { isFull } = diskSpace;
  if (heartbeats.full.size === 0 && !isFull) return true;
  let roomy = 0;
  for (const voter of membership.voters) {
    if (voter === self ? !isFull : !heartbeats.full.has(voter)) roomy += 1;
  }
  return makesPhase2Quorum(membership, roomy);
}
