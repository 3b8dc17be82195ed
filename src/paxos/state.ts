// The state of one replica, which plays all roles (S12). Each role is plain data that knows nothing of the others. The
// steps that involve several roles are in `following`, `learning`, `leadership`, `proposing` and `serving`.

import { Digests } from "./extensions/divergence/state.js";
import { Election } from "./extensions/election/state.js";
import { Flows } from "./extensions/flow-control/progress.js";
import { Forwarding } from "./extensions/forwarding/state.js";
import { Heartbeats } from "./extensions/heartbeats/state.js";
import { Grant, Lease } from "./extensions/leases/state.js";
import { OWN_READ, ReadIndexes } from "./extensions/reads/state.js";
import { Acceptor } from "./roles/acceptor.js";
import { CatchUp } from "./roles/catch-up.js";
import { Learner } from "./roles/learner.js";
import { type Caller, Proposer } from "./roles/proposer.js";
import type { ReplicaId, Slot } from "./terms/ballot.js";
import { type LostSlots, NONE_LOST } from "./terms/lost-slots.js";
import type { Membership, Memberships } from "./terms/membership.js";
import type { Accepted, ChosenEntry, Faulty } from "./terms/message.js";
import { CORE_SIZES, type CoreSizes } from "./terms/sizes.js";

/** What a replica found on its disk at startup. */
export interface RecoveredState {
  readonly promised: number;
  readonly chosenUpTo: Slot;
  /** The log no longer has the chosen values of slots up to this one. */
  readonly compactedUpTo: Slot;
  /** Votes above `chosenUpTo`. */
  readonly accepted: readonly Accepted[];
  /** Values known to be chosen above `chosenUpTo`, after a gap. */
  readonly learned: readonly ChosenEntry[];
  readonly faulty: readonly Faulty[];
  /** The last `leaseMs` of an outbox that was saved. Missing or 0: it has granted no lease. */
  readonly leaseMs?: number;
}

export interface PaxosOptions {
  readonly self: ReplicaId;
  /** How often this replica has been started. Part of the identity of its commands. */
  readonly incarnation: number;
  readonly memberships: Memberships;
  readonly recovered: RecoveredState;
  /** Seeds the random back-off times, and nothing else. */
  readonly seed: number;
  /** The current time in milliseconds, from a monotonic clock. */
  readonly now: number;
  /** Milliseconds between heartbeats, usually 50. */
  readonly heartbeatMs: number;
  /** The election timeout T in milliseconds, usually 500. */
  readonly electionMs: number;
}

/** What the library passes on top of the public options. */
export interface CoreOptions extends PaxosOptions {
  readonly sizes?: CoreSizes;
}

/** The replicas to tell that their commands are chosen, as soon as `chosenUpTo` reaches the slot. */
interface Told {
  readonly slot: Slot;
  readonly callers: readonly Caller[];
}

export class PaxosState {
  readonly self: ReplicaId;
  /** As of `chosenUpTo`: they include every change that is chosen up to there. */
  memberships: Memberships;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly sizes: CoreSizes;
  readonly acceptor: Acceptor;
  readonly proposer: Proposer;
  /** The values in flight at the ballot that this replica leads. */
  flows: Flows;
  readonly learner: Learner;
  readonly election: Election;
  readonly heartbeats: Heartbeats;
  readonly reads: ReadIndexes;
  readonly lease: Lease;
  readonly grant: Grant;
  readonly catchUp: CatchUp;
  readonly forwarding: Forwarding;
  readonly digests: Digests;
  told: Told[] = [];
  /** The latest watermark that this leader has sent to all others, and when to send a newer one (L2). */
  announcedUpTo: Slot = 0;
  announceAt = Number.POSITIVE_INFINITY;
  /** The latest `chosenUpTo` written to the log. */
  recordedUpTo: Slot;
  /** The value of `chosenUpTo` for each turn that is not synced yet, if it has grown. */
  unsyncedChosen: { readonly turn: number; readonly upTo: Slot }[];
  /** This candidate waits until then for missing chosen values before it prepares (E4); 0 if it is not waiting. */
  catchUpUntil = 0;
  /** This replica was offered a snapshot that it needs, and does not lead until then; 0 if there was no offer. */
  offeredUntil = 0;
  /**
   * The value of `chosenUpTo` when this leader last took a new ballot because a proposal was late (P7); -1 if it has
   * not.
   */
  preparedAnewAt: Slot = -1;
  /** The slot for which we last reported that this replica's own disk is slow; 0 if none. */
  slowAt: Slot = 0;
  /** The earliest time to take a new ballot for replicas that ask for one (A8). */
  renewAt: number;
  /** Whether this replica's disk is full; and until when it leads even so, because a handover has just failed. */
  isFull = false;
  leadFullUntil: number;
  /** How often it has handed over because of that. */
  fullHandovers = 0;
  /** Whether it has delayed its candidacy because of that, since it last heard a leader. */
  hasLetOthersRun = false;
  /**
   * Whether too few replicas for a quorum have free disk space, according to the leader; and what was last reported.
   */
  isQuorumFull = false;
  noticedFull = false;
  /** The damaged slots that block the recovery, as last reported. */
  noticedLost: LostSlots;
  /** Caches the result of `others`, with the voters it was computed from. */
  othersOf: readonly ReplicaId[] | null = null;
  othersNext: readonly ReplicaId[] | null = null;
  otherVoters: readonly ReplicaId[] = [];
  /** Everything up to this slot is known to be chosen, and on disk. */
  durableUpTo: Slot;
  /**
   * If damage may hide votes in unused slots: they are in slots up to this one plus alpha (A8). Infinity: not known
   * yet.
   */
  hiddenUpTo: Slot = Number.POSITIVE_INFINITY;
  /** The first slot of the newest membership that this leader has reported as settled. */
  settledFrom: Slot = 0;
  /** At the leader: whether a witness gets values, because too few other voters answer (W2). */
  asksWitness = false;
  /** If the last promise sent was long: its ballot, and when it was sent or its link last made progress (P7). */
  longPromise: { readonly ballot: number; readonly movedAt: number } | null = null;
  /** The leader and ballot that were last reported. */
  noticedLeader: ReplicaId = 0;
  noticedBallot = 0;

