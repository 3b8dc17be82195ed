// Where the latest record of each slot is in the log, and whether it is a vote, a chosen value, or damaged. The index
// is filled in log order, during recovery and after every synced batch (L5, A4). It is stored as pages of typed arrays.
import { type Ballot, LAST_SLOT, type Slot } from "../../paxos/terms/ballot.js";
import type { Faulty } from "../../paxos/terms/message.js";

/** Slots per page. The number is low so that a short log needs little memory. */
const PAGE = 256;

export const NOTHING = 0;
/** The latest record is a vote, and no later record says that its value was chosen. */
export const VOTE = 1;
/** The record has the chosen value. */
export const CHOSEN = 2;
/** A record after the last readable one is damaged. */
export const FAULTY = 3;

class Page {
  readonly state = new Uint8Array(PAGE);
  readonly segment = new Uint32Array(PAGE);
  readonly offset = new Uint32Array(PAGE);
  readonly length = new Uint32Array(PAGE);
  readonly crc = new Uint32Array(PAGE);
  readonly ballot = new Float64Array(PAGE);
}

/** Where a value is in the log: segment, offset, length and checksum. */
export interface Position {
  readonly segment: number;
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
}

export class SlotIndex {
  readonly #pages = new Map<number, Page>();
  /**
   * Slots up to the watermark in which a vote was written after it. A later watermark may show that the vote is for the
   * chosen value.
   */
  readonly #reopened = new Set<Slot>();
  /** The highest `chosen` record so far. */
  watermark: Slot = 0;
  /** Slots up to this one may have lost records, even if they have none in the log. */
  lostUpTo: Slot = 0;
  /** Slots up to this one are compacted. Nothing is stored for them, whatever the log contains (A5). */
  compactedUpTo: Slot = 0;

