// Inspects the log of a data directory. It is read as during a start (A4, A6, L5), and each finding explains the
// consequences.

import { LAST_SLOT, type Slot } from "../../paxos/terms/ballot.js";
import { inWording, REPLICA, say } from "../faults/sentence.js";
import { DataDirectoryError } from "../wal/data-directory-error.js";
import type { Disk } from "../wal/disk.js";
import { checkFiles, type RecoveredLog, recover } from "../wal/open-log.js";
import { isBehind, newestOf, PROMISE_NAMES, type PromiseState, readPromises } from "../wal/promise-file.js";
import type { DamagedPlace } from "../wal/recovery.js";
import { isHeaderIntact, segmentName, segmentsAmong } from "../wal/segment-files.js";
import { FAULTY } from "../wal/slot-index.js";
import { readPart } from "../wal/unreadable.js";
import type { Inspection } from "./inspection.js";

/** `heldSlot` is the slot of the machine's durable state; null if it is unknown. */
export async function inspectLog(disk: Disk, found: Inspection, heldSlot: Slot | null): Promise<void> {
  const files = await disk.list();
  let known: PromiseState;
  let log: RecoveredLog;
  try {
    const copies = await readPromises(disk, files);
    known = checkFiles(files, copies);
    comparePromises(copies, known, files, found);
    await checkHeaders(disk, known, found);
    log = await recover(disk, known);
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    found.find("log", null, inWording(error, found.wording).message);
    return;
  }
  listLeftOver(files, known, found);
  tellDamage(log, known, heldSlot, found);
  if (heldSlot !== null) compareState(log, heldSlot, found);
  const { recovery, end, sizes } = log;
  const { index } = recovery;
  const chosenUpTo = index.chosenAfter(Math.max(heldSlot ?? 0, index.compactedUpTo));
  found.log = {
    promised: Math.max(known.promised, recovery.ballot),
    segments: [...sizes].map(([segment, { bytes }]) => ({ name: segmentName(segment), bytes })),
    compactedUpTo: index.compactedUpTo,
    chosenUpTo,
    acceptedUpTo: index.acceptedAfter(chosenUpTo),
    votedAt: recovery.ballot,
    lastSlot: index.slotsAfter(0).at(-1) ?? index.compactedUpTo,
    closedInOrder: end.clean !== null && end.clean.segment === known.highest,
  };
}

function comparePromises(
  copies: readonly (PromiseState | null)[],
  known: PromiseState,
  files: readonly string[],
  found: Inspection,
): void {
  copies.forEach((copy, i) => {
    const name = PROMISE_NAMES[i]!;
    const other = PROMISE_NAMES[1 - i]!;
    if (copy === null) {
      const what = files.includes(name) ? "cannot be read" : "is missing";
      found.find(name, null, `${what}; the next start restores it from ${other}`);
    } else if (isBehind(copy, known)) {
      const text = say`is older than ${other}, because the ${REPLICA} was stopped between the two writes; the next start updates it`;
      found.note(name, null, text);
    }
  });
  if (newestOf(copies).promised !== known.promised)
    throw new TypeError("the newest copy has the highest promise");
}

async function checkHeaders(disk: Disk, known: PromiseState, found: Inspection): Promise<void> {
  for (let index = Math.max(known.lowest, 1); index <= known.highest; index += 1) {
    const file = await disk.open(segmentName(index), false);
    try {
      if (isHeaderIntact(await readPart(file, 0, 512), index)) continue;
      found.find(
        segmentName(index),
        0,
        "the first sector is damaged; the batches after it can still be read",
      );
    } finally {
      await file.close();
    }
  }
}

function listLeftOver(files: readonly string[], known: PromiseState, found: Inspection): void {
  for (const index of segmentsAmong(files)) {
    const text =
      index > known.highest
        ? "a segment that was created in advance and is not used yet; the next start deletes it"
        : index < known.lowest
          ? "a segment that was compacted; the next start deletes it"
          : null;
    if (text !== null) found.leftOver.push({ file: segmentName(index), offset: null, text });
  }
}

function tellDamage(
  { recovery, end }: RecoveredLog,
  known: PromiseState,
  heldSlot: Slot | null,
  found: Inspection,
): void {
  const fate = (slots: readonly Slot[] | null) => fateOf(slots, recovery, heldSlot ?? 0, found);
  for (const { segment, offset, what, slots } of recovery.places) {
    found.find(segmentName(segment), offset, `${WHAT[what]}; ${fate(slots)}`);
  }
  if (recovery.isTorn) {
    const text = "the last batch is incomplete; it was never synced or acknowledged, so nothing is lost";
    found.note(segmentName(known.highest), null, text);
  } else if (end.clean === null && known.highest > 0) {
    found.note(segmentName(known.highest), null, say`the ${REPLICA} did not stop cleanly; nothing is lost`);
  }
}

const WHAT: Readonly<Record<DamagedPlace["what"], string>> = {
  value: "a value does not match its checksum",
  lists: "the list of a batch does not match its checksum",
  batches: "one or more batches before this one cannot be read",
  end: "the data after the last batch cannot be read, and may have been synced",
};

/** Explains what damage to the records of these slots means. Null: the slots are unknown. */
function fateOf(
  slots: readonly Slot[] | null,
  { index, voidFrom }: RecoveredLog["recovery"],
  heldSlot: Slot,
  found: Inspection,
): string {
  const covered = Math.max(heldSlot, index.compactedUpTo);
  if (slots === null) {
    const from = index.chosenAfter(covered) + 1;
    const to = index.lostUpTo === LAST_SLOT ? "on" : `to ${index.lostUpTo}`;
    if (index.lostUpTo < from && voidFrom > 0)
      return `a leader has since found slots from ${voidFrom} on empty, and the values of the others are known: nothing is lost`;
    if (index.lostUpTo < from)
      return `everything was in slots up to ${covered}, which the state includes: nothing is lost`;
    return (
      `votes may be lost in slots from ${from} ${to} whose chosen value is unknown; each counts as damaged, not as ` +
      `empty, until its chosen value arrives from the other ${found.wording.noun}s, or it gets a new vote`
    );
  }
  const lost = [...new Set(slots)].filter((slot) => slot > covered && index.state(slot) === FAULTY);
  const names = [...new Set(slots)].join(", ");
  if (slots.length === 0) return "there were no votes or values in it: nothing is lost";
  if (lost.length === 0) {
    return slots.every((slot) => slot <= covered)
      ? `the state includes slot ${names}: nothing is lost`
      : `the chosen value of slot ${names} is elsewhere in the log, or included in the state: nothing is lost`;
  }
  return `slot ${lost.join(", ")} has lost a vote or a chosen value, and counts as damaged, not as empty; ${found.source}`;
}

/** L5: executed slots must be in the log too, or be compacted. */
function compareState({ recovery: { index } }: RecoveredLog, heldSlot: Slot, found: Inspection): void {
  if (index.compactedUpTo > heldSlot) {
    const missing = `slots ${heldSlot + 1} to ${index.compactedUpTo}`;
    const text = `the state ends at slot ${heldSlot}, but the log begins after slot ${index.compactedUpTo}: ${missing} are missing here; ${found.source}`;
    found.find("log", null, text);
    return;
  }
  const hidden = index.hiddenUpTo(heldSlot);
  if (hidden > index.compactedUpTo) {
    const text = `the state ends at slot ${heldSlot}, but the log lacks some chosen values up to slot ${hidden}; the next start compacts it up to there, and nothing is lost`;
    found.find("log", null, text);
  }
}
