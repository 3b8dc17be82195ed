// Ends calls at their deadlines, with one timer for all of them. Adding and removing a call is cheap, however many
// there are, and a deadline may be any time in the future.

const SLOT_MS = 8;
/** One round takes 8 seconds. Most calls are due within it; the others are checked once per round. */
const SLOTS = 1024;

/** Something with a deadline. It can be in only one `Deadlines` at a time. */
export abstract class Timed {
  dueAt = Number.POSITIVE_INFINITY;
  earlier: Timed | null = null;
  later: Timed | null = null;

  abstract expire(): void;
}

class Slot extends Timed {
  override expire(): void {}
}

export class Deadlines {
  readonly #slots: readonly Slot[];
  readonly #wakeAt: (at: number) => void;
  /** The last slot that was checked, counted from time 0. */
  #at: number;
  /** The slot for which `advance` has been requested. */
  #next = Number.POSITIVE_INFINITY;
  size = 0;

  /** `wakeAt` asks for one call of `advance` at that time, in place of any that it has asked for before. */
  constructor(now: number, wakeAt: (at: number) => void) {
    this.#wakeAt = wakeAt;
    this.#slots = Array.from({ length: SLOTS }, () => new Slot());
    this.#at = Math.floor(now / SLOT_MS);
  }

  /** Calls `expire` at `dueAt` or up to two slots later. */
  add(entry: Timed, dueAt: number): void {
    entry.dueAt = dueAt;
    if (dueAt === Number.POSITIVE_INFINITY) return;
    const due = Math.max(this.#at, Math.floor(dueAt / SLOT_MS)) + 1;
    const slot = this.#slots[due % SLOTS]!;
    entry.earlier = slot;
    entry.later = slot.later;
    if (slot.later !== null) slot.later.earlier = entry;
    slot.later = entry;
    this.size += 1;
    this.#request(Math.min(due, this.#at + SLOTS));
  }

  #request(slot: number): void {
    if (slot >= this.#next) return;
    this.#next = slot;
    this.#wakeAt(slot * SLOT_MS);
  }

  remove(entry: Timed): void {
    if (entry.earlier === null) return;
    entry.earlier.later = entry.later;
    if (entry.later !== null) entry.later.earlier = entry.earlier;
    entry.earlier = null;
    entry.later = null;
    this.size -= 1;
  }

  advance(now: number): void {
    const until = Math.floor(now / SLOT_MS);
    const first = Math.max(this.#at + 1, until - SLOTS + 1);
    this.#at = Math.max(this.#at, until);
    const due: Timed[] = [];
    for (let at = first; at <= until; at += 1) {
      for (let entry = this.#slots[at % SLOTS]!.later; entry !== null; entry = entry.later) {
        if (entry.dueAt <= now) due.push(entry);
      }
    }
    for (const entry of due) {
      // An entry that expires may remove others.
      if (entry.earlier === null) continue;
      this.remove(entry);
      entry.expire();
    }
    this.#next = Number.POSITIVE_INFINITY;
    if (this.size === 0) return;
    let next = this.#at + 1;
    while (this.#slots[next % SLOTS]!.later === null) next += 1;
    this.#request(next);
  }
}
