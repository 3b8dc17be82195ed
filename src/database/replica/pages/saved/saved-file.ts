// The state on disk, and how a save changes it atomically (rule 2):
//   1. `prepare`  takes all the space: it appends the new blocks, writes the changed ones to a journal, and syncs
//   2. `prepare`  writes and syncs the intent, from which moment the save counts
//   3. `finish`   copies the journals into place, syncs, and writes the head. After a crash, `load` does that again
import { assert } from "../../../../base/assert.js";
import { crc32 } from "../../../../base/crc32.js";
import { isNoSpace } from "../../../../base/no-space.js";
import { BLOCK_BYTES, blockCount } from "../../../blocks/blocks.js";
import { extend, inSteps, range, shorten, writeBlocks } from "../../../blocks/files/copying.js";
import { Damaged, readChecked, readExactly, type StoredFile } from "../../../blocks/files/disk.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import type { Generation } from "./generation.js";
import { encodeHead, FIRST_HEAD, type Head, readHead } from "./head.js";
import { type BlockHolder, Journal } from "./journal.js";
import { SumTable, sheetCount } from "./sum-table.js";
import type { Summary, Tally } from "./summary.js";

/** Every save uses this journal again, so a small one needs no new space. */
const SAVE_JOURNAL = 0;
/** In a journal, the sheets of checksums have the numbers from this one on. So a file can have 8 TiB. */
export const MOST_BLOCKS = 2 ** 31;

/** One state, as it differs from the saved one. */
export interface Save {
  readonly slot: number;
  readonly meta: Uint8Array;
  readonly summary: Summary;
  /** Has the staged pieces, and perhaps later ones. */
  readonly staged: Journal | null;
  /** The large transactions that have committed, oldest first. */
  readonly committed: readonly Journal[];
  /** All blocks that have changed. Some may be listed twice, or lie beyond the end. */
  readonly changed: readonly number[];
  holderOf(block: number): BlockHolder;
}

export class SavedFile implements BlockHolder {
  readonly generation: Generation;
  readonly pages: StoredFile;
  readonly #sumFile: StoredFile;
  readonly #sizes: PageSizes;
  readonly #sums = new SumTable();
  /** Describes what is in place. */
  head = FIRST_HEAD;
  /** A save that counts, but is not in place yet. */
  #intent: { readonly head: Head; readonly journals: readonly Journal[]; readonly save?: Save } | null = null;

  private constructor(generation: Generation, pages: StoredFile, sumFile: StoredFile, sizes: PageSizes) {
    this.generation = generation;
    this.pages = pages;
    this.#sumFile = sumFile;
    this.#sizes = sizes;
  }

  /** It counts as empty until `load` or `adopt`. */
  static async open(generation: Generation, sizes: PageSizes): Promise<SavedFile> {
    for (const kind of ["intent", "head", `journal-${SAVE_JOURNAL}`] as const) await generation.file(kind);
    return new SavedFile(generation, await generation.file("pages"), await generation.file("sums"), sizes);
  }

  get blocks(): number {
    return blockCount(this.head.summary.size);
  }

  sumOf(block: number): number {
    assert(block < this.blocks, "the block is in the saved file");
    return this.#sums.get(block);
  }

  read(block: number, buffer: Uint8Array): Uint8Array {
    return readChecked(this.pages, block * BLOCK_BYTES, this.sumOf(block), buffer);
  }

