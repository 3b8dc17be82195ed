// The state of one replica, which is proposer, acceptor and learner at once (S12). Each role and most extensions keep
// their data in a class of their own. The functions that combine them take this state as `p`.
import { Damage } from "./extensions/damage/state.js";
import { DiskSpace } from "./extensions/disk-space/state.js";
import { Digests } from "./extensions/divergence/state.js";
import { EarlyLearning } from "./extensions/early-learning/state.js";
import { Election } from "./extensions/election/state.js";
import { ProgressTracker } from "./extensions/flow-control/progress.js";
import { FlowControl } from "./extensions/flow-control/state.js";
import { Forwarding } from "./extensions/forwarding/state.js";
import { Health } from "./extensions/health/state.js";
import { Heartbeats } from "./extensions/heartbeats/state.js";
import { Grant, Lease } from "./extensions/leases/state.js";
import { OWN_READ, ReadIndexes } from "./extensions/reads/state.js";
import { Reconfiguration } from "./extensions/reconfiguration/state.js";
import { Snapshots } from "./extensions/snapshots/state.js";
import { Stalls } from "./extensions/stalls/state.js";
import { Acceptor } from "./roles/acceptor.js";
import { CatchUp } from "./roles/catch-up.js";
import { Durability } from "./roles/durability.js";
import { Learner } from "./roles/learner.js";
import { Proposer } from "./roles/proposer.js";
import type { Ballot, ReplicaId, Slot } from "./terms/ballot.js";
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

export class PaxosState {
  /** This replica's id. */
  readonly self: ReplicaId;
  /** Who votes on which slot. It includes every change of the membership that is chosen up to `chosenUpTo`. */
  memberships: Memberships;
  /** Milliseconds between heartbeats. */
  readonly heartbeatMs: number;
  /** The election timeout in milliseconds. Comments call it T. */
  readonly electionMs: number;
  /** The sizes at which messages and values are split. */
  readonly sizes: CoreSizes;

  // Paxos itself, in roles/.

  /** The promise and the votes. Always `acceptor.promised >= proposer.ballot`. */
  readonly acceptor: Acceptor;
  /** The ballot that this replica prepares or leads, and its proposals. */
  readonly proposer: Proposer;
  /** The values that are known to be chosen. */
  readonly learner: Learner;
  /** The chosen values that other replicas have and this one lacks, and whom to ask for them. */
  readonly catchUp: CatchUp;
  /** How much of what the learner knows is on disk. */
  readonly durability: Durability;

  // The extensions, each in its folder of extensions/.

  /** Who leads, and when this replica runs for leader. */
  readonly election: Election;
  /** At the leader: its heartbeats, and what the followers have answered. */
  readonly heartbeats: Heartbeats;
  /** At the leader: what is in flight to each voter. Each new ballot replaces it. */
  flows: ProgressTracker;
  /** What this replica has done about late proposals. */
  readonly flowControl: FlowControl;
  /** A long promise that may still be on its way. */
  readonly stalls: Stalls;
  /** The commands of this replica's clients that are not known to be chosen. */
  readonly forwarding: Forwarding;
  /** The leader's own votes that it has sent, or that this replica has received. */
  readonly earlyLearning: EarlyLearning;
  /** The linearizable reads that are not answered yet. */
  readonly reads: ReadIndexes;
  /** At the leader: the lease that the acceptors have granted it. */
  readonly lease: Lease;
  /** The lease that this replica has granted to a leader. */
  readonly grant: Grant;
  /** Which change of the membership was reported as settled. */
  readonly reconfiguration: Reconfiguration;
  /** Whether this replica waits for a snapshot. */
  readonly snapshots: Snapshots;
  /** What this replica knows and has reported about damaged logs. */
  readonly damage: Damage;
  /** Whether this replica's disk is full, and whether too few replicas have space for a quorum. */
  readonly diskSpace: DiskSpace;
  /** The state checksums of all replicas, and whether this replica's state is wrong. */
  readonly digests: Digests;
  /** What ails this replica and the others. */
  readonly health: Health;

