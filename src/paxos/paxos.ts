// One replica of Multi-Paxos: `step` takes an event, `endTurn` completes a turn, and the outbox says what to do. It is
// pure, synchronous and deterministic, with no clock, timer, disk or network. Source: Lamport, "Paxos Made Simple",
// section 3. README.md in this folder says where to begin reading.
import { describeState, digestState } from "./describe.js";
import { onEvent } from "./dispatch.js";
import { declinesVotes } from "./extensions/flow-control/hooks.js";
import { healthRank, knownPositions, knownSurvey } from "./extensions/health/hooks.js";
import { isBarred } from "./extensions/leases/hooks.js";
import { holdsLease } from "./extensions/leases/steps.js";
import { syncedUpTo } from "./extensions/reconfiguration/steps.js";
import { PaxosState } from "./legacy/state.js";
import type { PaxosOptions } from "./state.js";
import type { Ballot, ReplicaId, Slot } from "./terms/ballot.js";
import type { Event } from "./terms/event.js";
import type { HealthSurvey, LogPosition } from "./terms/health.js";
import type { Memberships } from "./terms/membership.js";
import type { Outbox } from "./terms/outbox.js";
import { deadlineOf, endTurn } from "./turn.js";

/**
 * One replica, as proposer, acceptor and learner of all slots. It does nothing on its own: in each turn the caller
 * passes events to `step`, calls `endTurn`, and finds in the outbox what to write, send and execute. `MemoryLog` has an
 * example of a turn.
 */
export class Paxos {
  /** The state of all roles. Read-only, for tests, the explorer and the playground. */
  readonly state: PaxosState;
  /** When to call `endTurn` at the latest, even if no event has occurred. */
  deadline: number;

  constructor(options: PaxosOptions) {
    this.state = new PaxosState(options);
    this.deadline = options.now;
  }

  /** The leader, as far as this replica knows; 0 if none. */
  get leader(): ReplicaId {
    return this.state.election.reportedLeader;
  }

  /** Where messages for another leader go: to that leader, or to a replica that hears it (E5); 0 if nowhere. */
  get way(): ReplicaId {
    return this.state.election.way;
  }

  /** The ballot of `leader`. */
  get ballot(): Ballot {
    return this.state.election.reportedBallot;
  }

  get isLeading(): boolean {
    return this.state.isLeading;
  }

  /** Whether it leads or tries to. */
  get isProposing(): boolean {
    return this.state.proposer.phase !== "idle";
  }

  /** Whether a `synced` event may cause anything by itself. If not, it may wait for the next turn. */
  get awaitsSync(): boolean {
    return this.isProposing || this.state.earlyLearning.waiting.length > 0;
  }

  get chosenUpTo(): Slot {
    return this.state.learner.chosenUpTo;
  }

  /** Like `chosenUpTo`, but it includes the slots that others say are chosen, and whose values are missing here. */
  get heardUpTo(): Slot {
    return Math.max(this.chosenUpTo, this.state.catchUp.heardUpTo);
  }

  /** Who votes on which slot, as of `chosenUpTo`. */
  get memberships(): Memberships {
    return this.state.memberships;
  }

  /** Whether it has votes in slots that are not known to be chosen, or values above a gap. */
  get isHolding(): boolean {
    const { acceptor, learner } = this.state;
    return acceptor.votes.size > 0 || learner.above.size > 0;
  }

  get promised(): Ballot {
    return this.state.acceptor.promised;
  }

  /** Whether a majority is known to have had this replica's state, after `slot` or a later one (C1). */
  isConfirmed(slot: Slot): boolean {
    const { digests, self, membership } = this.state;
    return digests.confirms(self, membership.voters, slot);
  }

  /** Whether it would answer a read without asking anyone, if its clock showed `now` (R2). */
  holdsLease(now: number): boolean {
    return holdsLease(this.state, now);
  }

  /** Whether it leads, and still waits for the first grant of `replica`. */
  awaitsGrant(replica: ReplicaId): boolean {
    return this.isLeading && this.state.lease.isAwaitedFrom(replica);
  }

  /** Whether it leads, and `replica` may be unable to take over: it is silent, or bound to an earlier leader (R5). */
  mayRefuse(replica: ReplicaId, now: number): boolean {
    const { heartbeats, electionMs } = this.state;
    const isSilent = (heartbeats.ackedSentAt.get(replica) ?? Number.NEGATIVE_INFINITY) <= now - electionMs;
    return this.awaitsGrant(replica) || (this.isLeading && isSilent);
  }

  /** Whether this replica leads, and `replica` has told it that its disk is full. */
  knowsToBeFull(replica: ReplicaId): boolean {
    return this.isLeading && this.state.heartbeats.full.has(replica);
  }

  /**
   * Whether this replica leads, and `replica` is in worse health, or has much to execute while this one has not (E11).
   */
  knowsToBeUnready(replica: ReplicaId, now: number): boolean {
    const { state } = this;
    return this.isLeading && healthRank(state, replica, now) < healthRank(state, state.self, now);
  }

  /** Whether this replica has so many votes after a gap that it declines more until it has caught up (P9). */
  get declinesVotes(): boolean {
    return declinesVotes(this.state);
  }

  /** What the other connected replicas with a state need of the log, according to the leader (L6). */
  positions(now: number): readonly LogPosition[] {
    return knownPositions(this.state, now);
  }

  /** How many more failures the cluster can survive, and which voters ail, according to the leader (E9). */
  health(now: number): HealthSurvey {
    return knownSurvey(this.state, now);
  }

  /** Whether it cannot vote for the present leader, because it may have granted a lease to an earlier one (R4). */
  waitsToVote(now: number): boolean {
    return isBarred(this.state, this.state.election.leaderBallot, now);
  }

  /** While this replica leads: the slot up to which `replica` has told it that everything is on its disk. */
  syncedUpTo(replica: ReplicaId): Slot {
    return syncedUpTo(this.state, replica);
  }

  /**
   * Handles one event and adds the results to the turn's outbox. A turn may have any number of events; `endTurn`
   * completes it. Only a bug in this library makes it throw.
   */
  step(event: Event, now: number, outbox: Outbox): void {
    onEvent(this.state, event, now, outbox);
  }

  /**
   * Completes a turn: handles the passing of time, proposes and requests whatever is waiting, and sets the next
   * deadline.
   */
  endTurn(now: number, outbox: Outbox): void {
    endTurn(this.state, now, outbox);
    this.deadline = deadlineOf(this.state, now);
  }

  copy(): Paxos {
    const copy = Object.create(Paxos.prototype) as Paxos;
    return Object.assign(copy, { state: this.state.copy(), deadline: this.deadline });
  }

  /** A 32-bit digest: equal states have equal digests. */
  digest(): number {
    return digestState(this.state);
  }

  /** One line for each role, for people to read. */
  describe(): string {
    return describeState(this.state);
  }
}
