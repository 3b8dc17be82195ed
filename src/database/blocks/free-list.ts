// SQLite's list of free pages (rule 10). A snapshot has only their checksums, and its reader makes up other bytes with
// the same checksums. So replicas may differ in what a free page holds, and no patch may build on that.
// The list is a chain of trunk pages, each of which names leaf pages. Only files whose pages are blocks have one here.
// Files with auto-vacuum have none either, because SQLite changes their chain anywhere, and not only at its head.
import { setU32 } from "../../base/bytes.js";
import { crc32, endingOfCrc32 } from "../../base/crc32.js";
import { latin1OfBytes } from "../../base/latin1.js";
import { SQLITE_MAGIC } from "../../library/for-products/files.js";
import { BLOCK_BYTES, ZERO_BLOCK } from "./blocks.js";

/** Offsets in the header of the file. */
const Header = { pageSize: 16, reservedBytes: 20, firstTrunk: 32, freePages: 36, autoVacuum: 52 };
/** Offsets in a trunk. */
const Trunk = { next: 0, leafCount: 4, leaves: 8 };
const WORD_BYTES = 4;
const MAX_LEAVES = (BLOCK_BYTES - Trunk.leaves) / WORD_BYTES;
const ENDING_AT = BLOCK_BYTES - WORD_BYTES;
const SUM_OF_ZEROS = crc32(ZERO_BLOCK, 0, 0, ENDING_AT);

export interface PagedFile {
  readonly blocks: number;
  /** The bytes are valid until the next call. */
  read(block: number): Uint8Array;
}

export interface FreeGroup {
  /** These are numbers of blocks, which begin at 0, where those of pages begin at 1. */
  readonly trunk: number;
  readonly leaves: readonly number[];
}

function viewOf(block: Uint8Array): DataView {
  return new DataView(block.buffer, block.byteOffset, BLOCK_BYTES);
}

/** `count` includes the trunks. It is 0 for a file that has no such list. */
export function headOfFreeList(file: PagedFile): { readonly first: number; readonly count: number } {
  const block = file.blocks === 0 ? ZERO_BLOCK : file.read(0);
  const header = viewOf(block);
  const isListed =
    header.getUint32(Header.freePages) > 0 &&
    header.getUint16(Header.pageSize) === BLOCK_BYTES &&
    header.getUint8(Header.reservedBytes) === 0 &&
    header.getUint32(Header.autoVacuum) === 0 &&
    latin1OfBytes(block, 0, SQLITE_MAGIC.length) === SQLITE_MAGIC;
  return isListed
    ? { first: header.getUint32(Header.firstTrunk) - 1, count: header.getUint32(Header.freePages) }
    : { first: -1, count: 0 };
}

/** From the head of the list on, until `endsAt` accepts a trunk, which is not read. It also ends at nonsense. */
export function* freeGroupsOf(file: PagedFile, endsAt = (_trunk: number) => false): Generator<FreeGroup> {
  const { first, count } = headOfFreeList(file);
  const isPossible = (block: number): boolean => block > 0 && block < file.blocks;
  for (let trunk = first, left = Math.min(count, file.blocks); left > 0 && isPossible(trunk);) {
    if (endsAt(trunk)) return;
    const view = viewOf(file.read(trunk));
    const leafCount = view.getUint32(Trunk.leafCount);
    const next = view.getUint32(Trunk.next) - 1;
    if (leafCount > MAX_LEAVES) return;
    const leaves: number[] = [];
    for (let i = 0; i < leafCount; i += 1) leaves.push(view.getUint32(Trunk.leaves + i * WORD_BYTES) - 1);
    if (!leaves.every(isPossible)) return;
    yield { trunk, leaves };
    left -= 1 + leafCount;
    trunk = next;
  }
}

/**
 * The blocks that are free in `before`, and that a transaction has written to get `after`. SQLite takes and adds pages
 * at the head of the list, and writes every trunk there that stays one. So from the first trunk of `after` on that is
 * not written, the list is untouched, and need not be read.
 */
export function reusedBlocks(
  before: PagedFile,
  after: PagedFile,
  isWritten: (block: number) => boolean,
): Set<number> {
  const reused = new Set<number>();
  if (headOfFreeList(before).count === 0) return reused;
  let untouched = -1;
  const isUntouched = (trunk: number): boolean => {
    if (!isWritten(trunk)) untouched = trunk;
    return trunk === untouched;
  };
  for (const _ of freeGroupsOf(after, isUntouched)) {
    // Only its end matters.
  }
  for (const { trunk, leaves } of freeGroupsOf(before, (block) => block === untouched)) {
    if (isWritten(trunk)) reused.add(trunk);
    for (const leaf of leaves) if (isWritten(leaf)) reused.add(leaf);
  }
  return reused;
}

/** Makes `block` a leaf with this checksum: zeros, apart from its last word. */
export function makeUpLeaf(block: Uint8Array, sum: number): void {
  setU32(block.fill(0), ENDING_AT, endingOfCrc32(SUM_OF_ZEROS, sum));
}

/** Clears what follows the list in a trunk, and keeps its checksum. */
export function clearTrunk(block: Uint8Array): void {
  const used = Trunk.leaves + viewOf(block).getUint32(Trunk.leafCount) * WORD_BYTES;
  if (used > ENDING_AT) return;
  const sum = crc32(block);
  setU32(block.fill(0, used), ENDING_AT, endingOfCrc32(crc32(block, 0, 0, ENDING_AT), sum));
}
