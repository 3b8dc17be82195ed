// The only place outside wal/ that creates proofs of a sync: the simulated disk of the tests stands in for the log.
import type { Synced } from "../../src/paxos/terms/outbox.js";

export function syncedUpTo(turn: number): Synced {
  return { turn } as Synced;
}
