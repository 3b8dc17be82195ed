// Early learning. Without it, a command that is given to a follower takes two round trips: to the leader and back with
// the `accept`, and then to the leader and back with the news that it is chosen.
//
// But any replica may learn a value by counting votes ("Paxos Made Simple", section 2.3). Among three voters, the
// leader's vote and a follower's own are a quorum. So the leader sends its own `accepted` to the follower that has the
// caller, which then knows the outcome after one round trip (L7).
//
// The leader is then no longer the first to know. So it answers no read until it has caught up with the votes that it
// has sent (R9). So that frequent reads do not lose more time than the writes gain, it sends no votes beside them.
import type { Ballot, ReplicaId, Slot } from "../../terms/ballot.js";

/** In every slot up to `upTo`, both the leader of `ballot` and this replica have voted at it, or know the value. */
export interface JointVotes {
  readonly ballot: Ballot;
  readonly upTo: Slot;
  /** The leader's votes are on its disk. Those of this replica are once this turn is synced. */
  readonly turn: number;
}

export class EarlyLearning {
  /** Whether the leader sends its votes. It does once no replica has a release that would ignore them (V7). */
  isOn = false;
  /** At the leader: a follower may know the slots up to here before the leader does. It is 0 at a new ballot. */
  sentUpTo: Slot = 0;
  /** At the leader: the replicas that wait for its next proposals, although they have forwarded no command. */
  awaitedBy: readonly ReplicaId[] = [];
  /** At the leader: a recent slot that a follower waits for. Until it is chosen, the leader watches for reads. */
  sampledSlot: Slot = 0;
  /** At the leader: whether a read has come before `sampledSlot` was chosen. */
  hasMetRead = false;
  /** At the leader: the share of the samples that have met a read, as a moving average. */
  shareWithReads = 0;
  /** At a follower: the last turn in which it has voted; 0 once that is synced. */
  unsyncedTurn = 0;
  /** At a follower: the quorums that only wait for its own disk, oldest first. */
  waiting: readonly JointVotes[] = [];

  copy(): EarlyLearning {
    return Object.assign(new EarlyLearning(), this);
  }
}
