// A second set of records in an area of its own, for a snapshot that replaces the whole state. They are written in
// batches, each while the next one is filled. Rule: the memory of a batch is used again only after it was written.
import { isNoSpace } from "../../base/no-space.js";
import { encodePack, packEnd, recordsIn } from "../kv/records/pack.js";
import type { Replacement, StoredEntry } from "../kv/records/record-store.js";
import type { StoreSizes } from "../kv/sizes.js";
import { packKey, recordKey } from "./keys.js";
import type { StoreFile } from "./store-file.js";
import { LmdbWrites } from "./writes.js";

/** Its values share a buffer, because as much garbage as the snapshot is long would take long to collect. */
class Batch {
  entries: StoredEntry[] = [];
  bytes = 0;
  readonly #memory: ArrayBufferLike;

  /** It has room for the slice of records that completes it. */
  constructor({ batchBytes, sliceBytes }: StoreSizes) {
    this.#memory = Buffer.allocUnsafeSlow(batchBytes + sliceBytes).buffer;
  }

  allocate(length: number): Uint8Array {
    const at = this.bytes;
    this.bytes += length;
    return this.bytes > this.#memory.byteLength
      ? new Uint8Array(length)
      : new Uint8Array(this.#memory, at, length);
  }
}

export interface ReplacementPorts {
  readonly file: Pick<StoreFile, "writing" | "put" | "answered" | "sizes">;
  pause(): Promise<void>;
  /** Removes everything from the area. */
  forget(): Promise<void>;
}

export class LmdbReplacement implements Replacement {
  readonly area: number;
  readonly #mayPack: boolean;
  readonly #ports: ReplacementPorts;
  #filling: Batch;
  #other: Batch;
  /** The write of the other batch. */
  #written: Promise<void> = Promise.resolve();

  constructor(area: number, mayPack: boolean, ports: ReplacementPorts) {
    this.area = area;
    this.#mayPack = mayPack;
    this.#ports = ports;
    this.#filling = new Batch(ports.file.sizes);
    this.#other = new Batch(ports.file.sizes);
  }

  async load(entries: readonly StoredEntry[], hasMore = false): Promise<void> {
    const { packRecords, batchBytes } = this.#ports.file.sizes;
    const batch = this.#filling;
    const records: readonly StoredEntry[] = this.#mayPack ? entries : entries.flatMap(recordsIn);
    for (let from = 0, to = 0; from < records.length; from = to) {
      to = this.#mayPack ? packEnd(records, from, packRecords) : from + 1;
      const last = records[to - 1]!;
      const isNewPack = to - from > 1;
      const sealed = isNewPack
        ? encodePack(batch, last, records.slice(from, to))
        : batch.allocate(last.sealed.length);
      if (!isNewPack) sealed.set(last.sealed);
      batch.entries.push({
        main: last.main,
        sub: last.sub,
        sealed,
        isPack: isNewPack || last.isPack === true,
      });
    }
    if (hasMore && batch.bytes < batchBytes) return;
    await this.#written;
    this.#filling = this.#other;
    this.#other = batch;
    this.#written = this.#write(batch);
    // If it fails, the next call reports that.
    if (hasMore) this.#written.catch(() => {});
    else await this.#written;
  }

  async #write(batch: Batch): Promise<void> {
    const { file, pause } = this.#ports;
    const { entries } = batch;
    await file.writing({ added: entries, removed: 0 }, async () => {
      const writes = new LmdbWrites();
      for (const [i, { main, sub, sealed, isPack }] of entries.entries()) {
        if (i > 0 && i % file.sizes.sliceEntries === 0) await pause();
        writes.add(file.put((isPack ? packKey : recordKey)(this.area, main, sub), sealed));
      }
      await file.answered(writes.done());
    });
    batch.entries = [];
    batch.bytes = 0;
  }

  async abandon(): Promise<void> {
    // Without space for that write, it is abandoned all the same. Any other failure is final, and is not hidden.
    await this.#written.catch((error: unknown) => {
      if (!isNoSpace(error)) throw error;
    });
    await this.#ports.forget();
  }
}
