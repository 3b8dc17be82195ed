// Leader election. Paxos is safe with any number of leaders (S6), but two proposers can keep outbidding each other, so
// that nothing is chosen. And if the only proposer dies, another one must take over.
//
// So a follower runs for leader when it has heard no leader for a random time (E1). It first holds a pre-vote: it asks
// the others whether they would follow, and prepares a ballot only if a quorum would. Otherwise a replica that is
// partly cut off would keep deposing a healthy leader (E2). A replica that cannot reach the leader also finds a relay
// that way (E5). Only progress depends on all this, never safety.
//
// Sources: Ongaro, "Consensus", section 9.6 (pre-vote); Ng et al., "Omni-Paxos" (quorum-connected heartbeats).
import type { Ballot, ReplicaId } from "../../terms/ballot.js";
import { holdersOf, type Membership, spareVoters } from "../../terms/membership.js";
import type { CanvassReplyMessage } from "../../terms/message.js";
import { Chance } from "./chance.js";

const NEVER = Number.POSITIVE_INFINITY;
/**
 * When the leader's connections close, the others start their pre-votes at random times within this span, so that
 * usually one candidate comes first.
 */
const SUSPICION_SPREAD_MS = 30;
/** In units of T: how long a leader's first heartbeat may take after the handshake. */
const FIRST_HEARTBEAT_TIMEOUT = 0.1;

/** The answers to one pre-vote. Each list has a replica at most once. */
interface PreVote {
  readonly round: number;
  readonly willing: ReplicaId[];
  readonly refused: ReplicaId[];
}

export class Election {
  /** This replica's id. */
  readonly self: ReplicaId;
  /** The election timeout T, in milliseconds. */
  readonly timeout: number;
  /** The source of all random waits. Each draw changes all later ones. */
  readonly chance: Chance;
  /** The last known leader, which may be this replica; 0 if there is none. `hearsLeader` says whether it is alive. */
  leader: ReplicaId = 0;
  /** The highest ballot at which this replica has led or has heard a leader. It never decreases. */
  leaderBallot: Ballot = 0;
  /** When the leader of that ballot last said that it was connected to a quorum; -Infinity if it never has. */
  heardAt = Number.NEGATIVE_INFINITY;
  /** Whether the connection to the leader has closed, and reconnecting has failed (F31). */
  isSuspected = false;
  /** The highest ballot seen anywhere. It never decreases, and this replica's next ballot is higher (P1). */
  highestSeen: Ballot;
  /** When to start a pre-vote; Infinity while this replica prepares or leads, or if it may not run for leader. */
  candidacyAt: number;
  /**
   * Whether this replica has postponed its own pre-vote in favour of another candidate. It is reset when this replica
   * hears a leader, makes a promise or starts a pre-vote.
   */
  hasYielded = false;
  /** This replica's pre-vote that is in progress; null if there is none. */
  canvass: PreVote | null = null;
  /** The number of the latest pre-vote. It starts at random, so that answers from before a restart do not count. */
  nextRound: number;
  /** The peers to which there is a connection. */
  linked = new Set<ReplicaId>();
  /** The peers that this process has connected to, or failed to. It includes all of `linked`, and only grows. */
  tried = new Set<ReplicaId>();
  /** When the latest new peer has connected. */
  metAt = Number.NEGATIVE_INFINITY;
  /** When this process started. */
  readonly startedAt: number;
  /** Whether this replica is about to stop, and so no longer runs for leader. */
  isLeaving = false;
  /** The relay: the peer through which to reach the leader if there is no direct connection; 0 if none (E5). */
  via: ReplicaId = 0;
  /** When a peer other than the witness last offered to be the relay. */
  offeredWayAt = Number.NEGATIVE_INFINITY;
  /**
   * This replica has won a pre-vote, and waits until then for chosen values that it lacks (E4); 0 if it has not waited
   * since it last prepared or heard a leader.
   */
  catchUpUntil = 0;
  /** The leader in the last `leader` notice; 0 if there was none. */
  reportedLeader: ReplicaId = 0;
  /** The ballot in that notice; 0 without a leader. */
  reportedBallot: Ballot = 0;

  constructor(self: ReplicaId, timeout: number, seed: number, now: number, promised: Ballot) {
    this.self = self;
    this.timeout = timeout;
    this.chance = new Chance(seed);
    this.highestSeen = promised;
    this.nextRound = Math.floor(this.chance.next() * 2 ** 31) + 1;
    this.startedAt = now;
    this.candidacyAt = now + this.chance.between(timeout / 10, timeout / 2);
  }

