// The operations on one inode: its attributes, and the bytes of a file. Rule: beyond a file's size, it has only zeros
// and stale chunks, so old bytes never reappear when it grows (M10).
import {
  CHUNK_BYTES,
  chunkCount,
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

  async write(id: number, position: number, bytes: Uint8Array): Promise<void> {
    if (position + bytes.length > MAX_FILE_BYTES) throw new FileError("EFBIG");
    while (!(await this.#context.changing(() => this.#writeUnlessStale(id, position, bytes))))
      await this.#sweeper.nextStep(id);
  }

  async #writeUnlessStale(id: number, position: number, bytes: Uint8Array): Promise<boolean> {
    const context = this.#context;
    const end = position + bytes.length;
    const inode = await context.view.inode(id);
    if (chunkCount(end) > (inode.staleFrom ?? MAX_CHUNKS)) return false;
    const indexes = indexesOf(position, bytes.length);
    const hasRoom = context.room > bytes.length;
    const isPartial = (index: number): boolean =>
      index * CHUNK_BYTES < position || (index + 1) * CHUNK_BYTES > end;
    const needed = indexes.filter(
      (index) => index < chunkCount(inode.size) && (isPartial(index) || !hasRoom),
    );
    const before = await context.view.chunks(inode, needed);
    // As on a disk, a program can still overwrite what it has, which a database needs for deleting rows.
    if (!hasRoom && before.size < indexes.length) throw new FileError("ENOSPC");
    const now = context.now();
    context.committer.change((batch) => {
      for (const index of indexes) {
        const offset = index * CHUNK_BYTES - position;
        const part = bytes.subarray(Math.max(0, offset), offset + CHUNK_BYTES);
        batch.chunkToWrite(id, index, before.get(index)).set(part, Math.max(0, -offset));
      }
      batch.setInode(id, { ...inode, size: Math.max(inode.size, end), mtime: now, ctime: now });
    });
    return true;
  }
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
