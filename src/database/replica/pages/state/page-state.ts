// The replicated file in all versions that somebody needs. A read looks for a block in three places: among the old
// versions that were kept for its snapshot, among the unsaved ones, and in the saved file.
// Rule 7: `apply` changes only memory. It is synchronous, and every write to a stored file is not.
import { assert } from "../../../../base/assert.js";
import { crc32 } from "../../../../base/crc32.js";
import { isNoSpace } from "../../../../base/no-space.js";
import type { ScrubStep } from "../../../../library/for-products/machines.js";
import { BLOCK_BYTES, blockCount, type Snapshot, ZERO_BLOCK } from "../../../blocks/blocks.js";
import type { CommitEntry, Entry, PieceEntry } from "../../../blocks/changes/entry.js";
import { applyPatches, type Block, MalformedEntry } from "../../../blocks/changes/patches.js";
import { inSteps, range } from "../../../blocks/files/copying.js";
import { SharedTable } from "../../../blocks/sharing/shared-table.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import { type BlockHolder, Journal } from "../saved/journal.js";
import type { StoredState } from "../saved/recovery.js";
import { MOST_BLOCKS, type Save, type SavedFile } from "../saved/saved-file.js";
import { type Summary, termOf } from "../saved/summary.js";
import { Pins, type Purpose } from "./pins.js";
import { RecentIds } from "./recent-ids.js";
import { TableChanges } from "./table-changes.js";
import { Unsaved } from "./unsaved.js";

/** The whole state at one moment, which stays readable until `release`. */
export interface Capture {
  readonly snapshot: Snapshot;
  readonly summary: Summary;
  /** Has the pieces that `summary` names, and perhaps later ones. */
  readonly staged: Journal | null;
  release(): void;
}

export class PageState {
  readonly saved: SavedFile;
  readonly pins: Pins;
  readonly table: SharedTable;
  readonly changes: TableChanges;
  /** The last states that commits have led to. */
  readonly passed = new RecentIds();
  readonly #sizes: PageSizes;
  readonly #unsaved = new Unsaved();
  readonly #captures = new Set<Capture>();
  readonly #buffer = new Uint8Array(BLOCK_BYTES);
  summary: Summary;
  current: Snapshot;
  /** Has the blocks of `summary.staged`. */
  #staged: Journal | null;
  #lastJournal: number;
  /** A save that counts, but is not in place yet. */
  #unfinished: { readonly capture: Capture; readonly changed: readonly number[] } | null = null;
  #nextToScrub = 0;

  constructor({ saved, staged }: StoredState, version: number, sizes: PageSizes) {
    this.saved = saved;
    this.#sizes = sizes;
    this.pins = new Pins(saved.generation.disk, sizes);
    this.table = new SharedTable(version, saved.blocks, (block) => saved.sumOf(block), sizes.sharedBlocks);
    this.changes = new TableChanges(version);
    this.summary = saved.head.summary;
    this.current = { id: this.summary.id, size: this.summary.size, version };
    this.#staged = staged;
    this.#lastJournal = staged?.number ?? 0;
  }

  get unsavedBytes(): number {
    return this.#unsaved.bytes + (this.#staged?.unwrittenBytes ?? 0);
  }

  /** How many blocks of large transactions are staged, or on their way into place. */
  get blocksInJournals(): number {
    return this.#unsaved.journals.reduce((sum, { blocks }) => sum + blocks, this.#staged?.blocks ?? 0);
  }

  /** Returns false if the entry is skipped. If it throws, nothing has changed. */
  apply(entry: Entry): boolean {
    const { id, staged } = this.summary;
    if (entry.kind === "abort") return staged?.id === entry.id && this.#abort();
    // Rule 1. Safety rests on this comparison, and not on the write lock.
    if (entry.base !== id) return false;
    if (entry.number > 0 && (staged?.id !== entry.id || staged.pieces !== entry.number)) return false;
    const earlier = entry.number > 0 ? this.#staged : null;
    const blocks = applyPatches(entry.patches, earlier?.last ?? -1, (block, isOverwritten) => {
      const copy = earlier?.takeSpare() ?? this.#unsaved.takeSpare() ?? new Uint8Array(BLOCK_BYTES);
      if (!isOverwritten) copy.set(this.#readNewest(block));
      return copy;
    });
    if ((blocks.at(-1)?.number ?? 0) >= MOST_BLOCKS) throw new MalformedEntry("the file would be too large");
    if (entry.kind === "piece") this.#stage(entry, earlier, blocks);
    else this.#commit(entry, earlier, blocks);
    return true;
  }

  #abort(): true {
    this.summary = { ...this.summary, staged: null };
    this.#staged = null;
    return true;
  }

  #stage({ id, number }: PieceEntry, earlier: Journal | null, blocks: readonly Block[]): void {
    if (earlier === null) this.#lastJournal += 1;
    const journal = earlier ?? new Journal(this.#lastJournal);
    for (const block of blocks) journal.add(block);
    this.#staged = journal;
    this.summary = {
      ...this.summary,
      staged: { id, pieces: number + 1, blocks: journal.blocks, total: journal.total },
    };
  }

