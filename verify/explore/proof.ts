// Proofs of a sync for tests and the explorer, whose disks are lists or do not exist. A house rule names this file.
import type { Synced } from "../../src/paxos/terms/outbox.js";

export function syncedUpTo(turn: number): Synced {
  return { turn } as Synced;
}
