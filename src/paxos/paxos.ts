// One replica of Multi-Paxos: `step` takes an event, `endTurn` completes a turn, and the outbox says what to do. It is
// pure, synchronous and deterministic, with no clock, timer, disk or network. Source: Lamport, "Paxos Made Simple",
// section 3. The rules are in docs/internals/protocol.md.
import { assert, unreachable } from "../base/assert.js";
import { allKnow } from "../base/protocol-versions.js";
import { describeState, digestState } from "./describe.js";
import { PaxosState } from "./legacy/state.js";
import type { PaxosOptions } from "./state.js";
import { changeMembers, syncedUpTo, watchChange } from "./steps/changing.js";
import { forgetHandovers, watchDiskSpace } from "./steps/disk-space.js";
import { onDigest, onFenced, onResynced, watchDigests } from "./steps/diverging.js";
import { onAccept, onHeartbeat, onPrepare } from "./steps/following.js";
import { onInstalled, onOffered } from "./steps/installing.js";
import {
  elapse,
  leave,
  onCanvass,
  onCanvassReply,
  onPromise,
  onReject,
  onTransfer,
  sendHeartbeat,
  sendPrepare,
  transfer,
} from "./steps/leadership.js";
import { onLearn, onLearned, onRecalled } from "./steps/learning.js";
import { isBarred, noteWrites } from "./steps/leasing.js";
import { onAccepted, onSynced, proposeWaiting, watchProposals } from "./steps/proposing.js";
import {
  announceChosen,
  announceTo,
  handOver,
  holdsLease,
  onForward,
  onForwarded,
  onHeartbeatAck,
  onReadIndex,
  onReadIndexReply,
  readByLease,
  startReadRound,
  tellCallers,
} from "./steps/serving.js";
import { discountLongMessage, discountPause, promiseInFlightTo } from "./steps/stalls.js";
import { watchLost } from "./steps/watching-losses.js";
import { watchWitness } from "./steps/witnessing.js";
import type { Ballot, ReplicaId, Slot } from "./terms/ballot.js";
import type { Event } from "./terms/event.js";
import type { Memberships } from "./terms/membership.js";
import type { Message } from "./terms/message.js";
import type { Outbox } from "./terms/outbox.js";

