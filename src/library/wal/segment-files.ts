// The segments of the log: files of equal size, filled with zeros before use and never reused. The next one is created
// while the current one fills up, so that switching to it does not wait for the disk.
import { assert } from "../../base/assert.js";
import { crc32 } from "../../base/crc32.js";
import { lacksDescriptors } from "../../base/no-descriptors.js";
import { isNoSpace } from "../../base/no-space.js";
import type { SegmentSize } from "./compaction.js";
import { DataDirectoryError } from "./data-directory-error.js";
import type { Disk, DiskCallback, DiskFile } from "./disk.js";
import type { DiskSpace } from "./disk-space.js";
import { InFlight } from "./in-flight.js";
import { settled } from "./promise-file.js";
import { SECTOR } from "./record-codec.js";
import { readPart } from "./unreadable.js";
import { writeZeros } from "./zeros.js";

const MAGIC = 0x534e5953;
const FORMAT = 1;
/** Where the first batch of a segment begins. The sector before it contains the segment's header. */
export const FIRST_BATCH = SECTOR;

const PREFIX = "log-";
const NAME = /^log-\d{10}$/;

export function segmentName(index: number): string {
  return `${PREFIX}${String(index).padStart(10, "0")}`;
}

/** The numbers of the segments in `files`, in ascending order. */
export function segmentsAmong(files: readonly string[]): number[] {
  const found: number[] = [];
  for (const name of files) {
    if (NAME.test(name)) found.push(Number(name.slice(PREFIX.length)));
  }
  return found.sort((a, b) => a - b);
}

/** `opens`: the segment begins with the first batch after a start. */
function segmentHeader(index: number, opens: boolean): Uint8Array {
  const bytes = new Uint8Array(SECTOR);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint32(8, FORMAT, true);
  view.setUint32(12, index, true);
  view.setUint32(16, opens ? 1 : 0, true);
  view.setUint32(4, crc32(bytes, 0, 8), true);
  return bytes;
}

/** Whether the header is intact and belongs to segment `index`. */
export function isHeaderIntact(bytes: Uint8Array, index: number): boolean {
  if (bytes.length < SECTOR) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, SECTOR);
  const isWhole = view.getUint32(0, true) === MAGIC && view.getUint32(4, true) === crc32(bytes, 0, 8, SECTOR);
  return isWhole && view.getUint32(12, true) === index;
}

/**
 * Whether the segment begins with the first batch after a start; false if its header is damaged. Throws if a newer
 * version wrote it.
 */
export function isFirstAfterRestart(bytes: Uint8Array, index: number): boolean {
  if (bytes.length < SECTOR) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, SECTOR);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== crc32(bytes, 0, 8, SECTOR))
    return false;
  const format = view.getUint32(8, true);
  if (format === FORMAT) return view.getUint32(16, true) === 1;
  throw new DataDirectoryError(
    `${segmentName(index)} has format ${format}, but this version supports ${FORMAT}: start a version that supports it`,
  );
}

interface Segment {
  readonly index: number;
  readonly file: DiskFile;
  readonly size: number;
}

export class SegmentFiles {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #space: DiskSpace;
  readonly #onFailed: (error: Error) => void;
  /** See `WalOptions`. */
  readonly #timeSync: (done: DiskCallback) => DiskCallback;
  /** The open files of segments in use. Those found at startup are opened when they are first read. */
  readonly #files = new Map<number, Promise<DiskFile>>();
  /** Reads in progress, with their segments, and writes and syncs. No file is closed before these have ended. */
  readonly #reads = new Map<Promise<Uint8Array>, number>();
  readonly #inFlight: InFlight;
  /** The size of each segment, in ascending order of numbers. */
  readonly #sizes: Map<number, { bytes: number; used: number }>;
  /** Segments below this one have been removed, or are being removed. */
  #lowest = 0;
  #removing: Promise<void> = Promise.resolve();
  #active: Segment | null = null;
  #prepared: Segment | null = null;
  #preparing: Promise<void> | null = null;
  /** Called when the next segment is ready, or with false if the log was closed while there was no space. */
  #waiting: ((isThere: boolean) => void) | null = null;
  #isClosed = false;
  /** The position for the next batch in the active segment. */
  position = 0;
  /** The size of all segments together. */
  size = 0;

