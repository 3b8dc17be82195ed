// The files as the kernel has seen them: the tables, and on top of them the batches that they may lack. Only one
// operation runs at a time, so a commit that ends during a read changes nothing that is taken from the tables.
import type { Batch } from "../store/batch.js";
import { type Entry, type Inode, MAX_CHUNKS } from "../store/records.js";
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

  /** Up to `limit` entries in their order. There are none only at the end. */
  async entriesAfter(directory: number, position: number, limit: number): Promise<Entry[]> {
    const changed = new Map(
      this.#pending.batches.toReversed().flatMap(({ entries }) => [...(entries.get(directory) ?? [])]),
    );
    for (let after = position; ; ) {
      const stored = await this.#tables.entriesAfter(directory, after, limit);
      if (stored.length === 0) break;
      const unchanged = stored.filter(({ name }) => !changed.has(name));
      if (unchanged.length > 0) return unchanged;
      after = stored.at(-1)!.position;
    }
    // A changed entry gets a new position, so these follow all others.
    const later = [...changed.values()].filter(
      (entry) => entry !== null && entry.position > position,
    ) as Entry[];
    return later.sort((a, b) => a.position - b.position).slice(0, limit);
  }

  /** Those of `indexes`, which ascend, that exist. A chunk may be short, and must not be changed. */
  async chunks({ id, staleFrom }: Inode, indexes: readonly number[]): Promise<Map<number, Uint8Array>> {
    const found = new Map<number, Uint8Array>();
    let missing = indexes.filter((index) => index < (staleFrom ?? MAX_CHUNKS));
    for (const { chunks, cuts } of this.#pending.batches) {
      missing = missing.filter((index) => {
        const chunk = chunks.get(id)?.get(index);
        if (chunk !== undefined) found.set(index, chunk);
        return chunk === undefined && index < (cuts.get(id) ?? MAX_CHUNKS);
      });
    }
    if (missing.length === 0) return found;
    const stored = await this.#tables.chunks(id, missing[0]!, missing.at(-1)!);
    for (const index of missing) if (stored.has(index)) found.set(index, stored.get(index)!);
    return found;
  }
}
