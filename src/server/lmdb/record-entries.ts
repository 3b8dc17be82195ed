// Keeps records as entries of lmdb: large ones alone, and small ones together in packs, because an entry costs far more
// than its bytes. Rule: entries never overlap, and the key of each is at or above the revisions in it, so the first
// entry from a revision on is the only one that can have its record.
import { ByteBlocks } from "../../base/byte-blocks.js";
import { encodePack, Pack, packEnd } from "../kv/records/pack.js";
import {
  byRevision,
  type RevisionKey,
  recordName,
  type StoredEntry,
  type StoredRecord,
  type TakeEntry,
  type TakeRecord,
  unseal,
} from "../kv/records/record-store.js";
import { damaged, reading } from "./errors.js";
import { areaEnd, checkRecordKey, isPackKey, mainOf, packKey, recordKey, subOf } from "./keys.js";
import { PackHints } from "./pack-hints.js";
import type { StoreFile } from "./store-file.js";
import type { ValueCopies } from "./values.js";
import { LmdbWrites } from "./writes.js";

/** Used again and again, since lmdb copies keys at once. */
const RECORD_KEY = recordKey(0, 0, 0);
const PACK_KEY = packKey(0, 0, 0);

type Write = () => Promise<unknown>;

export interface UnreadRecord extends RevisionKey {
  /** Throws `StoreCorrupt`. */
  read(): Uint8Array;
}

/** Methods that write must be called during `StoreFile.writing`. Those that read throw `StoreCorrupt`. */
export class RecordEntries {
  readonly #file: StoreFile;
  readonly #values: ValueCopies;
  readonly #pause: () => Promise<void>;
  readonly #hints = new PackHints();
  readonly #blocks = new ByteBlocks(1 << 18);
  /** The last removal. They run one after the other, because each writes what it has read of a pack. */
  #removal: Promise<unknown> = Promise.resolve();

  constructor(file: StoreFile, values: ValueCopies, pause: () => Promise<void>) {
    this.#file = file;
    this.#values = values;
    this.#pause = pause;
  }

  /** The record without its seal, valid until lmdb reads something else. */
  peek(area: number, main: number, sub: number): Uint8Array | undefined {
    const sealed =
      this.#inKnownPack(area, main, sub) ??
      this.#get(recordKey(area, main, sub, RECORD_KEY)) ??
      this.#inNextPack(area, main, sub);
    return sealed === undefined ? undefined : unseal(sealed, main, sub, recordName);
  }

  #inKnownPack(area: number, main: number, sub: number): Uint8Array | undefined {
    if (!this.#hints.find(main, sub)) return undefined;
    const pack = this.#packAt(area, this.#hints.foundMain, this.#hints.foundSub);
    const sealed = pack?.find(main, sub);
    if (sealed === undefined) this.#hints.drop(main);
    return sealed;
  }

