// The versions of blocks that are newer than the saved file: in memory, or in the journal of a large transaction.
import { BLOCK_BYTES } from "../../../blocks/blocks.js";
import type { Block } from "../../../blocks/changes/patches.js";
import type { BlockHolder, Journal } from "../saved/journal.js";

class BlockVersion implements BlockHolder {
  readonly version: number;
  readonly #block: Block;

  constructor(version: number, block: Block) {
    this.version = version;
    this.#block = block;
  }

  sumOf(): number {
    return this.#block.sum;
  }

  read(): Uint8Array {
    return this.#block.bytes;
  }
}

export class Unsaved {
  /** The versions of each block in memory, oldest first. */
  readonly #chains = new Map<number, readonly BlockVersion[]>();
  #inMemory = 0;
  /** Oldest first. */
  #large: { readonly version: number; readonly journal: Journal }[] = [];

  /** The memory of the blocks that the last save has written. New buffers would keep the garbage collector busy. */
  #spare: Uint8Array[] = [];

  takeSpare(): Uint8Array | undefined {
    return this.#spare.pop();
  }

  /** How much memory a save would free. */
  get bytes(): number {
    return this.#large.reduce(
      (sum, { journal }) => sum + journal.unwrittenBytes,
      this.#inMemory * BLOCK_BYTES,
    );
  }

  get journals(): Journal[] {
    return this.#large.map(({ journal }) => journal);
  }

  /** What has changed up to `version`, which must be pinned. Some blocks may be listed twice. */
  upTo(version: number): { readonly journals: Journal[]; readonly blocks: number[] } {
    const isIncluded = (each: { readonly version: number }): boolean => each.version <= version;
    const journals = this.#large.filter(isIncluded).map(({ journal }) => journal);
    const inMemory = [...this.#chains].filter(([, chain]) => chain.some(isIncluded)).map(([block]) => block);
    return { journals, blocks: inMemory.concat(...journals.map(({ numbers }) => numbers)) };
  }

  /** Drops the block's earlier versions, except those that show in a pinned state. */
  addBlock(version: number, block: Block, isPinnedIn: (from: number, before: number) => boolean): void {
    const chain = this.#chains.get(block.number) ?? [];
    const kept = chain.filter((each, i) => isPinnedIn(each.version, chain[i + 1]?.version ?? version));
    kept.push(new BlockVersion(version, block));
    this.#chains.set(block.number, kept);
    this.#inMemory += kept.length - chain.length;
  }

  addJournal(version: number, journal: Journal): void {
    this.#large.push({ version, journal });
  }

  /** Who has the block as it was at `version`; null if it had not changed by then. */
  holderOf(version: number, block: number): BlockHolder | null {
    const small = this.#chains.get(block)?.findLast((each) => each.version <= version);
    const large = this.#large.findLast((each) => each.version <= version && each.journal.has(block));
    if (large === undefined) return small ?? null;
    return small !== undefined && small.version > large.version ? small : large.journal;
  }

  /** The saved file has the state at `version` now. It keeps the memory of at most `maxSpare` blocks. */
  dropUpTo(version: number, maxSpare: number): void {
    const dropped: Uint8Array[] = [];
    this.#large = this.#large.filter((each) => each.version > version);
    for (const [block, chain] of this.#chains) {
      const newer = chain.filter((each) => each.version > version);
      for (const each of chain) if (each.version <= version) dropped.push(each.read());
      this.#inMemory -= chain.length - newer.length;
      if (newer.length === 0) this.#chains.delete(block);
      else this.#chains.set(block, newer);
    }
    // So a small save frees what a burst has left.
    this.#spare = dropped.concat(this.#spare.slice(0, dropped.length)).slice(0, maxSpare);
  }
}
