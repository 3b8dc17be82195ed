// Keeps a small part of the state, such as the leases, in the record store: every commit adds a chunk with what has
// changed. When most of that is outdated, a commit writes everything again, under another generation. Rule: no chunk
// that a durable head counts is overwritten, because a crash could leave the new chunk with the old head.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { StoreSizes } from "../sizes.js";
import { type CheckpointChunk, chunkName, type RecordStore, StoreCorrupt, seal } from "./record-store.js";

/** Where the journal is. */
export interface JournalPlace {
  readonly generation: number;
  /** 0: nothing was ever stored. */
  readonly chunks: number;
  /** Length of these chunks. */
  readonly bytes: number;
}

/** A part of the state that is kept in a journal. */
export interface Journaled<Change> {
  /** About how long a journal of the present state would be. */
  readonly journalBytes: number;
  /** Changes that write the whole state into an empty journal. They must not change any more. */
  all(): Iterable<Change>;
  /** Returns what has changed since the last call. */
  takeUncommitted(): readonly Change[];
  /** The commit that took these changes has failed. */
  notCommitted(changes: readonly Change[]): void;
  /** Repeats a change that was read from the store or a snapshot. */
  restore(change: Change): void;
}

export type WriteChange<Change> = (writer: ByteWriter, change: Change) => void;
/** What it returns means nothing if the reader has failed. */
export type ReadChange<Change> = (reader: ByteReader) => Change;

/** What one commit adds to the journal. */
export interface JournalEntry {
  readonly place: JournalPlace;
  readonly chunks: readonly CheckpointChunk[];
}

/** The part of a journal that one commit writes. Everything about the state is taken when it is created. */
export class JournalCommit<Change> {
  readonly #state: Journaled<Change>;
  readonly #write: WriteChange<Change>;
  readonly #place: JournalPlace;
  readonly #taken: readonly Change[];
  readonly #written: readonly Change[];
  readonly #chunkBytes: number;

  /** `isReplaced`: the journal belongs to another state. */
  constructor(
    state: Journaled<Change>,
    write: WriteChange<Change>,
    before: JournalPlace,
    isReplaced: boolean,
    sizes: StoreSizes,
  ) {
    this.#chunkBytes = sizes.journalChunkBytes;
    this.#state = state;
    this.#write = write;
    this.#taken = state.takeUncommitted();
    const outdated = before.bytes - state.journalBytes;
    const isRewrite = isReplaced || outdated > Math.max(sizes.journalOutdatedBytes, state.journalBytes);
    this.#place = isRewrite ? { generation: before.generation + 1, chunks: 0, bytes: 0 } : before;
    this.#written = isRewrite ? [...state.all()] : this.#taken;
  }

  async encode(yieldToLoop: () => Promise<void>): Promise<JournalEntry> {
    const { generation } = this.#place;
    let { chunks, bytes } = this.#place;
    const added: CheckpointChunk[] = [];
    for (let at = 0; at < this.#written.length;) {
      if (added.length > 0) await yieldToLoop();
      const writer = ByteWriter.forShort();
      // For the seal.
      writer.u32(0);
      for (; at < this.#written.length && writer.length < this.#chunkBytes; at += 1) {
        this.#write(writer, this.#written[at]!);
      }
      const body = writer.take();
      added.push({ generation, number: chunks, sealed: seal(body, generation, chunks) });
      chunks += 1;
      bytes += body.length;
    }
    return { place: { generation, chunks, bytes }, chunks: added };
  }

  /** A later commit includes all of this again. */
  notCommitted(): void {
    this.#state.notCommitted(this.#taken);
  }
}

/** Repeats the whole journal. Throws `StoreCorrupt`. */
export async function loadJournal<Change>(
  records: RecordStore,
  place: JournalPlace,
  read: ReadChange<Change>,
  state: Journaled<Change>,
): Promise<void> {
  for (let number = 0; number < place.chunks; number += 1) {
    const body = records.chunk(place.generation, number);
    if (body === undefined) throw new StoreCorrupt(`${chunkName(place.generation, number)} is missing`);
    const reader = new ByteReader(body);
    while (!reader.atEnd && !reader.failed) {
      const change = read(reader);
      if (!reader.failed) state.restore(change);
    }
    if (reader.failed) {
      const name = chunkName(place.generation, number);
      throw new StoreCorrupt(`${name} cannot be decoded, although its checksum is correct`);
    }
    await records.yieldToLoop();
  }
}
