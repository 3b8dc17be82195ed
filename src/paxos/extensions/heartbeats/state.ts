// Heartbeats. An idle leader sends no `accept`. Without heartbeats, its followers could not tell it from a dead leader,
// and would not learn that its last values are chosen. And a leader that is cut off would never notice it.
//
// So the leader sends numbered rounds of heartbeats, which carry its commit index, and the followers acknowledge them.
// The acknowledgements show whether a quorum still hears the leader (E3), and they confirm reads (R1). Each counts from
// when its heartbeat was sent, because many old acknowledgements may arrive at once after a pause (F35).
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { type Membership, makesPhase2Quorum } from "../../terms/membership.js";

/** How many entries `sent` keeps. An acknowledgement of an older round is too old to be useful. */
const MAX_ROUNDS = 256;

export class Heartbeats {
  /** The latest round. It is not reset at a new ballot, so this process uses each number once. */
  round = 0;
  /**
   * When the latest rounds to every replica were sent, oldest first. A round that goes only to a quorum uses the time
   * of the entry before it, because there can be thousands of those in a second.
   */
  sent: { readonly round: number; readonly at: number }[];
  /** The latest round that each replica has acknowledged at the current ballot. None is above `round`. */
  acked = new Map<ReplicaId, number>();
  /**
   * When each replica was last known to follow: when the latest heartbeat that it acknowledged was sent, or when a long
   * message last made progress. These times only grow within a ballot.
   */
  ackedSentAt = new Map<ReplicaId, number>();
  /** The replicas whose last acknowledgement asked for a new ballot, with the round in which they began to ask (A8). */
  asking = new Map<ReplicaId, number>();
  /** The replicas whose last acknowledgement said that their disk is full. */
  full = new Set<ReplicaId>();
  /** The slot up to which the disk of each replica shows everything as chosen, as it has said at the current ballot. */
  synced = new Map<ReplicaId, Slot>();
  /** The latest round that any replica has acknowledged. */
  answeredRound = 0;
  /** The replicas that have acknowledged `answeredRound`, in the order of their answers. */
  answered: ReplicaId[] = [];
  /** Until this time, a round for reads need not go to every replica. */
  quorumOnlyUntil = 0;
  /** When the next round to every replica is due. */
  nextAt = 0;
  /** The latest commit index that this replica has sent to the followers as their leader. At most `chosenUpTo`. */
  announcedUpTo: Slot = 0;
  /** When to send a newer commit index in a message of its own; Infinity if there is nothing to announce. */
  announceAt = Number.POSITIVE_INFINITY;

  constructor() {
    this.sent = [];
  }

  /** This replica starts to lead at a new ballot. The replicas that promised it count as heard from just now. */
  start(promised: readonly ReplicaId[], now: number): void {
    this.acked = new Map();
    this.ackedSentAt = new Map();
    this.asking = new Map();
    this.full = new Set();
    this.synced = new Map();
    for (const replica of promised) this.ackedSentAt.set(replica, now);
    this.answered = [];
    this.nextAt = now;
  }

  /** This process was suspended for `ms` milliseconds. All times move forward, so the pause does not count. */
  discountPause(ms: number): void {
    this.sent = this.sent.map(({ round, at }) => ({ round, at: at + ms }));
    for (const [replica, at] of this.ackedSentAt) this.ackedSentAt.set(replica, at + ms);
  }

  /**
   * A long message to or from `replica` is making progress, and acknowledgements wait behind it. This shows that the
   * replica is alive, but confirms no reads.
   */
  markAlive(replica: ReplicaId, now: number): void {
    if (this.ackedSentAt.has(replica)) this.#hear(replica, now);
  }

