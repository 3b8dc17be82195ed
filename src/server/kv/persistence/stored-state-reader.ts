// Reads the frames of a snapshot that has an index and the store's entries. The sender has checked each record, and
// the frames have checksums, so this only makes sure that all of them are there, and in order.
import { concatBytes } from "../../../base/bytes.js";
import { doubtfulPuts, repairKey } from "../legacy/revived-keys.js";
import { Pack } from "../records/pack.js";
import {
  byRevision,
  type Replacement,
  type RevisionKey,
  recordName,
  SEAL_BYTES,
  StoreCorrupt,
  type StoredEntry,
  unseal,
} from "../records/record-store.js";
import type { StoreSizes } from "../sizes.js";
import type { KeyIndex } from "../state/key-index.js";
import type { KeyMap } from "../state/key-map.js";
import type { KeyCount } from "./head.js";
import { IndexDecoder } from "./index-decoder.js";
import { BadSnapshot, type SnapshotFrame, type SnapshotHeader } from "./snapshot.js";

type StoredFrame = Extract<SnapshotFrame, { kind: "index" | "indexEnd" | "entries" }>;
type Revisions = Pick<SnapshotHeader, "revision" | "compactRevision">;

export class StoredStateReader {
  /** Those of the index, with space for their seals. */
  readonly chunks: Uint8Array[] = [];
  readonly #index: KeyIndex;
  readonly #decoder: IndexDecoder;
  readonly #replacement: Replacement;
  readonly #pause: () => Promise<void>;
  /** The beginning of the next chunk. */
  readonly #pieces: Uint8Array[] = [];
  #hasIndex = false;
  /** Puts whose records are yet to come, the next one last. */
  #doubtful: RevisionKey[] = [];
  /** The place of the last entry. */
  #last: RevisionKey = { main: 0, sub: 0 };

  constructor(index: KeyIndex, leaseOfKey: KeyMap<bigint>, to: Replacement, pause: () => Promise<void>) {
    this.#index = index;
    this.#decoder = new IndexDecoder(index, leaseOfKey);
    this.#replacement = to;
    this.#pause = pause;
  }

  /** Returns the number of records in the frame. Throws `BadSnapshot`. */
  async add(frame: StoredFrame, state: Revisions, sizes: StoreSizes): Promise<number> {
    const isInOrder = frame.kind === "entries" ? this.#hasIndex : !this.#hasIndex && this.#index.size === 0;
    if (!isInOrder) throw new BadSnapshot("the frames of the snapshot are out of order");
    let count = 0;
    try {
      if (frame.kind === "index") await this.#addPiece(frame.bytes, frame.endsChunk, sizes);
      else if (frame.kind === "indexEnd") await this.#endIndex(frame.chunks, frame.keys, state, sizes);
      else for (const entry of frame.entries) count += this.#recordsIn(entry, state);
    } catch (error) {
      // It is not the store here that is damaged.
      throw error instanceof StoreCorrupt ? new BadSnapshot(error.message, { cause: error }) : error;
    }
    if (frame.kind === "entries") await this.#replacement.load(frame.entries, true);
    await this.#pause();
    return count;
  }

  async #addPiece(bytes: Uint8Array, endsChunk: boolean, sizes: StoreSizes): Promise<void> {
    this.#pieces.push(bytes);
    if (!endsChunk) return;
    const pieces = this.#pieces.splice(0);
    const chunk = pieces.length === 1 ? bytes : concatBytes(pieces);
    this.chunks.push(chunk);
    for (const _ of this.#decoder.add(chunk.subarray(SEAL_BYTES), sizes)) await this.#pause();
  }

  async #endIndex(
    chunks: number,
    { live, sum }: KeyCount,
    state: Revisions,
    sizes: StoreSizes,
  ): Promise<void> {
    if (this.chunks.length !== chunks || this.#index.live !== live || this.#index.sum !== sum)
      throw new BadSnapshot("a part of the index is missing in the snapshot");
    this.#decoder.end();
    this.#hasIndex = true;
    this.#doubtful = await doubtfulPuts(this.#index, state.compactRevision, sizes, this.#pause);
    this.#doubtful.sort((a, b) => byRevision(b, a));
  }

  #recordsIn(entry: StoredEntry, { revision, compactRevision }: Revisions): number {
    const pack = entry.isPack === true ? new Pack(entry.sealed, entry.main, entry.sub).check() : null;
    const main = pack?.main(0) ?? entry.main;
    const sub = pack?.sub(0) ?? entry.sub;
    if ((main - this.#last.main || sub - this.#last.sub) <= 0 || entry.main > revision)
      throw new BadSnapshot("the records of the snapshot are out of order");
    this.#last = entry;
    while (this.#doubtful.length > 0 && byRevision(this.#doubtful.at(-1)!, entry) <= 0) {
      const put = this.#doubtful.pop()!;
      const sealed = pack?.find(put.main, put.sub) ?? entry.sealed;
      repairKey(this.#index, compactRevision, put, unseal(sealed, put.main, put.sub, recordName));
    }
    return pack?.count ?? 1;
  }

  /** To be called at the end of the snapshot. Throws `BadSnapshot`. */
  end(): void {
    if (!this.#hasIndex && this.chunks.length > 0)
      throw new BadSnapshot("a part of the index is missing in the snapshot");
  }
}
