// The frames of a snapshot that have the keys and their history, in either form. Rule: the last frame comes only if
// every record was there and intact, so the receiver need not look at them again.
import { frozenRecords, type SlicedRecords } from "../reads/frozen.js";
import { KeptRevisions } from "../reads/kept-revisions.js";
import { Pack } from "../records/pack.js";
import {
  type RevisionKey,
  recordName,
  StoreCorrupt,
  type StoredEntry,
  type StoredRecord,
  unseal,
} from "../records/record-store.js";
import type { StoreSizes } from "../sizes.js";
import type { MvccStore } from "../state/mvcc-store.js";
import type { KeyCount } from "./head.js";
import { ChunkEncoder } from "./index-checkpoint.js";
import { encodeEndFrame, encodeIndexEndFrame, encodeIndexFrames, RecordsFrames } from "./snapshot.js";

/** Fetching an entry from the store takes as long as copying this many records. */
const ENTRY_COST = 4;

/**
 * Only the records, which every release can read. They are those of the moment of the call; the caller must keep them
 * from being pruned. Throws `StoreCorrupt`.
 */
export function framesOfRecords(store: MvccStore, records: SlicedRecords): AsyncIterable<Uint8Array> {
  const { revision, compactRevision } = store;
  return (async function* () {
    const frames = new RecordsFrames();
    const take = (main: number, sub: number, body: Uint8Array): void => frames.add(main, sub, body);
    let count = 0;
    for await (const taken of frozenRecords(store, records, revision, compactRevision, take)) {
      count += taken;
      yield frames.end();
    }
    yield encodeEndFrame(count);
  })();
}

/** Like `framesOfRecords`, but a checkpoint of the index, and then the entries as they are stored. */
export function framesOfStore(store: MvccStore, records: SlicedRecords): AsyncIterable<Uint8Array> {
  const { revision, compactRevision, index, overlay } = store;
  const keys = { live: index.live, sum: index.sum };
  const { first } = overlay;
  const uncommitted = overlay.scan(first, 0, Number.POSITIVE_INFINITY);
  return (async function* () {
    yield* indexFrames(store, records, revision, keys);
    const kept = await KeptRevisions.of(store, revision, compactRevision, () => records.yieldToLoop());
    const frames = new EntryFrames(records, kept, store.sizes);
    yield* frames.ofStore(first);
    yield* frames.of(uncommitted);
    kept.checkAllFound();
    yield encodeEndFrame(frames.count);
  })();
}

async function* indexFrames(
  store: MvccStore,
  records: SlicedRecords,
  revision: number,
  keys: KeyCount,
): AsyncGenerator<Uint8Array> {
  let chunks = 0;
  for (let next: string | null = ""; next !== null; chunks += 1) {
    const encoder: ChunkEncoder = new ChunkEncoder(
      store,
      next,
      revision,
      revision,
      store.sizes.snapshotChunkKeys,
    );
    while (!encoder.step()) await records.yieldToLoop();
    next = encoder.next;
    for (const frame of encodeIndexFrames(encoder.take(), store.sizes.indexFrameBytes)) {
      yield frame;
      await records.yieldToLoop();
    }
  }
  yield encodeIndexEndFrame(chunks, keys);
}

/** Checks entries, and copies them into frames: one for each slice. */
class EntryFrames {
  readonly #records: SlicedRecords;
  readonly #kept: KeptRevisions;
  readonly #sizes: StoreSizes;
  readonly #frames = new RecordsFrames();
  /** The entries below this revision are done. */
  #next: RevisionKey = { main: 0, sub: 0 };
  /** What this slice has cost so far. */
  #cost = 0;
  /** Records copied in all. */
  count = 0;

  constructor(records: SlicedRecords, kept: KeptRevisions, sizes: StoreSizes) {
    this.#sizes = sizes;
    this.#records = records;
    this.#kept = kept;
  }

  /** The stored records below revision `end`. */
  async *ofStore(end: number): AsyncGenerator<Uint8Array> {
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      this.#records.visitEntries(this.#next.main, this.#next.sub, (entry) => {
        this.#take(entry, end);
        if (entry.main >= end) return false;
        hasMore = this.#isSliceOver;
        return !hasMore;
      });
      yield* this.#endSlice();
    }
  }

  async *of(records: readonly StoredRecord[]): AsyncGenerator<Uint8Array> {
    for (const record of records) {
      this.#cost += 1;
      this.#takeRecord(record);
      if (this.#isSliceOver) yield* this.#endSlice();
    }
    yield* this.#endSlice();
  }

  get #isSliceOver(): boolean {
    return this.#cost >= this.#sizes.snapshotRecords || this.#frames.length >= this.#sizes.sliceBytes;
  }

  async *#endSlice(): AsyncGenerator<Uint8Array> {
    this.#cost = 0;
    if (this.#frames.length > 0) yield this.#frames.end();
    await this.#records.yieldToLoop();
  }

  #take(entry: StoredEntry, end: number): void {
    const { main, sub } = this.#next;
    // Reading a damaged store may return the same entries again and again.
    if ((entry.main - main || entry.sub - sub) < 0)
      throw new StoreCorrupt(`${recordName(entry.main, entry.sub)} is out of order`);
    this.#next = { main: entry.main, sub: entry.sub + 1 };
    this.#cost += ENTRY_COST;
    if (entry.isPack !== true) {
      if (entry.main < end) this.#takeRecord(entry);
      return;
    }
    const pack = new Pack(entry.sealed, entry.main, entry.sub).check();
    const from = pack.seek(main, sub);
    this.#cost += pack.count;
    if (from === 0 && entry.main < end && this.#keepsAll(pack)) {
      for (let i = 0; i < pack.count; i += 1) this.#kept.found(pack.main(i), pack.sub(i), pack.body(i));
      this.#frames.addEntry(entry);
      this.count += pack.count;
      return;
    }
    // The receiver packs these again.
    for (const record of pack.records().slice(from)) if (record.main < end) this.#takeRecord(record);
  }

  #keepsAll(pack: Pack): boolean {
    for (let i = 0; i < pack.count; i += 1) if (!this.#kept.has(pack.main(i), pack.sub(i))) return false;
    return true;
  }

  #takeRecord(record: StoredRecord): void {
    const { main, sub, sealed } = record;
    if (!this.#kept.has(main, sub)) return;
    this.#kept.found(main, sub, unseal(sealed, main, sub, recordName));
    this.#frames.addEntry(record);
    this.count += 1;
  }
}
