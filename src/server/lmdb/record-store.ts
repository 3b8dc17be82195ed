// Stores records in lmdb, keyed by revision. lmdb has no checksums, so every value is sealed. `safeRestore` makes sure
// that after a crash only flushed data counts.

import { assert } from "../../base/assert.js";
import { isNoSpace } from "../../base/no-space.js";
import { SINCE } from "../../base/protocol-versions.js";
import { decodeMeta } from "../../library/for-products/storage.js";
import { versionInForce } from "../../paxos/cluster/roster.js";
import {
  chunkName,
  headName,
  type ReadRecord,
  type RecordBatch,
  type RecordStore,
  type Replacement,
  type RevisionKey,
  sealedCopy,
  type TakeEntry,
  type TakeRecord,
  unseal,
} from "../kv/records/record-store.js";
import { STORE_SIZES } from "../kv/sizes.js";
import { spareAddressSpace } from "./address-space.js";
import { BackgroundPace } from "./background-pace.js";
import type { LmdbStats } from "./database.js";
import { damaged, reading } from "./errors.js";
import type { Change, RoomSource } from "./growth.js";
import { AREAS, areaEnd, chunkKey, recordKey, TAG_CHUNK, TAG_END, TAG_HEAD } from "./keys.js";
import { RecordEntries, type UnreadRecord } from "./record-entries.js";
import { LmdbReplacement } from "./replacement.js";
import { type ReadDatabase, StoreFile } from "./store-file.js";
import { type StoreWatch, UNWATCHED } from "./store-watch.js";
import { ValueCopies } from "./values.js";
import { LmdbWrites, sizeOf } from "./writes.js";

/** To remove a record changes a page of the tree, and perhaps that of a pack. */
const PAGES_PER_REMOVAL = 2;
/** The head begins with area and revision, followed by the owner's bytes. */
const HEAD_FACTS = 10;
const PASS: (head: Uint8Array) => void = () => {};
const SYSTEM: RoomSource = { spareAddressSpace };

export class LmdbRecordStore implements RecordStore {
  /** Even a small commit takes several syncs, which delay those of the log. */
  readonly commitAfter = { bytes: 1 << 20, ms: 1000 };
  readonly #file: StoreFile;
  readonly #values: ValueCopies;
  readonly #watch: StoreWatch;
  readonly #entries: RecordEntries;
  /** For writes that remove a range of keys, slice by slice. */
  readonly #clearing: Change;
  readonly #pace = new BackgroundPace();
  /** A replacement's records are in another area, which becomes this one with a commit. */
  #area = 0;
  /** Areas that were replaced, until a later commit has removed them. */
  #leftAreas: number[] = [];
  /** Records of this area that a commit should have removed, but had no space to. */
  #needless: readonly RevisionKey[] = [];
  /** A commit has failed, and may have left packs that overlap those of the next one. */
  #hasLeftovers = false;

  private constructor(file: StoreFile, values: ValueCopies, watch: StoreWatch) {
    this.#file = file;
    this.#clearing = { added: [], removed: file.sizes.sliceEntries };
    this.#values = values;
    this.#watch = watch;
    this.#entries = new RecordEntries(file, values, () => this.yieldToLoop());
  }

  /**
   * Opens or creates the store in its own directory. Throws `StoreCorrupt`, `DataDirectoryError` or an error of the
   * system. If there is a head, it is passed to `look`, which may throw, before leftovers are removed, because in
   * another format they may have a meaning.
   */
  static async open(
    directory: string,
    watch = UNWATCHED,
    look = PASS,
    room = SYSTEM,
    sizes = STORE_SIZES,
  ): Promise<LmdbRecordStore> {
    const values = new ValueCopies();
    const store = new LmdbRecordStore(
      await StoreFile.open(directory, values, watch, room, sizes),
      values,
      watch,
    );
    try {
      await store.#takeUp(look);
    } catch (error) {
      await store.close();
      throw error;
    }
    return store;
  }

  risk<T>(read: () => T): T {
    this.#watch.risks?.(true);
    try {
      return read();
    } finally {
      this.#watch.risks?.(false);
    }
  }

