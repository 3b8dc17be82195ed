// A patch says how one block changes: its number, its new checksum, and the ranges of bytes that differ.
import { ByteReader, type ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { BLOCK_BYTES } from "../blocks.js";

const WORD_BYTES = 4;
const WORDS = BLOCK_BYTES / WORD_BYTES;
/** A range ends at this many equal words. Shorter gaps save little, and each range costs a call. */
const GAP_WORDS = 4;

export interface Block {
  readonly number: number;
  readonly sum: number;
  readonly bytes: Uint8Array;
}

/** An entry contradicts itself or its base. Every replica finds that, and none changes its state. */
export class MalformedEntry extends Error {
  override readonly name = "MalformedEntry";
}

/** Returns false, and writes nothing, if the block is unchanged and not `isNew`. */
export function encodePatch(
  writer: ByteWriter,
  number: number,
  before: Uint8Array,
  after: Uint8Array,
  isNew: boolean,
): boolean {
  const old = new Int32Array(before.buffer, before.byteOffset, WORDS);
  const now = new Int32Array(after.buffer, after.byteOffset, WORDS);
  let from = nextDifference(old, now, 0);
  if (from === WORDS && !isNew) return false;
  writer.varint(number);
  writer.u32(crc32(after));
  while (from < WORDS) {
    let to = from + 1;
    for (let at = to; at < WORDS && at < to + GAP_WORDS; at += 1) if (old[at] !== now[at]) to = at + 1;
    writer.bytes(after.subarray(from * WORD_BYTES, to * WORD_BYTES));
    writer.varint(from * WORD_BYTES);
    from = nextDifference(old, now, to);
  }
  writer.varint(0);
  return true;
}

/** For a block whose old bytes may differ between replicas (rule 10). */
export function encodeWholePatch(writer: ByteWriter, number: number, after: Uint8Array): void {
  writer.varint(number);
  writer.u32(crc32(after));
  writer.bytes(after);
  writer.varint(0);
  writer.varint(0);
}

function nextDifference(old: Int32Array, now: Int32Array, from: number): number {
  let at = from;
  while (at < WORDS && old[at] === now[at]) at += 1;
  return at;
}

/**
 * Returns the new blocks, by patching what `copyOf` returns, whose content does not matter if all of it
 * `isOverwritten`. Their numbers must ascend from above `after`.
 */
export function applyPatches(
  patches: Uint8Array,
  after: number,
  copyOf: (block: number, isOverwritten: boolean) => Uint8Array,
): Block[] {
  const reader = new ByteReader(patches);
  const blocks: Block[] = [];
  while (!reader.atEnd) {
    const number = reader.varint();
    const sum = reader.u32();
    if (number <= (blocks.at(-1)?.number ?? after))
      throw new MalformedEntry(`block ${number} is out of order`);
    const first = reader.bytes();
    const bytes = copyOf(number, first.length === BLOCK_BYTES);
    for (let range = first; range.length > 0; range = reader.bytes()) {
      const offset = reader.varint();
      if (offset + range.length > BLOCK_BYTES) throw new MalformedEntry(`a range exceeds block ${number}`);
      bytes.set(range, offset);
    }
    if (reader.failed || crc32(bytes) !== sum)
      throw new MalformedEntry(`the patch of block ${number} does not give its checksum`);
    blocks.push({ number, sum, bytes });
  }
  return blocks;
}

/** New bytes, with their offset in their block. */
interface Range {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Without any check. */
export function* patchesIn(
  patches: Uint8Array,
): Generator<Omit<Block, "bytes"> & { readonly ranges: Range[] }> {
  for (const reader = new ByteReader(patches); !reader.atEnd && !reader.failed;) {
    const number = reader.varint();
    const sum = reader.u32();
    const ranges: Range[] = [];
    for (let bytes = reader.bytes(); bytes.length > 0; bytes = reader.bytes())
      ranges.push({ offset: reader.varint(), bytes });
    yield { number, sum, ranges };
  }
}

export function* rangesIn(patches: Uint8Array): Generator<Range> {
  for (const { ranges } of patchesIn(patches)) yield* ranges;
}
