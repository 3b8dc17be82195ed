// The changes that go into one commit. A later change of the same record replaces the earlier one.
import { CHUNK_BYTES, type Entry, type Inode } from "./records.js";

/** What a row without content counts for. */
const ROW_BYTES = 256;

export class Batch {
  /** Null deletes the inode. */
  readonly inodes = new Map<number, Inode | null>();
  /** By directory and name. Null deletes the entry. */
  readonly entries = new Map<number, Map<string, Entry | null>>();
  /** By inode and index. Each has the full size, and belongs to this batch alone. Null deletes the chunk. */
  readonly chunks = new Map<number, Map<number, Uint8Array | null>>();
  /** By inode: all chunks of earlier batches from this index on are deleted. */
  readonly cuts = new Map<number, number>();
  /** A measure of the commit's work. It is 0 only if the batch is empty. */
  bytes = 0;
  /** The part of `bytes` that stands for the chunks which cuts delete. */
  cutBytes = 0;

  setInode(id: number, inode: Inode | null): void {
    if (!this.inodes.has(id)) this.bytes += ROW_BYTES + (inode?.target?.length ?? 0);
    this.inodes.set(id, inode);
  }

  setEntry(directory: number, name: string, entry: Entry | null): void {
    const entries = mapIn(this.entries, directory);
    if (!entries.has(name)) this.bytes += ROW_BYTES + name.length;
    entries.set(name, entry);
  }

  /** The chunk to write into. If the batch lacks it, it starts as a copy of `before`, which may be shorter. */
  chunkToWrite(id: number, index: number, before: Uint8Array | undefined): Uint8Array {
    const chunks = mapIn(this.chunks, id);
    let chunk = chunks.get(index);
    if (!chunk) {
      chunk = new Uint8Array(CHUNK_BYTES);
      if (before !== undefined) chunk.set(before);
      chunks.set(index, chunk);
      this.bytes += CHUNK_BYTES;
    }
    return chunk;
  }

  deleteChunk(id: number, index: number): void {
    mapIn(this.chunks, id).set(index, null);
    this.bytes += ROW_BYTES;
  }

  /** For a batch that serves as a cache of the tables: it drops the chunks that `later` has changed or deleted. */
  forgetChunksOf(later: Batch): void {
    for (const [id, from] of later.cuts) this.#dropFrom(id, from);
    for (const [id, written] of later.chunks)
      for (const index of written.keys()) this.chunks.get(id)?.delete(index);
  }

  /** For such a cache: it takes on the inodes of a batch that is committed, and perhaps its chunks. */
  absorb(later: Batch, { wantsChunks }: { readonly wantsChunks: boolean }): void {
    for (const [id, inode] of later.inodes) this.setInode(id, inode);
    if (!wantsChunks) {
      this.forgetChunksOf(later);
      return;
    }
    for (const [id, from] of later.cuts) this.#dropFrom(id, from);
    for (const [id, written] of later.chunks) {
      const chunks = mapIn(this.chunks, id);
      for (const [index, chunk] of written) {
        if (!chunks.get(index)) this.bytes += chunk?.length ?? ROW_BYTES;
        chunks.set(index, chunk);
      }
    }
  }

  /** Deletes the chunks from the index `from` on. At most `rows` of them are stored. */
  cut(id: number, from: number, rows: number): void {
    this.cuts.set(id, Math.min(from, this.cuts.get(id) ?? from));
    this.bytes += (1 + rows) * ROW_BYTES;
    this.cutBytes += rows * ROW_BYTES;
    this.#dropFrom(id, from);
  }

  #dropFrom(id: number, from: number): void {
    const chunks = this.chunks.get(id);
    for (const index of chunks?.keys() ?? []) if (index >= from) chunks!.delete(index);
  }
}

function mapIn<Key, Item>(maps: Map<number, Map<Key, Item>>, id: number): Map<Key, Item> {
  let map = maps.get(id);
  if (map === undefined) {
    map = new Map();
    maps.set(id, map);
  }
  return map;
}