  /** Caches `others`. */
  otherVoters: readonly ReplicaId[] = [];
  /** The current voters from which `otherVoters` was computed; null before the first time. */
  othersOf: readonly ReplicaId[] | null = null;
  /** The newest voters from which it was computed. */
  othersNext: readonly ReplicaId[] | null = null;

  constructor(options: CoreOptions) {
    const { self, incarnation, recovered, electionMs, now } = options;
    this.self = self;
    this.memberships = options.memberships;
    this.heartbeatMs = options.heartbeatMs;
    this.electionMs = electionMs;
    this.sizes = options.sizes ?? CORE_SIZES;

    this.acceptor = new Acceptor(recovered.promised, recovered.accepted, recovered.faulty);
    this.proposer = new Proposer();
    this.learner = new Learner(recovered.chosenUpTo, recovered.compactedUpTo, recovered.learned);
    this.catchUp = new CatchUp();
    this.durability = new Durability(recovered.chosenUpTo);

    this.election = new Election(self, electionMs, options.seed, now, recovered.promised);
    this.heartbeats = new Heartbeats();
    this.flows = new ProgressTracker([], 0, electionMs);
    this.flowControl = new FlowControl();
    this.stalls = new Stalls();
    this.forwarding = new Forwarding(self, incarnation);
    this.earlyLearning = new EarlyLearning();
    this.reads = new ReadIndexes(incarnation);
    this.lease = new Lease();
    this.grant = new Grant(self, recovered.promised, recovered.leaseMs ?? 0, now);
    this.reconfiguration = new Reconfiguration();
    this.snapshots = new Snapshots();
    this.damage = new Damage(now);
    this.diskSpace = new DiskSpace(now);
    this.digests = new Digests();
    this.health = new Health();
    // If the log has lost its tail, a read shows how far the lost votes can go (A8).
    if (this.acceptor.isFreeFaulty) this.reads.add(OWN_READ);
  }

  /** A replica leads only while its own acceptor has promised nothing higher than the ballot that it leads (P6). */
  get isLeading(): boolean {
    return this.proposer.phase === "leading" && this.acceptor.promised === this.proposer.ballot;
  }

  /** The membership that votes on the first slot not known to be chosen. Elections and reads count its voters (E6). */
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

  /**
   * `others`, and all other connected replicas: learners, and replicas that may not know yet that they were removed.
   */
  get audience(): readonly ReplicaId[] {
    const { others } = this;
    let audience = others;
    for (const peer of this.election.linked) {
      if (!others.includes(peer)) audience = audience === others ? [...others, peer] : audience.concat(peer);
    }
    return audience;
  }

  /** At the leader: whether a quorum has acknowledged heartbeats that were sent within the last election timeout. */
  isQuorumConnected(now: number): boolean {
    return this.heartbeats.isQuorumConnected(now - this.electionMs, this.membership, this.self);
  }

  /** The last slot up to which, without a gap, this replica has either voted at `ballot` or knows the chosen value. */
  contiguousAt(ballot: Ballot): Slot {
    let slot = this.learner.chosenUpTo + 1;
    while (this.learner.above.has(slot) || this.acceptor.votes.get(slot)?.ballot === ballot) slot += 1;
    return slot - 1;
  }

  /** A copy that shares nothing that changes. The explorer takes one for each branch of a run. */
  copy(): this {
    const copy = Object.create(Object.getPrototypeOf(this)) as this;
    return Object.assign(copy, this, {
      acceptor: this.acceptor.copy(),
      proposer: this.proposer.copy(),
      learner: this.learner.copy(),
      catchUp: this.catchUp.copy(),
      durability: this.durability.copy(),
      election: this.election.copy(),
      heartbeats: this.heartbeats.copy(),
      flows: this.flows.copy(),
      flowControl: this.flowControl.copy(),
      stalls: this.stalls.copy(),
      forwarding: this.forwarding.copy(),
      earlyLearning: this.earlyLearning.copy(),
      reads: this.reads.copy(),
      lease: this.lease.copy(),
      grant: this.grant.copy(),
      reconfiguration: this.reconfiguration.copy(),
      snapshots: this.snapshots.copy(),
      damage: this.damage.copy(),
      diskSpace: this.diskSpace.copy(),
      digests: this.digests.copy(),
      health: this.health.copy(),
    });
  }
}
