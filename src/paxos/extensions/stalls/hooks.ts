// Whether a long promise is still on its way, so that it is neither sent again nor overtaken by a new election (P7).
import type { PaxosState } from "../../state.js";
import { type ReplicaId, replicaOf } from "../../terms/ballot.js";
import type { PromiseMessage } from "../../terms/message.js";

/**
 * A shorter promise is sent again for each repeated prepare, as often as once per heartbeat. If those copies need more
 * bandwidth than the link has, they pile up in front of the messages that the candidate needs next. With a heartbeat
 * every 50 ms, copies of this size use 0.16 Mbit/s for each cluster or shard that is electing a leader.
 */
const LONG_PROMISE_BYTES = 1 << 10;

/** This replica is about to send a promise with these parts. */
export function notePromise(p: PaxosState, parts: readonly PromiseMessage[], now: number): void {
  let bytes = 0;
  for (const { accepted } of parts) for (const { value } of accepted) bytes += value.length;
  p.stalls.longPromise = bytes < LONG_PROMISE_BYTES ? null : { ballot: p.acceptor.promised, movedAt: now };
}

/** The candidate to which this replica's latest promise is still travelling, because it is long; 0 if there is none. */
export function promiseInFlightTo({ stalls, acceptor, electionMs }: PaxosState, now: number): ReplicaId {
  const { longPromise } = stalls;
  const isInFlight = longPromise?.ballot === acceptor.promised && now < longPromise.movedAt + electionMs / 2;
  return isInFlight ? replicaOf(acceptor.promised) : 0;
}
