// Finds the slots of a period in an archive. Rule: a slot that may be from the period is never left out. Its time in
// the archive can be far too late, after a restart or on a member that was behind, and clocks can be set back.

import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Chain } from "../backup/archive/chains.js";
import type { Archive } from "./archive.js";
import type { TimeOfCommand } from "./directory-log.js";
import { commandsIn, type LogPart } from "./route.js";

/** In milliseconds since 1970. */
export interface Period {
  readonly since: number;
  readonly until: number;
}

/** Those outside the period come too, because a large transaction begins some slots before its commit. */
export type ListedEntry = LogPart["entries"][number] & { readonly isInPeriod: boolean };

/** The slots of a chain after `after`, which no earlier chain has. */
export interface Stretch {
  readonly chain: Chain;
  readonly after: Slot;
  /** An earlier chain has other values in some of them. */
  readonly isFork: boolean;
}

/** `chains` are those of one span. */
export async function* stretchesOf(archive: Archive, chains: readonly Chain[]): AsyncGenerator<Stretch> {
  for (const [index, chain] of chains.entries()) {
    let after = chain.start.slot;
    let isFork = false;
    for (const earlier of chains.slice(0, index)) {
      const common = Math.min(earlier.end.slot, chain.end.slot);
      if (common <= after || earlier.start.slot > after) continue;
      isFork = !(await archive.agreeAt(common, [chain, earlier]));
      const shared = chain.pieces.findLast((piece, i) => piece === earlier.pieces[i]);
      after = isFork ? Math.max(after, shared?.slot ?? 0) : common;
    }
    yield { chain, after, isFork };
  }
}

/** Yields the entries of one piece at a time. One whose time is unknown has none. */
export async function* entriesAround(
  archive: Archive,
  { chain, after }: Stretch,
  { since, until }: Period,
  timeOf: TimeOfCommand,
): AsyncGenerator<ListedEntry[]> {
  // The next slot was chosen at this time or later, as far as the archive shows.
  let notBefore = chain.start.time;
  for (const piece of chain.pieces) {
    const hasNewSlots = piece.slot > Math.max(after, piece.after);
    if (!hasNewSlots || piece.time < since || Math.min(notBefore, piece.time) > until) {
      // An empty piece is written only by a member that has caught up.
      if (piece.slot === piece.after || piece.time < notBefore) notBefore = piece.time;
      continue;
    }
    const { entries, undatedUpTo } = await archive.read(piece);
    const listed: ListedEntry[] = [];
    for (const { slot, value, time } of entries) {
      const isDated = slot > undatedUpTo;
      const proposed = commandsIn(value).flatMap((command) => timeOf(command) ?? []);
      if (isDated || proposed.length > 0) notBefore = Math.min(time, ...proposed);
      const isInPeriod = time >= since && Math.min(notBefore, time) <= until;
      if (slot > after) listed.push({ slot, value, time: isDated ? time : undefined, isInPeriod });
    }
    yield listed;
  }
}
