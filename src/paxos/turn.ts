// The end of a turn. Timers, proposals and requests to the leader wait until here, and run once for all the events of a
// turn, so that many commands share one slot, one message and one sync.
import { assert } from "../base/assert.js";
import * as lostSlots from "./extensions/damage/lost-slot-steps.js";
import * as diskSpace from "./extensions/disk-space/steps.js";
import * as divergence from "./extensions/divergence/steps.js";
import * as election from "./extensions/election/steps.js";
import * as flowControl from "./extensions/flow-control/steps.js";
import * as withholding from "./extensions/flow-control/withholding-steps.js";
import * as forwarding from "./extensions/forwarding/steps.js";
import * as health from "./extensions/health/steps.js";
import * as heartbeats from "./extensions/heartbeats/steps.js";
import * as leases from "./extensions/leases/steps.js";
import * as reads from "./extensions/reads/steps.js";
import * as reconfiguration from "./extensions/reconfiguration/steps.js";
import type { PaxosState } from "./state.js";
import { askForMissing, recordChosen } from "./steps/learn.js";
import { proposeWaiting } from "./steps/phase-2.js";
import type { Outbox } from "./terms/outbox.js";

export function endTurn(p: PaxosState, now: number, out: Outbox): void {
  checkFitness(p, now, out);
  runTimers(p, now, out);
  propose(p, now, out);
  answer(p, now, out);
  record(p, now, out);
  assert(p.learner.compactedUpTo <= p.learner.chosenUpTo, "compactedUpTo <= chosenUpTo");
  assert(p.acceptor.promised >= p.proposer.ballot, "this replica has promised the ballot that it uses (P1)");
}

/** This comes first, so that an unfit leader resigns before its next heartbeat, which also reports full disks. */
function checkFitness(p: PaxosState, now: number, out: Outbox): void {
  divergence.watchDigests(p, now, out);
  diskSpace.watch(p, now, out);
  health.watchLeader(p, now, out);
  leases.watchLeader(p, now);
}

/** No later step begins or ends a ballot, so the rest of the turn knows whether this replica leads. */
function runTimers(p: PaxosState, now: number, out: Outbox): void {
  election.tick(p, now, out);
  // A witness stands in for voters whose values are late. The next step counts late values as lost, and forgets them.
  withholding.watch(p, now);
  flowControl.watchProposals(p, now, out);
  reconfiguration.watch(p, now, out);
}

/** Commands are queued first, so that the leader proposes those of its own clients in the turn in which they came. */
function propose(p: PaxosState, now: number, out: Outbox): void {
  forwarding.forwardCommands(p, now, out);
  reads.request(p, now, out);
  proposeWaiting(p, now, out);
  reconfiguration.prepareNewVoters(p, now, out);
  flowControl.resend(p, now, out);
  lostSlots.report(p, now, out);
}

function answer(p: PaxosState, now: number, out: Outbox): void {
  // The lease comes first, because a read that it answers needs no round of heartbeats.
  leases.answerReads(p, now, out);
  reads.startRound(p, now, out);
  reads.answerHeld(p, out);
  forwarding.notifyCallers(p, out);
  // This follows all accepts and heartbeats, because they may have carried the commit index already.
  heartbeats.announceCommitIndex(p, now, out);
  askForMissing(p, now, out);
}

/** This comes last: the `chosen` record vouches for the votes before it, and leases must see every promise. */
function record(p: PaxosState, now: number, out: Outbox): void {
  recordChosen(p, out);
  leases.noteWrites(p, out);
  election.reportLeader(p, now, out);
}

/** When the next turn is due if no event comes. Longer timeouts are checked in whichever turn comes next. */
export function deadlineOf(p: PaxosState, now: number): number {
  let deadline = election.nextTickAt(p, now);
  if (p.proposer.phase === "leading") deadline = Math.min(deadline, p.heartbeats.announceAt);
  if (p.catchUp.isBehind(p.learner.chosenUpTo)) deadline = Math.min(deadline, p.catchUp.askAt);
  // Commands and reads that are not answered may have to be sent again.
  if (p.forwarding.pending.size > 0 || p.reads.attempts.length > 0 || p.reads.fresh.length > 0) {
    deadline = Math.min(deadline, now + p.heartbeatMs);
  }
  return Math.max(deadline, now);
}
