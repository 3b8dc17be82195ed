// A follower counts the leader's vote and its own (L7).
import type { PaxosState } from "../../state.js";
import { advance, markChosen } from "../../steps/learn.js";
import { type ReplicaId, replicaOf } from "../../terms/ballot.js";
import type { AcceptedMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { isQuorumWith } from "./hooks.js";
import type { JointVotes } from "./state.js";

/**
 * A client of `follower` waits for a command that the leader's own program is about to propose. If other commands are
 * proposed first, the follower gets the vote for those, and learns its own outcome in the usual way.
 */
export function onAwaited({ earlyLearning, isLeading }: PaxosState, follower: ReplicaId): void {
  const { awaitedBy } = earlyLearning;
  if (isLeading && !awaitedBy.includes(follower)) earlyLearning.awaitedBy = [...awaitedBy, follower];
}

/** The leader of `m.ballot` has sent its own votes. */
export function onLeaderVotes(p: PaxosState, { ballot, upTo }: AcceptedMessage, out: Outbox): void {
  const { earlyLearning, learner } = p;
  if (upTo <= learner.chosenUpTo) return;
  // An accept that is still on its way would be written in a later turn, so only the votes so far count.
  const votes = { ballot, upTo: Math.min(upTo, p.contiguousAt(ballot)), turn: earlyLearning.unsyncedTurn };
  if (votes.turn === 0) {
    learn(p, votes, out);
    return;
  }
  // While the disk hangs, the others get these slots chosen, or the leader soon stops proposing.
  const open = earlyLearning.waiting.filter((each) => each.upTo > learner.chosenUpTo);
  const isNew = votes.upTo > Math.max(learner.chosenUpTo, open.at(-1)?.upTo ?? 0);
  earlyLearning.waiting = isNew ? [...open, votes] : open;
}

/** The writes of all turns up to `turn` are on disk. From then on, this replica's votes in them count. */
export function onSynced(p: PaxosState, turn: number, out: Outbox): void {
  const { earlyLearning } = p;
  const { waiting } = earlyLearning;
  if (earlyLearning.unsyncedTurn <= turn) earlyLearning.unsyncedTurn = 0;
  if (waiting.length === 0) return;
  earlyLearning.waiting = waiting.filter((votes) => votes.turn > turn);
  for (const votes of waiting) if (votes.turn <= turn) learn(p, votes, out);
}

/** It goes slot by slot, because each value may change who votes on later ones (V1). */
function learn(p: PaxosState, { ballot, upTo }: JointVotes, out: Outbox): void {
  while (p.learner.chosenUpTo < upTo && isQuorumWith(p, replicaOf(ballot))) {
    const vote = p.acceptor.votes.get(p.learner.chosenUpTo + 1);
    // Only votes at the same ballot are known to be for the same value (L1).
    if (vote?.ballot !== ballot) return;
    markChosen(p, vote.slot, vote.value);
    advance(p, out);
  }
}
