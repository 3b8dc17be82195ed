// The files as the kernel has seen them: the tables, and on top of them the batches that they may lack. Only one
// operation runs at a time, so a commit that ends during a read changes nothing that is taken from the tables.
import type { Batch } from "../store/batch.js";
import { type Entry, endOfChunks, type Inode, MAX_CHUNKS } from "../store/records.js";
import type { Tables } from "../store/tables.js";
import { FileError } from "./file-error.js";

export class View {
  readonly #tables: Tables;
  readonly #pending: { readonly batches: readonly Batch[] };

  constructor(tables: Tables, pending: { readonly batches: readonly Batch[] }) {
    this.#tables = tables;
    this.#pending = pending;
  }

  async inode(id: number): Promise<Inode> {
    const batch = this.#pending.batches.find(({ inodes }) => inodes.has(id));
    const inode = batch === undefined ? await this.#tables.inode(id) : batch.inodes.get(id);
    if (!inode) throw new FileError("ENOENT");
    return inode;
  }

  async entry(directory: number, name: string): Promise<Entry | null> {
    for (const { entries } of this.#pending.batches) {
      const entry = entries.get(directory)?.get(name);
      if (entry !== undefined) return entry;
    }
    return this.#tables.entry(directory, name);
  }

  /** Up to `limit` entries, from the highest position down. There are none only at the end. */
  async entriesBelow(directory: number, position: number, limit: number): Promise<Entry[]> {
    const changed = new Map(
      this.#pending.batches.toReversed().flatMap(({ entries }) => [...(entries.get(directory) ?? [])]),
    );
    const pending = [...changed.values()].filter((entry) => entry !== null);
    for (let below = position; ;) {
      const stored = await this.#tables.entriesBelow(directory, below, limit);
      // Below this position, the tables may have entries that were not read.
      const lowest = stored.length < limit ? 0 : stored.at(-1)!.position;
      const entries = [
        ...stored.filter(({ name }) => !changed.has(name)),
        ...pending.filter((entry) => entry.position >= lowest && entry.position < below),
      ];
      if (entries.length > 0 || lowest === 0)
        return entries.sort((a, b) => b.position - a.position).slice(0, limit);
      below = lowest;
    }
  }

  /** The indexes of the first `limit` chunks that exist from `first` on and below `end`. */
  async indexes(inode: Inode, first: number, end: number, limit: number): Promise<number[]> {
    const { id } = inode;
    const exists = new Map<number, boolean>();
    // From here on, the older batches and the tables do not show.
    let cut = Math.min(end, endOfChunks(inode));
    for (const { chunks, cuts } of this.#pending.batches) {
      for (const [index, chunk] of chunks.get(id) ?? [])
        if (index >= first && index < cut && !exists.has(index)) exists.set(index, chunk !== null);
      cut = Math.min(cut, cuts.get(id) ?? cut);
    }
    const stored = cut > first ? await this.#tables.indexes(id, first, cut - 1, limit + exists.size) : [];
    for (const index of stored) if (!exists.has(index)) exists.set(index, true);
    const found = [...exists.keys()].filter((index) => exists.get(index));
    return found.sort((a, b) => a - b).slice(0, limit);
  }

  /** Those of `indexes`, which ascend, that exist. A chunk may be short, and must not be changed. */
  async chunks({ id, staleFrom }: Inode, indexes: readonly number[]): Promise<Map<number, Uint8Array>> {
    const found = new Map<number, Uint8Array>();
    let missing = indexes.filter((index) => index < (staleFrom ?? MAX_CHUNKS));
    for (const { chunks, cuts } of this.#pending.batches) {
      missing = missing.filter((index) => {
        const chunk = chunks.get(id)?.get(index);
        if (chunk) found.set(index, chunk);
        return chunk === undefined && index < (cuts.get(id) ?? MAX_CHUNKS);
      });
    }
    if (missing.length === 0) return found;
    const stored = await this.#tables.chunks(id, missing[0]!, missing.at(-1)!);
    for (const index of missing) if (stored.has(index)) found.set(index, stored.get(index)!);
    return found;
  }
}
