// A file that need not survive its thread, such as SQLite's journal. Its beginning is in memory, and the rest is in a
// temporary file, with checksums: damage there would otherwise get into an entry, and so to all replicas.
import { crc32 } from "../../../base/crc32.js";
import { BLOCK_BYTES, blockCount, forEachPart, readBytes, ZERO_BLOCK } from "../blocks.js";
import type { PageSizes } from "../sizes.js";
import { readChecked, type ScratchDisk, type TemporaryFile } from "./disk.js";

/** What a VFS needs of a file. Methods throw `Unreadable`, or an error of the disk such as ENOSPC. */
export interface ByteFile {
  readonly size: number;
  /** Fills `into`, with zeros beyond the end of the file. Returns how many bytes the file had. */
  read(position: number, into: Uint8Array): number;
  /** Copies `bytes`. A gap before them reads as zeros. */
  write(position: number, bytes: Uint8Array): void;
  truncate(size: number): void;
  close(): void;
}

/** Every transaction has scratch files, and allocating their blocks would cost more than filling them. */
const spareBlocks: Uint8Array[] = [];
const MOST_SPARE_BLOCKS = 512;

export class ScratchFile implements ByteFile {
  readonly #disk: ScratchDisk;
  readonly #memoryBlocks: number;
  /** For each block its bytes, or its checksum if it is on disk, or nothing if it was never written. */
  readonly #blocks: (Uint8Array | number | undefined)[] = [];
  /** The one block beyond `#memoryBlocks` that is in memory, so that short writes to it cost no I/O. */
  #buffered = -1;
  #spilled: { readonly file: TemporaryFile; readonly buffer: Uint8Array } | null = null;
  #size = 0;

  constructor(disk: ScratchDisk, { memoryBytes }: Pick<PageSizes, "memoryBytes">) {
    this.#disk = disk;
    this.#memoryBlocks = blockCount(memoryBytes);
  }

  get size(): number {
    return this.#size;
  }

  read(position: number, into: Uint8Array): number {
    return readBytes(this.#size, (block) => this.readBlock(block), position, into);
  }

  /** The bytes are valid until the next call of any method. */
  readBlock(block: number): Uint8Array {
    const held = this.#blocks[block] ?? ZERO_BLOCK;
    if (typeof held !== "number") return held;
    const { file, buffer } = this.#spill();
    return readChecked(file, this.#positionOf(block), held, buffer);
  }

  write(position: number, bytes: Uint8Array): void {
    forEachPart(position, bytes, (block, offset, part) => {
      this.#inMemory(block, part.length < BLOCK_BYTES).set(part, offset);
      this.#size = Math.max(this.#size, block * BLOCK_BYTES + offset + part.length);
    });
  }

  truncate(size: number): void {
    const count = blockCount(size);
    const rest = size % BLOCK_BYTES;
    if (size < this.#size && rest > 0) this.#inMemory(count - 1, true).fill(0, rest);
    for (const held of this.#blocks.splice(count)) if (typeof held === "object") recycle(held);
    this.#size = size;
    if (count > this.#memoryBlocks) return;
    this.#spilled?.file.close();
    this.#spilled = null;
  }

  close(): void {
    this.truncate(0);
  }

  #inMemory(block: number, needsContent: boolean): Uint8Array {
    const held = this.#blocks[block];
    if (typeof held === "object") return held;
    if (block >= this.#memoryBlocks) {
      this.#flush();
      this.#buffered = block;
    }
    const bytes = spareBlocks.pop() ?? new Uint8Array(BLOCK_BYTES);
    if (needsContent) bytes.set(this.readBlock(block));
    this.#blocks[block] = bytes;
    return bytes;
  }

  #flush(): void {
    const bytes = this.#blocks[this.#buffered];
    if (typeof bytes !== "object") return;
    this.#spill().file.write(this.#positionOf(this.#buffered), bytes);
    this.#blocks[this.#buffered] = crc32(bytes);
    recycle(bytes);
  }

  #spill(): { readonly file: TemporaryFile; readonly buffer: Uint8Array } {
    this.#spilled ??= { file: this.#disk.openTemporary(), buffer: new Uint8Array(BLOCK_BYTES) };
    return this.#spilled;
  }

  #positionOf(block: number): number {
    return (block - this.#memoryBlocks) * BLOCK_BYTES;
  }
}

function recycle(bytes: Uint8Array): void {
  if (spareBlocks.length < MOST_SPARE_BLOCKS) spareBlocks.push(bytes);
}