  #inNextPack(area: number, main: number, sub: number): Uint8Array | undefined {
    const [key] = this.#keysFrom(area, main, sub, 1);
    if (key === undefined || !isPackKey(key)) return undefined;
    const place = { main: mainOf(key), sub: subOf(key) };
    const pack = this.#packAt(area, place.main, place.sub);
    const sealed = pack?.find(main, sub);
    if (pack === undefined || sealed === undefined) return undefined;
    this.#hints.add(main, { main: pack.main(0), sub: pack.sub(0) }, place);
    return sealed;
  }

  #packAt(area: number, main: number, sub: number): Pack | undefined {
    const bytes = this.#get(packKey(area, main, sub, PACK_KEY));
    return bytes === undefined ? undefined : new Pack(bytes, main, sub);
  }

  #get(key: Buffer): Uint8Array | undefined {
    try {
      const bytes = this.#file.db.getBinaryFast(key);
      // lmdb has changed the length of its buffer, which the methods of arrays do not notice.
      return bytes === undefined ? undefined : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    } catch (error) {
      throw damaged(error);
    }
  }

  /** The keys of the first entries from this revision on. No value is read, so none has to come from the disk. */
  #keysFrom(area: number, main: number, sub: number, limit: number): Uint8Array[] {
    const range = { start: recordKey(area, main, sub, RECORD_KEY), end: areaEnd(area), limit };
    const keys = reading(() => [...this.#file.db.getKeys(range)]);
    for (const key of keys) checkRecordKey(key);
    return keys;
  }

  /** To be called when the records of another area are used. */
  forgetPacks(): void {
    this.#hints.clear();
  }

  visit(area: number, main: number, sub: number, take: TakeRecord): void {
    this.visitEntries(area, main, sub, (entry) => visitEntry(entry, main, sub, take));
  }

  visitEntries(area: number, main: number, sub: number, take: TakeEntry): void {
    this.#values.lend(() => {
      const walk = reading(() => this.#range(area, main, sub)[Symbol.iterator]());
      const next = () => walk.next();
      for (let step = reading(next); step.done !== true; step = reading(next)) {
        let goesOn = false;
        try {
          // Outside `reading`, because an error thrown by `take` does not mean damage.
          goesOn = take(entryOf(step.value.key, step.value.value));
        } finally {
          if (!goesOn) walk.return?.();
        }
        if (!goesOn) return;
      }
    });
  }

  /** Returns all records without reading them, so that a damaged one does not hide the others. */
  *everything(area: number): Generator<UnreadRecord> {
    const walk = reading(() => this.#range(area, 0, 0)[Symbol.iterator]());
    const next = () => walk.next();
    try {
      for (let step = reading(next); step.done !== true; step = reading(next)) {
        yield* unreadIn(step.value.key, step.value.value);
      }
    } finally {
      walk.return?.();
    }
  }

  #range(area: number, main: number, sub: number) {
    return this.#file.db.getRange({ start: recordKey(area, main, sub), end: areaEnd(area) });
  }

  /** The records are ascending, and above all others of the area. */
  async append(area: number, records: readonly StoredRecord[], mayPack: boolean): Promise<void> {
    const { packRecords, appendedEntries } = this.#file.sizes;
    const writes = new LmdbWrites();
    for (let from = 0, puts = 1; from < records.length; puts += 1) {
      const to = mayPack ? packEnd(records, from, packRecords) : from + 1;
      const first = records[from]!;
      const last = records[to - 1]!;
      if (first === last) {
        writes.add(this.#file.put(recordKey(area, last.main, last.sub, RECORD_KEY), last.sealed));
      } else {
        writes.add(this.#putPack(area, last, records.slice(from, to)));
        this.#hints.add(first.main, first, last);
        this.#hints.add(last.main, first, last);
      }
      from = to;
      if (puts % appendedEntries === 0) await this.#pause();
    }
    await this.#file.answered(writes.done());
  }

  #putPack(area: number, place: RevisionKey, records: readonly StoredRecord[]): Promise<unknown> {
    const key = packKey(area, place.main, place.sub, PACK_KEY);
    return this.#file.put(key, encodePack(this.#blocks, place, records));
  }

  /** A pack is written again with the records that are left, so it gives their space back. */
  remove(area: number, revisions: readonly RevisionKey[], rest: () => Promise<void>): Promise<void> {
    const { sortedRemovals } = this.#file.sizes;
    const removal = this.#removal.then(async () => {
      for (let from = 0; from < revisions.length; from += sortedRemovals) {
        const sorted = revisions.slice(from, from + sortedRemovals).sort(byRevision);
        // Written in one turn, because lmdb begins a transaction for each turn, and syncs it.
        const writes = new LmdbWrites();
        for (const write of await this.#writesToRemove(area, sorted, rest)) writes.add(write());
        await this.#file.answered(writes.done());
      }
    });
    this.#removal = Promise.allSettled([removal]);
    return removal;
  }

  async #writesToRemove(
    area: number,
    revisions: readonly RevisionKey[],
    rest: () => Promise<void>,
  ): Promise<Write[]> {
    const writes: Write[] = [];
    this.#file.db.resetReadTxn();
    for (let from = 0; from < revisions.length; await rest()) {
      const keys = this.#keysFrom(
        area,
        revisions[from]!.main,
        revisions[from]!.sub,
        this.#file.sizes.searchedKeys,
      );
      if (keys.length === 0) break;
      // At least one is dealt with, because a damaged tree may return lower keys.
      let to = from + 1;
      for (const key of keys) {
        const place = { main: mainOf(key), sub: subOf(key) };
        while (to < revisions.length && byRevision(revisions[to]!, place) <= 0) to += 1;
        const write = to > from ? this.#writeToRemove(area, key, revisions.slice(from, to)) : null;
        if (write !== null) writes.push(write);
        from = to;
      }
    }
    return writes;
  }

  /** Null if the entry has none of these records. */
  #writeToRemove(area: number, key: Uint8Array, gone: readonly RevisionKey[]): Write | null {
    const place = { main: mainOf(key), sub: subOf(key) };
    for (const { main } of gone) this.#hints.drop(main);
    if (isPackKey(key)) {
      const left = this.#packAt(area, place.main, place.sub)?.check().without(gone) ?? null;
      if (left === null) return null;
      if (left.length > 0) {
        const pack = encodePack(this.#blocks, place, left);
        return () => this.#file.put(key as Buffer, pack);
      }
    } else if (byRevision(gone.at(-1)!, place) !== 0) return null;
    return () => this.#file.remove(key as Buffer);
  }
}

function entryOf(key: Uint8Array, sealed: Uint8Array): StoredEntry {
  checkRecordKey(key);
  return { main: mainOf(key), sub: subOf(key), sealed, isPack: isPackKey(key) };
}

/** Passes on the entry's records from revision (`main`, `sub`) on. Returns whether to go on. */
function visitEntry(entry: StoredEntry, main: number, sub: number, take: TakeRecord): boolean {
  const { main: keyMain, sub: keySub, sealed } = entry;
  if (entry.isPack !== true) return take(keyMain, keySub, unseal(sealed, keyMain, keySub, recordName));
  const pack = new Pack(sealed, keyMain, keySub).check();
  for (let i = pack.seek(main, sub); i < pack.count; i += 1) {
    if (!take(pack.main(i), pack.sub(i), pack.body(i))) return false;
  }
  return true;
}

function unreadIn(key: Uint8Array, value: Uint8Array): UnreadRecord[] {
  checkRecordKey(key);
  const main = mainOf(key);
  const sub = subOf(key);
  if (!isPackKey(key)) return [{ main, sub, read: () => unseal(value, main, sub, recordName) }];
  try {
    const pack = new Pack(value, main, sub).check();
    return Array.from({ length: pack.count }, (_, i) => {
      return { main: pack.main(i), sub: pack.sub(i), read: () => pack.body(i) };
    });
  } catch (error) {
    const read = (): never => {
      throw error;
    };
    return [{ main, sub, read }];
  }
}
