// The learner: the values that this replica knows to be chosen. It may learn them in any order, but delivers each one
// exactly once, in slot order and without gaps (L3). It keeps the latest values in memory for replicas that are
// catching up. Source: Lamport, "Paxos Made Simple", sections 2.3 and 3.
import { assert } from "../../base/assert.js";
import type { Slot } from "../terms/ballot.js";
import type { ChosenEntry } from "../terms/message.js";
import { CORE_SIZES } from "../terms/sizes.js";
import { sameValue, type Value } from "../terms/value.js";

export class Learner {
  /** The commit index: every slot up to this one is chosen, and its value was delivered. It never decreases. */
  chosenUpTo: Slot;
  /** The log has dropped the slots up to this one, so other replicas cannot get them here. At most `chosenUpTo`. */
  compactedUpTo: Slot;
  /** The chosen values in slots above `chosenUpTo`. They wait here until the slots before them are known too. */
  above = new Map<Slot, Value>();
  /** The chosen values of all slots from `recentFrom` to `chosenUpTo`. */
  recent = new Map<Slot, Value>();
  /** The first slot in `recent`, which is above `compactedUpTo`; `chosenUpTo + 1` if `recent` is empty. */
  recentFrom: Slot;
  /** The total length of the values in `recent`. */
  recentBytes = 0;

  constructor(chosenUpTo: Slot, compactedUpTo: Slot, above: readonly ChosenEntry[]) {
    assert(compactedUpTo <= chosenUpTo, "compactedUpTo <= chosenUpTo");
    this.chosenUpTo = chosenUpTo;
    this.compactedUpTo = compactedUpTo;
    for (const entry of above) if (entry.slot > chosenUpTo) this.above.set(entry.slot, entry.value);
    this.recentFrom = chosenUpTo + 1;
  }

  isChosen(slot: Slot): boolean {
    return slot <= this.chosenUpTo || this.above.has(slot);
  }

  /** The chosen value of a slot, if it is known and still in memory. */
  valueOf(slot: Slot): Value | undefined {
    return slot > this.chosenUpTo ? this.above.get(slot) : this.recent.get(slot);
  }

  /** Records that `value` is chosen in `slot`. Returns true if that was not known. */
  mark(slot: Slot, value: Value): boolean {
    const known = this.valueOf(slot);
    if (known !== undefined) assert(sameValue(known, value), `two values chosen in slot ${slot}`);
    if (this.isChosen(slot)) return false;
    this.above.set(slot, value);
    return true;
  }

  /** Delivers the next value and advances `chosenUpTo`; undefined if the next slot is not known to be chosen. */
  next(sizes = CORE_SIZES): ChosenEntry | undefined {
    const slot = this.chosenUpTo + 1;
    const value = this.above.get(slot);
    if (value === undefined) return undefined;
    this.above.delete(slot);
    this.chosenUpTo = slot;
    this.recent.set(slot, value);
    this.recentBytes += value.length;
    while (this.recentBytes > sizes.recentBytes && this.recentFrom < slot) this.#dropOldest();
    return { slot, value };
  }

  /** The log no longer contains the slots up to `upTo`. */
  compact(upTo: Slot): void {
    this.compactedUpTo = Math.max(this.compactedUpTo, Math.min(upTo, this.chosenUpTo));
    while (this.recentFrom <= this.compactedUpTo) this.#dropOldest();
  }

  #dropOldest(): void {
    this.recentBytes -= this.recent.get(this.recentFrom)?.length ?? 0;
    this.recent.delete(this.recentFrom);
    this.recentFrom += 1;
  }

  /** Jumps to `upTo`: a snapshot has brought the state after that slot, without the values that led to it. */
  install(upTo: Slot): void {
    assert(upTo > this.chosenUpTo, "a snapshot at or below chosenUpTo is ignored (A5)");
    for (const slot of this.above.keys()) if (slot <= upTo) this.above.delete(slot);
    this.chosenUpTo = upTo;
    this.compactedUpTo = upTo;
    this.recent = new Map();
    this.recentFrom = upTo + 1;
    this.recentBytes = 0;
  }

  copy(): Learner {
    const copy = Object.assign(new Learner(this.chosenUpTo, this.compactedUpTo, []), this);
    copy.above = new Map(this.above);
    copy.recent = new Map(this.recent);
    return copy;
  }
}
