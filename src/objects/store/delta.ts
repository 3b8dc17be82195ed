// The difference between two records, as pieces of the old one and new bytes. It is a format of the log: a sequence of
// varints `2 * length` followed by that many new bytes, and `2 * length + 1` followed by an offset in the old record.
import { ByteReader, ByteWriter } from "../../base/bytes.js";

/** Shorter runs of equal bytes are not searched for. */
const BLOCK = 16;
/**
 * A shorter match may be chance, in data that repeats itself. Then the neighborhood of the last one is searched too.
 */
const CONVINCING = 256;
const NEIGHBORHOOD = 64;
const MOST_NEIGHBORHOOD_SEARCHES = 32;
const MULTIPLIER = 0x01000193;
/** `MULTIPLIER` to the power of `BLOCK`: the weight of the byte that leaves the rolling hash. */
const LEAVING = Array.from({ length: BLOCK }).reduce<number>((power) => Math.imul(power, MULTIPLIER), 1);

interface Match {
  /** In the old record. */
  readonly offset: number;
  readonly length: number;
}

const writer = new ByteWriter();

/** Its size depends on how much has changed, and not on where. */
export function deltaOf(old: Uint8Array, record: Uint8Array): Uint8Array {
  const prefix = matchLength(old, 0, record, 0);
  const most = Math.min(old.length, record.length) - prefix;
  let suffix = 0;
  while (suffix < most && old[old.length - 1 - suffix] === record[record.length - 1 - suffix]) suffix += 1;
  writer.clear();
  writeOld({ offset: 0, length: prefix });
  writeMiddle(old, record.subarray(0, record.length - suffix), prefix);
  writeOld({ offset: old.length - suffix, length: suffix });
  return writer.finish().slice();
}

/** Null if the delta does not fit `old`. */
export function withDelta(old: Uint8Array, delta: Uint8Array): Uint8Array | null {
  const reader = new ByteReader(delta);
  writer.clear();
  while (!reader.atEnd && !reader.failed) {
    const head = reader.varint();
    const length = Math.floor(head / 2);
    if (head % 2 === 0) writer.raw(reader.raw(length));
    else {
      const offset = reader.varint();
      if (offset + length > old.length) return null;
      writer.raw(old.subarray(offset, offset + length));
    }
  }
  return reader.failed ? null : writer.finish().slice();
}

function writeOld({ offset, length }: Match): void {
  if (length === 0) return;
  writer.varint(2 * length + 1);
  writer.varint(offset);
}

function writeNew(bytes: Uint8Array): void {
  if (bytes.length === 0) return;
  writer.varint(2 * bytes.length);
  writer.raw(bytes);
}

/** Writes `record` from `start` on, like rsync: a rolling hash finds the blocks of the old record in it. */
function writeMiddle(old: Uint8Array, record: Uint8Array, start: number): void {
  let written = start;
  if (record.length - start >= 4 * BLOCK) {
    const finder = new MatchFinder(old);
    let hash = hashOf(record, start);
    for (let at = start; at + BLOCK <= record.length; ) {
      const match = finder.find(record, at, hash);
      if (match === null) {
        hash = Math.imul(hash, MULTIPLIER) + (record[at + BLOCK] ?? 0) - Math.imul(record[at] ?? 0, LEAVING);
        hash |= 0;
        at += 1;
        continue;
      }
      let back = 0;
      while (at - back > written && old[match.offset - back - 1] === record[at - back - 1]) back += 1;
      writeNew(record.subarray(written, at - back));
      writeOld({ offset: match.offset - back, length: match.length + back });
      at += match.length;
      written = at;
      hash = hashOf(record, at);
    }
  }
  writeNew(record.subarray(written));
}

class MatchFinder {
  readonly #old: Uint8Array;
  /** By hash: the offset of the first such block of the old record, plus one. */
  readonly #blocks: Int32Array;
  /** From a hash to its place in `#blocks`. */
  readonly #shift: number;
  /** By how much the last convincing match was further on in the old record than in the new one. */
  #displacement = 0;
  #searchesLeft = MOST_NEIGHBORHOOD_SEARCHES;

  constructor(old: Uint8Array) {
    const bits = Math.ceil(Math.log2(old.length / BLOCK + 1)) + 2;
    this.#old = old;
    this.#blocks = new Int32Array(2 ** bits);
    this.#shift = 32 - bits;
    for (let offset = 0; offset + BLOCK <= old.length; offset += BLOCK)
      this.#blocks[this.#placeOf(hashOf(old, offset))] ||= offset + 1;
  }

  #placeOf(hash: number): number {
    return Math.imul(hash, 0x9e3779b1) >>> this.#shift;
  }

  /** `hash` is of the block of `record` that begins at `at`. */
  find(record: Uint8Array, at: number, hash: number): Match | null {
    const offset = (this.#blocks[this.#placeOf(hash)] ?? 0) - 1;
    const length = offset < 0 ? 0 : matchLength(this.#old, offset, record, at);
    if (length < BLOCK) return null;
    const match = length < CONVINCING ? this.#bestNearby(record, at, { offset, length }) : { offset, length };
    if (match.length >= CONVINCING) this.#displacement = match.offset - at;
    return match;
  }

  #bestNearby(record: Uint8Array, at: number, found: Match): Match {
    if (this.#searchesLeft === 0) return found;
    this.#searchesLeft -= 1;
    let best = found;
    const expected = at + this.#displacement;
    for (let offset = Math.max(0, expected - NEIGHBORHOOD); offset <= expected + NEIGHBORHOOD; offset += 1) {
      // Only a match that goes on where the best one ends can be longer.
      if (this.#old[offset + best.length] !== record[at + best.length]) continue;
      const length = matchLength(this.#old, offset, record, at);
      if (length > best.length) best = { offset, length };
    }
    return best;
  }
}

function hashOf(bytes: Uint8Array, at: number): number {
  let hash = 0;
  for (let i = at; i < at + BLOCK; i += 1) hash = (Math.imul(hash, MULTIPLIER) + (bytes[i] ?? 0)) | 0;
  return hash;
}

function matchLength(old: Uint8Array, offset: number, record: Uint8Array, at: number): number {
  const most = Math.min(old.length - offset, record.length - at);
  let length = 0;
  while (length < most && old[offset + length] === record[at + length]) length += 1;
  return length;
}