  #page(slot: Slot): Page {
    const number = Math.floor(slot / PAGE);
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Page();
      this.#pages.set(number, page);
    }
    return page;
  }

  state(slot: Slot): number {
    return this.#pages.get(Math.floor(slot / PAGE))?.state[slot % PAGE] ?? NOTHING;
  }

  ballot(slot: Slot): Ballot {
    return this.#pages.get(Math.floor(slot / PAGE))?.ballot[slot % PAGE] ?? 0;
  }

  position(slot: Slot): Position {
    const page = this.#page(slot);
    const at = slot % PAGE;
    return {
      segment: page.segment[at]!,
      offset: page.offset[at]!,
      length: page.length[at]!,
      crc: page.crc[at]!,
    };
  }

  #put(
    slot: Slot,
    state: number,
    ballot: Ballot,
    segment: number,
    offset: number,
    length: number,
    crc: number,
  ) {
    if (slot <= this.compactedUpTo) return;
    const page = this.#page(slot);
    const at = slot % PAGE;
    page.state[at] = state;
    page.ballot[at] = ballot;
    page.segment[at] = segment;
    page.offset[at] = offset;
    page.length[at] = length;
    page.crc[at] = crc;
  }

  accepted(slot: Slot, ballot: Ballot, segment: number, offset: number, length: number, crc: number): void {
    // The value of a chosen slot never changes, so a late vote is ignored (F1, L5).
    if (this.state(slot) === CHOSEN) return;
    this.#put(slot, VOTE, ballot, segment, offset, length, crc);
    if (slot <= this.watermark && slot > this.compactedUpTo) this.#reopened.add(slot);
  }

  learned(slot: Slot, segment: number, offset: number, length: number, crc: number): void {
    this.#put(slot, CHOSEN, 0, segment, offset, length, crc);
  }

  /** L5: in every slot up to `upTo`, the vote in the log is for the chosen value. */
  chosen(upTo: Slot): void {
    for (const slot of this.#reopened) {
      if (slot > upTo) continue;
      this.#fix(slot);
      this.#reopened.delete(slot);
    }
    this.restate(upTo);
  }

  /** Like `chosen`, but does not apply to votes that were cast after the watermark had passed their slot. */
  restate(upTo: Slot): void {
    if (upTo <= this.watermark) return;
    const first = Math.floor((this.watermark + 1) / PAGE);
    const last = Math.floor(upTo / PAGE);
    if (last - first < this.#pages.size) {
      for (let number = first; number <= last; number += 1) this.#fixPage(number, upTo);
    } else {
      for (const number of this.#pages.keys()) {
        if (number >= first && number <= last) this.#fixPage(number, upTo);
      }
    }
    this.watermark = upTo;
  }

  #fixPage(number: number, upTo: Slot): void {
    if (!this.#pages.has(number)) return;
    const from = Math.max(number * PAGE, this.watermark + 1);
    const to = Math.min(number * PAGE + PAGE - 1, upTo);
    for (let slot = from; slot <= to; slot += 1) this.#fix(slot);
  }

  #fix(slot: Slot): void {
    const page = this.#page(slot);
    if (page.state[slot % PAGE] === VOTE) page.state[slot % PAGE] = CHOSEN;
  }

  /**
   * A record of `slot` is unreadable; `ballot` is 0 if unknown. If the slot was known to be chosen before, nothing
   * changes.
   */
  damaged(slot: Slot, ballot: Ballot): void {
    if (this.state(slot) === CHOSEN) return;
    this.#put(slot, FAULTY, ballot, 0, 0, 0, 0);
    this.#reopened.delete(slot);
  }

  /** The value of `slot` could not be read for the core after all. */
  forget(slot: Slot, ballot: Ballot): void {
    this.#put(slot, FAULTY, ballot, 0, 0, 0, 0);
  }

  /**
   * Records were lost, and we do not know which, except that their slots are at most `upTo`. All slots not known to be
   * chosen become faulty.
   */
  lost(upTo: Slot): void {
    for (const page of this.#pages.values()) {
      for (let at = 0; at < PAGE; at += 1) {
        if (page.state[at] !== VOTE && page.state[at] !== FAULTY) continue;
        page.state[at] = FAULTY;
        page.ballot[at] = 0;
      }
    }
    this.#reopened.clear();
    this.lostUpTo = Math.max(this.lostUpTo, upTo);
  }

  /** Records that damage may hide in slots from `from` on no longer matter (A8). */
  voidFrom(from: Slot): void {
    for (const [number, page] of this.#pages) {
      for (let at = 0; at < PAGE; at += 1) {
        if (number * PAGE + at < from || page.state[at] !== FAULTY) continue;
        page.state[at] = NOTHING;
        page.ballot[at] = 0;
      }
    }
    this.lostUpTo = Math.min(this.lostUpTo, from - 1);
  }

  /** The highest slot that has a record; 0 if there is none. */
  get highest(): Slot {
    return this.slotsAfter(0).at(-1) ?? 0;
  }

  /** All slots up to `upTo` are chosen and included in the machine's state, so the index forgets them. */
  compact(upTo: Slot): void {
    if (upTo <= this.compactedUpTo) return;
    this.compactedUpTo = upTo;
    this.watermark = Math.max(this.watermark, upTo);
    const last = Math.floor(upTo / PAGE);
    for (const number of this.#pages.keys()) if (number < last) this.#pages.delete(number);
    this.#pages.get(last)?.state.fill(NOTHING, 0, (upTo % PAGE) + 1);
    this.#pages.get(last)?.ballot.fill(0, 0, (upTo % PAGE) + 1);
    for (const slot of this.#reopened) if (slot <= upTo) this.#reopened.delete(slot);
  }

  /** L5: the highest slot up to `appliedUpTo` whose chosen value is not in the log. */
  hiddenUpTo(appliedUpTo: Slot): Slot {
    let slot = appliedUpTo;
    while (slot > this.compactedUpTo && this.state(slot) === CHOSEN) slot -= 1;
    return Math.max(slot, this.compactedUpTo);
  }

  /** The last slot after `slot` that can be reached without a gap in the chosen values. */
  chosenAfter(slot: Slot): Slot {
    let last = slot;
    while (this.state(last + 1) === CHOSEN) last += 1;
    return last;
  }

  /** The same if votes count as chosen values. */
  acceptedAfter(slot: Slot): Slot {
    let last = slot;
    while (this.state(last + 1) === CHOSEN || this.state(last + 1) === VOTE) last += 1;
    return last;
  }

  /** Slots after `slot` that have a record, in ascending order. */
  slotsAfter(slot: Slot): Slot[] {
    const slots: Slot[] = [];
    for (const number of [...this.#pages.keys()].sort((a, b) => a - b)) {
      const page = this.#pages.get(number)!;
      for (let at = 0; at < PAGE; at += 1) {
        const found = number * PAGE + at;
        if (found > slot && page.state[at] !== NOTHING) slots.push(found);
      }
    }
    return slots;
  }

  /**
   * A4: all slots after `chosenUpTo` that may have lost a record, in ascending order, as ranges with the same ballot.
   * The `unread` ones count as such too.
   */
  faultyAfter(chosenUpTo: Slot, unread: ReadonlySet<Slot> = new Set()): Faulty[] {
    const ranges: { from: Slot; to: Slot; ballot: Ballot }[] = [];
    const add = (from: Slot, to: Slot, ballot: Ballot) => {
      const last = ranges.at(-1);
      if (last !== undefined && last.to === from - 1 && last.ballot === ballot) last.to = to;
      else ranges.push({ from, to, ballot });
    };
    // A slot below the watermark without a record: its value was in the log once, so a vote may have been too.
    const holesUpTo = Math.max(this.watermark, this.lostUpTo);
    let next = chosenUpTo + 1;
    for (const slot of this.slotsAfter(chosenUpTo)) {
      if (next <= Math.min(slot - 1, holesUpTo)) add(next, Math.min(slot - 1, holesUpTo), 0);
      if (this.state(slot) === FAULTY) add(slot, slot, this.ballot(slot));
      else if (unread.has(slot)) add(slot, slot, 0);
      next = slot + 1;
    }
    if (next <= holesUpTo && next <= LAST_SLOT) add(next, holesUpTo, 0);
    return ranges;
  }
}
