// `Paxos.state` as programs see it. Up to release 0.9.0, these fields stood directly in the state, and programs that
// read them keep working. The core itself uses the class in `../state.ts`, which does not have them.
import type { ChosenForCallers } from "../extensions/forwarding/state.js";
import type { Stalls } from "../extensions/stalls/state.js";
import type { Durability } from "../roles/durability.js";
import { PaxosState as CurrentState } from "../state.js";
import type { Ballot, ReplicaId, Slot } from "../terms/ballot.js";
import type { LostSlots } from "../terms/lost-slots.js";

export class PaxosState extends CurrentState {
  /** @deprecated Use `damage.nextBoostAt`. */
  get renewAt(): number {
    return this.damage.nextBoostAt;
  }

  /** @deprecated Use `damage.ownReadSlot`. */
  get hiddenUpTo(): Slot {
    return this.damage.ownReadSlot;
  }

  /** @deprecated Use `damage.reportedLost`. */
  get noticedLost(): LostSlots {
    return this.damage.reportedLost;
  }

  /** @deprecated Use `diskSpace.hasDelayedCandidacy`. */
  get hasLetOthersRun(): boolean {
    return this.diskSpace.hasDelayedCandidacy;
  }

  /** @deprecated Use `diskSpace.isFull`. */
  get isFull(): boolean {
    return this.diskSpace.isFull;
  }

  /** @deprecated Use `diskSpace.isQuorumFull`. */
  get isQuorumFull(): boolean {
    return this.diskSpace.isQuorumFull;
  }

  /** @deprecated Use `diskSpace.nextTransferAt`. */
  get leadFullUntil(): number {
    return this.diskSpace.nextTransferAt;
  }

  /** @deprecated Use `diskSpace.reportedQuorumFull`. */
  get noticedFull(): boolean {
    return this.diskSpace.reportedQuorumFull;
  }

  /** @deprecated Use `diskSpace.transfers`. */
  get fullHandovers(): number {
    return this.diskSpace.transfers;
  }

  /** @deprecated Use `durability.durableUpTo`. */
  get durableUpTo(): Slot {
    return this.durability.durableUpTo;
  }

  /** @deprecated Use `durability.recordedUpTo`. */
  get recordedUpTo(): Slot {
    return this.durability.recordedUpTo;
  }

  /** @deprecated Use `durability.unsynced`. */
  get unsyncedChosen(): Durability["unsynced"] {
    return this.durability.unsynced;
  }

  /** @deprecated Use `election.catchUpUntil`. */
  get catchUpUntil(): number {
    return this.election.catchUpUntil;
  }

  /** @deprecated Use `election.reportedBallot`. */
  get noticedBallot(): Ballot {
    return this.election.reportedBallot;
  }

  /** @deprecated Use `election.reportedLeader`. */
  get noticedLeader(): ReplicaId {
    return this.election.reportedLeader;
  }

  /** @deprecated Use `flowControl.retriedAtSlot`. */
  get preparedAnewAt(): Slot {
    return this.flowControl.retriedAtSlot;
  }

  /** @deprecated Use `flowControl.slowDiskSlot`. */
  get slowAt(): Slot {
    return this.flowControl.slowDiskSlot;
  }

  /** @deprecated Use `forwarding.toNotify`. */
  get told(): ChosenForCallers[] {
    return this.forwarding.toNotify;
  }

  /** @deprecated Use `heartbeats.announceAt`. */
  get announceAt(): number {
    return this.heartbeats.announceAt;
  }

  /** @deprecated Use `heartbeats.announcedUpTo`. */
  get announcedUpTo(): Slot {
    return this.heartbeats.announcedUpTo;
  }

  /** @deprecated Use `reconfiguration.settledFrom`. */
  get settledFrom(): Slot {
    return this.reconfiguration.settledFrom;
  }

  /** @deprecated Use `snapshots.offeredUntil`. */
  get offeredUntil(): number {
    return this.snapshots.offeredUntil;
  }

  /** @deprecated Use `stalls.longPromise`. */
  get longPromise(): Stalls["longPromise"] {
    return this.stalls.longPromise;
  }

  /** @deprecated Use `flows.needsAllVoters`. */
  get asksWitness(): boolean {
    return this.flows.needsAllVoters;
  }
}
