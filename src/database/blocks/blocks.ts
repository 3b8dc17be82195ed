// The terms of this folder. The replicated state is a file of blocks, with a size and an id that each commit replaces.

/** Independent of SQLite's page size. The part of the last block that lies beyond the file's size is zero. */
export const BLOCK_BYTES = 4096;
/** Never written to. */
export const ZERO_BLOCK: Uint8Array = new Uint8Array(BLOCK_BYTES);

/** 64 random bits as 16 hex digits. */
export type StateId = string;
/** The id of the empty file with which a cluster starts. */
export const FIRST_ID: StateId = "0000000000000000";

/** One state of the file, as plain data that can be sent to a worker. It can be read while it is pinned. */
export interface Snapshot {
  readonly id: StateId;
  /** In bytes. */
  readonly size: number;
  /** Grows with each new state. It has a meaning only for the machine that has given it. */
  readonly version: number;
}

export interface BlockSource {
  /**
   * Returns a block of a pinned snapshot, or throws `Unreadable`. The caller must not change the bytes, which are
   * valid until the next call.
   */
  readBlock(snapshot: Snapshot, block: number): Uint8Array;
  /** Only a source that lacks the old versions of changed blocks has this. It names the state that it reads best. */
  newest?(): Snapshot | null;
}

/**
 * - `damaged`: the disk has returned other bytes than were written, or none.
 * - `evicted`: the disk had no room for the old versions that the snapshot needs.
 * - `released`: the snapshot is no longer pinned, or the replica has stopped.
 */
export type UnreadableReason = "damaged" | "evicted" | "released";

export class Unreadable extends Error {
  override readonly name = "Unreadable";
  readonly reason: UnreadableReason;

  constructor(reason: UnreadableReason, message: string, cause?: unknown) {
    super(message, { cause });
    this.reason = reason;
  }
}

export function released(): Unreadable {
  return new Unreadable("released", "the snapshot has been released, or the database is closed");
}

/** Makes an id of two unsigned 32-bit numbers. */
export function stateIdOf(high: number, low: number): StateId {
  return high.toString(16).padStart(8, "0") + low.toString(16).padStart(8, "0");
}

/** How many blocks a file of `size` bytes has. */
export function blockCount(size: number): number {
  return Math.ceil(size / BLOCK_BYTES);
}

/** Splits `bytes`, which belong at `position` of a file, at the borders of blocks. */
export function forEachPart(
  position: number,
  bytes: Uint8Array,
  visit: (block: number, offset: number, part: Uint8Array) => void,
): void {
  for (let done = 0; done < bytes.length;) {
    const offset = (position + done) % BLOCK_BYTES;
    const length = Math.min(BLOCK_BYTES - offset, bytes.length - done);
    const part = length === bytes.length ? bytes : bytes.subarray(done, done + length);
    visit(Math.floor((position + done) / BLOCK_BYTES), offset, part);
    done += length;
  }
}

/** Reads from a file of `size` bytes. Fills `into` with zeros beyond its end, and returns how many bytes it had. */
export function readBytes(
  size: number,
  blockAt: (block: number) => Uint8Array,
  position: number,
  into: Uint8Array,
): number {
  const length = Math.max(0, Math.min(into.length, size - position));
  forEachPart(position, into.subarray(0, length), (block, offset, part) =>
    part.set(blockAt(block).subarray(offset, offset + part.length)),
  );
  into.fill(0, length);
  return length;
}

/** The header of an SQLite file, at the start of its first block. */
export const HEADER_BYTES = 100;
const APPLICATION_ID_OFFSET = 68;

/** What `PRAGMA application_id` has set in a file that begins with `header`. It is 0 for an empty file. */
export function applicationIdIn(header: Uint8Array): number {
  if (header.length < HEADER_BYTES) return 0;
  return new DataView(header.buffer, header.byteOffset).getInt32(APPLICATION_ID_OFFSET);
}
