// Proof of a sync for the explorer: its disk is just a list, so whatever was written is there. Nothing else in `sim/`
// creates such proofs, and a test lists this file as the exception.
import type { Synced } from "../../src/paxos/terms/outbox.js";

export function syncedUpTo(turn: number): Synced {
  return { turn } as Synced;
}