  /**
   * An acknowledgement that waited behind a long message is older than the progress of that message, so the later time
   * counts.
   */
  #hear(replica: ReplicaId, at: number): void {
    this.ackedSentAt.set(replica, Math.max(at, this.ackedSentAt.get(replica) ?? at));
  }

  /** Starts a round to every replica, and returns its number. */
  begin(now: number, interval: number): number {
    if (this.sent.push({ round: this.round + 1, at: now }) > MAX_ROUNDS) this.sent.shift();
    return this.beginForQuorum(now, interval);
  }

  /** Starts a round that goes only to `quickestQuorum`, and returns its number. */
  beginForQuorum(now: number, interval: number): number {
    this.round += 1;
    this.nextAt = now + interval;
    return this.round;
  }

  /**
   * The voters that were the first to acknowledge `answeredRound`, as many as form a phase-2 quorum with `self`. Null
   * if the next round must go to every replica.
   */
  quickestQuorum(now: number, membership: Membership, self: ReplicaId): ReplicaId[] | null {
    if (now >= this.quorumOnlyUntil) return null;
    const own = membership.voters.includes(self) ? 1 : 0;
    const quickest: ReplicaId[] = [];
    for (const replica of this.answered) {
      if (membership.voters.includes(replica)) quickest.push(replica);
      if (makesPhase2Quorum(membership, own + quickest.length)) return quickest;
    }
    return null;
  }

  /** When `round` was sent, or a little earlier; undefined if it is too old, or is none of this process's. */
  sentAt(round: number): number | undefined {
    return round > this.round ? undefined : this.sent.findLast((each) => each.round <= round)?.at;
  }

  /** Counts an acknowledgement of `round`. It is ignored if the same replica has acknowledged a later round. */
  acknowledge(
    from: ReplicaId,
    round: number,
    said: { readonly damaged: boolean; readonly full: boolean; readonly syncedUpTo: Slot },
  ): void {
    if (said.syncedUpTo > (this.synced.get(from) ?? 0)) this.synced.set(from, said.syncedUpTo);
    const sentAt = this.sentAt(round);
    if (sentAt === undefined) return;
    if (round <= (this.acked.get(from) ?? 0)) return;
    this.acked.set(from, round);
    if (round > this.answeredRound) {
      this.answeredRound = round;
      this.answered = [];
    }
    if (round === this.answeredRound) this.answered.push(from);
    this.#hear(from, sentAt);
    if (!said.damaged) this.asking.delete(from);
    else if (!this.asking.has(from)) this.asking.set(from, round);
    if (said.full) this.full.add(from);
    else this.full.delete(from);
  }

  /** Whether a phase-2 quorum, including `self`, has acknowledged `round` or a later one. */
  isConfirmed(round: number, membership: Membership, self: ReplicaId): boolean {
    let confirming = 0;
    for (const voter of membership.voters) {
      if (voter === self || (this.acked.get(voter) ?? -1) >= round) confirming += 1;
    }
    return makesPhase2Quorum(membership, confirming);
  }

  /** Whether a quorum, including `self`, has acknowledged heartbeats sent after `since`. */
  isQuorumConnected(since: number, membership: Membership, self: ReplicaId): boolean {
    let connected = 0;
    for (const voter of membership.voters) {
      if (voter === self || (this.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY) > since) connected += 1;
    }
    return makesPhase2Quorum(membership, connected);
  }

  /**
   * The other replicas that do not ask for a new ballot. A replica is listed only if that is recent news: it has
   * acknowledged a heartbeat sent after `since`, in a round no older than the first request.
   */
  content(since: number): ReplicaId[] {
    const first = Math.min(...this.asking.values());
    const content: ReplicaId[] = [];
    for (const [replica, round] of this.acked) {
      const isRecent = round >= first && this.ackedSentAt.get(replica)! > since;
      if (isRecent && !this.asking.has(replica)) content.push(replica);
    }
    return content;
  }

  copy(): Heartbeats {
    const copy = Object.assign(new Heartbeats(), this);
    copy.sent = [...this.sent];
    copy.acked = new Map(this.acked);
    copy.ackedSentAt = new Map(this.ackedSentAt);
    copy.asking = new Map(this.asking);
    copy.full = new Set(this.full);
    copy.synced = new Map(this.synced);
    copy.answered = [...this.answered];
    return copy;
  }
}
