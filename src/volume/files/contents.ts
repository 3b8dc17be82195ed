// The operations on one inode: its attributes, and the bytes of a file. Rule: beyond a file's size, it has only zeros
// and stale chunks, so old bytes never reappear when it grows (M10).
import {
  CHUNK_BYTES,
  chunkCount,
  endOfChunks,
  type Inode,
  MAX_CHUNKS,
  MAX_FILE_BYTES,
  Mode,
  typeOf,
} from "../store/records.js";
import type { Context } from "./context.js";
import { FileError } from "./file-error.js";
import type { Sweeper } from "./sweeper.js";

const MAX_TIME = 2n ** 63n - 1n;

export interface AttributeChanges extends Partial<Pick<Inode, "mode" | "uid" | "gid" | "size">> {
  readonly atime?: bigint | "now";
  readonly mtime?: bigint | "now";
}

/** What `fallocate` asks for. */
export interface Allocation {
  readonly position: number;
  readonly length: number;
  /** Whether the range becomes a hole. */
  readonly zeroes: boolean;
  /** Whether the file grows to the end of the range. */
  readonly extends: boolean;
}

export class Contents {
  readonly #context: Context;
  readonly #sweeper: Sweeper;

  constructor(context: Context, sweeper: Sweeper) {
    this.#context = context;
    this.#sweeper = sweeper;
  }

  attributes(id: number): Promise<Inode> {
    return this.#context.inLine(() => this.#context.view.inode(id));
  }

  setAttributes(id: number, changes: AttributeChanges): Promise<Inode> {
    const context = this.#context;
    return context.changing(async () => {
      const inode = await context.view.inode(id);
      const { size = inode.size, mode = inode.mode, uid = inode.uid, gid = inode.gid } = changes;
      if (size > MAX_FILE_BYTES) throw new FileError("EFBIG");
      const last = Math.floor(size / CHUNK_BYTES);
      const endsInChunk = size < inode.size && size % CHUNK_BYTES > 0;
      const lastChunk = endsInChunk ? (await context.view.chunks(inode, [last])).get(last) : undefined;
      const chunks = await this.#chunksBelow(inode, chunkCount(size));
      const now = context.now();
      const timeOf = (time: bigint | "now"): bigint => (time === "now" ? now : clamped(time));
      return context.committer.change((batch) => {
        if (lastChunk !== undefined) batch.chunkToWrite(id, last, lastChunk).fill(0, size % CHUNK_BYTES);
        const changed: Inode = {
          ...inode,
          mode: typeOf(inode) | (mode & Mode.permissions),
          uid,
          gid,
          size,
          chunks,
          atime: timeOf(changes.atime ?? inode.atime),
          mtime: timeOf(changes.mtime ?? (changes.size === undefined ? inode.mtime : now)),
          ctime: now,
          staleFrom: this.#sweeper.dropChunks(batch, inode, chunkCount(size)),
        };
        batch.setInode(id, changed);
        return changed;
      });
    });
  }

