// The interface of the store for records, which are ordered by revision, only ever appended, and have checksums.
// Servers use lmdb; the simulator and the browser use memory. A commit is all or nothing, and counts once it is flushed
// (D4).

import { crc32 } from "../../../base/crc32.js";
import { StateCorrupt } from "../../../library/for-products/errors.js";
import type { DurableState } from "../../../library/for-products/machines.js";

/** Length of the checksum at the front of a sealed record, head or chunk. */
export const SEAL_BYTES = 4;

/** What was read is not what was written. The replica must set the store aside and rebuild it from its peers. */
export class StoreCorrupt extends StateCorrupt {
  override readonly name = "StoreCorrupt";
  override readonly code = "STORE_CORRUPT";
}

/**
 * The store is intact but was written by another version, so it must not be set aside and rebuilt like a damaged one.
 */
export class UnknownStoreFormat extends Error {
  override readonly name = "UnknownStoreFormat";
  readonly code = "STORE_FORMAT";
}

/** A record and its revision: `main` numbers the changes of the store, `sub` the parts of one change, from 0. */
export interface StoredRecord {
  readonly main: number;
  readonly sub: number;
  /** Made by `seal`; the store keeps a reference until the commit is done, so it must not change. */
  readonly sealed: Uint8Array;
}

/** What a store keeps in one place: a record, or a pack of records at and below that revision. */
export interface StoredEntry extends StoredRecord {
  readonly isPack?: boolean;
}

/** A record that was read: its bytes without the seal, which stay valid. */
export interface ReadRecord {
  readonly main: number;
  readonly sub: number;
  readonly body: Uint8Array;
}

/**
 * Called with each record. `body` is valid only until it returns, and it must not read the store. Returns whether to go
 * on.
 */
export type TakeRecord = (main: number, sub: number, body: Uint8Array) => boolean;

/** Like `TakeRecord`, but nothing in the entry has been checked. */
export type TakeEntry = (entry: StoredEntry) => boolean;

export interface RevisionKey {
  readonly main: number;
  readonly sub: number;
}

export function byRevision(a: RevisionKey, b: RevisionKey): number {
  return a.main - b.main || a.sub - b.sub;
}

/** Where the generations of the journals begin. Those below belong to index checkpoints. */
export const FIRST_LEASE_JOURNAL = 2 ** 31;
export const FIRST_SESSION_JOURNAL = 3 * 2 ** 30;
export const FIRST_ACCOUNT_JOURNAL = 7 * 2 ** 29;

/**
 * A part of an index checkpoint or of a journal. `generation` identifies it, `number` counts its parts from 0.
 */
export interface CheckpointChunk {
  readonly generation: number;
  readonly number: number;
  /** Made by `seal`. */
  readonly sealed: Uint8Array;
}

/** What one commit does, all of it or nothing. */
export interface RecordBatch {
  /**
   * What the owner wants to find at the next start, without a seal. It must not change, because the store may keep it.
   */
  readonly head: Uint8Array;
  /**
   * The highest `main` that a record may have. Records above it, left by an earlier crash, are gone at the next start.
   */
  readonly revision: number;
  /** Ascending, and above everything that was committed before. */
  readonly append: readonly StoredRecord[];
  /** The store may keep several records together, which releases before 0.3.0 would not find. */
  readonly mayPack?: boolean;
  /** Removed by this commit, or by a later one if there is no space to do it. */
  readonly remove: readonly RevisionKey[];
  readonly chunks: readonly CheckpointChunk[];
  /** Chunks of all other generations are removed. */
  readonly keepGenerations: readonly number[];
}

/** A second set of records, loaded beside the first one, for a snapshot that replaces the whole state. */
export interface Replacement {
  /**
   * Adds copies of entries, in ascending order. Resolves when all are written. With `hasMore`, it resolves as soon as
   * more may be loaded, and a later call reports a failure.
   */
  load(entries: readonly StoredEntry[], hasMore?: boolean): Promise<void>;
  abandon(): Promise<void>;
}