  /** Notes a ballot from any message. */
  see(ballot: Ballot): void {
    if (ballot > this.highestSeen) this.highestSeen = ballot;
  }

  /** Handles a message that only the leader of `ballot` can have sent. Returns true if this leader was not known. */
  hear(leader: ReplicaId, ballot: Ballot): boolean {
    this.see(ballot);
    if (ballot < this.leaderBallot) return false;
    if (ballot === this.leaderBallot) {
      // A relay may have named another replica as the leader meanwhile, and this message corrects that.
      const isNews = this.leader !== leader;
      this.leader = leader;
      return isNews;
    }
    this.leader = leader;
    this.leaderBallot = ballot;
    this.isSuspected = false;
    this.heardAt = Number.NEGATIVE_INFINITY;
    this.canvass = null;
    return true;
  }

  /** The leader says that it is connected to a quorum, so the election timer starts again (E1). */
  hearConnected(now: number): void {
    this.heardAt = now;
    this.isSuspected = false;
    this.hasYielded = false;
    this.canvass = null;
    this.catchUpUntil = 0;
    this.candidacyAt = now + this.chance.between(this.timeout, 2 * this.timeout);
  }

  /** This replica prepares `ballot`. It starts no pre-vote until it has given that ballot up. */
  beginCandidacy(ballot: Ballot): void {
    this.see(ballot);
    this.canvass = null;
    this.candidacyAt = NEVER;
    this.catchUpUntil = 0;
  }

  /** This replica has become the leader, at `ballot`. */
  lead(ballot: Ballot): void {
    this.leader = this.self;
    this.leaderBallot = ballot;
    this.heardAt = Number.NEGATIVE_INFINITY;
    this.isSuspected = false;
    this.canvass = null;
    this.candidacyAt = NEVER;
    this.via = 0;
  }

  /** This process was suspended for `ms` milliseconds, which must not count as silence of others. */
  discountPause(ms: number): void {
    this.heardAt += ms;
    this.metAt += ms;
    this.candidacyAt += ms;
  }

  /** This replica no longer leads or prepares. It runs again after a random wait, which is short if `soon` is set. */
  stop(now: number, soon: boolean): void {
    if (this.leader === this.self) this.leader = 0;
    this.canvass = null;
    this.postpone(now, soon ? 0 : this.timeout / 4, soon ? this.timeout / 25 : this.timeout);
  }

  /** Schedules the next pre-vote at a random time, between `low` and `high` milliseconds from `now`. */
  postpone(now: number, low: number, high: number): void {
    this.candidacyAt = now + this.chance.between(low, high);
  }

  /**
   * Gives a candidate that this replica would follow time to become the leader. It does so only once. Otherwise a
   * candidate that reaches too few replicas could keep asking, and so hold back a candidate that reaches a quorum (E2).
   */
  yield(now: number): void {
    if (this.hasYielded) return;
    this.hasYielded = true;
    this.candidacyAt = Math.max(
      this.candidacyAt,
      now + this.chance.between(this.timeout / 10, this.timeout / 4),
    );
  }

  /** This replica has promised another replica's ballot, and gives that candidate time to win and send heartbeats. */
  support(now: number): void {
    this.hasYielded = false;
    this.postpone(now, this.timeout / 2, this.timeout);
  }

  linkUp(peer: ReplicaId, now: number): void {
    if (!this.tried.has(peer)) this.metAt = now;
    this.linked.add(peer);
    this.tried.add(peer);
    if (peer === this.leader) {
      this.isSuspected = false;
      this.via = 0;
    }
  }

  /**
   * The connection to `peer` has closed, and reconnecting has failed. If that was the leader, a pre-vote starts after a
   * short random wait.
   */
  linkDown(peer: ReplicaId, now: number): void {
    this.linked.delete(peer);
    this.tried.add(peer);
    if (peer === this.via) this.via = 0;
    if (peer !== this.leader) return;
    // Even a replica that never runs for leader, such as a witness, must be willing to follow another one now.
    this.isSuspected = true;
    if (this.candidacyAt === NEVER) return;
    this.candidacyAt = Math.min(this.candidacyAt, now + this.chance.between(0, SUSPICION_SPREAD_MS));
  }