  constructor(options: CoreOptions) {
    const { recovered } = options;
    this.self = options.self;
    this.memberships = options.memberships;
    this.heartbeatMs = options.heartbeatMs;
    this.electionMs = options.electionMs;
    this.sizes = options.sizes ?? CORE_SIZES;
    this.acceptor = new Acceptor(recovered.promised, recovered.accepted, recovered.faulty);
    this.proposer = new Proposer();
    this.flows = new Flows([], 0, options.electionMs);
    this.learner = new Learner(recovered.chosenUpTo, recovered.compactedUpTo, recovered.learned);
    this.election = new Election(
      options.self,
      options.electionMs,
      options.seed,
      options.now,
      recovered.promised,
    );
    this.heartbeats = new Heartbeats();
    this.reads = new ReadIndexes(options.incarnation);
    this.lease = new Lease();
    this.grant = new Grant(options.self, recovered.promised, recovered.leaseMs ?? 0, options.now);
    this.catchUp = new CatchUp();
    this.forwarding = new Forwarding(options.self, options.incarnation);
    this.digests = new Digests();
    this.recordedUpTo = recovered.chosenUpTo;
    this.unsyncedChosen = [];
    this.renewAt = options.now;
    this.leadFullUntil = options.now;
    this.noticedLost = NONE_LOST;
    this.durableUpTo = recovered.chosenUpTo;
    if (this.acceptor.isFreeFaulty) this.reads.add(OWN_READ);
  }

  /** The membership used for canvasses, for being connected to a quorum, and for stepping down (E2, E3). */
  get membership(): Membership {
    return this.memberships.of(this.learner.chosenUpTo + 1, this.learner.chosenUpTo);
  }

  get isVoter(): boolean {
    return this.membership.voters.includes(this.self);
  }

  /** All voters except this replica, including those of a membership that begins soon. */
  get others(): readonly ReplicaId[] {
    const { voters } = this.membership;
    const next = this.memberships.newest.membership.voters;
    if (this.othersOf !== voters || this.othersNext !== next) {
      this.othersOf = voters;
      this.othersNext = next;
      const all = next === voters ? voters : [...voters, ...next.filter((voter) => !voters.includes(voter))];
      this.otherVoters = all.filter((voter) => voter !== this.self);
    }
    return this.otherVoters;
  }

  /** `others`, and whoever else is connected: learners, and replicas that may not know yet that they were removed. */
  get audience(): readonly ReplicaId[] {
    const { others } = this;
    let audience = others;
    for (const peer of this.election.linked) {
      if (!others.includes(peer)) audience = audience === others ? [...others, peer] : audience.concat(peer);
    }
    return audience;
  }

  /** P6: a replica leads only while its own promise is the ballot it leads. */
  get isLeading(): boolean {
    return this.proposer.phase === "leading" && this.acceptor.promised === this.proposer.ballot;
  }

  isQuorumConnected(now: number): boolean {
    return this.heartbeats.isQuorumConnected(now - this.electionMs, this.membership, this.self);
  }

  /** The value of `accepted.upTo`: in all slots up to it, this replica voted at `ballot` or knows the chosen value. */
  contiguousAt(ballot: number): Slot {
    let slot = this.learner.chosenUpTo + 1;
    while (this.learner.above.has(slot) || this.acceptor.votes.get(slot)?.ballot === ballot) slot += 1;
    return slot - 1;
  }

  copy(): PaxosState {
    const copy = Object.create(PaxosState.prototype) as PaxosState;
    return Object.assign(copy, this, {
      acceptor: this.acceptor.copy(),
      proposer: this.proposer.copy(),
      flows: this.flows.copy(),
      learner: this.learner.copy(),
      election: this.election.copy(),
      heartbeats: this.heartbeats.copy(),
      reads: this.reads.copy(),
      lease: this.lease.copy(),
      grant: this.grant.copy(),
      catchUp: this.catchUp.copy(),
      forwarding: this.forwarding.copy(),
      digests: this.digests.copy(),
      told: [...this.told],
      unsyncedChosen: [...this.unsyncedChosen],
    });
  }
}
