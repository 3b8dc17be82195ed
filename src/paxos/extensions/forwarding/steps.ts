// Takes commands to the leader, and tells their senders when they are chosen.
import type { PaxosState } from "../../state.js";
import { onCommitIndex } from "../../steps/learn.js";
import type { ReplicaId } from "../../terms/ballot.js";
import type { ForwardedMessage, ForwardMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { firstHop, nextHop } from "./hooks.js";
import type { ChosenForCallers } from "./state.js";

/** Passes the commands of this replica's clients to the leader, which may be this replica. */
export function forwardCommands(p: PaxosState, now: number, out: Outbox): void {
  const { forwarding, proposer } = p;
  if (p.isLeading) {
    for (const commands of forwarding.take(proposer.ballot, p.self, p.sizes)) {
      for (const command of commands) proposer.enqueue(command, p.self, true);
    }
    return;
  }
  const to = firstHop(p);
  if (to === 0) return;
  forwarding.repeatLate(now, p.electionMs);
  for (const commands of forwarding.take(p.election.leaderBallot, to, p.sizes)) {
    out.send([to], { kind: "forward", commands, hops: 1 });
  }
}

/** The caller has given up. The command may be chosen even so. */
export function onAbandon({ forwarding, proposer, self }: PaxosState, number: number): void {
  const command = forwarding.pending.get(number);
  forwarding.drop(number);
  if (command === undefined) return;
  proposer.abandon(
    command,
    (queued) =>
      queued.origin === self &&
      queued.incarnation === forwarding.incarnation &&
      !forwarding.pending.has(queued.number),
  );
}

/** The leader queues the commands for a slot. Any other replica relays them towards the leader (E5). */
export function onForward(p: PaxosState, from: ReplicaId, m: ForwardMessage, out: Outbox): void {
  if (p.isLeading) {
    for (const command of m.commands) p.proposer.enqueue(command, from, false);
    return;
  }
  const to = nextHop(p, from, m.hops);
  if (to !== 0) out.send([to], { kind: "forward", commands: m.commands, hops: m.hops + 1 });
}

/** At the leader: sends the commit index to the replicas whose commands it covers, because their clients wait. */
export function notifyCallers(p: PaxosState, out: Outbox): void {
  if (p.forwarding.toNotify.length === 0) return;
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  const notified = new Set<string>();
  const later: ChosenForCallers[] = [];
  for (const proposal of p.forwarding.toNotify) {
    if (proposal.slot > chosenUpTo) {
      later.push(proposal);
      continue;
    }
    for (const { via, origin } of proposal.callers) {
      if (notified.has(`${via} ${origin}`)) continue;
      notified.add(`${via} ${origin}`);
      out.send([via], { kind: "forwarded", origin, ballot, chosenUpTo });
    }
  }
  p.forwarding.toNotify = later;
}

export function onForwarded(
  p: PaxosState,
  from: ReplicaId,
  m: ForwardedMessage,
  now: number,
  out: Outbox,
): void {
  // A relay learns from the message too, because the origin will ask the relay for the values.
  onCommitIndex(p, from, m, now, out);
  if (m.origin !== p.self && p.election.linked.has(m.origin)) out.send([m.origin], m);
}
