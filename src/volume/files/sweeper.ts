// Deletes what no program can reach any more: inodes without a name that the kernel has forgotten, and the chunks of
// large files beyond their end. It does so in steps, between the operations of programs (M10).
import type { Batch } from "../store/batch.js";
import { chunkCount, type Inode, MAX_CHUNKS, Mode, typeOf } from "../store/records.js";
import type { Context } from "./context.js";

export class Sweeper {
  readonly #context: Context;
  /** How often the kernel has been told of each inode that it has not forgotten since. It bounds their number. */
  readonly #lookups = new Map<number, number>();
  /** Those of them that have no name. */
  readonly #unlinked = new Set<number>();
  /** The inodes that need a step, in turn. Each has the index from which its chunks are already deleted. */
  readonly #due = new Map<number, number>();
  readonly #afterStep: (() => void)[] = [];
  #isSweeping = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Takes on what earlier owners have left, including the files that were open without a name. */
  async start(): Promise<void> {
    for (const id of await this.#context.tables.garbage()) this.#add(id);
  }

  noteLookup(id: number): void {
    this.#lookups.set(id, (this.#lookups.get(id) ?? 0) + 1);
  }

  forget(id: number, lookups: number): void {
    const left = (this.#lookups.get(id) ?? 0) - lookups;
    if (left > 0) this.#lookups.set(id, left);
    else this.#lookups.delete(id);
    if (left <= 0 && this.#unlinked.delete(id)) this.#add(id);
  }

  /** The inode has lost its last name. */
  noteUnlinked(id: number): void {
    if (this.#lookups.has(id)) this.#unlinked.add(id);
    else this.#add(id);
  }

  /** Drops the chunks of a file from the index `from` on, at once if they are few. Returns its new `staleFrom`. */
  dropChunks(batch: Batch, { id, size, staleFrom }: Inode, from: number): number | null {
    const count = chunkCount(size) - from;
    if (count <= 0) return staleFrom;
    if (staleFrom === null && count <= this.#context.ports.sizes.stepChunks) {
      batch.cut(id, from, count);
      return null;
    }
    this.#add(id);
    return Math.min(from, staleFrom ?? from);
  }

  /**
   * For a write that has met stale chunks of `id`. They may be a successor's, which an owner sees before it learns that
   * it is replaced. Then nothing is due here yet, and the write would try again without end.
   */
  nextStep(id: number): Promise<void> {
    this.#add(id);
    return new Promise((resolve) => this.#afterStep.push(resolve));
  }

  #add(id: number): void {
    if (!this.#due.has(id)) this.#due.set(id, MAX_CHUNKS);
    if (!this.#isSweeping) this.#sweep().catch(this.#context.ports.giveUp);
  }

  async #sweep(): Promise<void> {
    this.#isSweeping = true;
    while (this.#due.size > 0) {
      await this.#context.changing(() => this.#step());
      for (const resolve of this.#afterStep.splice(0)) resolve();
    }
    this.#isSweeping = false;
  }

  async #step(): Promise<void> {
    const { view, tables, committer, ports } = this.#context;
    const { stepChunks } = ports.sizes;
    const [id, end] = this.#due.entries().next().value!;
    const inode = await view.inode(id);
    const { staleFrom } = inode;
    // From the end, because a cut takes all that follows it.
    const from =
      staleFrom === null || end <= staleFrom
        ? null
        : await tables.startOfLastChunks(id, staleFrom, end - 1, stepChunks);
    this.#due.delete(id);
    committer.change((batch) => {
      if (staleFrom !== null) {
        batch.cut(id, from ?? staleFrom, stepChunks);
        if (from === null) batch.setInode(id, { ...inode, staleFrom: null });
        this.#due.set(id, from ?? MAX_CHUNKS);
      } else if (inode.links === 0 && !this.#lookups.has(id)) {
        const left = typeOf(inode) === Mode.file ? this.dropChunks(batch, inode, 0) : null;
        batch.setInode(id, left === null ? null : { ...inode, size: 0, chunks: 0, staleFrom: left });
      }
    });
  }
}
