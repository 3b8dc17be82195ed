// Finds the pages of a store's file that lmdb does not refer to, by walking its trees. Rule: a page counts as used if
// any meta page leads to it, because a start after a crash may choose any of them.
import type { FileHandle } from "node:fs/promises";
import { damaged } from "./errors.js";

/** Positions in a meta page: the two trees (of free pages, and of entries), the last page, and the transaction. */
const TREES_AT = [48, 96];
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const META_BYTES = 160;
/** Positions in the description of a tree: its numbers of branch, leaf and overflow pages, and its root. */
const COUNTS_AT = [8, 16, 24];
const ROOT_AT = 40;
const NO_ROOT = 2n ** 64n - 1n;
/** A page begins with its own number. After the header come the positions of its nodes, two bytes each. */
const PAGE_FLAGS_AT = 18;
const POSITIONS_BYTES_AT = 20;
const PAGE_HEADER_BYTES = 24;
const BRANCH = 1;
const LEAF = 2;
/** A node of a branch begins with a page number of six bytes. In a leaf, the last two of them are flags. */
const NODE_FLAGS_AT = 4;
const KEY_LENGTH_AT = 6;
const NODE_HEADER_BYTES = 8;
/** The value is in overflow pages. After the key come the first of them, a transaction, and their number. */
const OVERFLOWS = 1;
const OVERFLOW_COUNT_AT = 16;
const META_PAGES = 2;
/** Pages that are read at the same time. Other work needs Node's threads too. */
const READERS = 2;

export interface ByteRange {
  readonly from: number;
  readonly bytes: number;
}

/** lmdb must be at rest. The longest ranges come first. Throws `StoreCorrupt`, and what `goOn` throws. */
export async function unusedRanges(
  file: FileHandle,
  pageBytes: number,
  goOn: () => void,
): Promise<ByteRange[]> {
  // The one in the middle of the first page describes what is flushed.
  const metas = await Promise.all([0, pageBytes / 2, pageBytes].map((at) => read(file, at, META_BYTES)));
  const [newest, ...older] = metas
    .filter((meta) => numberAt(meta, TRANSACTION_AT) > 0)
    .sort((a, b) => numberAt(b, TRANSACTION_AT) - numberAt(a, TRANSACTION_AT));
  if (newest === undefined) return [];
  const walk = new Walk(file, pageBytes, numberAt(newest, LAST_PAGE_AT) + 1, goOn);
  for (const at of TREES_AT) {
    const counted = COUNTS_AT.reduce((sum, count) => sum + numberAt(newest, at + count), 0);
    const found = await walk.tree(newest, at);
    if (found !== counted) throw damaged(new Error(`a tree has ${found} of its ${counted} pages`));
  }
  for (const meta of older) for (const at of TREES_AT) await walk.tree(meta, at);
  return walk.unused().sort((a, b) => b.bytes - a.bytes);
}

class Walk {
  readonly #file: FileHandle;
  readonly #pageBytes: number;
  readonly #goOn: () => void;
  /** 1 for each page that is used. */
  readonly #used: Uint8Array;
  #count = 0;
  /** Pages that were found, but not read yet. */
  readonly #unread: number[] = [];

  constructor(file: FileHandle, pageBytes: number, pages: number, goOn: () => void) {
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#goOn = goOn;
    this.#used = new Uint8Array(pages).fill(1, 0, META_PAGES);
  }

  /** Returns how many of its pages were not found before. */
  async tree(meta: Buffer, at: number): Promise<number> {
    const before = this.#count;
    if (meta.readBigUInt64LE(at + ROOT_AT) !== NO_ROOT) this.#found(numberAt(meta, at + ROOT_AT));
    while (this.#unread.length > 0) {
      this.#goOn();
      const numbers = this.#unread.splice(-READERS);
      const bytes = this.#pageBytes;
      const pages = await Promise.all(numbers.map((number) => read(this.#file, number * bytes, bytes)));
      try {
        for (const [i, page] of pages.entries()) this.#follow(numbers[i]!, page);
      } catch (error) {
        throw damaged(error);
      }
    }
    return this.#count - before;
  }

  #follow(number: number, page: Buffer): void {
    const kind = page.readUInt16LE(PAGE_FLAGS_AT) & (BRANCH | LEAF);
    if (numberAt(page, 0) !== number || (kind !== BRANCH && kind !== LEAF)) {
      throw new Error(`page ${number} is not part of a tree`);
    }
    for (let at = 0; at < page.readUInt16LE(POSITIONS_BYTES_AT); at += 2) {
      const node = PAGE_HEADER_BYTES + page.readUInt16LE(PAGE_HEADER_BYTES + at);
      if (kind === BRANCH) {
        this.#found(page.readUIntLE(node, KEY_LENGTH_AT));
      } else if ((page.readUInt16LE(node + NODE_FLAGS_AT) & OVERFLOWS) !== 0) {
        const value = node + NODE_HEADER_BYTES + page.readUInt16LE(node + KEY_LENGTH_AT);
        const first = numberAt(page, value);
        const end = Math.min(first + numberAt(page, value + OVERFLOW_COUNT_AT), this.#used.length);
        for (let overflow = first; overflow < end; overflow += 1) this.#mark(overflow);
      }
    }
  }

  #found(number: number): void {
    if (this.#mark(number)) this.#unread.push(number);
  }

  /** Returns false if the page was found before, or is beyond the end. The number of pages shows if that is wrong. */
  #mark(number: number): boolean {
    if (this.#used[number] !== 0) return false;
    this.#used[number] = 1;
    this.#count += 1;
    return true;
  }

  unused(): ByteRange[] {
    const ranges: ByteRange[] = [];
    for (let first = this.#used.indexOf(0); first >= 0;) {
      const next = this.#used.indexOf(1, first);
      const end = next < 0 ? this.#used.length : next;
      ranges.push({ from: first * this.#pageBytes, bytes: (end - first) * this.#pageBytes });
      first = this.#used.indexOf(0, end);
    }
    return ranges;
  }
}

async function read(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  await file.read(bytes, 0, length, position);
  return bytes;
}

function numberAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}
