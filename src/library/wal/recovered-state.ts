// What the protocol core gets from the log at startup: votes, values known to be chosen after a gap, and slots whose
// records may be lost (A4).

import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import type { Accepted, ChosenEntry, Faulty } from "../../paxos/terms/message.js";
import type { LogReader } from "./log-reader.js";
import type { LogParts } from "./open-log.js";
import { CHOSEN, VOTE } from "./slot-index.js";

/** The most bytes of values after a gap that are passed to the core. The rest is read when the gap is filled. */
const LEARNED_BYTES = 64 * 1024 * 1024;

export interface Recovered {
  readonly promised: Ballot;
  readonly chosenUpTo: Slot;
  /** The log has nothing about slots up to this one. Higher than `chosenUpTo` if the machine has lost their state. */
  readonly compactedUpTo: Slot;
  /** The latest vote in each slot above `chosenUpTo`, in ascending order. */
  readonly accepted: Accepted[];
  /** Values known to be chosen above `chosenUpTo`, after a gap, in ascending order. */
  readonly learned: ChosenEntry[];
  /** A4: slots above `chosenUpTo` that may have lost a record, in ascending order. */
  readonly faulty: Faulty[];
  /** Among those are chosen values that the log has beyond `learned`, up to this slot. Missing if there are none. */
  readonly unreadUpTo?: Slot;
  /** How many places in the log could not be read. */
  readonly damaged: number;
  /** The longest lease that an earlier run may have granted. Missing if it granted none. */
  readonly leaseMs?: number;
}

export async function recoveredState(
  log: Pick<LogParts, "index" | "promised" | "promises" | "damaged">,
  reader: LogReader,
  appliedUpTo: Slot,
  learnedBytes = LEARNED_BYTES,
): Promise<Recovered> {
  const { index, promised, damaged } = log;
  const chosenUpTo = index.chosenAfter(appliedUpTo);
  const accepted: Accepted[] = [];
  const learned: ChosenEntry[] = [];
  let bytes = 0;
  const unread = new Set<Slot>();
  let unreadUpTo: Slot = 0;
  for (const slot of index.slotsAfter(chosenUpTo)) {
    const state = index.state(slot);
    if (state !== VOTE && state !== CHOSEN) continue;
    const ballot = index.ballot(slot);
    if (state === CHOSEN && bytes > learnedBytes) {
      unread.add(slot);
      unreadUpTo = slot;
      continue;
    }
    const value = await reader.readOne(slot);
    // Report the slot as faulty. Leaving it out would claim that nothing was accepted there.
    if (value === null) index.forget(slot, state === VOTE ? ballot : 0);
    else if (state === VOTE) accepted.push({ slot, ballot, value });
    else {
      learned.push({ slot, value });
      bytes += value.length;
    }
  }
  const faulty = index.faultyAfter(chosenUpTo, unread);
  const { compactedUpTo } = index;
  const { leaseMs } = log.promises;
  return {
    promised,
    chosenUpTo,
    compactedUpTo,
    accepted,
    learned,
    faulty,
    damaged,
    ...(unreadUpTo > 0 && { unreadUpTo }),
    ...(leaseMs > 0 && { leaseMs }),
  };
}
