// Where the packed objects are, by the hashes of their ids: a hash table with linear probing, in one typed array. So it
// has no ids, and gives the garbage collector no work. Several objects may have the same hash.
import type { Location, PackEntry } from "./pack-format.js";

/** A slot has the hash, the length, and then the place as a float. It is empty if the length is 0. */
const SLOT_BYTES = 16;
const FIRST_BITS = 4;
/** The table doubles when it is fuller, so an object takes 21 to 43 bytes. */
const MOST_LOAD = 0.75;
const NO_SLOT = -1;

export class PackIndex {
  #bits = FIRST_BITS;
  #words = new Uint32Array((SLOT_BYTES / 4) << FIRST_BITS);
  #floats = new Float64Array(this.#words.buffer);
  #count = 0;
  /** The sum of the lengths. */
  liveBytes = 0;

  /** Of all objects with this hash. */
  find(hash: number): Location[] {
    const found: Location[] = [];
    for (let slot = this.#home(hash); this.#length(slot) > 0; slot = this.#after(slot))
      if (this.#hash(slot) === hash) found.push({ place: this.#place(slot), length: this.#length(slot) });
    return found;
  }

  isLive({ hash, place }: PackEntry): boolean {
    return this.#slotOf(hash, place) !== NO_SLOT;
  }

  /** The record that it replaces is not here if its pack was cleaned before the index was built. */
  apply({ hash, place, length, replaced }: PackEntry): void {
    const slot = replaced === null ? NO_SLOT : this.#slotOf(hash, replaced);
    this.liveBytes += length - (slot === NO_SLOT ? 0 : this.#length(slot));
    if (slot === NO_SLOT) {
      if (length > 0) this.#add(hash, place, length);
    } else if (length > 0) this.#set(slot, hash, place, length);
    else this.#remove(slot);
  }

  #slotOf(hash: number, place: number): number {
    for (let slot = this.#home(hash); this.#length(slot) > 0; slot = this.#after(slot))
      if (this.#place(slot) === place) return slot;
    return NO_SLOT;
  }

  #add(hash: number, place: number, length: number): void {
    if (this.#count >= MOST_LOAD * (1 << this.#bits)) this.#grow();
    let slot = this.#home(hash);
    while (this.#length(slot) > 0) slot = this.#after(slot);
    this.#set(slot, hash, place, length);
    this.#count += 1;
  }

  /** Later slots move up, so that no search ends at the gap. */
  #remove(removed: number): void {
    let gap = removed;
    for (let slot = this.#after(gap); this.#length(slot) > 0; slot = this.#after(slot)) {
      if (this.#distance(this.#home(this.#hash(slot)), slot) < this.#distance(gap, slot)) continue;
      this.#set(gap, this.#hash(slot), this.#place(slot), this.#length(slot));
      gap = slot;
    }
    this.#set(gap, 0, 0, 0);
    this.#count -= 1;
  }

  #grow(): void {
    const words = this.#words;
    const floats = this.#floats;
    this.#bits += 1;
    this.#words = new Uint32Array(2 * words.length);
    this.#floats = new Float64Array(this.#words.buffer);
    this.#count = 0;
    for (let slot = 0; 4 * slot < words.length; slot += 1) {
      const length = words[4 * slot + 1] ?? 0;
      if (length > 0) this.#add(words[4 * slot] ?? 0, floats[2 * slot + 1] ?? 0, length);
    }
  }

  /** By the high bits, so that growing reads and writes the memory in order. */
  #home(hash: number): number {
    return hash >>> (32 - this.#bits);
  }

  #after(slot: number): number {
    return (slot + 1) & ((1 << this.#bits) - 1);
  }

  #distance(from: number, to: number): number {
    return (to - from) & ((1 << this.#bits) - 1);
  }

  #hash(slot: number): number {
    return this.#words[4 * slot] ?? 0;
  }

  #length(slot: number): number {
    return this.#words[4 * slot + 1] ?? 0;
  }

  #place(slot: number): number {
    return this.#floats[2 * slot + 1] ?? 0;
  }

  #set(slot: number, hash: number, place: number, length: number): void {
    this.#words[4 * slot] = hash;
    this.#words[4 * slot + 1] = length;
    this.#floats[2 * slot + 1] = place;
  }
}
