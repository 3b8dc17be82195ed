// A full leader transfers its leadership, and every replica reports whether a quorum has free space.
import type { PaxosState } from "../../state.js";
import { makesPhase2Quorum } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";
import { transferToBest } from "../transfer/steps.js";

/**
 * A full replica that leads again after a transfer has found no other replica that can lead. Each attempt interrupts
 * the commands that still work, so it waits T before the next attempt, and twice as long each time, up to this.
 */
const MAX_TRANSFER_WAIT_MS = 60_000;

/** This runs once a turn, before heartbeats are sent. */
export function watch(p: PaxosState, now: number, out: Outbox): void {
  const { diskSpace, election } = p;
  if (p.isLeading && diskSpace.isFull && now >= diskSpace.nextTransferAt) transferToFreeDisk(p, now, out);
  if (diskSpace.hasDelayedCandidacy && (p.isLeading || election.hearsLeader(now))) {
    diskSpace.hasDelayedCandidacy = false;
  }
  if (p.isLeading) {
    diskSpace.isQuorumFull = !hasQuorumSpace(p);
  } else if (diskSpace.isQuorumFull && !election.hearsLeader(now)) {
    // A follower has this from the leader's last heartbeat, which may be out of date by now.
    diskSpace.isQuorumFull = false;
  }
  if (diskSpace.isQuorumFull === diskSpace.reportedQuorumFull) return;
  diskSpace.reportedQuorumFull = diskSpace.isQuorumFull;
  out.notices.push({ kind: "full", isFull: diskSpace.isQuorumFull });
}

/** The program says whether this replica's disk is full. */
export function onRoom(p: PaxosState, isFull: boolean, now: number): void {
  p.diskSpace.isFull = isFull;
  resetTransferWait(p, now);
}

/** A peer that has just connected may be able to lead, so a full leader tries a transfer again at once. */
export function onLinkUp(p: PaxosState, now: number): void {
  if (p.diskSpace.isFull) resetTransferWait(p, now);
}

function resetTransferWait({ diskSpace }: PaxosState, now: number): void {
  diskSpace.nextTransferAt = now;
  diskSpace.transfers = 0;
}

/** Prefers the voter with the longest log, because a voter that needs a snapshot would transfer back (F27). */
function transferToFreeDisk(p: PaxosState, now: number, out: Outbox): void {
  const { diskSpace } = p;
  const { acked, full, synced } = p.heartbeats;
  const withSpace = p.others.filter((peer) => acked.has(peer) && !full.has(peer));
  withSpace.sort((a, b) => (synced.get(b) ?? 0) - (synced.get(a) ?? 0));
  if (!transferToBest(p, withSpace, now, out)) return;
  diskSpace.nextTransferAt = now + Math.min(p.electionMs * 2 ** diskSpace.transfers, MAX_TRANSFER_WAIT_MS);
  diskSpace.transfers += 1;
}

/** A voter that has not reported a full disk counts as having space. */
function hasQuorumSpace({ membership, heartbeats, self, diskSpace }: PaxosState): boolean {
  if (heartbeats.full.size === 0 && !diskSpace.isFull) return true;
  let withSpace = 0;
  for (const voter of membership.voters) {
    if (voter === self ? !diskSpace.isFull : !heartbeats.full.has(voter)) withSpace += 1;
  }
  return makesPhase2Quorum(membership, withSpace);
}
