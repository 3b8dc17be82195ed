// Passes each event and each message to its handler. Every replica handles all of them, because it plays all roles
// (S12).
import { unreachable } from "../base/assert.js";
import { allKnow } from "../base/protocol-versions.js";
import * as diskSpace from "./extensions/disk-space/steps.js";
import * as divergence from "./extensions/divergence/steps.js";
import * as earlyLearning from "./extensions/early-learning/steps.js";
import * as election from "./extensions/election/steps.js";
import * as flowControl from "./extensions/flow-control/steps.js";
import * as forwarding from "./extensions/forwarding/steps.js";
import * as health from "./extensions/health/steps.js";
import { sendHeartbeat } from "./extensions/heartbeats/hooks.js";
import * as heartbeats from "./extensions/heartbeats/steps.js";
import * as leases from "./extensions/leases/steps.js";
import * as reads from "./extensions/reads/steps.js";
import * as reconfiguration from "./extensions/reconfiguration/steps.js";
import * as snapshots from "./extensions/snapshots/steps.js";
import * as stalls from "./extensions/stalls/steps.js";
import * as transfer from "./extensions/transfer/steps.js";
import type { PaxosState } from "./state.js";
import { catchUpFrom, onLearn, onLearned } from "./steps/learn.js";
import { countOwnPromise, onPrepare, onPromise, onReject, sendPrepare } from "./steps/phase-1.js";
import { countOwnVotes, onAccept, onAccepted } from "./steps/phase-2.js";
import { type ReplicaId, replicaOf } from "./terms/ballot.js";
import type { Event } from "./terms/event.js";
import type { Message } from "./terms/message.js";
import type { Outbox } from "./terms/outbox.js";

function onMessage(p: PaxosState, from: ReplicaId, m: Message, now: number, out: Outbox): void {
  switch (m.kind) {
    // The messages of Paxos.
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
      if (from === replicaOf(m.ballot)) earlyLearning.onLeaderVotes(p, m, out);
      else onAccepted(p, from, m, now, out);
      return;
    case "reject":
      onReject(p, m, now);
      return;
    case "learn":
      onLearn(p, from, m, out);
      return;
    case "learned":
      onLearned(p, m.entries, "peer", now, out);
      return;
    // The messages of the extensions.
    case "canvass":
      election.onPreVote(p, from, m, now, out);
      return;
    case "canvassReply":
      election.onPreVoteReply(p, from, m, now);
      return;
    case "heartbeat":
      heartbeats.onHeartbeat(p, from, m, now, out);
      return;
    case "heartbeatAck":
      heartbeats.onHeartbeatAck(p, from, m, now, out);
      return;
    case "transfer":
      transfer.onTransfer(p, from, m, now, out);
      return;
    case "forward":
      forwarding.onForward(p, from, m, out);
      return;
    case "forwarded":
      forwarding.onForwarded(p, from, m, now, out);
      return;
    case "readIndex":
      reads.onReadIndex(p, from, m, out);
      return;
    case "readIndexReply":
      reads.onReadIndexReply(p, from, m, now, out);
      return;
    default:
      unreachable(m);
  }
}

/** `terms/event.ts` says what each event means. */
export function onEvent(p: PaxosState, event: Event, now: number, out: Outbox): void {
  switch (event.kind) {
    case "message":
      onMessage(p, event.from, event.message, now, out);
      return;
    case "synced":
      onSynced(p, event.turn, now, out);
      return;
    case "tick":
      // Timers run at the end of every turn.
      return;
    // Clients.
    case "propose":
      p.forwarding.add(event.number, event.settled, event.payload);
      return;
    case "abandon":
      forwarding.onAbandon(p, event.number);
      return;
    case "read":
      p.reads.add(event.id);
      return;
    case "abandonRead":
      p.reads.abandon(event.id);
      return;
    case "awaited":
      earlyLearning.onAwaited(p, event.by);
      return;
    case "announce":
      heartbeats.announceTo(p, event.to, now, out);
      return;
    case "slotLimit":
      p.flowControl.slotLimit = Math.max(1, event.commands);
      return;
    // Connections and clocks.
    case "linkUp":
      onLinkUp(p, event.peer, now, out);
      return;
    case "linkDown":
      p.election.linkDown(event.peer, now);
      stalls.onLinkChange(p, event.peer, now);
      return;
    case "carrying":
      p.forwarding.postponeRepeat(event.peer, now);
      flowControl.onCarrying(p, event.peer, now);
      if (event.isSlowPeer !== true) stalls.discountLongMessage(p, event.peer, now);
      return;
    case "stalled":
      stalls.discountPause(p, event.ms);
      return;
    case "slept":
      leases.onSlept(p);
      return;
    // Catching up.
    case "behind":
      catchUpFrom(p, event.from, event.upTo, now);
      return;
    case "mayLearn":
      p.catchUp.startOver(now);
      return;
    case "recalled":
      onLearned(p, event.entries, "log", now, out);
      return;
    case "compact":
      snapshots.onCompact(p, event.upTo, out);
      return;
    case "offered":
      snapshots.onOffered(p, event.from, event.upTo, now, out);
      return;
    case "installed":
      snapshots.onInstalled(p, event.upTo, event.memberships, now, out);
      return;
    // Administration.
    case "transfer":
      transfer.transferLeadership(p, event.to, now, out);
      return;
    case "leave":
      transfer.leave(p, now, out);
      return;
    case "changeMembers":
      reconfiguration.changeMembers(p, event.membership);
      return;
    case "saveRoster":
      reconfiguration.saveRoster(p, event.value);
      return;
    case "leaseTerms":
      p.lease.terms = event.terms;
      return;
    case "protocolVersion":
      p.reads.sendsPromise = allKnow(event, "readsWithPromise");
      p.earlyLearning.isOn = allKnow(event, "earlyLearning");
      p.health.sendsSurvey = allKnow(event, "health");
      return;
    // The health of this replica.
    case "digest":
      divergence.onOwnDigest(p, event.slot, event.digest, now, out);
      return;
    case "fenced":
      divergence.onFenced(p, event.members, now, out);
      return;
    case "resynced":
      divergence.onResynced(p, now, out);
      return;
    case "health":
      health.onOwnHealth(p, event.health, now);
      return;
    case "room":
      diskSpace.onRoom(p, event.isFull, now);
      return;
    default:
      unreachable(event);
  }
}

/** Everything that was written up to `turn` is on disk. */
function onSynced(p: PaxosState, turn: number, now: number, out: Outbox): void {
  p.durability.synced(turn);
  leases.onSynced(p, turn);
  countOwnPromise(p, turn, now, out);
  countOwnVotes(p, turn, now, out);
  earlyLearning.onSynced(p, turn, out);
}

/** There is a new connection to `peer`. What was sent over the old one may be lost, so it is sent again (P7). */
function onLinkUp(p: PaxosState, peer: ReplicaId, now: number, out: Outbox): void {
  p.election.linkUp(peer, now);
  stalls.onLinkChange(p, peer, now);
  diskSpace.onLinkUp(p, now);
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askSoon(now + p.heartbeatMs);
  if (p.isLeading) {
    sendHeartbeat(p, now, out);
    p.flows.others.get(peer)?.loseAll();
  } else if (p.proposer.phase === "preparing") {
    sendPrepare(p, [peer], now, out);
  } else if (p.election.way === peer) {
    p.forwarding.handAgain();
    p.reads.retry(Number.POSITIVE_INFINITY);
  }
}
