// Decides who should lead. Only progress depends on it: safety holds with any number of leaders (S6). A replica runs
// for leader only after a canvass has found a quorum willing to follow it (P1), so a partly connected replica disturbs
// nobody (E2). Source: Ng et al., "Omni-Paxos" (quorum-connected heartbeats); Ongaro, "Consensus", 9.6 (pre-vote).
import type { Ballot, ReplicaId } from "../../terms/ballot.js";
import { holdersOf, type Membership, spareVoters } from "../../terms/membership.js";
import type { CanvassReplyMessage } from "../../terms/message.js";
import { Chance } from "./chance.js";

const NEVER = Number.POSITIVE_INFINITY;
/**
 * Milliseconds. When the leader's connections close, the others start their canvasses at random times within this span,
 * so that usually one candidate comes first.
 */
const SUSPICION_SPREAD = 30;
/** In units of T: how long a leader's first heartbeat may take after the handshake. */
const GREETING = 0.1;

interface Canvass {
  readonly round: number;
  readonly willing: ReplicaId[];
  readonly refused: ReplicaId[];
}

export class Election {
  readonly self: ReplicaId;
  /** T, in milliseconds. */
  readonly timeout: number;
  readonly chance: Chance;
  /** The leader last heard from, its ballot, and when it last said that it was connected to a quorum. */
  leader: ReplicaId = 0;
  leaderBallot: Ballot = 0;
  heardAt = Number.NEGATIVE_INFINITY;
  /** The connection to the leader closed, and reconnecting failed (F31). */
  isSuspected = false;
  /** The highest ballot seen anywhere. This replica's next ballot will be higher (P1). */
  highestSeen: Ballot;
  /** When to start a canvass; Infinity while leading. */
  candidacyAt: number;
  /**
   * Whether this replica has postponed its own canvass in favour of another candidate. Reset when it hears from a
   * leader, makes a promise or starts a canvass.
   */
  hasYielded = false;
  canvass: Canvass | null = null;
  nextRound: number;
  /** The peers to which there is a connection. */
  linked = new Set<ReplicaId>();
  /**
   * The peers that this process has connected to, or failed to. While some are missing, `isFresh` is true, for T at
   * most.
   */
  tried = new Set<ReplicaId>();
  /** When a peer was last connected to for the first time. */
  metAt = Number.NEGATIVE_INFINITY;
  readonly startedAt: number;
  /** This replica is about to stop, and no longer runs for leader. */
  isLeaving = false;
  /** The peer through which to reach the leader when there is no direct connection (F28); 0: none. */
  via: ReplicaId = 0;
  /** When a peer with a state last offered to be that way. */
  offeredWayAt = Number.NEGATIVE_INFINITY;
  /** This replica has won a pre-vote, and waits until then for chosen values that it lacks (E4); 0 if it does not. */
  catchUpUntil = 0;
  /** The leader and its ballot, as the last `leader` notice has reported them; both 0 if there is no leader. */
  reportedLeader: ReplicaId = 0;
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

  see(ballot: Ballot): void {
    if (ballot > this.highestSeen) this.highestSeen = ballot;
  }

