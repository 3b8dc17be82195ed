// Copies the entries of one file into another, in order and in steps, between which the first file is written to. Keys
// that change after they were copied are copied again. Values keep their seals, so damage stays detectable.

import type { StoreSizes } from "../kv/sizes.js";
import type { LmdbStats } from "./database.js";
import type { Environment } from "./environment.js";
import { damaged } from "./errors.js";
import { TAG_HEAD } from "./keys.js";
import type { StoreWatch } from "./store-watch.js";
import type { ValueCopies } from "./values.js";
import { LmdbWrites } from "./writes.js";

/** What an entry counts as in addition to its value, because small ones take time too. */
const ENTRY_BYTES = 256;

const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export class EntryCopy {
  readonly #from: Environment;
  readonly #to: Environment;
  readonly #values: ValueCopies;
  readonly #watch: StoreWatch;
  readonly #sizes: StoreSizes;
  /** The last key that was copied in order; null before the first. */
  #last: Buffer | null = null;
  /** Keys up to there that have changed since, as latin1. */
  readonly #changed = new Set<string>();
  /** What was written beyond there since the last step. The next one is that much longer, so that the copy ends. */
  #addedBytes = 0;
  /** The next batch. Its values share a buffer, because copies would become garbage that takes long to collect. */
  #added: { readonly key: Buffer; readonly sealed: Uint8Array }[] = [];
  #removed: Buffer[] = [];
  readonly #buffer: Buffer;
  #batchBytes = 0;

  /** `values` decodes for `from`. */
  constructor(from: Environment, to: Environment, values: ValueCopies, watch: StoreWatch, sizes: StoreSizes) {
    this.#from = from;
    this.#to = to;
    this.#values = values;
    this.#watch = watch;
    this.#sizes = sizes;
    this.#buffer = Buffer.allocUnsafeSlow(sizes.batchBytes + sizes.sliceBytes);
  }

  /** To be called for every key that is written or removed. */
  changes(key: Buffer, valueBytes: number): void {
    if (this.#last !== null && key.compare(this.#last) <= 0) this.#changed.add(key.toString("latin1"));
    else this.#addedBytes += valueBytes + ENTRY_BYTES;
  }

  /**
   * Nothing else may write meanwhile. Resolves with true if the files have the same entries now, and the copy is
   * flushed. Throws `StoreCorrupt`.
   */
  async step(): Promise<boolean> {
    this.#from.db.resetReadTxn();
    while (this.#changed.size > 0) await this.#slice(() => this.#readChanged());
    let left = this.#sizes.batchBytes + this.#addedBytes;
    this.#addedBytes = 0;
    let bytes: number;
    do {
      bytes = await this.#slice(() => this.#readFurther());
      left -= bytes;
    } while (bytes > 0 && left > 0);
    if (bytes > 0) {
      await this.#write();
      return false;
    }
    // lmdb flushes only a transaction that changes something.
    this.#changed.add(String.fromCharCode(TAG_HEAD));
    await this.#slice(() => this.#readChanged());
    await this.#write();
    const stored = entriesOf(this.#from);
    const copied = entriesOf(this.#to);
    // Reading a damaged tree may skip intact entries.
    if (stored !== copied) throw damaged(new Error(`it returns ${copied} of its ${stored} entries`));
    return true;
  }

  /** Adds to the batch what `read` takes, and returns how many bytes that counts as. */
  async #slice(read: () => void): Promise<number> {
    if (this.#batchBytes >= this.#sizes.batchBytes) await this.#write();
    const before = this.#batchBytes;
    this.#watch.risks?.(true);
    try {
      this.#values.lend(read);
    } catch (error) {
      throw damaged(error);
    } finally {
      this.#watch.risks?.(false);
    }
    await pause();
    return this.#batchBytes - before;
  }

  #readChanged(): void {
    const until = this.#batchBytes + this.#sizes.sliceBytes;
    let keys = 0;
    for (const name of this.#changed) {
      this.#changed.delete(name);
      const key = Buffer.from(name, "latin1");
      this.#take(key, this.#from.db.get(key));
      keys += 1;
      if (keys === this.#sizes.sliceEntries || this.#batchBytes >= until) return;
    }
  }

  #readFurther(): void {
    const until = this.#batchBytes + this.#sizes.sliceBytes;
    // The lowest key after the last one.
    const start = Buffer.concat([this.#last ?? Buffer.of(), Buffer.of(0)]);
    for (const { key, value } of this.#from.db.getRange({ start, limit: this.#sizes.sliceEntries })) {
      // In a damaged tree, lmdb may loop forever.
      if (this.#last !== null && this.#last.compare(key) >= 0) throw new Error("its keys are out of order");
      this.#last = Buffer.from(key);
      this.#take(this.#last, value);
      if (this.#batchBytes >= until) return;
    }
  }

  #take(key: Buffer, value: Uint8Array | undefined): void {
    const from = this.#batchBytes;
    const to = this.#batchBytes + (value?.length ?? 0);
    this.#batchBytes = to + ENTRY_BYTES;
    if (value === undefined) {
      this.#removed.push(key);
      return;
    }
    const sealed = to <= this.#buffer.length ? this.#buffer.subarray(from, to) : Buffer.alloc(value.length);
    sealed.set(value);
    this.#added.push({ key, sealed });
  }

  async #write(): Promise<void> {
    const { db } = this.#to;
    const added = this.#added;
    const removed = this.#removed;
    if (added.length + removed.length === 0) return;
    await this.#to.writing({ added, removed: removed.length }, async () => {
      const writes = new LmdbWrites();
      for (let i = 0; i < removed.length + added.length; i += 1) {
        if (i > 0 && i % this.#sizes.sliceEntries === 0) await pause();
        const entry = i < removed.length ? undefined : added[i - removed.length];
        writes.add(entry === undefined ? db.remove(removed[i]!) : db.put(entry.key, entry.sealed));
      }
      // Requested in the same turn as the last write, `flushed` refers to exactly that write.
      const flushed = db.flushed.then(() => {});
      flushed.catch(() => {});
      // The buffer is in use until every write has ended.
      await this.#to.answered(writes.done().then(() => flushed));
    });
    this.#added = [];
    this.#removed = [];
    this.#batchBytes = 0;
  }
}

function entriesOf({ db }: Environment): number {
  db.resetReadTxn();
  return (db.getStats() as LmdbStats).entryCount;
}