  constructor(
    disk: Disk,
    segmentBytes: number,
    space: DiskSpace,
    onFailed: (error: Error) => void,
    timeSync: (done: DiskCallback) => DiskCallback = (done) => done,
  ) {
    assert(
      segmentBytes % SECTOR === 0 && segmentBytes >= 4 * SECTOR,
      "a segment is a number of sectors, from 4",
    );
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#space = space;
    this.#onFailed = onFailed;
    this.#timeSync = timeSync;
    this.#inFlight = new InFlight();
    this.#sizes = new Map();
  }

  /** Whether the files are closed, so that nothing can be read. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  get index(): number {
    assert(this.#active !== null, "a segment is active");
    return this.#active.index;
  }

  /** The size of each segment that has ever been active, until its file is removed, in ascending order. */
  get sizes(): ReadonlyMap<number, SegmentSize> {
    return this.#sizes;
  }

  /** Like `readPart`. Returns null after `close`, and for a segment that was retired. */
  async read(index: number, position: number, length: number): Promise<Uint8Array | null> {
    if (this.#isClosed || index < this.#lowest) return null;
    const bytes = this.#opened(index).then((file) => readPart(file, position, length));
    this.#reads.set(bytes, index);
    try {
      return await bytes;
    } finally {
      this.#reads.delete(bytes);
    }
  }

  #opened(index: number): Promise<DiskFile> {
    const known = this.#files.get(index);
    if (known !== undefined) return known;
    const file = this.#disk.open(segmentName(index), false);
    this.#files.set(index, file);
    // The next read will try again.
    file.catch(() => this.#files.delete(index));
    return file;
  }

  /** Adds a segment that was found at startup. */
  recovered(index: number, { bytes, used }: SegmentSize): void {
    this.#grows(index, bytes, used);
  }

  #grows(index: number, bytes: number, used: number): void {
    const before = this.#sizes.get(index);
    if (before === undefined) {
      this.#sizes.set(index, { bytes, used });
    } else {
      before.bytes += bytes;
      before.used += used;
    }
    this.size += bytes;
  }

