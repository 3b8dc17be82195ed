// Saves the index in the record store as a checkpoint, so that a restart reads only the records written after it. This
// is done in slices while the index changes: the checkpoint has every change up to `base`, and the records have the
// rest.
import { assert } from "../../../base/assert.js";
import { ByteWriter } from "../../../base/bytes.js";
import { NO_KEY } from "../state/key-index.js";
import { writeLeaseId } from "../state/lease-codec.js";
import type { MvccStore } from "../state/mvcc-store.js";

/** Cost of reading a record, counted in changes, and how many of its bytes cost as much as one change. */
const RECORD_COST = 64;
const BYTES_A_CHANGE = 64;

interface Facts {
  readonly created: number;
  readonly version: number;
  readonly lease: bigint;
}

/** Those of a deleted key. */
const NO_FACTS: Facts = { created: 0, version: 0, lease: 0n };

/**
 * One chunk: at most `maxKeys` keys from `start` on with their changes up to `base`, written in slices. Rule: a key's
 * entry ends with its last change up to `base`, as determined when the entry was begun, even if a compaction removes
 * that change between two slices. Only its oldest changes may be missing, never one in between: without the delete
 * that followed it, a put would bring the key back.
 */
export class ChunkEncoder {
  readonly #store: MvccStore;
  readonly #base: number;
  readonly #committed: number;
  readonly #maxKeys: number;
  readonly #writer: ByteWriter;
  /** Number of keys visited. */
  keys = 0;
  /** Where the next slice or the next chunk starts; null if there are no more keys. */
  next: string | null;
  /** The key whose changes the last slice did not finish, if any. */
  #open: string | null = null;
  /** For the key being written: its last change up to the base, and the revision that was written most recently. */
  #lastMain = 0;
  #lastMark = 0;
  #before = 0;
  /** Where its changes begin in the chunk. */
  #changesAt = 0;
  #left = 0;
  #isCut = false;
  /** Writes the changes before the last one. One function for all keys, instead of one for each. */
  readonly #addEarlier: (main: number, mark: number) => boolean;

  /** Records up to `committed` are durable when the chunk is, so a restart reads those above `base`. */
  constructor(store: MvccStore, start: string, base: number, committed: number, maxKeys: number) {
    this.#store = store;
    this.#base = base;
    this.#committed = committed;
    this.#maxKeys = maxKeys;
    this.#writer = ByteWriter.forShort();
    this.#writer.u32(0);
    this.next = start;
    this.#addEarlier = (main, mark) => {
      if (main > this.#lastMain || (main === this.#lastMain && mark >= this.#lastMark)) return false;
      // A slice ends between two revisions, never between two changes of the same revision.
      this.#isCut = this.#left <= 0 && main > this.#before;
      if (!this.#isCut) this.#add(main, mark);
      return !this.#isCut;
    };
  }

  /** Continues for about 2 ms at most. Returns whether the chunk is complete. */
  step(): boolean {
    assert(this.next !== null, "a complete chunk is not continued");
    const { index } = this.#store;
    this.#left = this.#store.sizes.encodedChanges;
    if (this.#open !== null && !this.#resume(this.#open)) return false;
    const start = this.next;
    this.next = null;
    let isWhole = true;
    index.visit(start, null, (key, id) => {
      const isFull = this.keys >= this.#maxKeys || this.#writer.length >= this.#store.sizes.indexChunkBytes;
      if (isFull || this.#left <= 0) {
        isWhole = isFull;
        this.next = key;
        return false;
      }
      this.keys += 1;
      if (!this.#begin(key, id) || this.#writeChanges(key, id)) return true;
      isWhole = false;
      this.next = `${key}\0`;
      return false;
    });
    return isWhole;
  }

  /** What was written, with space for a seal at the front. */
  take(): Uint8Array {
    return this.#writer.take();
  }

  /** Returns whether the key has any change up to the base. */
  #begin(key: string, id: number): boolean {
    const { index } = this.#store;
    if (!index.lastChangeUpTo(id, this.#base)) return false;
    const { foundMain, foundSub, foundTombstone } = index;
    const { created, version, lease } = foundTombstone ? NO_FACTS : this.#factsOf(id, foundMain, foundSub);
    const writer = this.#writer;
    writer.varint(key.length);
    for (let i = 0; i < key.length; i += 1) writer.u8(key.charCodeAt(i));
    // Every key that exists has a create revision, so a 0 in its place announces a lease.
    writer.varint(lease === 0n ? created : 0);
    writer.varint(version);
    if (lease !== 0n) {
      writer.varint(created);
      writeLeaseId(writer, lease);
    }
    this.#lastMain = foundMain;
    this.#lastMark = foundSub * 2 + (foundTombstone ? 1 : 0);
    this.#before = 0;
    this.#changesAt = writer.length;
    return true;
  }

  /** A compaction drops the oldest changes first. Once it has passed those written here, they are taken back. */
  #resume(key: string): boolean {
    const { index } = this.#store;
    const id = index.find(key);
    if (id === NO_KEY || !index.lastChangeUpTo(id, this.#before)) {
      this.#writer.length = this.#changesAt;
      this.#before = 0;
    }
    return this.#writeChanges(key, id);
  }

  /** Returns what a checkpoint has about a key whose last change up to the base is a put at this revision. */
  #factsOf(id: number, main: number, sub: number): Facts {
    const { index, leases } = this.#store;
    const created = index.created(id);
    const version = index.version(id);
    if (index.main(id) === main && index.sub(id) === sub) return { created, version, lease: leases.of(id) };
    if (index.main(id) <= this.#committed && created <= main) {
      // The key has not been created again since, so each later put has added one to its version. The lease does not
      // matter, because a restart reads the later records.
      const puts = index.changesAfter(id, this.#base) - (index.isLive(id) ? 0 : 1);
      // A migration may have copied a deletion without the put before it. That is compacted, so any version will do.
      return { created, version: Math.max(1, version - puts), lease: 0n };
    }
    const record = this.#store.read(main, sub);
    this.#left -= RECORD_COST + record.value.length / BYTES_A_CHANGE;
    return { created: record.createRevision, version: record.version, lease: record.lease };
  }

  /** Returns whether all changes of the key have been written. */
  #writeChanges(key: string, id: number): boolean {
    this.#isCut = false;
    // If the key has been removed meanwhile, even if it was created again, no earlier change is left to write.
    if (id !== NO_KEY) this.#store.index.forEachChange(id, this.#before + 1, this.#addEarlier);
    this.#open = this.#isCut ? key : null;
    if (this.#isCut) return false;
    this.#add(this.#lastMain, this.#lastMark);
    this.#writer.varint(0);
    return true;
  }

  #add(main: number, mark: number): void {
    this.#writer.varint(main - this.#before + 1);
    this.#writer.varint(mark);
    this.#before = main;
    this.#left -= 1;
  }
}