const NEVER = Number.POSITIVE_INFINITY;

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

  /** Where messages for another leader go: to itself, or to a replica that hears it (E5); 0 if nowhere. */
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

  /**
   * Whether it leads or tries to. If not, a `synced` event causes nothing by itself, and may wait for the next turn.
   */
  get isProposing(): boolean {
    return this.state.proposer.phase !== "idle";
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
    const isSilent = (heartbeats.ackedSentAt.get(replica) ?? -NEVER) <= now - electionMs;
    return this.awaitsGrant(replica) || (this.isLeading && isSilent);
  }

  /** Whether this replica leads, and `replica` has told it that its disk is full. */
  knowsToBeFull(replica: ReplicaId): boolean {
    return this.isLeading && this.state.heartbeats.full.has(replica);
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
    const p = this.state;
    switch (event.kind) {
      case "message":
        onMessage(p, event.from, event.message, now, outbox);
        return;
      case "synced":
        onSynced(p, event.turn, now, outbox);
        return;
      case "propose":
        p.forwarding.add(event.number, event.settled, event.payload);
        return;
      case "abandon":
        p.forwarding.drop(event.number);
        return;
      case "read":
        p.reads.add(event.id);
        return;
      case "abandonRead":
        p.reads.abandon(event.id);
        return;
      case "linkUp":
        onLinkUp(p, event.peer, now, outbox);
        return;
      case "linkDown":
        p.election.linkDown(event.peer, now);
        return;
      case "carrying":
        p.forwarding.postponeRepeat(event.peer, now);
        if (event.isSlowPeer !== true) discountLongMessage(p, event.peer, now);
        return;
      case "transfer":
        transfer(p, event.to, now, outbox);
        return;
      case "leave":
        leave(p, now, outbox);
        return;
      case "compact":
        p.learner.compact(event.upTo);
        outbox.notices.push({ kind: "compact", upTo: event.upTo });
        return;
      case "offered":
        onOffered(p, event.from, event.upTo, now, outbox);
        return;
      case "installed":
        onInstalled(p, event.upTo, event.memberships, now, outbox);
        return;
      case "changeMembers":
        changeMembers(p, event.membership);
        return;
      case "saveRoster":
        if (p.isLeading) p.proposer.roster = event.value;
        return;
      case "leaseTerms":
        p.lease.terms = event.terms;
        return;
      case "protocolVersion":
        p.reads.sendsPromise = allKnow(event, "readsWithPromise");
        return;
      case "digest":
        onDigest(p, event.slot, event.digest, now, outbox);
        return;
      case "fenced":
        onFenced(p, event.members, now, outbox);
        return;
      case "resynced":
        onResynced(p, now, outbox);
        return;
      case "recalled":
        onRecalled(p, event.entries, now, outbox);
        return;
      case "behind":
        p.catchUp.hear(event.from, event.upTo, p.learner.chosenUpTo, now);
        return;
      case "mayLearn":
        p.catchUp.startOver(now);
        return;
      case "announce":
        announceTo(p, event.to, now, outbox);
        return;
      case "room":
        p.diskSpace.isFull = event.isFull;
        forgetHandovers(p, now);
        return;
      case "stalled":
        discountPause(p, event.ms);
        return;
      case "slept":
        p.lease.giveUp();
        p.lease.sleptAfter = p.heartbeats.round;
        return;
      case "tick":
        return;
      default:
        unreachable(event);
    }
  }

  /**
   * Completes a turn: handles the passing of time, proposes and requests whatever is waiting, and sets the next
   * deadline.
   */
  endTurn(now: number, outbox: Outbox): void {
    const p = this.state;
    watchDigests(p, now, outbox);
    watchDiskSpace(p, now, outbox);
    if (!p.election.hearsLeader(now)) p.grant.miss(p.election.leader, now);
    elapse(p, now, outbox);
    watchWitness(p, now);
    watchProposals(p, now, outbox);
    watchChange(p, now, outbox);
    handOver(p, now, outbox);
    proposeWaiting(p, now, outbox);
    watchLost(p, now, outbox);
    readByLease(p, now, outbox);
    startReadRound(p, now, outbox);
    tellCallers(p, outbox);
    announceChosen(p, now, outbox);
    askForMissing(p, now, outbox);
    if (p.learner.chosenUpTo > p.durability.recordedUpTo) {
      // A change of the voters is settled only when their disks say that it applies (V3).
      if (p.memberships.isPending(p.durability.recordedUpTo)) outbox.hasten();
      p.durability.record(outbox.turn, p.learner.chosenUpTo);
      outbox.records.push({ kind: "chosen", upTo: p.durability.recordedUpTo });
    }
    noteWrites(p, outbox);
    noticeLeader(p, now, outbox);
    this.deadline = deadlineOf(p, now);
    assert(p.learner.compactedUpTo <= p.learner.chosenUpTo, "compactedUpTo <= chosenUpTo");
    assert(
      p.acceptor.promised >= p.proposer.ballot,
      "this replica has promised the ballot that it uses (P1)",
    );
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

function onMessage(p: PaxosState, from: ReplicaId, m: Message, now: number, out: Outbox): void {
  switch (m.kind) {
    case "prepare":
      onPrepare(p, from, m, now, out);
      return;
    case "promise":
      onPromise(p, from, m, now, out);
      return;
    case "accept":
      onAccept(p, from, m, now, out);
      return;
    case "accepted":
      onAccepted(p, from, m, now, out);
      return;
    case "reject":
      onReject(p, m, now);
      return;
    case "heartbeat":
      onHeartbeat(p, from, m, now, out);
      return;
    case "heartbeatAck":
      onHeartbeatAck(p, from, m, now, out);
      return;
    case "canvass":
      onCanvass(p, from, m, now, out);
      return;
    case "canvassReply":
      onCanvassReply(p, from, m, now);
      return;
    case "learn":
      onLearn(p, from, m, out);
      return;
    case "learned":
      onLearned(p, m, now, out);
      return;
    case "forward":
      onForward(p, from, m, out);
      return;
    case "forwarded":
      onForwarded(p, from, m, now, out);
      return;
    case "readIndex":
      onReadIndex(p, from, m, out);
      return;
    case "readIndexReply":
      onReadIndexReply(p, from, m, now, out);
      return;
    case "transfer":
      onTransfer(p, from, m, now, out);
      return;
    default:
      unreachable(m);
  }
}

/** Handles a new connection. Messages sent over the old one may be lost (P7). */
function onLinkUp(p: PaxosState, peer: ReplicaId, now: number, out: Outbox): void {
  p.election.linkUp(peer, now);
  if (peer === promiseInFlightTo(p, now)) p.stalls.longPromise = null;
  if (p.diskSpace.isFull) forgetHandovers(p, now);
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askSoon(now + p.heartbeatMs);
  if (p.isLeading) {
    sendHeartbeat(p, now, out);
    p.flows.others.get(peer)?.loseAll();
  } else if (p.proposer.phase === "preparing") {
    sendPrepare(p, [peer], now, out);
  } else if (p.election.way === peer) {
    p.forwarding.handAgain();
    p.reads.retry(NEVER);
  }
}

/** L4: asks for values that others know to be chosen and that have not arrived by themselves. */
function askForMissing(p: PaxosState, now: number, out: Outbox): void {
  const { catchUp, learner, election } = p;
  if (now < catchUp.askAt || !catchUp.isBehind(learner.chosenUpTo)) return;
  catchUp.asked(now, 4 * p.heartbeatMs);
  const source = catchUp.choose(election.linked);
  if (source === 0) return;
  out.send([source], { kind: "learn", fromSlot: learner.chosenUpTo + 1 });
}

function noticeLeader(p: PaxosState, now: number, out: Outbox): void {
  const isKnown = p.isLeading || p.election.hearsLeader(now) || p.election.via !== 0;
  const leader = isKnown ? p.election.leader : 0;
  const ballot = isKnown ? p.election.leaderBallot : 0;
  if (leader === p.election.reportedLeader && ballot === p.election.reportedBallot) return;
  p.election.reportedLeader = leader;
  p.election.reportedBallot = ballot;
  out.notices.push({ kind: "leader", leader, ballot });
}

function deadlineOf(p: PaxosState, now: number): number {
  let deadline = NEVER;
  switch (p.proposer.phase) {
    case "leading":
      deadline = Math.min(p.heartbeats.nextAt, p.heartbeats.announceAt);
      break;
    case "preparing":
      deadline = Math.min(p.proposer.preparedAt + p.heartbeatMs, p.proposer.startedAt + p.electionMs);
      break;
    case "idle":
      deadline = p.election.candidacyAt;
      if (p.election.canvass !== null || p.election.via !== 0) {
        deadline = Math.min(deadline, now + p.heartbeatMs);
      } else if (p.election.hearsLeader(now)) {
        deadline = Math.min(deadline, p.election.heardAt + p.electionMs);
      }
      break;
  }
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) deadline = Math.min(deadline, p.catchUp.askAt);
  if (p.forwarding.pending.size > 0 || p.reads.attempts.length > 0 || p.reads.fresh.length > 0) {
    deadline = Math.min(deadline, now + p.heartbeatMs);
  }
  return Math.max(deadline, now);
}