  /** Handles a message that only the leader of `ballot` can have sent. Returns true if this leader was not known. */
  hear(leader: ReplicaId, ballot: Ballot): boolean {
    this.see(ballot);
    if (ballot < this.leaderBallot) return false;
    if (ballot === this.leaderBallot) {
      // Another replica may have been named as the leader since then, but it no longer leads.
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

  /** The leader says that it is connected to a quorum. */
  hearConnected(now: number): void {
    this.heardAt = now;
    this.isSuspected = false;
    this.hasYielded = false;
    this.canvass = null;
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

  /** This replica no longer leads or prepares. `soon`: it should try again at once (F25). */
  stop(now: number, soon: boolean): void {
    if (this.leader === this.self) this.leader = 0;
    this.canvass = null;
    this.postpone(now, soon ? 0 : this.timeout / 4, soon ? this.timeout / 25 : this.timeout);
  }

  /** Schedules the next canvass at a random time, between `low` and `high` milliseconds from now. */
  postpone(now: number, low: number, high: number): void {
    this.candidacyAt = now + this.chance.between(low, high);
  }

  /**
   * Gives a candidate that this replica would follow time to become the leader. It does so only once: a candidate that
   * keeps asking because it reaches too few replicas must not keep back one that reaches a quorum (E2).
   */
  yield(now: number): void {
    if (this.hasYielded) return;
    this.hasYielded = true;
    this.candidacyAt = Math.max(
      this.candidacyAt,
      now + this.chance.between(this.timeout / 10, this.timeout / 4),
    );
  }

  /**
   * This replica has promised another's ballot. It gives that candidate time to become the leader and send heartbeats.
   */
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

  /** A connection is gone for good. If it led to the leader, start a canvass after a short random time. */
  linkDown(peer: ReplicaId, now: number): void {
    this.linked.delete(peer);
    this.tried.add(peer);
    if (peer === this.via) this.via = 0;
    if (peer !== this.leader) return;
    // Even a replica that never runs for leader, such as a witness, must be willing to follow another one now.
    this.isSuspected = true;
    if (this.candidacyAt === NEVER) return;
    this.candidacyAt = Math.min(this.candidacyAt, now + this.chance.between(0, SUSPICION_SPREAD));
  }

  /** Whether this replica started so recently that it may not know the current leader. */
  isFresh(now: number, membership: Membership): boolean {
    if (now >= this.startedAt + this.timeout) return false;
    // The peer we have just connected to may be the leader, with its first heartbeat on the way.
    if (now < this.metAt + this.timeout * GREETING) return true;
    for (const voter of membership.voters) if (voter !== this.self && !this.tried.has(voter)) return true;
    return false;
  }

  hearsLeader(now: number): boolean {
    return !this.isSuspected && this.leader !== 0 && now - this.heardAt < this.timeout;
  }

  /** How a replica that does not lead answers a canvass of `candidate`. */
  isWilling(candidate: ReplicaId, now: number, membership: Membership): boolean {
    if (candidate === this.leader) return true;
    return !this.isFresh(now, membership) && !this.hearsLeader(now);
  }

  /** Starts a canvass, counting this replica as willing. Returns the round of the canvass. */
  begin(now: number): number {
    this.nextRound += 1;
    this.hasYielded = false;
    this.canvass = { round: this.nextRound, willing: [this.self], refused: [] };
    this.postpone(now, this.timeout / 4, this.timeout / 2);
    return this.nextRound;
  }

  /** Counts an answer. After too many refusals, the canvass is repeated after a short random wait (F33). */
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
    // Any other voter starts its own canvass when it notices, a moment later, that the leader is gone.
    const isEarly = this.isSuspected && from === membership.witness;
    if (isLost || isEarly) this.postpone(now, this.timeout / 25, this.timeout / 4);
  }

  /** `peer` hears `leader` (0: none), so messages can go through it if there is no direct connection (F28). */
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
   * The replica in between is also asked for the chosen values, which a witness usually lacks (W2). So the other
   * connected voters get T to offer a way.
   */
  mayHaveBetterWay(now: number, membership: Membership): boolean {
    const isRecent = now - Math.max(this.heardAt, this.offeredWayAt) < this.timeout;
    return isRecent && holdersOf(membership).some((voter) => this.linked.has(voter));
  }

  /** Where to send messages for the leader: to the leader itself, or to a replica that hears it; 0 if nowhere. */
  get way(): ReplicaId {
    if (this.leader === 0 || this.leader === this.self) return 0;
    if (this.linked.has(this.leader)) return this.leader;
    return this.via;
  }

  /**
   * Whether a quorum of both phases has answered the current canvass with yes. A leader with only a phase-1 quorum
   * could get nothing chosen, and would keep back one that can (E2).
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
