// The memory that lets workers read without the replica: for each block its checksum and the version that last
// changed it, the version of the saved file, and a cache of recently changed blocks. Only the replica writes.
// Rule: it marks a block as changed before it touches the block's bytes anywhere, and a worker looks at that mark
// before and after it reads. So neither takes a lock.
import { crc32 } from "../../../base/crc32.js";
import { BLOCK_BYTES, type Snapshot } from "../blocks.js";
import { Damaged, type ReadableFile, readExactly } from "../files/disk.js";

/** Can be sent to a worker. All arrays are on shared memory. */
export interface TableMemory {
  /** Earlier snapshots belong to another file. */
  readonly firstVersion: number;
  /** One number: the version that the file has, or `RETIRED`. */
  readonly saved: BigInt64Array;
  readonly changedAt: BigInt64Array;
  readonly sums: Uint32Array;
  /** The block in each line of the cache, or `NO_BLOCK`. A block's line is its number modulo their count. */
  readonly cached: Int32Array;
  readonly lines: Uint8Array;
}

/** The table is no longer kept up to date, because a larger one or another file has taken its place. */
const RETIRED = -1n;
const NO_BLOCK = -1;

function arraysFor(blocks: number): Pick<TableMemory, "saved" | "changedAt" | "sums"> {
  return {
    saved: new BigInt64Array(new SharedArrayBuffer(8)),
    changedAt: new BigInt64Array(new SharedArrayBuffer(8 * blocks)),
    sums: new Uint32Array(new SharedArrayBuffer(4 * blocks)),
  };
}

/** The replica's side. */
export class SharedTable {
  memory: TableMemory;

  constructor(firstVersion: number, blocks: number, sumOf: (block: number) => number, lines: number) {
    this.memory = {
      ...arraysFor(blocks),
      firstVersion,
      cached: new Int32Array(new SharedArrayBuffer(4 * lines)).fill(NO_BLOCK),
      lines: new Uint8Array(new SharedArrayBuffer(BLOCK_BYTES * lines)),
    };
    for (let block = 0; block < blocks; block += 1) this.memory.sums[block] = sumOf(block);
  }

  /** The checksum of a block in the newest state. */
  sumOf(block: number): number {
    return this.memory.sums[block]!;
  }

  reserve(blocks: number): void {
    if (blocks <= this.memory.sums.length) return;
    const larger = arraysFor(Math.ceil(1.5 * blocks));
    larger.saved.set(this.memory.saved);
    larger.changedAt.set(this.memory.changedAt);
    larger.sums.set(this.memory.sums);
    this.retire();
    this.memory = { ...this.memory, ...larger };
  }

  /**
   * For blocks that are staged or cut off, and so may be millions: `visit` calls its argument for each. Workers ask for
   * them until they are saved. Plain stores are enough, because atomic ones follow before any bytes change.
   */
  changeMany(version: number, visit: (change: (block: number, sum: number) => void) => void): void {
    const { changedAt, sums, cached } = this.memory;
    const mark = BigInt(version);
    visit((block, sum) => {
      changedAt[block] = mark;
      sums[block] = sum;
    });
    for (let line = 0; line < cached.length; line += 1) Atomics.store(cached, line, NO_BLOCK);
  }

  change(block: number, version: number, sum: number, bytes: Uint8Array): void {
    const { changedAt, sums, cached, lines } = this.memory;
    const line = block % cached.length;
    Atomics.store(changedAt, block, BigInt(version));
    Atomics.store(sums, block, sum);
    Atomics.store(cached, line, NO_BLOCK);
    lines.set(bytes, line * BLOCK_BYTES);
    Atomics.store(cached, line, block);
  }

  setSaved(version: number): void {
    Atomics.store(this.memory.saved, 0, BigInt(version));
  }

  retire(): void {
    Atomics.store(this.memory.saved, 0, RETIRED);
  }
}

export function isRetired({ saved }: TableMemory): boolean {
  return Atomics.load(saved, 0) === RETIRED;
}

/** A worker's side. Fills `into`, or returns false if the replica must be asked, which also judges any damage. */
export function readShared(
  memory: TableMemory,
  file: ReadableFile | null,
  { version }: Snapshot,
  block: number,
  into: Uint8Array,
): boolean {
  if (version < memory.firstVersion || block >= memory.sums.length) return false;
  const changedAt = Atomics.load(memory.changedAt, block);
  if (changedAt > version) return false;
  const sum = Atomics.load(memory.sums, block);
  const isSaved = file !== null && changedAt <= Atomics.load(memory.saved, 0);
  const isRead = readCached(memory, block, into) || (isSaved && readSaved(file, block, into));
  const isUnchanged = Atomics.load(memory.changedAt, block) === changedAt && !isRetired(memory);
  return isRead && isUnchanged && crc32(into) === sum;
}

function readCached({ cached, lines }: TableMemory, block: number, into: Uint8Array): boolean {
  const line = block % cached.length;
  if (Atomics.load(cached, line) !== block) return false;
  into.set(lines.subarray(line * BLOCK_BYTES, (line + 1) * BLOCK_BYTES));
  return Atomics.load(cached, line) === block;
}

function readSaved(file: ReadableFile, block: number, into: Uint8Array): boolean {
  try {
    readExactly(file, block * BLOCK_BYTES, into);
    return true;
  } catch (error) {
    // A save may just have made the file shorter.
    if (error instanceof Damaged) return false;
    throw error;
  }
}
