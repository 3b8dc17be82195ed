// A list of blocks in ascending order, which moves from memory to a file. Each save has one, and so has each large
// transaction. The file consists of groups: an index block with numbers and checksums, and then the blocks it lists.
// Appending never rewrites a sector, so a crash cannot tear what an earlier save has written.
import { assert } from "../../../../base/assert.js";
import { ByteReader, setU32 } from "../../../../base/bytes.js";
import { BLOCK_BYTES } from "../../../blocks/blocks.js";
import type { Block } from "../../../blocks/changes/patches.js";
import {
  Damaged,
  type ReadableFile,
  readChecked,
  readExactly,
  type StoredFile,
} from "../../../blocks/files/disk.js";
import { type Tally, termOf } from "./summary.js";

const COUNT_BYTES = 4;
const INDEX_ENTRY_BYTES = 8;
const MOST_IN_GROUP = Math.floor((BLOCK_BYTES - COUNT_BYTES) / INDEX_ENTRY_BYTES);

/** Has one version of certain blocks. */
export interface BlockHolder {
  sumOf(block: number): number;
  /** Returns memory of its own, which must not be changed, or else fills and returns `buffer`. */
  read(block: number, buffer: Uint8Array): Uint8Array;
}

export class Journal implements BlockHolder, Tally {
  /** Names its file. */
  readonly number: number;
  readonly numbers: number[] = [];
  readonly #sums: number[] = [];
  /** Where the first blocks are in the file. The others are in `#unwritten`. */
  readonly #positions: number[] = [];
  readonly #unwritten: Uint8Array[] = [];
  /** The memory of blocks that have been written. The garbage collector would free it far too late. */
  readonly #spare: Uint8Array[] = [];
  #group = new Uint8Array(0);
  #file: ReadableFile | null = null;
  #end = 0;
  total = 0;

  constructor(number: number) {
    this.number = number;
  }

  /** Reads the index of the first `expected.blocks` blocks. Anything after them is from a save that did not count. */
  static load(number: number, file: ReadableFile, expected: Tally): Journal {
    const journal = new Journal(number);
    journal.#file = file;
    while (journal.blocks < expected.blocks) {
      const index = new ByteReader(readExactly(file, journal.#end, new Uint8Array(BLOCK_BYTES)));
      const count = index.u32();
      if (count === 0 || count > MOST_IN_GROUP) break;
      for (let i = 0; i < count; i += 1) journal.#list(index.u32(), index.u32());
      journal.#placeGroup(count);
    }
    if (journal.blocks !== expected.blocks || journal.total !== expected.total)
      throw new Damaged(file, "its index has a wrong checksum");
    return journal;
  }

  get blocks(): number {
    return this.numbers.length;
  }

  /** The highest number; -1 if it is empty. */
  get last(): number {
    return this.numbers.at(-1) ?? -1;
  }

  get unwrittenBytes(): number {
    return this.#unwritten.length * BLOCK_BYTES;
  }

  /** Keeps the block's memory. */
  add({ number, sum, bytes }: Block): void {
    assert(number > this.last, "the blocks of a journal ascend");
    this.#list(number, sum);
    this.#unwritten.push(bytes);
  }

  /** Memory for a further block, if it has any. Only for a journal whose blocks nobody else holds. */
  takeSpare(): Uint8Array | undefined {
    return this.#spare.pop();
  }

  #list(number: number, sum: number): void {
    this.numbers.push(number);
    this.#sums.push(sum);
    this.total = (this.total + termOf(number, sum)) >>> 0;
  }

  /** How many of its blocks have a lower number. */
  countBelow(block: number): number {
    let low = 0;
    for (let high = this.blocks; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.numbers[middle]! < block) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  has(block: number): boolean {
    return this.numbers[this.countBelow(block)] === block;
  }

  forEachSum(visit: (block: number, sum: number) => void): void {
    for (let i = 0; i < this.blocks; i += 1) visit(this.numbers[i]!, this.#sums[i]!);
  }

  sumOf(block: number): number {
    return this.#sums[this.#indexOf(block)]!;
  }

  read(block: number, buffer: Uint8Array): Uint8Array {
    const index = this.#indexOf(block);
    const position = this.#positions[index];
    if (position === undefined) return this.#unwritten[index - this.#positions.length]!;
    assert(this.#file !== null, "a journal with written blocks has a file");
    return readChecked(this.#file, position, this.#sums[index]!, buffer);
  }

  #indexOf(block: number): number {
    const index = this.countBelow(block);
    assert(this.numbers[index] === block, "the journal has the block");
    return index;
  }

  /** Makes the first `blocks` blocks durable, and frees their memory. After a full disk, it can be called again. */
  async write(file: StoredFile, blocks: number, groupBlocks: number): Promise<void> {
    this.#file = file;
    while (this.#positions.length < blocks) {
      const first = this.#positions.length;
      const count = Math.min(blocks - first, groupBlocks, MOST_IN_GROUP);
      const length = (1 + count) * BLOCK_BYTES;
      if (this.#group.length < length) this.#group = new Uint8Array(length);
      const group = this.#group.subarray(0, length).fill(0, 0, BLOCK_BYTES);
      setU32(group, 0, count);
      for (let i = 0; i < count; i += 1) {
        const at = COUNT_BYTES + i * INDEX_ENTRY_BYTES;
        setU32(group, at, this.numbers[first + i]!);
        setU32(group, at + 4, this.#sums[first + i]!);
        group.set(this.#unwritten[i]!, (1 + i) * BLOCK_BYTES);
      }
      await file.write(this.#end, group);
      this.#spare.push(...this.#unwritten.splice(0, count));
      this.#placeGroup(count);
    }
    await file.sync();
  }

  #placeGroup(count: number): void {
    for (let i = 1; i <= count; i += 1) this.#positions.push(this.#end + i * BLOCK_BYTES);
    this.#end += (1 + count) * BLOCK_BYTES;
  }
}
