// Leader leases. Without them, every linearizable read waits for a round trip, because another leader may have got
// values chosen meanwhile.
//
// An acceptor that grants a lease promises no other replica's ballot for some time. While a phase-2 quorum has granted
// one, nobody else can get a value chosen, so the leader answers reads alone (R2 to R7). Leases are off by default,
// because reads then depend on clocks. What is chosen never does: to ignore a message is always safe.
//
// Sources: Gray and Cheriton, "Leases"; Chandra et al., "Paxos Made Live", section 5.2.
import { type Ballot, NO_BALLOT, type ReplicaId, replicaOf } from "../../terms/ballot.js";
import type { LeaseTerms } from "../../terms/lease-terms.js";
import { type Membership, makesPhase2Quorum } from "../../terms/membership.js";

/** In lengths of a grant: how long a leader gets none after its grant has held up an election (R6). */
const PROBATION = 10;

/** The leader's side. Times are those of its own clock, and a pause of its process counts like any other time. */
export class Lease {
  /** The lease that this replica asks for whenever it leads; null if it asks for none. */
  terms: LeaseTerms | null = null;
  /** Whether this process has ever asked for a lease. Until then, its peers may have a release without leases (V7). */
  wasAsked = false;
  /** Until when the leader may rely on the grant of each replica. It is empty unless this replica leads. */
  grants: Map<ReplicaId, number> = new Map();
  /** The last round of heartbeats before this machine slept. Their grants may be over, whatever its clock says (R7). */
  sleptAfter = 0;

  add(from: ReplicaId, until: number): void {
    this.grants.set(from, Math.max(until, this.grants.get(from) ?? until));
  }

  isGrantedBy(replica: ReplicaId, now: number): boolean {
    return now < (this.grants.get(replica) ?? now);
  }

  /**
   * Whether `replica` was asked, but has granted no lease at this ballot. It may be bound to an earlier leader (R4).
   */
  isAwaitedFrom(replica: ReplicaId): boolean {
    return this.terms !== null && !this.grants.has(replica);
  }

  /** Whether a phase-2 quorum has granted the lease. `self` counts, because it steps down before it promises (P6). */
  isHeld(now: number, membership: Membership, self: ReplicaId): boolean {
    if (this.terms === null) return false;
    let granting = 0;
    for (const voter of membership.voters) if (voter === self || this.isGrantedBy(voter, now)) granting += 1;
    return makesPhase2Quorum(membership, granting);
  }

  giveUp(): void {
    this.grants.clear();
  }

  copy(): Lease {
    return Object.assign(new Lease(), this, { grants: new Map(this.grants) });
  }
}

/** The acceptor's side: the one lease that it has granted. */
export class Grant {
  /** The ballot of the last grant, which runs until `until`; `NO_BALLOT` if there was none, or if it was released. */
  ballot: Ballot;
  /** When the grant ends, by this replica's clock. */
  until: number;
  /** The disk says that no grant lasts longer than this, so a restart knows how long to wait (R4). */
  savedMs: number;
  /** The last turn that wrote the promise or `savedMs`; 0 once it is synced. */
  unsyncedTurn = 0;
  /** The last leader whose grant has held up an election; 0 if there was none (R6). */
  distrusted: ReplicaId = 0;
  /** That leader gets no new grant before this time. */
  distrustedUntil = 0;

  /** An earlier run may have granted a lease at `promised` just before it ended, unless that ballot is its own. */
  constructor(self: ReplicaId, promised: Ballot, savedMs: number, now: number) {
    this.ballot = savedMs > 0 && replicaOf(promised) !== self ? promised : NO_BALLOT;
    this.until = now + savedMs;
    this.savedMs = savedMs;
  }

  give(ballot: Ballot, until: number): void {
    this.until = ballot === this.ballot ? Math.max(this.until, until) : until;
    this.ballot = ballot;
  }

  /** The leader of `ballot` has given up that ballot for good, and so all its earlier ones. Its grant ends (R5). */
  release(ballot: Ballot): void {
    if (ballot >= this.ballot && replicaOf(ballot) === replicaOf(this.ballot)) this.ballot = NO_BALLOT;
  }

  /** `leader` is not heard any more. If its grant is still running, that grant now holds up the election (R6). */
  miss(leader: ReplicaId, now: number): void {
    if (this.ballot === NO_BALLOT || leader !== replicaOf(this.ballot) || now >= this.until) return;
    this.distrusted = leader;
    this.distrustedUntil = now + PROBATION * this.savedMs;
  }

  distrusts(leader: ReplicaId, now: number): boolean {
    return leader === this.distrusted && now < this.distrustedUntil;
  }

  /** Whether the grant forbids a promise to `candidate`. The holder itself may take a new ballot (R3). */
  keepsOut(candidate: ReplicaId, now: number): boolean {
    return this.ballot !== NO_BALLOT && now < this.until && candidate !== replicaOf(this.ballot);
  }

  copy(): Grant {
    return Object.assign(new Grant(0, NO_BALLOT, 0, 0), this);
  }
}