  /** Throws if a sheet on disk differs from the one in memory. While a save is in progress, it may. */
  checkSheet(number: number, buffer: Uint8Array): void {
    if (this.#intent !== null || number >= sheetCount(this.blocks)) return;
    readChecked(this.#sumFile, number * BLOCK_BYTES, crc32(this.#sums.sheet(number)), buffer);
  }

  /** Recovers the last save that counts. Resolves with false if there is none. */
  async load(): Promise<boolean> {
    const headFile = await this.generation.file("head");
    const intentFile = await this.generation.file("intent");
    // A process that was killed may have left them in the kernel's cache only.
    await Promise.all([headFile.sync(), intentFile.sync()]);
    const head = await readHead(headFile);
    const intent = await readHead(intentFile);
    if (typeof head === "object") this.head = head;
    if (typeof intent === "object" && intent.sequence > this.head.sequence) {
      const journals: Journal[] = [];
      for (const each of intent.redo) journals.push(await this.loadJournal(each.number, each));
      this.#intent = { head: intent, journals };
      await this.finish();
    } else if (head === "blank" || (head === "broken" && intent === "blank")) return false;
    else if (head === "broken") throw new Damaged(headFile, "it has a wrong checksum");
    for (const sheet of range(0, sheetCount(this.blocks)))
      this.#sums.sheets.set(
        sheet,
        readExactly(this.#sumFile, sheet * BLOCK_BYTES, new Uint8Array(BLOCK_BYTES)),
      );
    if (this.#sums.total(this.blocks) !== this.head.summary.total)
      throw new Damaged(this.#sumFile, "it has a wrong checksum");
    if ((await this.pages.size()) < this.blocks * BLOCK_BYTES)
      throw new Damaged(this.pages, "it is too short");
    await this.#trim();
    return true;
  }

  async loadJournal(number: number, expected: Tally): Promise<Journal> {
    return Journal.load(number, await this.generation.file(`journal-${number}`), expected);
  }

  /** Takes what the caller has written to `pages` as the content. It counts from the first save on. */
  async adopt(summaryOf: (size: number, total: number) => Summary): Promise<void> {
    assert(this.head === FIRST_HEAD, "only new files are filled from outside");
    const size = await this.pages.size();
    const blocks = blockCount(size);
    await extend(this.pages, blocks * BLOCK_BYTES);
    await this.pages.sync();
    const buffer = new Uint8Array(BLOCK_BYTES);
    await inSteps(this.generation.disk, this.#sizes, range(0, blocks), (block) =>
      this.#sums.set(block, crc32(readExactly(this.pages, block * BLOCK_BYTES, buffer))),
    );
    await this.#writeSheets([...this.#sums.sheets.keys()]);
    this.head = { ...FIRST_HEAD, summary: summaryOf(size, this.#sums.total(blocks)) };
  }

  /** If it rejects because the disk is full, the saved state is unchanged. */
  async prepare(save: Save): Promise<void> {
    assert(this.#intent === null, "a journal is reused only after its save is in place (rule 2)");
    const { slot, meta, summary, staged } = save;
    const blocks = blockCount(summary.size);
    const redoBelow = Math.min(blocks, this.blocks);
    const journals = [...save.committed, await this.#journalOf(save, redoBelow)];
    const redo = journals.map(({ number, blocks, total }) => ({ number, blocks, total }));
    const stagedIn = staged?.number ?? 0;
    const head: Head = { sequence: this.head.sequence + 1, slot, meta, summary, stagedIn, redo, redoBelow };
    try {
      for (const journal of journals) await this.writeJournal(journal, journal.blocks);
      if (staged !== null && summary.staged !== null) await this.writeJournal(staged, summary.staged.blocks);
      await writeBlocks(this.pages, this.#sizes, [...range(this.blocks, blocks)], (block, buffer) =>
        save.holderOf(block).read(block, buffer),
      );
      await extend(this.#sumFile, sheetCount(blocks) * BLOCK_BYTES);
      await extend(await this.generation.file("head"), encodeHead(head).length);
      await this.generation.syncNames();
      await this.#writeHead("intent", head);
    } catch (error) {
      // The log needs that space more urgently.
      if (isNoSpace(error)) await this.#trim();
      throw error;
    }
    this.#intent = { head, journals, save };
  }

  /** Lists the changed blocks that are only in memory, and then the sheets with the new checksums. */
  async #journalOf(save: Save, redoBelow: number): Promise<Journal> {
    const sums = new SumTable();
    const inMemory = new Set<number>();
    await inSteps(this.generation.disk, this.#sizes, save.changed, (block) => {
      if (block >= blockCount(save.summary.size)) return;
      const holder = save.holderOf(block);
      sums.set(block, holder.sumOf(block), this.#sums);
      if (block < redoBelow && !(holder instanceof Journal)) inMemory.add(block);
    });
    const journal = new Journal(SAVE_JOURNAL);
    const noBuffer = new Uint8Array(0);
    for (const number of Uint32Array.from(inMemory).sort()) {
      const holder = save.holderOf(number);
      journal.add({ number, sum: holder.sumOf(number), bytes: holder.read(number, noBuffer) });
    }
    for (const [sheet, bytes] of [...sums.sheets].sort(([a], [b]) => a - b))
      journal.add({ number: MOST_BLOCKS + sheet, sum: crc32(bytes), bytes });
    return journal;
  }

  async writeJournal(journal: Journal, blocks: number): Promise<void> {
    await journal.write(
      await this.generation.file(`journal-${journal.number}`),
      blocks,
      this.#sizes.stepBlocks,
    );
  }

  /** A file system that never overwrites can be full even now. Then it must be called again. */
  async finish(): Promise<void> {
    assert(this.#intent !== null, "blocks change in place only after the intent is durable (rule 2)");
    const { head, journals, save } = this.#intent;
    for (const journal of journals) {
      const blocks = journal.numbers.slice(0, journal.countBelow(head.redoBelow));
      // Unless the replica has restarted, the blocks of this journal are still in memory.
      const holderOf = journal.number === SAVE_JOURNAL && save !== undefined ? save.holderOf : () => journal;
      await writeBlocks(this.pages, this.#sizes, blocks, (block, buffer) =>
        holderOf(block).read(block, buffer),
      );
      const sheets = journal.numbers
        .slice(journal.countBelow(MOST_BLOCKS))
        .map((number) => number - MOST_BLOCKS);
      for (const sheet of sheets)
        this.#sums.sheets.set(sheet, journal.read(MOST_BLOCKS + sheet, new Uint8Array(BLOCK_BYTES)));
      await this.#writeSheets(sheets);
    }
    await this.#writeHead("head", head);
    this.head = head;
    await this.#trim();
    this.#intent = null;
  }

  #writeSheets(numbers: readonly number[]): Promise<void> {
    return writeBlocks(this.#sumFile, this.#sizes, numbers, (number) => this.#sums.sheet(number));
  }

  async #writeHead(kind: "intent" | "head", head: Head): Promise<void> {
    const file = await this.generation.file(kind);
    await file.write(0, encodeHead(head));
    await file.sync();
  }

  /** Gives back the space that the saved state does not need. */
  async #trim(): Promise<void> {
    await shorten(this.pages, this.#sizes, this.blocks * BLOCK_BYTES);
    await shorten(
      await this.generation.file(`journal-${SAVE_JOURNAL}`),
      this.#sizes,
      2 * this.#sizes.saveBytes,
    );
  }

  /** Removes the journals that neither the saved state nor the caller needs. */
  removeJournalsExcept(needed: readonly Journal[]): Promise<void> {
    assert(this.#intent === null, "journals are removed only between saves");
    const numbers = needed.map(({ number }) => number);
    return this.generation.removeJournalsExcept([SAVE_JOURNAL, this.head.stagedIn, ...numbers]);
  }
}