  /** Rule 6: the earlier pieces become visible where they are, and those of any other transaction are discarded. */
  #commit({ id, size, tables }: CommitEntry, earlier: Journal | null, blocks: readonly Block[]): void {
    const before = blockCount(this.current.size);
    const after = blockCount(size);
    checkCoverage(before, after, earlier, blocks);
    const version = this.current.version + 1;
    let { total } = this.summary;
    const subtract = (block: number): void => {
      // As a signed number, it needs no allocation.
      if (block < before) total = (total - termOf(block, this.table.sumOf(block))) | 0;
    };
    this.table.reserve(after);
    if (after < before || earlier !== null)
      this.table.changeMany(version, (change) => {
        const replace = (block: number, sum: number): void => {
          subtract(block);
          change(block, sum);
        };
        for (let block = after; block < before; block += 1) replace(block, 0);
        earlier?.forEachSum(replace);
      });
    if (earlier !== null) {
      total += earlier.total;
      this.#unsaved.addJournal(version, earlier);
    }
    for (const block of blocks) {
      subtract(block.number);
      total += termOf(block.number, block.sum);
      this.table.change(block.number, version, block.sum, block.bytes);
      this.#unsaved.addBlock(version, block, this.pins.isPinnedIn);
    }
    this.summary = { id, size, total: total >>> 0, staged: null };
    this.#staged = null;
    this.current = { id, size, version };
    this.passed.add(id);
    this.changes.note(version, tables);
  }

  pin(purpose: Purpose): Snapshot {
    this.pins.add(this.current, purpose);
    return this.current;
  }

  capture(): Capture {
    const capture: Capture = {
      snapshot: this.pin("copy"),
      summary: this.summary,
      staged: this.#staged,
      release: () => {
        if (this.#captures.delete(capture)) this.pins.release(capture.snapshot, "copy");
      },
    };
    this.#captures.add(capture);
    return capture;
  }

  /** The bytes are valid until the next call of any method. */
  read(snapshot: Snapshot, block: number, buffer: Uint8Array = this.#buffer): Uint8Array {
    assert(block < blockCount(snapshot.size), "the block is in the snapshot");
    return this.pins.readKept(snapshot, block) ?? this.#holderOf(snapshot.version, block).read(block, buffer);
  }

  sumOf(snapshot: Snapshot, block: number): number {
    const kept = this.pins.readKept(snapshot, block);
    return kept === null ? this.#holderOf(snapshot.version, block).sumOf(block) : crc32(kept);
  }

  #readNewest(block: number): Uint8Array {
    const { size, version } = this.current;
    return block < blockCount(size) ? this.#holderOf(version, block).read(block, this.#buffer) : ZERO_BLOCK;
  }

  #holderOf(version: number, block: number): BlockHolder {
    return this.#unsaved.holderOf(version, block) ?? this.saved;
  }

  /** Saves the state at the time of the call. Entries are applied meanwhile. */
  async save(slot: number, meta: Uint8Array): Promise<void> {
    const capture = this.capture();
    const { snapshot, summary, staged } = capture;
    try {
      await this.#finishSave();
      const { journals: committed, blocks: changed } = this.#unsaved.upTo(snapshot.version);
      const holderOf: Save["holderOf"] = (block) => this.#holderOf(snapshot.version, block);
      await this.saved.prepare({ slot, meta, summary, staged, committed, changed, holderOf });
      this.#unfinished = { capture, changed };
      await this.#finishSave();
    } catch (error) {
      if (this.#unfinished?.capture !== capture) capture.release();
      if (isNoSpace(error)) this.pins.yieldDisk();
      throw error;
    }
  }

  /** Puts the unfinished save in place, if there is one, and frees what is no longer needed. */
  async #finishSave(): Promise<void> {
    if (this.#unfinished !== null) {
      const { capture, changed } = this.#unfinished;
      const { snapshot } = capture;
      await this.#preserve(snapshot, changed);
      await this.#preserve(snapshot, range(blockCount(snapshot.size), this.saved.blocks));
      await this.saved.finish();
      this.#unsaved.dropUpTo(snapshot.version, blockCount(2 * this.#sizes.saveBytes));
      this.table.setSaved(snapshot.version);
      capture.release();
      this.#unfinished = null;
    }
    const staged = [this.#staged, ...[...this.#captures].map((capture) => capture.staged)];
    await this.saved.removeJournalsExcept([
      ...this.#unsaved.journals,
      ...staged.filter((each) => each !== null),
    ]);
  }

  /** Snapshots that are pinned meanwhile are at least as new as `saving`, and need nothing. */
  async #preserve(saving: Snapshot, blocks: Iterable<number>): Promise<void> {
    if (!this.pins.isPinnedIn(0, saving.version)) return;
    await inSteps(this.saved.generation.disk, this.#sizes, blocks, (block) =>
      this.pins.preserve(block, saving, (version) => this.#holderOf(version, block)),
    );
  }

  scrub(isOver: () => boolean): ScrubStep {
    const blocks = blockCount(this.current.size);
    let checked = 0;
    do {
      this.#readNewest(this.#nextToScrub);
      this.saved.checkSheet(this.#nextToScrub, this.#buffer);
      this.#nextToScrub += 1;
      checked += 1;
    } while (this.#nextToScrub < blocks && !isOver());
    const isEnd = this.#nextToScrub >= blocks;
    if (isEnd) this.#nextToScrub = 0;
    return { checked, part: checked / Math.max(blocks, 1), isEnd };
  }

  /** Another state has taken its place. It is never saved again, and only serves the snapshots that are pinned. */
  retire(): void {
    this.table.retire();
    this.#unfinished?.capture.release();
  }

  close(): Promise<void> {
    this.retire();
    this.pins.close();
    return this.saved.generation.close();
  }
}

/** A transaction has every block that it appends. So what a truncation has removed never shows again. */
function checkCoverage(
  before: number,
  after: number,
  earlier: Journal | null,
  blocks: readonly Block[],
): void {
  const staged = earlier === null ? 0 : earlier.blocks - earlier.countBelow(before);
  const appended = staged + blocks.filter(({ number }) => number >= before).length;
  const last = blocks.at(-1)?.number ?? earlier?.last ?? -1;
  if (last >= after || appended !== Math.max(0, after - before))
    throw new MalformedEntry("the blocks of a transaction do not fit the size of the file");
}