  /** Segments below `lowest` will never be needed again. Their files are removed after current reads have ended. */
  retire(lowest: number): void {
    if (lowest <= this.#lowest) return;
    assert(lowest <= this.index, "the active segment stays");
    const from = this.#lowest;
    this.#lowest = lowest;
    const gone = [...this.#sizes.keys()].filter((index) => index >= from && index < lowest);
    if (gone.length === 0) return;
    this.#removing = this.#removing
      .then(() => this.#remove(gone))
      .catch((error: Error) => {
        // Only a stop ends the wait for a descriptor. The next start removes what is left.
        if (!lacksDescriptors(error)) this.#onFailed(error);
      });
  }

  async #remove(gone: readonly number[]): Promise<void> {
    for (const index of gone) {
      const reads = [...this.#reads].filter(([, segment]) => segment === index);
      await Promise.allSettled(reads.map(([bytes]) => bytes));
      const opened = this.#files.get(index);
      this.#files.delete(index);
      if (opened !== undefined) await (await opened).close();
      await this.#disk.remove(segmentName(index));
      this.size -= this.#sizes.get(index)!.bytes;
      this.#sizes.delete(index);
    }
    await this.#disk.syncDirectory();
  }

  /** Continues in a segment that was found at startup. */
  async resume(index: number, position: number): Promise<void> {
    const file = await this.#opened(index);
    this.#active = { index, file, size: await file.size() };
    this.position = position;
  }

  /** Starts a new segment as soon as there is space, for the first batch after a start. */
  async begin(index: number): Promise<void> {
    this.#activate(await this.#created(index, true));
  }

  #activate(segment: Segment): void {
    this.#active = segment;
    this.#files.set(segment.index, Promise.resolve(segment.file));
    this.position = FIRST_BATCH;
    this.#grows(segment.index, segment.size, 0);
  }

  #created(index: number, opens: boolean): Promise<Segment> {
    return this.#space.allocate(segmentName(index), () => this.#create(index, opens));
  }

  async #create(index: number, opens: boolean): Promise<Segment> {
    const file = await this.#disk.open(segmentName(index), true);
    try {
      await writeZeros(file, this.#segmentBytes, { isNewSegment: true });
      await settled((done) => file.write(0, segmentHeader(index, opens), done));
      await settled((done) => file.sync(done));
      await this.#disk.syncDirectory();
    } catch (error) {
      await file.close();
      if (isNoSpace(error)) await this.#disk.remove(segmentName(index));
      throw error;
    }
    return { index, file, size: this.#segmentBytes };
  }

  /** Whether a batch of `length` bytes fits into the active segment. */
  fits(length: number): boolean {
    assert(this.#active !== null, "a segment is active");
    return this.position + length <= this.#active.size;
  }

  /** A batch of `length` bytes was written and synced. */
  advance(length: number): void {
    assert(this.#active !== null, "a segment is active");
    this.#grows(this.index, 0, length);
    this.position += length;
    if (this.position > this.#active.size / 2) this.#prepareNext();
  }

  #prepareNext(): void {
    if (this.#prepared !== null || this.#preparing !== null) return;
    this.#preparing = this.#created(this.index + 1, false).then(
      (segment) => {
        this.#preparing = null;
        this.#prepared = segment;
        this.#tell(true);
      },
      (error: Error) => {
        this.#preparing = null;
        if (isNoSpace(error)) this.#tell(false);
        else this.#onFailed(error);
      },
    );
  }

  #tell(isThere: boolean): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    waiting?.(isThere);
  }

  /**
   * Switches to the next segment, unless the active one is empty, and enlarges it if a batch of `length` bytes needs
   * more. Calls `done` with true when the batch fits, or with false if the log was closed while there was no space.
   */
  roll(length: number, done: (isThere: boolean) => void): void {
    const take = (isThere: boolean) => {
      if (isThere) {
        assert(this.#prepared !== null, "a segment is prepared");
        this.#activate(this.#prepared);
        this.#prepared = null;
      }
      if (!isThere || this.fits(length)) done(isThere);
      else this.#enlarge(length, done);
    };
    if (this.position === FIRST_BATCH) {
      this.#enlarge(length, done);
      return;
    }
    if (this.#prepared !== null) {
      take(true);
      return;
    }
    this.#waiting = take;
    this.#prepareNext();
  }

  /**
   * Appends zeros to the active segment, which must be empty. If an attempt runs out of space, the next one starts
   * over.
   */
  #enlarge(length: number, done: (isThere: boolean) => void): void {
    assert(this.#active !== null && this.position === FIRST_BATCH, "an empty segment is active");
    const { index, file, size } = this.#active;
    const more = FIRST_BATCH + length - size;
    this.#preparing = this.#space
      .allocate(segmentName(index), () => writeZeros(file, more, { from: size }))
      .then(
        () => {
          this.#preparing = null;
          this.#active = { index, file, size: size + more };
          this.#grows(index, more, 0);
          done(true);
        },
        (error: Error) => {
          this.#preparing = null;
          if (isNoSpace(error)) done(false);
          else this.#onFailed(error);
        },
      );
  }

  /** Writes a batch at `position` and syncs it. */
  write(bytes: Uint8Array, done: DiskCallback): void {
    assert(this.#active !== null, "a segment is active");
    const { file } = this.#active;
    const whenDone = this.#inFlight.step(done);
    if (file.writeAndSync !== undefined) {
      file.writeAndSync(this.position, bytes, this.#timeSync(whenDone));
      return;
    }
    file.write(this.position, bytes, (error) => {
      if (error !== null) whenDone(error);
      else file.sync(this.#timeSync(whenDone));
    });
  }

  sync(done: DiskCallback): void {
    assert(this.#active !== null, "a segment is active");
    this.#active.file.sync(this.#inFlight.step(done));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#inFlight.ended();
    await Promise.allSettled(this.#reads.keys());
    await this.#removing;
    while (this.#preparing !== null) await this.#preparing;
    const prepared = this.#prepared;
    this.#prepared = null;
    if (prepared !== null) await prepared.file.close();
    const files = [...this.#files.values()];
    this.#files.clear();
    for (const opened of await Promise.allSettled(files)) {
      if (opened.status === "fulfilled") await opened.value.close();
    }
  }
}
