// Damage may hide votes even in unused slots. This is how such slots become usable again (A8). The promises for the
// leader's ballot b cover every slot above `emptyAbove` whose membership the leader knows, so nothing is or ever will
// be chosen there below b. Hidden votes cannot have a higher ballot than the promise found at startup, and a read that
// was started since then shows how far they can go. If both are within what the leader says, they no longer matter.
import { assert } from "../../base/assert.js";
import type { PaxosState } from "../state.js";
import { LAST_SLOT, type Slot } from "../terms/ballot.js";
import type { HeartbeatMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";

/** What a leader says about unused slots, in its heartbeats. */
type Said = Pick<HeartbeatMessage, "ballot" | "emptyAbove" | "chosenUpTo">;

/**
 * At the leader: the value of `emptyAbove`. It says something only if phase-1 quorums of all memberships that it knows
 * have promised: a vote in a later membership's slot is reported by none of the earlier voters.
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

/** Applies what the leader says about unused slots. This replica must have promised its ballot. */
export function voidHidden(p: PaxosState, said: Said, out: Outbox): void {
  const { acceptor } = p;
  if (!acceptor.isFreeFaulty || !isEnough(p, said)) return;
  assert(acceptor.promised === said.ballot, "the word of a leader is taken by one that follows its ballot");
  acceptor.voidAbove(said.emptyAbove);
  // Promises that cover these slots are made after this record, so they are sent only after it is synced (A7).
  out.records.push({ kind: "void", from: said.emptyAbove + 1, ballot: said.ballot });
}

/** Whether no hidden vote matters above `emptyAbove`. */
function isEnough(p: PaxosState, { ballot, emptyAbove: above, chosenUpTo }: Said): boolean {
  return above < LAST_SLOT && ballot > p.acceptor.foundPromise && chosenUpTo >= p.damage.ownReadSlot;
}

/**
 * Handles the heartbeat of a leader that this replica follows. Returns true if only a leader with a higher ballot can
 * help.
 */
export function voidsByHeartbeat(p: PaxosState, m: HeartbeatMessage, out: Outbox): boolean {
  const { acceptor } = p;
  if (!acceptor.isFreeFaulty) return false;
  if (m.ballot <= acceptor.foundPromise) return true;
  if (!isEnough(p, m)) return false;
  if (acceptor.promised < m.ballot) {
    assert(acceptor.prepare(m.ballot), "a higher ballot can be promised");
    out.promise = m.ballot;
  }
  voidHidden(p, m, out);
  return false;
}
