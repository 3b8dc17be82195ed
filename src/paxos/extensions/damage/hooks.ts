// Ruling out lost votes (A8). A replica whose log has lost its tail does not know in which slots it has voted, but it
// knows two limits. No lost vote has a higher ballot than the promise that it found at startup. And no lost vote is
// more than alpha slots above the slot of a read that it makes after startup.
//
// A leader's heartbeat says that its promises found every slot above `emptyAbove` empty, so nothing is or will be
// chosen there at a lower ballot. If that statement reaches beyond both limits, the lost votes in those slots no longer
// matter. docs/internals/protocol.md has the proof.
import { assert } from "../../../base/assert.js";
import type { PaxosState } from "../../state.js";
import { type Ballot, LAST_SLOT, type Slot } from "../../terms/ballot.js";
import type { HeartbeatMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";

/** What a leader's heartbeat says about unused slots. */
type Statement = Pick<HeartbeatMessage, "ballot" | "emptyAbove" | "chosenUpTo">;

/**
 * At the leader: the slot above which all slots are empty; `LAST_SLOT` if it cannot say. It needs phase-1 quorums of
 * all memberships that it knows, because the earlier voters do not report votes in the slots of a later membership.
 */
export function emptyAbove({ proposer, membership, memberships }: PaxosState): Slot {
  const { phaseOne } = proposer;
  const newest = memberships.newest;
  if (proposer.emptyFor === newest.from && proposer.emptyAbove !== LAST_SLOT) return proposer.emptyAbove;
  const isCovered =
    phaseOne.isCovered(LAST_SLOT, membership) && phaseOne.isCovered(LAST_SLOT, newest.membership);
  proposer.emptyFor = newest.from;
  proposer.emptyAbove = isCovered ? phaseOne.uniformAbove : LAST_SLOT;
  return proposer.emptyAbove;
}

/** Whether this replica has lost the tail of its log, and the statement reaches beyond both limits. */
function canRuleOut({ acceptor, damage }: PaxosState, statement: Statement): boolean {
  if (!acceptor.isFreeFaulty || statement.emptyAbove >= LAST_SLOT) return false;
  return statement.ballot > acceptor.foundPromise && statement.chosenUpTo >= damage.ownReadSlot;
}

/** Applies the statement of a leader whose ballot this replica has promised. */
export function ruleOutLostVotes(p: PaxosState, statement: Statement, out: Outbox): void {
  if (!canRuleOut(p, statement)) return;
  const { acceptor } = p;
  assert(acceptor.promised === statement.ballot, "lost votes are ruled out only at the promised ballot");
  acceptor.voidAbove(statement.emptyAbove);
  // Promises that cover these slots are made after this record, so they are sent only after it is synced (A7).
  out.records.push({ kind: "void", from: statement.emptyAbove + 1, ballot: statement.ballot });
}

/** At a follower, which may have missed the leader's prepare. It promises the ballot before it relies on it. */
export function ruleOutByHeartbeat(p: PaxosState, m: HeartbeatMessage, out: Outbox): void {
  if (!canRuleOut(p, m)) return;
  if (p.acceptor.promised < m.ballot) {
    assert(p.acceptor.prepare(m.ballot), "a higher ballot can be promised");
    out.promise = m.ballot;
  }
  ruleOutLostVotes(p, m, out);
}

/** Whether this replica may have lost votes at the leader's own `ballot`. Only a higher ballot can rule those out. */
export function needsNewBallot({ acceptor }: PaxosState, ballot: Ballot): boolean {
  return acceptor.isFreeFaulty && ballot <= acceptor.foundPromise;
}
