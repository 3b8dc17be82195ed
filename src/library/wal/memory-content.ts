// The content of a file of a `MemoryDisk`. It tracks what readers see, what each sector on the disk really holds, and
// what the kernel has yet to write. A sector is written as a whole or not at all.
import { isOfZeros } from "./zeros.js";

const SECTOR = 512;
const ZERO_CHUNK = 8 * SECTOR;

/** A sync in progress. */
export interface Flush {
  /** May contain a sector twice. */
  readonly sectors: readonly number[];
  /** The length of the file. */
  readonly length: number;
  /** For sectors written since the sync began: their content at that moment. Null if there are none. */
  held: Map<number, Uint8Array> | null;
}

/** The content of a sector that was never written. It can be shared, because copies of sectors are never modified. */
const ZEROS = new Uint8Array(SECTOR);

export class MemoryContent {
  bytes: Uint8Array;
  length = 0;
  /** For each sector that differs from what readers see: what the disk really holds. */
  readonly #behind: (Uint8Array | undefined)[] = [];
  /**
   * Sectors that the next sync must write. A failed sync removes them too, because the kernel then considers them clean
   * (F10).
   */
  #dirty: number[] = [];
  #flushes: Flush[] = [];
  /** The length of the file after a crash. */
  syncedLength = 0;
  /** From here on, nothing but zeros was ever written. */
  #zeroFrom = 0;
  /** A reader has the bytes, so they must be copied before they change. */
  #isShared = false;
  /** Sectors that the disk cannot read, and those that have been rewritten since but exist only in the kernel. */
  readonly #lost = new Set<number>();
  readonly #covered = new Set<number>();

  constructor() {
    this.bytes = new Uint8Array(0);
  }

