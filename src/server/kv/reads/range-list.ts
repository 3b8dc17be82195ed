// Encodes the keys of a range in key order, piece by piece into one buffer, so that a list of any length takes little
// memory and is read at the pace of its client. Rule: all pieces show the same revision, which therefore stays pinned
// until the list is closed.
import { assert } from "../../../base/assert.js";
import {
  type AnyKeyValue,
  fieldLength,
  keyValueLength,
  numberLength,
  writeKeyValue,
  writeNumber,
} from "../../../transport/proto/fields.js";
import type { RangeRequest } from "../../../transport/proto/gen/rpc.js";
import { boundsOf } from "../state/bounds.js";
import type { KvAnswer } from "../state/commands.js";
import { UNKNOWN_LENGTH } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { countLive, type KeysAt, walkLive } from "./live-keys.js";
import { RECORD_COST } from "./range.js";
import type { Budget } from "./read-scheduler.js";
import type { Steps } from "./steps.js";

/** Enough for a piece, with the key that ends it. */
const BUFFER_BYTES = 256 << 10;
/** Room before a piece for the tag and the length that make it a field of a `RangeStreamResponse`. */
const HEADROOM = 6;
const TAG = { rangeResponse: 0x0a, kvs: 0x12 } as const;
/** In the unit of `Budget`: to encode a key, and to check and copy so many bytes. */
const KEY_COST = 2;
const BYTES_PER_COST = 256;

const NO_BYTES = new Uint8Array(0);

/** The buffers of finished lists. A new one for every page would keep the garbage collector busy. */
const spareBuffers: Uint8Array[] = [];
const MAX_SPARE_BUFFERS = 4;
/** One that has grown for the long first piece of keys. Growing one for each list would cause full collections. */
let spareLongBuffer: Uint8Array | null = null;
const MAX_LONG_BUFFER_BYTES = 3 << 20;

/** The rest of a list cannot be read any more. Its client may start again. */
export class ListInterrupted extends Error {
  override readonly name = "ListInterrupted";
}

interface Source {
  readonly store: MvccStore;
  readonly compactor: { pin(revision: number): void; unpin(revision: number): void };
}

export class RangeList {
  readonly request: RangeRequest;
  readonly #isStream: boolean;
  /** Null before the list is opened, and after it is closed. */
  #source: Source | null = null;
  /** The keys that are still to be encoded are the first `#left` of these. */
  #rest: KeysAt = { start: "", end: null, revision: 0 };
  #left = 0;
  #buffer: Uint8Array | null = null;
  /** Where the last piece ends in the buffer. */
  #end = HEADROOM;
  #encoded = 0;
  /** The first piece has been read, so the fields below are known. */
  hasBegun = false;
  /** The store's revision at that time. */
  storeRevision = 0;
  count = 0;
  more = false;
  /** Of all pieces together. A stream does not need it. */
  length = 0;

  /**
   * Order and filters of the request are ignored. Pieces are the field `kvs` of a `RangeResponse`; with `isStream` each
   * is a whole `RangeStreamResponse`.
   */
  constructor(request: RangeRequest, isStream: boolean) {
    this.request = request;
    this.#isStream = isStream;
  }

  get isDone(): boolean {
    return this.hasBegun && this.#left === 0;
  }

  /** Whether a compaction cannot free its records because of this list. */
  get holdsUpCompaction(): boolean {
    return this.#source !== null && this.#source.store.compactRevision > this.#rest.revision;
  }

  /**
   * Reads the next piece, which is valid until the one after it is requested. Yields whenever the budget is spent. Only
   * the first piece may be abandoned and requested again. Throws `ListInterrupted` and `StoreCorrupt`.
   */
  *read(now: () => Source, budget: Budget): Steps<KvAnswer> {
    const { store } = now();
    const refusal = this.hasBegun ? null : store.refusesRead(this.request.revision);
    if (refusal !== null) return { kind: "refused", revision: store.revision, refusal };
    if (!this.hasBegun) this.#open(now());
    const steps = this.#nextPiece(store, budget);
    for (;;) {
      if (this.#source?.store !== now().store) throw new ListInterrupted("the list's revision is gone");
      const step = steps.next();
      if (step.done) return { kind: "list", revision: this.storeRevision, piece: step.value };
      yield;
    }
  }

  #open(source: Source): void {
    this.close();
    const { key, rangeEnd, revision } = this.request;
    const { start, end, isSingle } = boundsOf(key, rangeEnd);
    this.storeRevision = source.store.revision;
    this.#rest = {
      start,
      end: isSingle ? `${start}\0` : end,
      revision: revision > 0 ? revision : this.storeRevision,
    };
    this.#source = source;
    source.compactor.pin(this.#rest.revision);
  }

