// Finds room for a write before lmdb begins it: in the address space, and on the disk, where blocks are allocated
// ahead so that no other program can take them. Rule: new data is refused here, not by a page that lmdb cannot write.
import { open, statfs } from "node:fs/promises";
import { join } from "node:path";
import { isNoSpace, limitReached, noSpace } from "../../base/no-space.js";
import { furtherMapBytes, RAISE_LIMIT } from "./address-space.js";

/** Allocates disk blocks for a part of a file, without changing its content or length. Rejects like a write. */
export type Allocate = (descriptor: number, from: number, bytes: number) => Promise<void>;

/** Where a store gets room. */
export interface RoomSource {
  /** Without it, the free space is only checked. */
  readonly allocate?: Allocate | undefined;
  /** The opposite: frees the blocks, so that the part reads as zeros. */
  readonly deallocate?: Allocate | undefined;
  spareAddressSpace(): number;
}

/** What a write changes. */
export interface Change {
  readonly added: readonly { readonly sealed: Uint8Array }[];
  /** The number of pages that it may change to remove keys. */
  readonly removed: number;
}

/** The size of lmdb's file, of the part that holds data, of a page, and of the map. */
export interface Extent {
  readonly total: number;
  readonly inUse: number;
  readonly pageBytes: number;
  readonly mapBytes: number;
}

/** For the pages of the tree that a transaction changes in addition to those that it fills. */
export const TREE_BYTES = 1 << 20;
/** For the key of a value, and what lmdb stores with it. */
const ENTRY_BYTES = 64;
/** Allocated in addition, so that most commits need no call of the system. */
const AHEAD_BYTES = 4 << 20;

export class Growth {
  readonly #directory: string;
  readonly #source: RoomSource;
  readonly #extent: () => Extent;
  /** What the writes in flight may add to the file. */
  #claimed = 0;
  /** There was room for a file of this length. */
  #roomUpTo = 0;
  /** The file has blocks up to here. Less than `#roomUpTo` if they cannot be allocated. */
  #allocatedUpTo = 0;

  constructor(directory: string, source: RoomSource, extent: () => Extent) {
    this.#directory = directory;
    this.#source = source;
    this.#extent = extent;
  }

  /**
   * Runs `write` if there is room, and otherwise throws an error for which `isNoSpace` is true. A write that only
   * removes, or that may fit into free pages, also runs on a full disk, because that is how a store gets well.
   */
  async within(change: Change, write: (isDiskFull: boolean) => Promise<void>): Promise<void> {
    const { total, inUse, pageBytes, mapBytes } = this.#extent();
    let added = 0;
    // Pages of small values are at least half full, and a large value wastes less than a page.
    for (const { sealed } of change.added) {
      added += sealed.length + Math.min(sealed.length, pageBytes) + ENTRY_BYTES;
    }
    // A page is copied before it changes.
    const bytes = added + Math.min(change.removed * pageBytes, inUse) + TREE_BYTES;
    this.#claimed += bytes;
    try {
      const end = total + this.#claimed;
      this.#checkMap(mapBytes, end);
      const hasRoom = end <= this.#roomUpTo || (await this.#findRoom(total, end));
      if (!hasRoom && added > total - inUse) throw diskFull(this.#directory);
      await write(!hasRoom);
    } finally {
      this.#claimed -= bytes;
    }
  }

  #checkMap(mapBytes: number, end: number): void {
    if (end < mapBytes || furtherMapBytes(mapBytes, end) <= this.#source.spareAddressSpace()) return;
    throw limitReached(
      `the store in ${this.#directory} cannot grow in the address space of this process, so commands that add data ` +
        `are refused: ${RAISE_LIMIT}, and restart the member`,
    );
  }

  async #findRoom(total: number, end: number): Promise<boolean> {
    const from = Math.max(total, this.#allocatedUpTo);
    const free = await freeBytesIn(this.#directory);
    // An allocation that fails keeps what it got, which the log may need.
    const upTo = [end + AHEAD_BYTES, end].find((length) => length - from <= free);
    if (upTo === undefined) return false;
    try {
      await this.#allocate(from, upTo);
    } catch (error) {
      if (isNoSpace(error)) return false;
      throw error;
    }
    this.#roomUpTo = Math.max(this.#roomUpTo, upTo);
    return true;
  }

  async #allocate(from: number, upTo: number): Promise<void> {
    const { allocate } = this.#source;
    if (allocate === undefined || upTo <= from) return;
    try {
      const file = await open(join(this.#directory, "data.mdb"), "r+");
      try {
        await allocate(file.fd, from, upTo - from);
      } finally {
        await file.close();
      }
      this.#allocatedUpTo = Math.max(this.#allocatedUpTo, upTo);
    } catch (error) {
      // Not every file system can allocate, and no descriptor may be free. If the disk has failed, the write shows it.
      if (isNoSpace(error) || !(error instanceof Error && "syscall" in error)) throw error;
    }
  }
}

/** What this process may use of the disk. */
export async function freeBytesIn(directory: string): Promise<number> {
  const { bavail, bfree, bsize } = await statfs(directory);
  return (process.geteuid?.() === 0 ? bfree : bavail) * bsize;
}

export function diskFull(directory: string, cause?: unknown): Error {
  return noSpace(`no space left on device for the store in ${directory}`, cause);
}
