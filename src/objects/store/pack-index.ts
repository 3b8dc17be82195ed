// Where the packed objects are, by the hashes of their ids: hash tables with linear probing, in typed arrays. So they
// have no ids, and give the garbage collector no work. Several objects may have the same hash.
import { assert } from "../../base/assert.js";
import type { Location, PackEntry } from "./pack-format.js";

/** A slot has the hash, the length, and then the place as a float. It is empty if the length is 0. */
const SLOT_BYTES = 16;
/** The high bits of a hash choose a table. With one, growing would stop a node with millions of objects for long. */
const TABLE_BITS = 8;
const LEAST_BITS = 2;
/** A table doubles when it is fuller, so an object takes 21 to 43 bytes. */
const MOST_LOAD = 0.75;
const NO_SLOT = -1;

export class PackIndex {
  /** Each is made when it is first needed. */
  readonly #tables = new Array<HashTable | undefined>(1 << TABLE_BITS).fill(undefined);
  readonly #firstBits: number;
  count = 0;
  /** The sum of the lengths. */
  liveBytes = 0;

  constructor(expectedCount: number) {
    this.#firstBits = Math.max(LEAST_BITS, Math.ceil(Math.log2(expectedCount / MOST_LOAD)) - TABLE_BITS);
  }

  /** Of all objects with this hash. */
  find(hash: number): Location[] {
    return this.#tables[tableOf(hash)]?.find(hash) ?? [];
  }

  isLive({ hash, place }: PackEntry): boolean {
    return this.#tables[tableOf(hash)]?.has(hash, place) === true;
  }

  apply(entry: PackEntry): void {
    const table = this.#tables[tableOf(entry.hash)] ?? new HashTable(this.#firstBits);
    this.#tables[tableOf(entry.hash)] = table;
    const replacedLength = table.apply(entry);
    this.liveBytes += entry.length - replacedLength;
    this.count += Math.sign(entry.length) - Math.sign(replacedLength);
  }
}

function tableOf(hash: number): number {
  return hash >>> (32 - TABLE_BITS);
}

class HashTable {
  /** It has 2 to the power of this many slots. */
  #bits: number;
  #words: Uint32Array;
  #floats: Float64Array;
  #count = 0;

  constructor(bits: number) {
    this.#bits = bits;
    this.#words = new Uint32Array((SLOT_BYTES / 4) << bits);
    this.#floats = new Float64Array(this.#words.buffer);
  }

  find(hash: number): Location[] {
    const found: Location[] = [];
    for (let slot = this.#home(hash); this.#length(slot) > 0; slot = this.#after(slot))
      if (this.#hash(slot) === hash) found.push({ place: this.#place(slot), length: this.#length(slot) });
    return found;
  }

  has(hash: number, place: number): boolean {
    return this.#slotOf(hash, place) !== NO_SLOT;
  }

  /** Returns the length of the row that it replaces: 0 if that was cleaned away before the index was built. */
  apply({ hash, place, length, replaced }: PackEntry): number {
    const slot = replaced === null ? NO_SLOT : this.#slotOf(hash, replaced);
    const replacedLength = slot === NO_SLOT ? 0 : this.#length(slot);
    if (slot === NO_SLOT) {
      if (length > 0) this.#add(hash, place, length);
    } else if (length > 0) this.#set(slot, hash, place, length);
    else this.#remove(slot);
    return replacedLength;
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
      const length = inTable(words[4 * slot + 1]);
      if (length > 0) this.#add(inTable(words[4 * slot]), inTable(floats[2 * slot + 1]), length);
    }
  }

  #home(hash: number): number {
    return hash & ((1 << this.#bits) - 1);
  }

  #after(slot: number): number {
    return (slot + 1) & ((1 << this.#bits) - 1);
  }

  #distance(from: number, to: number): number {
    return (to - from) & ((1 << this.#bits) - 1);
  }

  #hash(slot: number): number {
    return inTable(this.#words[4 * slot]);
  }

  #length(slot: number): number {
    return inTable(this.#words[4 * slot + 1]);
  }

  #place(slot: number): number {
    return inTable(this.#floats[2 * slot + 1]);
  }

  #set(slot: number, hash: number, place: number, length: number): void {
    this.#words[4 * slot] = hash;
    this.#words[4 * slot + 1] = length;
    this.#floats[2 * slot + 1] = place;
  }
}

function inTable(value: number | undefined): number {
  assert(value !== undefined, "a slot lies within its table");
  return value;
}