export interface RecordStore extends Pick<DurableState, "commitAfter"> {
  /** The head of the last flushed commit, read again each time; undefined in a fresh store. Throws `StoreCorrupt`. */
  head(): Uint8Array | undefined;
  /** The record's bytes without the seal, a copy. Undefined when there is none. Throws `StoreCorrupt`. */
  read(main: number, sub: number): Uint8Array | undefined;
  /** Like `read`, but without the copy: the bytes are valid only until the store is used again. */
  peek(main: number, sub: number): Uint8Array | undefined;
  /** At most `limit` records from revision (`main`, `sub`) on, ascending. Throws `StoreCorrupt`. */
  scan(main: number, sub: number, limit: number): ReadRecord[];
  /**
   * Like `scan`, for callers that look at each record once. Copies would become garbage, which takes long pauses to
   * collect.
   */
  visit(main: number, sub: number, take: TakeRecord): void;
  /** Visits the entries from this revision on as they are stored. The first may also have earlier records. */
  visitEntries(main: number, sub: number, take: TakeEntry): void;
  /** A chunk of a checkpoint without the seal. Undefined when there is none. Throws `StoreCorrupt`. */
  chunk(generation: number, number: number): Uint8Array | undefined;
  /**
   * Resolves when the batch is flushed; its records can be read from then on. One commit at a time. A commit that fails
   * for lack of space may be repeated; any other error is final.
   */
  commit(batch: RecordBatch): Promise<void>;
  /** Whether the store packs records, and may do so from a commit with this `meta` of the replica on. */
  mayPack?(meta: Uint8Array): boolean;
  /** Removes records that no reader needs any more. This is durable after a later commit at the latest. */
  remove(revisions: readonly RevisionKey[]): Promise<void>;
  /** `mayPack` is as in the batch that will commit it. */
  replacement(mayPack?: boolean): Promise<Replacement>;
  /** Reads use the replacement from now on. The next commit makes it durable and discards the old records. */
  adopt(replacement: Replacement): void;
  /** Resolves after all other pending work has had a turn: the pause between slices of long work. */
  yieldToLoop(): Promise<void>;
  /** The pause between short steps of work that no client waits for. It may be longer, or none at all. */
  rest(): Promise<void>;
  /** Size of the store in bytes: in total, and in use. */
  size(): { readonly total: number; readonly inUse: number };
  /** Gives the space that is not in use back to the system. Reads and commits go on meanwhile. */
  defragment(): Promise<void>;
  /**
   * Runs `read` on data that nobody may have read for years. If damage to it ends the process, the next start checks
   * the store.
   */
  risk<T>(read: () => T): T;
  /** Durably marks the store as damaged: whoever opens it next sets it aside. */
  condemn(reason: string): Promise<void>;
  close(): Promise<void>;
}

/** The checksum covers the place as well, so that a record found in the wrong place is detected. */
function checksum(sealed: Uint8Array, a: number, b: number): number {
  const place = (a ^ Math.floor(a / 2 ** 32) ^ Math.imul(b + 1, 0x9e3779b1)) >>> 0;
  return crc32(sealed, place, SEAL_BYTES);
}

/** Fills in the first `SEAL_BYTES`. `a` and `b` identify the place where the bytes belong. */
export function seal(bytes: Uint8Array, a: number, b: number): Uint8Array {
  const sum = checksum(bytes, a, b);
  bytes[0] = sum & 0xff;
  bytes[1] = (sum >>> 8) & 0xff;
  bytes[2] = (sum >>> 16) & 0xff;
  bytes[3] = sum >>> 24;
  return bytes;
}

/** A sealed copy of `body`. */
export function sealedCopy(body: Uint8Array, a: number, b: number): Uint8Array {
  const sealed = new Uint8Array(SEAL_BYTES + body.length);
  sealed.set(body, SEAL_BYTES);
  return seal(sealed, a, b);
}

/** The bytes after the seal, as a view. Throws `StoreCorrupt` if the checksum is wrong; `name` describes the bytes. */
export function unseal(
  sealed: Uint8Array,
  a: number,
  b: number,
  name: (a: number, b: number) => string,
): Uint8Array {
  if (sealed.length >= SEAL_BYTES) {
    const said = (sealed[0]! | (sealed[1]! << 8) | (sealed[2]! << 16) | (sealed[3]! << 24)) >>> 0;
    if (said === checksum(sealed, a, b) >>> 0) return sealed.subarray(SEAL_BYTES);
  }
  throw new StoreCorrupt(`${name(a, b)} is damaged: its checksum does not match`);
}

export function recordName(main: number, sub: number): string {
  return `record of revision ${main}.${sub}`;
}

export function headName(): string {
  return "head of the store";
}

export function chunkName(generation: number, number: number): string {
  if (generation < FIRST_LEASE_JOURNAL) return `chunk ${number} of index checkpoint ${generation}`;
  if (generation >= FIRST_ACCOUNT_JOURNAL) {
    return `chunk ${number} of account journal ${generation - FIRST_ACCOUNT_JOURNAL}`;
  }
  return generation < FIRST_SESSION_JOURNAL
    ? `chunk ${number} of lease journal ${generation - FIRST_LEASE_JOURNAL}`
    : `chunk ${number} of session journal ${generation - FIRST_SESSION_JOURNAL}`;
}
