// Full disks. Similar replicas fill their disks at about the same time. Without this extension they would accept
// commands until their reserves were used up, and then not even a deletion could be chosen (F29).
//
// So a leader whose disk is full lets a replica with free space lead, and a full replica is the last choice as a
// successor or candidate. If the replicas with free space are too few for a quorum, the leader tells all replicas to
// reject commands that grow the state (D3).

export class DiskSpace {
  /** Whether this replica's own disk is full, according to the last `room` event. */
  isFull = false;
  /** A full leader does not transfer its leadership before this time, because the last transfer has not helped. */
  nextTransferAt: number;
  /** How often this replica has transferred leadership because it is full, since the last `room` event or new link. */
  transfers = 0;
  /** Whether this replica has delayed its candidacy because it is full. It does so once each time a leader is lost. */
  hasDelayedCandidacy = false;
  /** Whether the replicas with free space are too few for a quorum. The leader decides; false if no leader is heard. */
  isQuorumFull = false;
  /** The value of `isQuorumFull` in the last `full` notice. */
  reportedQuorumFull = false;

  constructor(now: number) {
    this.nextTransferAt = now;
  }

  copy(): DiskSpace {
    return Object.assign(new DiskSpace(0), this);
  }
}