  /** Whether this replica started so recently that it may not know the current leader. */
  isFresh(now: number, membership: Membership): boolean {
    if (now >= this.startedAt + this.timeout) return false;
    // A peer that has just connected may be the leader, with its first heartbeat on the way.
    if (now < this.metAt + this.timeout * FIRST_HEARTBEAT_TIMEOUT) return true;
    for (const voter of membership.voters) if (voter !== this.self && !this.tried.has(voter)) return true;
    return false;
  }

  /** Whether another replica has shown within the last T that it leads and is connected to a quorum. */
  hearsLeader(now: number): boolean {
    return !this.isSuspected && this.leader !== 0 && now - this.heardAt < this.timeout;
  }

  /**
   * How a replica that does not lead answers a pre-vote: it would follow only if it knows that it has no leader (E2).
   */
  isWilling(candidate: ReplicaId, now: number, membership: Membership): boolean {
    if (candidate === this.leader) return true;
    return !this.isFresh(now, membership) && !this.hearsLeader(now);
  }

  /** Starts a pre-vote, in which this replica counts as willing, and returns its number. */
  begin(now: number): number {
    this.nextRound += 1;
    this.hasYielded = false;
    this.canvass = { round: this.nextRound, willing: [this.self], refused: [] };
    this.postpone(now, this.timeout / 4, this.timeout / 2);
    return this.nextRound;
  }

  /** Counts an answer. After too many refusals, the pre-vote is repeated after a short random wait (F33). */
  answer(from: ReplicaId, reply: CanvassReplyMessage, now: number, membership: Membership): void {
    this.see(reply.promised);
    const canvass = this.canvass;
    if (canvass === null || canvass.round !== reply.round) return;
    if (reply.willing) {
      if (!canvass.willing.includes(from)) canvass.willing.push(from);
      return;
    }
    if (membership.voters.includes(from) && !canvass.refused.includes(from)) canvass.refused.push(from);
    this.route(from, reply.leader, now, membership);
    const isLost = canvass.refused.length > spareVoters(membership, membership.voters);
    if (isLost) this.canvass = null;
    // A voter that refuses because it has not noticed the leader's end yet will soon start its own pre-vote. A witness
    // never does, so this replica must ask it again.
    const isEarly = this.isSuspected && from === membership.witness;
    if (isLost || isEarly) this.postpone(now, this.timeout / 25, this.timeout / 4);
  }

  /**
   * `peer` says that it hears `leader`, or none if that is 0. If the leader has no direct connection, `peer` becomes
   * the relay (E5).
   */
  route(peer: ReplicaId, leader: ReplicaId, now: number, membership: Membership): void {
    if (leader === 0 || leader === this.self) return;
    if (this.hearsLeader(now) && this.linked.has(this.leader)) return;
    if (this.linked.has(leader)) return;
    if (peer !== membership.witness) this.offeredWayAt = now;
    else if (this.mayHaveBetterWay(now, membership)) return;
    this.leader = leader;
    this.via = peer;
  }

  /**
   * A relay is also asked for the chosen values, which a witness usually lacks (W2). So the other connected voters get
   * T to offer themselves first.
   */
  mayHaveBetterWay(now: number, membership: Membership): boolean {
    const isRecent = now - Math.max(this.heardAt, this.offeredWayAt) < this.timeout;
    return isRecent && holdersOf(membership).some((voter) => this.linked.has(voter));
  }

  /** Where to send messages for another leader: to that leader, or to the relay; 0 if there is neither. */
  get way(): ReplicaId {
    if (this.leader === 0 || this.leader === this.self) return 0;
    if (this.linked.has(this.leader)) return this.leader;
    return this.via;
  }

  /**
   * Whether a quorum of both phases has answered the current pre-vote with yes. A leader with only a phase-1 quorum
   * could get nothing chosen, and would hold back a candidate that can (E2).
   */
  isElectable(membership: Membership): boolean {
    return this.canvass !== null && spareVoters(membership, this.canvass.willing) >= 0;
  }

  copy(): Election {
    const copy = Object.create(Election.prototype) as Election;
    Object.assign(copy, this);
    const canvass = this.canvass;
    copy.canvass =
      canvass === null
        ? null
        : { round: canvass.round, willing: [...canvass.willing], refused: [...canvass.refused] };
    copy.linked = new Set(this.linked);
    copy.tried = new Set(this.tried);
    return Object.assign(copy, { chance: this.chance.copy() });
  }
}
