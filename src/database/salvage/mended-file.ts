// A copy of damaged pages, with the checksums that its blocks should have. The log's patches can be applied to it even
// where it is damaged or has them already, because they only overwrite.

import { u32At } from "../../base/bytes.js";
import { crc32 } from "../../base/crc32.js";
import { BLOCK_BYTES, blockCount, ZERO_BLOCK } from "../blocks/blocks.js";
import { patchesIn } from "../blocks/changes/patches.js";
import { Damaged, type ReadableFile, readExactly } from "../blocks/files/disk.js";
import type { ByteFile } from "../blocks/files/scratch-file.js";
import { SumTable } from "../replica/pages/saved/sum-table.js";

const SUM_BYTES = 4;
/** Trying all bits of a block takes a while, and where many blocks are damaged, single bits are not the cause. */
const MOST_TRIED_BLOCKS = 64;

export class MendedFile {
  readonly file: ByteFile;
  /** A block whose checksum is lost has none here, and is trusted. */
  readonly #sums: (number | undefined)[] = [];
  readonly #buffer = new Uint8Array(BLOCK_BYTES);

  constructor(file: ByteFile) {
    this.file = file;
  }

  get isChecked(): boolean {
    return !this.#sums.includes(undefined);
  }

  /** `total` is the combined checksum of all blocks. If they have it, only the file of checksums can be damaged. */
  copy(pages: ReadableFile, sums: ReadableFile | null, size: number, total?: number): void {
    const actual = new SumTable();
    for (let block = 0; block < blockCount(size); block += 1) {
      const sum = sums && readIfPossible(sums, block * SUM_BYTES, new Uint8Array(SUM_BYTES));
      const bytes = readIfPossible(pages, block * BLOCK_BYTES, this.#buffer);
      this.put(block, bytes ?? ZERO_BLOCK, sum === null ? undefined : u32At(sum, 0));
      actual.set(block, crc32(bytes ?? ZERO_BLOCK));
    }
    if (actual.total(blockCount(size)) !== total) return;
    for (const block of this.#sums.keys()) this.#sums[block] = actual.get(block);
  }

  put(block: number, bytes: Uint8Array, sum: number | undefined): void {
    this.file.write(block * BLOCK_BYTES, bytes);
    this.#sums[block] = sum;
  }

  patch(patches: Uint8Array): void {
    for (const { number, sum, ranges } of patchesIn(patches)) {
      for (const { offset, bytes } of ranges) this.file.write(number * BLOCK_BYTES + offset, bytes);
      this.#sums[number] = sum;
    }
  }

  resize(size: number): void {
    this.#sums.length = blockCount(size);
    this.file.truncate(blockCount(size) * BLOCK_BYTES);
  }

  /** Corrects the blocks in which one bit has flipped, and returns those that stay damaged. */
  mend(): Set<number> {
    const damaged = new Set<number>();
    for (const [block, sum] of this.#sums.entries()) {
      if (sum === undefined) continue;
      this.file.read(block * BLOCK_BYTES, this.#buffer);
      const difference = crc32(this.#buffer) ^ sum;
      // If they differ in one bit, that has flipped in the checksum.
      if ((difference & (difference - 1)) === 0) continue;
      if (damaged.size < MOST_TRIED_BLOCKS && flipBack(this.#buffer, sum)) this.put(block, this.#buffer, sum);
      else damaged.add(block);
    }
    return damaged;
  }
}

/** At this length, each flipped bit gives another CRC-32. Of other damage, one case in 131,072 looks like a flip. */
function flipBack(bytes: Uint8Array, sum: number): boolean {
  for (let bit = 0; bit < 8 * bytes.length; bit += 1) {
    bytes[bit >> 3]! ^= 1 << (bit % 8);
    if (crc32(bytes) === sum) return true;
    bytes[bit >> 3]! ^= 1 << (bit % 8);
  }
  return false;
}

function readIfPossible(file: ReadableFile, position: number, into: Uint8Array): Uint8Array | null {
  try {
    return readExactly(file, position, into);
  } catch (error) {
    if (error instanceof Damaged) return null;
    throw error;
  }
}