  /** How many chunks a file keeps if it loses those from `end` on. Null if that would take long to find out. */
  async #chunksBelow(inode: Inode, end: number): Promise<number | null> {
    if (end === 0) return 0;
    if (inode.chunks === null || end >= endOfChunks(inode)) return inode.chunks;
    if (!mayHaveHoles(inode)) return end;
    const { view, ports } = this.#context;
    const { stepChunks } = ports.sizes;
    const lost = await view.indexes(inode, end, MAX_CHUNKS, stepChunks + 1);
    return lost.length > stepChunks ? null : inode.chunks - lost.length;
  }

  read(id: number, position: number, length: number): Promise<Uint8Array> {
    const { view } = this.#context;
    return this.#context.inLine(async () => {
      const inode = await view.inode(id);
      const bytes = new Uint8Array(Math.max(0, Math.min(length, inode.size - position)));
      for (const [index, chunk] of await view.chunks(inode, indexesOf(position, bytes.length))) {
        const offset = index * CHUNK_BYTES - position;
        bytes.set(chunk.subarray(Math.max(0, -offset), bytes.length - offset), Math.max(0, offset));
      }
      return bytes;
    });
  }

  /** On a thin link, one write could make too large a commit. So it is made in steps, as a large hole is (M10). */
  async write(id: number, position: number, bytes: Uint8Array): Promise<void> {
    if (position + bytes.length > MAX_FILE_BYTES) throw new FileError("EFBIG");
    let done = 0;
    do {
      const written = await this.#context.changing(() =>
        this.#writeStep(id, position + done, bytes.subarray(done), done > 0),
      );
      if (written === null) await this.#sweeper.nextStep(id);
      else done += written;
    } while (done < bytes.length);
  }

  /**
   * Resolves with how many bytes it has written, or with null if stale chunks are in the way. Only the first step can
   * be refused for lack of space, so that a write which fails has changed nothing.
   */
  async #writeStep(
    id: number,
    position: number,
    rest: Uint8Array,
    hasBegun: boolean,
  ): Promise<number | null> {
    const context = this.#context;
    const inode = await context.view.inode(id);
    if (chunkCount(position + rest.length) > (inode.staleFrom ?? MAX_CHUNKS)) return null;
    const hasRoom = hasBegun || context.room > rest.length;
    const { writeStepBytes } = context.ports.sizes;
    const steps = Math.max(1, Math.floor(context.committer.spareBytes / writeStepBytes));
    const bytes = hasRoom ? rest.subarray(0, steps * writeStepBytes) : rest;
    const end = position + bytes.length;
    const indexes = indexesOf(position, bytes.length);
    const isPartial = (index: number): boolean =>
      index * CHUNK_BYTES < position || (index + 1) * CHUNK_BYTES > end;
    const inFile = indexes.filter((index) => index < chunkCount(inode.size));
    // Reading a chunk also tells whether it exists.
    const readsAll = !hasRoom || (inode.chunks !== null && mayHaveHoles(inode));
    const before = await context.view.chunks(inode, readsAll ? inFile : inFile.filter(isPartial));
    const added = indexes.length - (readsAll ? before.size : inFile.length);
    // As on a disk, a program can still overwrite what it has, which a database needs for deleting rows.
    if (!hasRoom && added > 0) throw new FileError("ENOSPC");
    const now = context.now();
    context.committer.change((batch) => {
      for (const index of indexes) {
        const offset = index * CHUNK_BYTES - position;
        const part = bytes.subarray(Math.max(0, offset), offset + CHUNK_BYTES);
        batch.chunkToWrite(id, index, before.get(index)).set(part, Math.max(0, -offset));
      }
      const size = Math.max(inode.size, end);
      batch.setInode(id, { ...inode, size, chunks: plus(inode.chunks, added), mtime: now, ctime: now });
    });
    return bytes.length;
  }

  /**
   * It stores no zeros, and so reserves no space. A large hole is made in steps from its beginning, each of which is an
   * operation of its own (M10). The file grows with the last one.
   */
  async allocate(id: number, allocation: Allocation): Promise<void> {
    const end = allocation.position + allocation.length;
    if (allocation.extends && end > MAX_FILE_BYTES) throw new FileError("EFBIG");
    for (let from = allocation.position; from < end;)
      from = await this.#context.changing(() => this.#allocateStep(id, from, end, allocation));
  }

  /** Resolves with the position at which the next step begins. */
  async #allocateStep(id: number, from: number, end: number, allocation: Allocation): Promise<number> {
    const context = this.#context;
    const { stepChunks } = context.ports.sizes;
    const inode = await context.view.inode(id);
    const size = allocation.extends ? Math.max(inode.size, end) : inode.size;
    // A program asks for space so as to learn early that there is none.
    if (size > inode.size && from === allocation.position)
      context.checkRoom(size - Math.max(from, inode.size));
    const indexes = allocation.zeroes
      ? await context.view.indexes(inode, Math.floor(from / CHUNK_BYTES), chunkCount(end), stepChunks)
      : [];
    const isPartial = (index: number): boolean =>
      index * CHUNK_BYTES < from || Math.min((index + 1) * CHUNK_BYTES, inode.size) > end;
    const edges = await context.view.chunks(inode, indexes.filter(isPartial));
    const next = indexes.length < stepChunks ? end : (indexes.at(-1)! + 1) * CHUNK_BYTES;
    const now = context.now();
    context.committer.change((batch) => {
      for (const index of indexes) {
        const start = index * CHUNK_BYTES;
        if (!edges.has(index)) batch.deleteChunk(id, index);
        else batch.chunkToWrite(id, index, edges.get(index)).fill(0, Math.max(0, from - start), end - start);
      }
      batch.setInode(id, {
        ...inode,
        size: next < end ? inode.size : size,
        chunks: plus(inode.chunks, edges.size - indexes.length),
        mtime: now,
        ctime: now,
      });
    });
    return next;
  }
}

function mayHaveHoles({ chunks, size }: Inode): boolean {
  return chunks !== chunkCount(size);
}

/** A count that is unknown stays so. */
function plus(count: number | null, added: number): number | null {
  return count === null ? null : count + added;
}

/** Of the chunks that have a part of these bytes. */
function indexesOf(position: number, length: number): number[] {
  const first = Math.floor(position / CHUNK_BYTES);
  return Array.from(
    { length: length === 0 ? 0 : chunkCount(position + length) - first },
    (_, i) => first + i,
  );
}

/** A stored time has 64 bits, which reach from 1677 to 2262. */
function clamped(time: bigint): bigint {
  if (time > MAX_TIME) return MAX_TIME;
  return time < -MAX_TIME ? -MAX_TIME : time;
}