  /** An independent copy, including data that is not on the disk yet, but without syncs in progress. */
  copy(): MemoryContent {
    const copy = new MemoryContent();
    copy.bytes = this.share();
    copy.length = this.length;
    this.#behind.forEach((held, sector) => {
      if (held === undefined) return;
      copy.#behind[sector] = held;
      copy.#dirty.push(sector);
    });
    copy.syncedLength = this.syncedLength;
    copy.#zeroFrom = this.#zeroFrom;
    copy.#isShared = true;
    copy.loseAs(this);
    for (const sector of this.#covered) copy.#covered.add(sector);
    return copy;
  }

  /** Makes the sectors unreadable that are unreadable in `other`. */
  loseAs(other: MemoryContent): void {
    for (const sector of other.#lost) this.#lost.add(sector);
  }

  /** Makes the sectors of these bytes unreadable until each is completely rewritten. */
  lose(from: number, to: number): void {
    for (let sector = Math.floor(from / SECTOR); sector * SECTOR < to; sector += 1) this.#lost.add(sector);
  }

  canRead(from: number, to: number): boolean {
    if (this.#lost.size === 0) return true;
    for (const sector of this.#lost) if (sector * SECTOR < to && (sector + 1) * SECTOR > from) return false;
    return true;
  }

  /** The current bytes, for a reader. */
  share(): Uint8Array {
    this.grow(this.length);
    this.#isShared = true;
    return this.bytes.subarray(0, this.length);
  }

  /**
   * A part of the current bytes, for a reader. Small parts are copied, since otherwise the next write would copy
   * everything.
   */
  part(from: number, to: number): Uint8Array {
    if (to <= this.bytes.length && 4 * (to - from) < this.length) return this.bytes.slice(from, to);
    return this.share().subarray(from, to);
  }

  #unshare(): void {
    if (this.#isShared) this.bytes = this.bytes.slice();
    this.#isShared = false;
  }

  /** Extends the file to at least `length`, and the buffer to the length of the file. */
  grow(length: number): void {
    this.length = Math.max(this.length, length);
    if (this.length > this.bytes.length) {
      const grown = new Uint8Array(Math.max(this.length, Math.min(this.bytes.length * 2, 2 ** 26)));
      grown.set(this.bytes);
      this.bytes = grown;
    }
  }

  #sector(sector: number): Uint8Array {
    const from = sector * SECTOR;
    if (from + SECTOR <= this.length) return this.bytes.slice(from, from + SECTOR);
    const copy = new Uint8Array(SECTOR);
    copy.set(this.bytes.subarray(from, this.length));
    return copy;
  }

  /** The bytes, which may be changed in place. */
  expose(): Uint8Array {
    this.#unshare();
    this.grow(this.length);
    this.#zeroFrom = this.length;
    return this.bytes.subarray(0, this.length);
  }

  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length;
    const zeroFrom = this.#zeroFrom;
    // Writing zeros where nothing else was ever written changes only the length, so that alone shows whether they
    // reached the disk.
    if (position >= zeroFrom && isZero(bytes)) {
      this.length = Math.max(this.length, end);
      return;
    }
    this.#unshare();
    this.grow(end);
    this.#zeroFrom = Math.max(zeroFrom, end);
    for (let sector = Math.floor(position / SECTOR); sector * SECTOR < end; sector += 1) {
      this.#behind[sector] ??= sector * SECTOR >= zeroFrom ? ZEROS : this.#sector(sector);
      for (const flush of this.#flushes) this.#hold(flush, sector);
      this.#soil(sector);
      this.#cover(sector, position, end);
    }
    this.bytes.set(bytes, position);
  }

  /** Makes the file shorter, which is durable at once. No sync may be in progress. */
  truncate(length: number): void {
    this.bytes = this.bytes.slice(0, length);
    this.length = length;
    this.syncedLength = Math.min(this.syncedLength, length);
    const sectors = Math.ceil(length / SECTOR);
    this.#behind.splice(sectors);
    for (const sector of this.#lost) if (sector >= sectors) this.#lost.delete(sector);
  }

  #cover(sector: number, from: number, end: number): void {
    const isWhole = from <= sector * SECTOR && end >= Math.min((sector + 1) * SECTOR, this.length);
    if (isWhole && this.#lost.delete(sector)) this.#covered.add(sector);
  }

  #hold(flush: Flush, sector: number): void {
    if (flush.held?.has(sector) === true || !flush.sectors.includes(sector)) return;
    flush.held ??= new Map();
    flush.held.set(sector, this.#sector(sector));
  }

  /** Sectors are usually written in order, and then this one is not in the list yet. */
  #soil(sector: number): void {
    const dirty = this.#dirty;
    const isNext = dirty.length === 0 || sector > dirty[dirty.length - 1]!;
    if (isNext || !dirty.includes(sector)) dirty.push(sector);
  }

  /** Starts a sync. After `endFlush`, all data that is dirty now is durable, and so is that of earlier syncs. */
  beginFlush(): Flush {
    const flush: Flush = { sectors: this.#dirty, length: this.length, held: null };
    this.#dirty = [];
    this.#flushes.push(flush);
    return flush;
  }

  endFlush(flush: Flush): void {
    for (let left = this.#flushes.indexOf(flush) + 1; left > 0; left -= 1)
      this.#flushed(this.#flushes.shift()!);
    this.syncedLength = Math.max(this.syncedLength, flush.length);
  }

  #flushed({ sectors, held }: Flush): void {
    for (const sector of sectors) {
      // If the sector was written again, it is dirty or part of a later sync, and the disk holds the content from
      // before.
      this.#behind[sector] = held?.get(sector);
      this.#covered.delete(sector);
    }
  }

  /** The sync failed. Its sectors are not on the disk, and will not be unless they are written again. */
  failFlush(): void {
    this.#dirty = [];
  }

  /** The process is gone, but the kernel will still write the sectors. */
  abandonFlushes(): void {
    for (const { sectors } of this.#flushes) for (const sector of sectors) this.#soil(sector);
    this.#flushes = [];
  }

  /**
   * Undoes all writes that are not on the disk, except for sectors where `keeps` returns true. Returns how many sectors
   * were undone.
   */
  fallBack(keeps: () => boolean): number {
    if (this.#behind.every((held) => held === undefined) && this.syncedLength === this.length) {
      this.settle();
      return 0;
    }
    this.#unshare();
    this.grow(this.length);
    let length = this.syncedLength;
    let undone = 0;
    this.#behind.forEach((held, sector) => {
      if (held === undefined) return;
      const from = sector * SECTOR;
      if (keeps()) {
        length = Math.max(length, Math.min(from + SECTOR, this.length));
      } else {
        this.bytes.set(held.subarray(0, this.bytes.length - from), from);
        if (this.#covered.has(sector)) this.#lost.add(sector);
        undone += 1;
      }
    });
    this.bytes = this.bytes.slice(0, length);
    this.length = length;
    this.settle();
    return undone;
  }

  settle(): void {
    this.#behind.length = 0;
    this.#dirty = [];
    this.#flushes = [];
    this.#covered.clear();
    this.syncedLength = this.length;
  }
}

/** Only large chunks, like those that fill a new segment with zeros, are examined. Anything else counts as data. */
function isZero(bytes: Uint8Array): boolean {
  if (bytes.length < ZERO_CHUNK || bytes.byteOffset % 4 !== 0 || bytes.length % 4 !== 0) return false;
  if (isOfZeros(bytes)) return true;
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4);
  for (let at = 0; at < words.length; at += 1) if (words[at] !== 0) return false;
  return true;
}
