// The difference between two records, as pieces of the old one and new bytes. It is a format of the log: a sequence of
// varints `2 * length` followed by that many new bytes, and `2 * length + 1` followed by an offset in the old record.
import { ByteReader, ByteWriter } from "../../base/bytes.js";

/** Shorter runs of equal bytes are not searched for. */
const BLOCK = 16;
/**
 * A shorter match may be chance, in data that repeats itself. Then the neighborhood of the last one is searched too.
 * And a shorter part of the new record is not worth a search.
 */
const CONVINCING = 256;
const NEIGHBORHOOD = 128;
const MOST_NEIGHBORHOOD_SEARCHES = 32;
const MULTIPLIER = 0x01000193;
/** `MULTIPLIER` to the power of `BLOCK`: the weight of the byte that leaves the rolling hash. */
const LEAVING = Array.from({ length: BLOCK }).reduce<number>((power) => Math.imul(power, MULTIPLIER), 1);

interface Match {
  /** In the old record. */
  readonly offset: number;
  readonly length: number;
}

const NO_MATCH: Match = { offset: 0, length: 0 };
const writer = new ByteWriter();

/** Its size depends on how much has changed, and not on where. */
export function deltaOf(old: Uint8Array, record: Uint8Array): Uint8Array {
  const finder = new MatchFinder(old, record);
  const prefix = finder.lengthAfter(0, 0, record.length);
  const suffix = finder.lengthBefore(old.length, record.length, prefix);
  writer.clear();
  writeOld({ offset: 0, length: prefix });
  writePart(finder, prefix, record.length - suffix);
  writeOld({ offset: old.length - suffix, length: suffix });
  return writer.finish().slice();
}

/** Null if the delta does not fit `old`. The result is valid until the next call of a function of this file. */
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
  return reader.failed ? null : writer.finish();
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

/**
 * Writes a part of the new record. Most edits only move the rest of it a little, which a look at its middle finds much
 * faster than a search.
 */
function writePart(finder: MatchFinder, from: number, to: number): void {
  if (to - from < CONVINCING) {
    writeNew(finder.record.subarray(from, to));
    return;
  }
  const middle = (from + to) >>> 1;
  const { offset, length } = finder.bestNearby(middle, to, NO_MATCH);
  const back = length === 0 ? 0 : finder.lengthBefore(offset, middle, from);
  if (2 * (back + length) < to - from) {
    writeSearching(finder, from, to);
    return;
  }
  writePart(finder, from, middle - back);
  writeOld({ offset: offset - back, length: back + length });
  writePart(finder, middle + length, to);
}

/** Like rsync: a rolling hash finds the blocks of the old record in the new one. */
function writeSearching(finder: MatchFinder, from: number, to: number): void {
  const { record } = finder;
  let written = from;
  let hash = hashOf(record, from);
  for (let at = from; at + BLOCK <= to;) {
    const match = finder.find(at, to, hash);
    if (match === null) {
      hash = Math.imul(hash, MULTIPLIER) + (record[at + BLOCK] ?? 0) - Math.imul(record[at] ?? 0, LEAVING);
      hash |= 0;
      at += 1;
      continue;
    }
    const back = finder.lengthBefore(match.offset, at, written);
    writeNew(record.subarray(written, at - back));
    writeOld({ offset: match.offset - back, length: match.length + back });
    at += match.length;
    written = at;
    hash = hashOf(record, at);
  }
  writeNew(record.subarray(written, to));
}

/** `offset` is a position in the old record. `at`, `from` and `to` are positions in the new one. */
class MatchFinder {
  readonly record: Uint8Array;
  readonly #old: Uint8Array;
  /** To compare four bytes at a time. */
  readonly #oldView: DataView;
  readonly #view: DataView;
  /** By hash: the offset of the first such block of the old record, plus one. Null until it is needed. */
  #blocks: Int32Array | null = null;
  /** By how much the last convincing match was further on in the old record than in the new one. */
  #displacement = 0;
  #searchesLeft = MOST_NEIGHBORHOOD_SEARCHES;

  constructor(old: Uint8Array, record: Uint8Array) {
    this.record = record;
    this.#old = old;
    this.#oldView = new DataView(old.buffer, old.byteOffset, old.length);
    this.#view = new DataView(record.buffer, record.byteOffset, record.length);
  }

  /** How many bytes are equal from these positions on. */
  lengthAfter(offset: number, at: number, to: number): number {
    const most = Math.min(this.#old.length - offset, to - at);
    let length = 0;
    while (length + 4 <= most && this.#oldView.getInt32(offset + length) === this.#view.getInt32(at + length))
      length += 4;
    while (length < most && this.#old[offset + length] === this.record[at + length]) length += 1;
    return length;
  }

  lengthBefore(offset: number, at: number, from: number): number {
    const most = Math.min(offset, at - from);
    let length = 0;
    while (
      length + 4 <= most &&
      this.#oldView.getInt32(offset - length - 4) === this.#view.getInt32(at - length - 4)
    )
      length += 4;
    while (length < most && this.#old[offset - length - 1] === this.record[at - length - 1]) length += 1;
    return length;
  }

  /** `hash` is of the block that begins at `at`. */
  find(at: number, to: number, hash: number): Match | null {
    this.#blocks ??= blocksOf(this.#old);
    const offset = (this.#blocks[slotOf(hash, this.#blocks)] ?? 0) - 1;
    const length = offset < 0 ? 0 : this.lengthAfter(offset, at, to);
    if (length < BLOCK) return null;
    const match = length < CONVINCING ? this.bestNearby(at, to, { offset, length }) : { offset, length };
    if (match.length >= CONVINCING) this.#displacement = match.offset - at;
    return match;
  }

  /** A longer match than `found`, or else that. */
  bestNearby(at: number, to: number, found: Match): Match {
    if (this.#searchesLeft === 0) return found;
    this.#searchesLeft -= 1;
    let best = found;
    const expected = at + this.#displacement;
    const last = Math.min(expected + NEIGHBORHOOD, this.#old.length - 1);
    for (let offset = Math.max(0, expected - NEIGHBORHOOD); offset <= last; offset += 1) {
      if (at + best.length === to || offset + best.length >= this.#old.length) break;
      // Only a match that goes on where the best one ends can be longer.
      if (this.#old[offset + best.length] !== this.record[at + best.length]) continue;
      const length = this.lengthAfter(offset, at, to);
      if (length > best.length) best = { offset, length };
    }
    return best;
  }
}

function blocksOf(old: Uint8Array): Int32Array {
  const blocks = new Int32Array(2 ** (Math.ceil(Math.log2(old.length / BLOCK + 1)) + 2));
  for (let offset = 0; offset + BLOCK <= old.length; offset += BLOCK)
    blocks[slotOf(hashOf(old, offset), blocks)] ||= offset + 1;
  return blocks;
}

/** The length of `blocks` is a power of two. */
function slotOf(hash: number, blocks: Int32Array): number {
  return Math.imul(hash, 0x9e3779b1) >>> (Math.clz32(blocks.length) + 1);
}

function hashOf(bytes: Uint8Array, at: number): number {
  let hash = 0;
  for (let i = at; i < at + BLOCK; i += 1) hash = (Math.imul(hash, MULTIPLIER) + (bytes[i] ?? 0)) | 0;
  return hash;
}
