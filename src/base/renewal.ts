// Says when a map whose entries come and go quickly should be replaced by a copy. Once V8 has moved the table of a Map
// or Set to the old generation, it allocates every later table there too. Discarded tables then keep their entries
// alive until the next full collection, so every call would leave its objects in the old generation. A copy starts in
// the young generation again, and stays there while it is busy.

const LEAST_ADDITIONS = 64;
/** Keeps the cost of copying a large map small. */
const ADDITIONS_PER_ENTRY = 4;
/** As many as a replica can have commands in flight, so that each is copied at most once. */
const NUMBERS_PER_RENEWAL = 16_384;

export class Renewal {
  #additions = 0;

  /** Call this before adding to a collection of `size` entries, but not while anything iterates over it. */
  isDue(size: number): boolean {
    this.#additions += 1;
    if (this.#additions < LEAST_ADDITIONS + ADDITIONS_PER_ENTRY * size) return false;
    this.#additions = 0;
    return true;
  }
}

/** For a collection of consecutive numbers. It needs no state, so it suits holders that are copied and compared. */
export function isRenewalDue(addedNumber: number): boolean {
  return addedNumber % NUMBERS_PER_RENEWAL === 0;
}
