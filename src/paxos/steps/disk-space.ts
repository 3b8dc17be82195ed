// Watches which replicas have free disk space (F29). A leader whose disk is full lets one with free space lead. If too
// few replicas for a quorum have some, the leader rejects commands that grow the state, even if its own disk has room,
// and so do all others. Otherwise the full replicas would use up their reserves, and then not even a deletion could be
// chosen.

import type { PaxosState } from "../roles/state.js";
import type { ReplicaId } from "../terms/ballot.js";
import { makesPhase2Quorum } from "../terms/membership.js";
import type { Outbox } from "../terms/outbox.js";
import { transfer } from "./leadership.js";

/** How long to lead in spite of a full disk if another replica was asked to take over and did not keep the lead. */
const LEAD_FULL_MS = 60_000;

/** Call this once a turn, before heartbeats are sent. */
export function watchDiskSpace(p: PaxosState, now: number, out: Outbox): void {
  if (p.isLeading && p.isFull && now >= p.leadFullUntil) {
    const { acked, full } = p.heartbeats;
    const hasSpace = (peer: ReplicaId) => acked.has(peer) && !full.has(peer);
    if (p.others.some((peer) => hasSpace(peer) && transfer(p, peer, now, out)))
      p.leadFullUntil = now + LEAD_FULL_MS;
  }
  if (p.isLeading) p.isQuorumFull = !hasQuorumSpace(p);
  // The leader decides. Once it is no longer heard, what it last said may be out of date.
  else if (p.isQuorumFull && !p.election.hearsLeader(now)) p.isQuorumFull = false;
  if (p.isQuorumFull === p.noticedFull) return;
  p.noticedFull = p.isQuorumFull;
  out.notices.push({ kind: "full", isFull: p.isQuorumFull });
}

/** Replicas that have not reported a full disk count as having room. */
function hasQuorumSpace({ membership, heartbeats, self, isFull }: PaxosState): boolean {
  if (heartbeats.full.size === 0 && !isFull) return true;
  let roomy = 0;
  for (const voter of membership.voters) {
    if (voter === self ? !isFull : !heartbeats.full.has(voter)) roomy += 1;
  }
  return makesPhase2Quorum(membership, roomy);
}