  get #db(): ReadDatabase {
    return this.#file.db;
  }

  #writing(change: Change, write: () => Promise<void>, bytes?: number): Promise<void> {
    return this.#file.writing(change, write, bytes);
  }

  #answered(answer: Promise<unknown>): Promise<void> {
    return this.#file.answered(answer);
  }

  /** Reads the head, and removes remains of incomplete commits and replacements. */
  async #takeUp(look: (head: Uint8Array) => void): Promise<void> {
    const facts = this.#readHead();
    let revision = 0;
    if (facts !== undefined) {
      look(facts.subarray(HEAD_FACTS));
      const view = Buffer.from(facts.buffer, facts.byteOffset, facts.length);
      this.#area = view.readUInt16BE(0);
      revision = view.readUInt32BE(2) * 2 ** 32 + view.readUInt32BE(6);
    }
    await this.#writing(this.#clearing, async () => {
      await this.#removeKeys(recordKey(0, 0, 0), recordKey(this.#area, 0, 0));
      await this.#removeKeys(recordKey(this.#area, revision + 1, 0), Buffer.of(TAG_CHUNK));
    });
  }

  #readHead(): Uint8Array | undefined {
    const sealed = reading(() => this.#db.getBinary(Buffer.of(TAG_HEAD)));
    return sealed === undefined ? undefined : unseal(sealed, 0, 0, headName);
  }

  async #removeKeys(start: Buffer, end: Buffer): Promise<void> {
    for (let from = start; ;) {
      const writes = new LmdbWrites();
      let key: Uint8Array = from;
      this.#db.resetReadTxn();
      for (key of this.#db.getKeys({ start, end, limit: this.#file.sizes.sliceEntries })) {
        // In a damaged tree, lmdb may return removed keys again and again.
        if (Buffer.compare(key, from) < 0) throw damaged(new Error("it returns keys that were removed"));
        writes.add(this.#file.remove(key as Buffer));
      }
      if (writes.isEmpty) return;
      from = Buffer.concat([key, Buffer.of(0)]);
      await this.#answered(writes.done());
      this.#watch.goesOn?.();
    }
  }

  head(): Uint8Array | undefined {
    return this.#readHead()?.subarray(HEAD_FACTS);
  }

  read(main: number, sub: number): Uint8Array | undefined {
    const body = this.peek(main, sub);
    return body === undefined ? undefined : this.#values.copy(body);
  }

  peek(main: number, sub: number): Uint8Array | undefined {
    return this.#entries.peek(this.#area, main, sub);
  }

  scan(main: number, sub: number, limit: number): ReadRecord[] {
    const found: ReadRecord[] = [];
    if (limit === 0) return found;
    this.visit(
      main,
      sub,
      (main, sub, body) => found.push({ main, sub, body: this.#values.copy(body) }) < limit,
    );
    return found;
  }

  visit(main: number, sub: number, take: TakeRecord): void {
    this.#entries.visit(this.#area, main, sub, take);
  }

  visitEntries(main: number, sub: number, take: TakeEntry): void {
    this.#entries.visitEntries(this.#area, main, sub, take);
  }

  /** Whether lmdb returns as many keys as it counts. If not, its pages are damaged. */
  showsEveryKey(): boolean {
    return reading(() => {
      const { entryCount } = this.#db.getStats() as LmdbStats;
      let shown = 0;
      // In a damaged tree, lmdb may loop forever.
      for (const _ of this.#db.getKeys({ limit: entryCount + 1 })) shown += 1;
      return shown === entryCount;
    });
  }

  /**
   * Returns all records without reading them, so that a damaged one does not hide the others. Throws `StoreCorrupt`.
   */
  everything(): Iterable<UnreadRecord> {
    return this.#entries.everything(this.#area);
  }

  chunk(generation: number, number: number): Uint8Array | undefined {
    const sealed = reading(() => this.#db.getBinary(chunkKey(generation, number)));
    if (sealed === undefined) return undefined;
    return unseal(sealed, generation, number, chunkName);
  }

  mayPack(meta: Uint8Array): boolean {
    return versionInForce(decodeMeta(meta)?.roster ?? null) >= SINCE.packs;
  }

  /** Records may need several transactions. They are written before the head, without which they do not count. */
  async commit(batch: RecordBatch): Promise<void> {
    const added = [...batch.append, ...batch.chunks, { sealed: batch.head }];
    await this.#writing({ added, removed: 0 }, () => this.#commit(batch));
    this.#needless = this.#needless.concat(batch.remove);
    try {
      const change = {
        added: [],
        removed: Math.max(PAGES_PER_REMOVAL * this.#needless.length, this.#file.sizes.sliceEntries),
      };
      await this.#writing(change, () => this.#tidy(batch.keepGenerations), sizeOf(added));
    } catch (error) {
      // The commit is already durable. A later one removes the rest.
      if (!isNoSpace(error)) throw error;
    }
  }

  async #commit(batch: RecordBatch): Promise<void> {
    const first = batch.append[0];
    if (this.#hasLeftovers && first !== undefined) {
      await this.#removeKeys(recordKey(this.#area, first.main, first.sub), areaEnd(this.#area));
    }
    const mayPack = batch.mayPack === true;
    this.#hasLeftovers = mayPack;
    await this.#entries.append(this.#area, batch.append, mayPack);
    const chunks = new LmdbWrites();
    for (const { generation, number, sealed } of batch.chunks) {
      chunks.add(this.#put(chunkKey(generation, number), sealed));
      await this.yieldToLoop();
    }
    // Must succeed before the head is written. If there was no space for the chunks, there may still be enough for the
    // head.
    await this.#answered(chunks.done());
    const facts = Buffer.alloc(HEAD_FACTS + batch.head.length);
    facts.writeUInt16BE(this.#area, 0);
    facts.writeUInt32BE(Math.floor(batch.revision / 2 ** 32), 2);
    facts.writeUInt32BE(batch.revision % 2 ** 32, 6);
    facts.set(batch.head, HEAD_FACTS);
    const head = new LmdbWrites();
    head.add(this.#put(Buffer.of(TAG_HEAD), sealedCopy(facts, 0, 0)));
    // Requested in the same turn as the write, `flushed` refers to exactly that write.
    const since = performance.now();
    await this.#answered(Promise.all([head.done(), this.#db.flushed]));
    this.#hasLeftovers = false;
    this.#watch.committed?.(performance.now() - since);
    // The read transaction must be renewed in this turn, so that the new records are visible.
    this.#db.resetReadTxn();
  }

  /** Removes what the durable head does not need. */
  async #tidy(keepGenerations: readonly number[]): Promise<void> {
    await this.#entries.remove(this.#area, this.#needless, () => this.rest());
    this.#needless = [];
    await this.#removeOtherGenerations(keepGenerations);
    for (const area of this.#leftAreas) await this.#forget(area);
    this.#leftAreas = [];
  }

  #put(key: Buffer, sealed: Uint8Array): Promise<unknown> {
    return this.#file.put(key, sealed);
  }

  remove(revisions: readonly RevisionKey[]): Promise<void> {
    const change = { added: [], removed: PAGES_PER_REMOVAL * revisions.length };
    return this.#writing(change, () => this.#entries.remove(this.#area, revisions, () => this.rest()));
  }

  async #removeOtherGenerations(kept: readonly number[]): Promise<void> {
    let from = 0;
    for (const generation of [...kept].sort((a, b) => a - b)) {
      await this.#removeKeys(chunkKey(from, 0), chunkKey(generation, 0));
      from = generation + 1;
    }
    await this.#removeKeys(chunkKey(from, 0), Buffer.of(TAG_END));
  }

  async replacement(mayPack = false): Promise<Replacement> {
    const area = (this.#area + 1) % AREAS;
    await this.#writing(this.#clearing, () => this.#forget(area));
    return new LmdbReplacement(area, mayPack, {
      file: this.#file,
      pause: () => this.yieldToLoop(),
      forget: () => this.#writing(this.#clearing, () => this.#forget(area)),
    });
  }

  async #forget(area: number): Promise<void> {
    await this.#removeKeys(recordKey(area, 0, 0), areaEnd(area));
  }

  adopt(replacement: Replacement): void {
    assert(replacement instanceof LmdbReplacement, "a replacement comes from the store that adopts it");
    this.#leftAreas.push(this.#area);
    this.#area = replacement.area;
    this.#entries.forgetPacks();
    this.#needless = [];
    this.#db.resetReadTxn();
  }

  yieldToLoop(): Promise<void> {
    this.#watch.goesOn?.();
    return new Promise((resolve) => setImmediate(resolve));
  }

  rest(): Promise<void> {
    this.#watch.goesOn?.();
    return this.#pace.rest();
  }

  size(): { total: number; inUse: number } {
    const { total, inUse } = this.#file.extent();
    return { total, inUse };
  }

  defragment(): Promise<void> {
    return this.#file.defragment();
  }

  condemn(reason: string): Promise<void> {
    return this.#watch.condemn(reason);
  }

  async close(): Promise<void> {
    try {
      await this.#file.close();
    } finally {
      await this.#watch.closed();
    }
  }
}
