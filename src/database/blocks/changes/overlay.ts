// A writer's view of the file: its private changes on top of a pinned snapshot. It works in any thread.
// Rule: only what `commit` has confirmed gets into an entry, so a rollback that fails half-way cannot do harm.
import { assert } from "../../../base/assert.js";
import { ByteWriter } from "../../../base/bytes.js";
import {
  BLOCK_BYTES,
  type BlockSource,
  blockCount,
  forEachPart,
  readBytes,
  type Snapshot,
  ZERO_BLOCK,
} from "../blocks.js";
import { BlockPool } from "../files/block-pool.js";
import type { ScratchDisk } from "../files/disk.js";
import { type ByteFile, ScratchFile } from "../files/scratch-file.js";
import { reusedBlocks } from "../free-list.js";
import type { PageSizes } from "../sizes.js";
import { encodePatch, encodeWholePatch } from "./patches.js";

/** For more, a piece gets its memory at once, because growing would copy it again and again. */
const MANY_BLOCKS = 64;

/** A part of an overlay's changes, as plain data. */
export interface Piece {
  readonly patches: Uint8Array;
  readonly isLast: boolean;
}

/** What an overlay has changed, as plain data. Unless `first` is the last piece, `nextPiece` gives the others. */
export interface Changes {
  readonly base: Snapshot;
  /** The new size of the file. */
  readonly size: number;
  /** All pieces together change at most this many blocks. */
  readonly blocks: number;
  readonly first: Piece;
}

interface Layer {
  /** The frame in the pool of each block that was written. */
  readonly frames: Map<number, number>;
  /** From this block on, the layers below do not show: they are shorter, or were truncated. */
  floor: number;
  size: number;
}

function emptyLayer(size: number): Layer {
  return { frames: new Map(), floor: blockCount(size), size };
}

export class Overlay implements ByteFile {
  readonly base: Snapshot;
  readonly #source: BlockSource;
  readonly #sizes: PageSizes;
  readonly #pool: BlockPool;
  readonly #committed: Layer;
  #pending: Layer;
  /** The blocks that no piece has covered yet, in descending order. Null until `seal`. */
  #unsent: number[] | null = null;
  /** Those of them that are free pages in the base. */
  #reused: ReadonlySet<number> = new Set();

  /** `base` must stay pinned until the last piece has been taken. */
  constructor(source: BlockSource, base: Snapshot, disk: ScratchDisk, sizes: PageSizes) {
    this.base = base;
    this.#source = source;
    this.#sizes = sizes;
    this.#pool = new BlockPool(new ScratchFile(disk, sizes));
    this.#committed = emptyLayer(base.size);
    this.#pending = emptyLayer(base.size);
  }

  get size(): number {
    return this.#pending.size;
  }

  read(position: number, into: Uint8Array): number {
    return readBytes(this.size, (block) => this.#readBlock(block), position, into);
  }

  #readBlock(block: number): Uint8Array {
    return (
      this.#blockIn(this.#pending, block) ??
      this.#blockIn(this.#committed, block) ??
      this.#source.readBlock(this.base, block)
    );
  }

  #blockIn(layer: Layer, block: number): Uint8Array | null {
    const frame = layer.frames.get(block);
    if (frame !== undefined) return this.#pool.read(frame);
    return block >= layer.floor ? ZERO_BLOCK : null;
  }

  write(position: number, bytes: Uint8Array): void {
    assert(this.#unsent === null, "a sealed overlay does not change");
    const pending = this.#pending;
    forEachPart(position, bytes, (block, offset, part) => {
      const frame = pending.frames.get(block);
      if (frame === undefined) pending.frames.set(block, this.#pool.add(this.#whole(block, offset, part)));
      else this.#pool.overwrite(frame, offset, part);
      pending.size = Math.max(pending.size, block * BLOCK_BYTES + offset + part.length);
    });
  }

  #whole(block: number, offset: number, part: Uint8Array): Uint8Array {
    if (part.length === BLOCK_BYTES) return part;
    const bytes = this.#readBlock(block).slice();
    bytes.set(part, offset);
    return bytes;
  }

  truncate(size: number): void {
    assert(this.#unsent === null, "a sealed overlay does not change");
    const rest = size % BLOCK_BYTES;
    if (size < this.size && rest > 0) this.write(size, ZERO_BLOCK.subarray(rest));
    this.#cut(this.#pending, blockCount(size));
    this.#pending.size = size;
  }

  #cut(layer: Layer, count: number): void {
    if (count >= blockCount(layer.size)) return;
    layer.floor = Math.min(layer.floor, count);
    for (const [block, frame] of layer.frames) {
      if (block < count) continue;
      layer.frames.delete(block);
      this.#pool.release(frame);
    }
  }

  /** Confirms the writes so far. More may follow, and share the entry. It needs no disk space. */
  commit(): void {
    const committed = this.#committed;
    this.#cut(committed, this.#pending.floor);
    for (const [block, frame] of this.#pending.frames) {
      const replaced = committed.frames.get(block);
      if (replaced !== undefined) this.#pool.release(replaced);
      committed.frames.set(block, frame);
    }
    committed.size = this.size;
    this.#pending = emptyLayer(committed.size);
  }

  /** Drops the writes since the last `commit`. It needs no disk space. */
  rollback(): void {
    this.#cut(this.#pending, 0);
    this.#pending = emptyLayer(this.#committed.size);
  }

  /** Ends the writing, and drops what is not committed. Returns null if the file is the same as its base. */
  seal(): Changes | null {
    this.rollback();
    const { frames, floor, size } = this.#committed;
    const unsent = [...frames.keys()].filter((block) => block < floor);
    for (let block = floor; block < blockCount(size); block += 1) unsent.push(block);
    this.#unsent = unsent.sort((a, b) => b - a);
    const blocks = unsent.length;
    if (blocks > 0)
      this.#reused = reusedBlocks(
        { blocks: blockCount(this.base.size), read: (block) => this.#source.readBlock(this.base, block) },
        { blocks: blockCount(size), read: (block) => this.#readBlock(block) },
        (block) => block >= floor || frames.has(block),
      );
    const first = this.nextPiece();
    return first.patches.length === 0 && size === this.base.size
      ? null
      : { base: this.base, size, blocks, first };
  }

  /** After an error, the remaining pieces must not be used. */
  nextPiece(): Piece {
    const unsent = this.#unsent;
    assert(unsent !== null, "pieces come from a sealed overlay");
    const { pieceBytes, pieceBlocks } = this.#sizes;
    const writer = ByteWriter.forShort();
    if (unsent.length > MANY_BLOCKS)
      writer.reserve(Math.min(pieceBytes, unsent.length * BLOCK_BYTES) + 2 * BLOCK_BYTES);
    for (let count = 0; count < pieceBlocks && writer.length < pieceBytes;) {
      const block = unsent.pop();
      if (block === undefined) break;
      if (this.#encode(writer, block)) count += 1;
    }
    return { patches: writer.take(), isLast: unsent.length === 0 };
  }

  /** Returns false if the block needs no patch. */
  #encode(writer: ByteWriter, block: number): boolean {
    if (this.#reused.has(block)) {
      encodeWholePatch(writer, block, this.#readBlock(block));
      return true;
    }
    const isNew = block >= blockCount(this.base.size);
    const before = isNew ? ZERO_BLOCK : this.#source.readBlock(this.base, block);
    return encodePatch(writer, block, before, this.#readBlock(block), isNew);
  }

  close(): void {
    this.#pool.clear();
  }
}