  *#nextPiece(store: MvccStore, budget: Budget): Steps<Uint8Array> {
    if (!this.hasBegun) {
      const { limit, countOnly } = this.request;
      this.count = yield* countLive(store.index, this.#rest, budget);
      this.more = !countOnly && limit > 0 && this.count > limit;
      this.#left = countOnly ? 0 : this.more ? limit : this.count;
    }
    const announces = !this.hasBegun && !this.#isStream;
    const bytes =
      announces && this.request.keysOnly ? store.sizes.listFirstKeysBytes : store.sizes.listPieceBytes;
    const end = this.#left === 0 ? HEADROOM : yield* this.#fill(store, budget, bytes);
    if (announces)
      this.length = end - HEADROOM + (this.#left === 0 ? 0 : yield* this.#measure(store, budget));
    this.hasBegun = true;
    if (end === HEADROOM) return NO_BYTES;
    this.#end = end;
    if (this.#isStream) return this.#messageUpTo(end);
    this.#encoded += end - HEADROOM;
    const isRight = this.#left === 0 ? this.#encoded === this.length : this.#encoded < this.length;
    assert(isRight, "a list is as long as it has announced");
    return this.#buffer!.subarray(HEADROOM, end);
  }

  /** The piece of a stream that was read last, with further `fields` of a `RangeResponse`. It must not be empty. */
  pieceWith(fields: Uint8Array): Uint8Array {
    this.#roomFor(this.#end, fields.length).set(fields, this.#end);
    return this.#messageUpTo(this.#end + fields.length);
  }

  #messageUpTo(end: number): Uint8Array {
    const length = end - HEADROOM;
    const start = HEADROOM - numberLength(length);
    writeNumber(this.#buffer!, start, TAG.rangeResponse, length);
    return this.#buffer!.subarray(start, end);
  }

  /**
   * The length of the keys that are left, because a gRPC message begins with its length. The index knows it, except for
   * values from before a change or a restart.
   */
  *#measure(store: MvccStore, budget: Budget): Steps<number> {
    const { index } = store;
    const { keysOnly } = this.request;
    let left = this.#left;
    let length = 0;
    yield* walkLive(index, this.#rest, budget, (key, id) => {
      const isNewest = index.isFoundNewest(id);
      if (isNewest && !keysOnly && index.valueLength(id) === UNKNOWN_LENGTH) {
        index.setValueLength(id, readFound(store, budget).value.length);
      }
      const kv = isNewest ? fromIndex(store, key, id) : readFound(store, budget);
      const valueLength = keysOnly ? 0 : isNewest ? index.valueLength(id) : kv.value.length;
      length += fieldLength(keyValueLength(kv, valueLength));
      left -= 1;
      return left > 0;
    });
    return length;
  }

  /** Returns where the piece ends in the buffer. */
  *#fill(store: MvccStore, budget: Budget, bytes: number): Steps<number> {
    const { index } = store;
    const { keysOnly } = this.request;
    this.#buffer ??= spareBuffers.pop() ?? new Uint8Array(BUFFER_BYTES);
    let at = HEADROOM;
    let last = "";
    yield* walkLive(index, this.#rest, budget, (key, id) => {
      let kv = keysOnly && index.isFoundNewest(id) ? fromIndex(store, key, id) : readFound(store, budget);
      if (keysOnly && kv.value !== NO_BYTES) kv = { ...kv, value: NO_BYTES };
      const length = keyValueLength(kv);
      at = writeKeyValue(this.#roomFor(at, fieldLength(length)), at, TAG.kvs, kv, length);
      budget.left -= KEY_COST;
      last = key;
      this.#left -= 1;
      return this.#left > 0 && at < bytes;
    });
    assert(this.#left === 0 || at >= bytes, "a list has as many keys as were counted");
    this.#rest = { ...this.#rest, start: `${last}\0` };
    return at;
  }

  #roomFor(at: number, bytes: number): Uint8Array {
    const buffer = this.#buffer!;
    if (at + bytes <= buffer.length) return buffer;
    if (this.request.keysOnly && spareLongBuffer !== null && at + bytes <= spareLongBuffer.length) {
      this.#buffer = spareLongBuffer;
      spareLongBuffer = null;
    } else {
      this.#buffer = new Uint8Array(Math.max(BUFFER_BYTES, 2 * at) + bytes);
    }
    this.#buffer.set(buffer.subarray(0, at));
    return this.#buffer;
  }

  /** Lets another list use the buffer. Only for a list whose pieces have all been copied or sent. */
  recycle(): void {
    const buffer = this.#buffer;
    this.#buffer = null;
    if (buffer === null) return;
    if (buffer.length === BUFFER_BYTES) {
      if (spareBuffers.length < MAX_SPARE_BUFFERS) spareBuffers.push(buffer);
    } else if (this.request.keysOnly && buffer.length <= MAX_LONG_BUFFER_BYTES) {
      spareLongBuffer = buffer;
    }
  }

  /** Must be called in the end, however the list has fared. It may be called more than once. */
  close(): void {
    this.#source?.compactor.unpin(this.#rest.revision);
    this.#source = null;
  }
}

/** The newest state of a key, without its value. */
function fromIndex({ index, leases }: MvccStore, key: string, id: number): AnyKeyValue {
  return {
    key,
    createRevision: index.created(id),
    modRevision: index.main(id),
    version: index.version(id),
    value: NO_BYTES,
    lease: leases.of(id),
  };
}

/** The record that the index has just found. It is valid until the next one is read. */
function readFound(store: MvccStore, budget: Budget): AnyKeyValue {
  const kv = store.peek(store.index.foundMain, store.index.foundSub);
  budget.left -= RECORD_COST + Math.floor(kv.value.length / BYTES_PER_COST);
  return kv;
}
