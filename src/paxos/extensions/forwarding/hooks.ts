// What forwarding needs to hear from Paxos, and the route to the leader, which reads take too.

import type { Proposal } from "../../roles/proposer.js";
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";
import { commandsOf, type Value } from "../../terms/value.js";

/** The most replicas that a request may pass through. Replicas with different leaders could pass it in a circle. */
const MAX_HOPS = 4;

/** A proposal is chosen. The replicas that have forwarded its commands are told once it can be executed. */
export function noteCallers(p: PaxosState, { slot, callers }: Proposal): void {
  if (callers.length > 0) p.forwarding.toNotify.push({ slot, callers });
}

/** `value` is chosen, so those of its commands that came from this replica's clients need not be sent again (X1). */
export function forgetChosenCommands(p: PaxosState, value: Value): void {
  if (p.forwarding.pending.size === 0) return;
  for (const command of commandsOf(value)) {
    if (command.origin === p.self && command.incarnation === p.forwarding.incarnation) {
      p.forwarding.drop(command.number);
    }
  }
}

/** This replica has given up its ballot. Its clients' commands go to the next leader. */
export function stopLeading(p: PaxosState): void {
  p.forwarding.toNotify = [];
  p.forwarding.handAgain();
}

/** Where a replica that does not lead sends its clients' requests; 0 if they must wait. A candidate keeps them. */
export function firstHop(p: PaxosState): ReplicaId {
  return p.proposer.phase === "idle" ? p.election.way : 0;
}

/** Where a relay passes a request that came from `from` after `hops` hops; 0 if it drops the request (E5). */
export function nextHop(p: PaxosState, from: ReplicaId, hops: number): ReplicaId {
  const { way } = p.election;
  return way === from || hops >= MAX_HOPS ? 0 : way;
}
