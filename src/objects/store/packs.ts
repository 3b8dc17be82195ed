// The records of objects, appended to packs that fill a page each. Updating them in place would write a page for every
// object. Rules: the index is always what the committed directories make it, so a rollback has nothing to undo. And
// only the oldest directory is ever cleaned, so no deletion is forgotten before the row that it deletes (O9).
import { ByteWriter } from "../../base/bytes.js";
import {
  decodeDirectory,
  decodeRow,
  firstPackOf,
  hashOf,
  type Location,
  PACK_SPAN,
  type PackEntry,
  packOf,
  writeRow,
} from "./pack-format.js";
import { PackIndex } from "./pack-index.js";
import { type PackLimits, PackWriter } from "./pack-writer.js";
import { damaged, type Row, type Transaction, type Verified } from "./table.js";

/** Cleaning begins when the packs take this many times as much as the rows that are in use. */
const MOST_GROWTH = 1.5;
const MOST_GROWTH_WHEN_FULL = 1.01;
/** A commit cleans about this many times as much as it changes. */
const CLEANING_PACE = 3;
/** Deleting is quick however much it frees, so no more of that counts. */
const MOST_FREED_BYTES = 2 << 20;
/** So many directories are never worth cleaning. */
const FEW_DIRECTORIES = 4;
const NOTHING = new Uint8Array(0);

export interface PackSettings extends PackLimits {
  /** What a directory counts as, beside its rows. So cleaning merges small ones, of which a start would read many. */
  readonly directoryWeight: number;
  hashOf(id: string, seed: number): number;
}

/** A search has smaller sizes, and a worse hash. */
export const PACK_SETTINGS: PackSettings = {
  packBytes: 4000,
  directoryBytes: 1 << 20,
  directoryWeight: 16 << 10,
  hashOf,
};

/** Which directories there are. It is saved with them, and the names of its fields are a stored format. */
export interface Extent {
  readonly seed: number;
  readonly first: number;
  readonly next: number;
  /** About how many there are, so that the index need not grow while it is built. */
  readonly objects: number;
}

/** An object as it is now. */
export interface PackChange extends Row {
  readonly exists: boolean;
  /** The committed packs have a row of it. */
  readonly isPacked: boolean;
}

interface Cleaning {
  /** The places of the rows that the same transaction replaces. */
  readonly replaced: ReadonlySet<number>;
  /** It ends when it has freed this much, or has gone through directories that weigh `budget`. */
  readonly excess: number;
  readonly budget: number;
}

/** What is in the open transaction. */
interface Written {
  readonly extent: Extent;
  readonly directories: PackWriter["directories"];
  readonly cleanedWeight: number;
}

export class Packs {
  readonly #transaction: Transaction;
  readonly #settings: PackSettings;
  readonly #index: PackIndex;
  /** Null until the first object is packed. */
  #extent: Extent | null;
  /** Of all directories, with their rows. */
  #weight = 0;
  #written: Written | null = null;
  #wasRolledBack = false;

  /** Go through `load` next. */
  constructor(transaction: Transaction, extent: Extent | null, settings: PackSettings) {
    this.#transaction = transaction;
    this.#settings = settings;
    this.#extent = extent;
    this.#index = new PackIndex(extent?.objects ?? 0);
  }

  /** Reads all directories, one in each step. Like every method, it throws if it finds damage. */
  *load(): Generator<void> {
    const { first = 0, next = 0 } = this.#extent ?? {};
    for (let number = first; number < next; number += 1)
      yield this.#transaction.guard(() => this.#apply(this.#entriesOf(number)));
  }

  #apply(entries: readonly PackEntry[]): void {
    for (const entry of entries) this.#index.apply(entry);
    this.#weight += this.#weightOf(entries);
  }

  #weightOf(entries: readonly PackEntry[]): number {
    return entries.reduce((sum, { length }) => sum + length, this.#settings.directoryWeight);
  }

  #entriesOf(directory: number): PackEntry[] {
    return decodeDirectory(
      directory,
      this.#select("SELECT bytes FROM directories WHERE number = ?", directory),
    );
  }

  #select(sql: string, ...parameters: number[]): unknown {
    return (this.#transaction.statement(sql).get(...parameters) as { bytes: unknown } | undefined)?.bytes;
  }

  #hashOf(id: string): number {
    return this.#settings.hashOf(id, this.#extent?.seed ?? 0);
  }

  /** As it was committed. */
  get(id: string): Row | null {
    for (const location of this.#index.find(this.#hashOf(id))) {
      const row = this.#rowAt(location);
      if (row.id === id) return row;
    }
    return null;
  }

  #rowAt({ place, length }: Location): Row {
    const sql = "SELECT substr(bytes, ?, ?) AS bytes FROM packs WHERE number = ?";
    return decodeRow(checked(this.#select(sql, (place % PACK_SPAN) + 1, length, packOf(place)), length));
  }

  /** About the size of an object's record, without reading it. */
  sizeOf(id: string): number {
    return this.#index.find(this.#hashOf(id))[0]?.length ?? 0;
  }

  /** Adds the changes to the open transaction, and cleans. The first call's `seed` is kept for good. */
  write(changes: Iterable<PackChange>, seed: number): Extent {
    const before = this.#extent ?? { seed, first: 1, next: 1 };
    const writer = new PackWriter(this.#transaction, this.#settings, before.next);
    const replaced = new Set<number>();
    const row = new ByteWriter();
    let addedBytes = 0;
    let replacedBytes = 0;
    for (const change of changes) {
      if (!change.exists && !change.isPacked) continue;
      const hash = this.#settings.hashOf(change.id, before.seed);
      const old = change.isPacked ? this.#locationOf(change.id, hash) : null;
      row.clear();
      if (change.exists) writeRow(row, change);
      writer.add(hash, old?.place ?? null, change.exists ? row.finish() : NOTHING);
      if (old !== null) replaced.add(old.place);
      addedBytes += row.length;
      replacedBytes += old?.length ?? 0;
    }
    const { directoryWeight } = this.#settings;
    const liveBytes = this.#index.liveBytes + addedBytes - replacedBytes;
    const excess = this.#weight + addedBytes - MOST_GROWTH * liveBytes - FEW_DIRECTORIES * directoryWeight;
    const changedBytes = Math.max(addedBytes, Math.min(replacedBytes, MOST_FREED_BYTES));
    const budget = CLEANING_PACE * (changedBytes + directoryWeight);
    return this.#cleanAndEnd(before, writer, { replaced, excess, budget });
  }

  /** By how much the rows that are no longer in use exceed what is tolerated. */
  excessBytes(isDiskFull: boolean): number {
    const { directoryWeight } = this.#settings;
    const directories = (this.#extent?.next ?? 0) - (this.#extent?.first ?? 0);
    const rowBytes = this.#weight - directories * directoryWeight;
    const growth = isDiskFull ? MOST_GROWTH_WHEN_FULL : MOST_GROWTH;
    return rowBytes - growth * this.#index.liveBytes - FEW_DIRECTORIES * directoryWeight;
  }

  /** Like `write` without changes. Null if there is nothing to clean. */
  clean(isDiskFull: boolean): Extent | null {
    const excess = this.excessBytes(isDiskFull);
    if (this.#extent === null || excess <= 0) return null;
    const writer = new PackWriter(this.#transaction, this.#settings, this.#extent.next);
    const budget = CLEANING_PACE * this.#settings.directoryBytes;
    return this.#cleanAndEnd(this.#extent, writer, { replaced: new Set(), excess, budget });
  }

  #cleanAndEnd(before: Omit<Extent, "objects">, writer: PackWriter, cleaning: Cleaning): Extent {
    const { directoryWeight } = this.#settings;
    const { replaced } = cleaning;
    // On a full disk one directory is cleaned, which may be all that fits.
    const budget = this.#wasRolledBack ? 1 : cleaning.budget;
    let { excess } = cleaning;
    let cleanedWeight = 0;
    let { first } = before;
    for (; first < before.next && excess > 0 && cleanedWeight < budget; first += 1) {
      const entries = this.#entriesOf(first);
      const live = entries.filter(
        (entry) => entry.length > 0 && this.#index.isLive(entry) && !replaced.has(entry.place),
      );
      this.#clean(first, live, writer);
      cleanedWeight += this.#weightOf(entries);
      excess -= this.#weightOf(entries) - this.#weightOf(live) + directoryWeight;
    }
    writer.end();
    const { directories } = writer;
    const extent = {
      seed: before.seed,
      first,
      next: before.next + directories.length,
      objects: this.#index.count,
    };
    this.#written = { extent, directories, cleanedWeight };
    return extent;
  }

  /** Of an object that is known to be packed, so its row is read only if another has the same hash. */
  #locationOf(id: string, hash: number): Location {
    const all = this.#index.find(hash);
    const found = all.length === 1 ? all[0] : all.find((location) => this.#rowAt(location).id === id);
    if (found === undefined) throw damaged(`the record ${JSON.stringify(id)} is missing`);
    return found;
  }

  /** Copies the `live` rows of a directory forward, with their checksums, and deletes it with its packs. */
  #clean(directory: number, live: readonly PackEntry[], writer: PackWriter): void {
    let pack: { readonly number: number; readonly bytes: unknown } = { number: 0, bytes: null };
    for (const { hash, place, length } of live) {
      const number = packOf(place);
      const offset = place % PACK_SPAN;
      if (pack.number !== number)
        pack = { number, bytes: this.#select("SELECT bytes FROM packs WHERE number = ?", number) };
      writer.add(hash, place, checked(pack.bytes, offset + length).subarray(offset, offset + length));
    }
    const statement = (sql: string) => this.#transaction.statement(sql);
    statement("DELETE FROM packs WHERE number >= ? AND number < ?").run(
      firstPackOf(directory),
      firstPackOf(directory + 1),
    );
    statement("DELETE FROM directories WHERE number = ?").run(directory);
  }

  /** Call one of these two when the transaction has ended. */
  committed(): void {
    this.#wasRolledBack = false;
    if (this.#written === null) return;
    const { extent, directories, cleanedWeight } = this.#written;
    for (const entries of directories) this.#apply(entries);
    this.#extent = extent;
    this.#weight -= cleanedWeight;
    this.#written = null;
  }

  rolledBack(): void {
    this.#wasRolledBack = true;
    this.#written = null;
  }

  /** Verifies the directory after `position`; null at the end. The rows are verified with their objects. */
  verifyAfter(position: number): Verified | null {
    const next = Math.max(position + 1, this.#extent?.first ?? 1);
    if (next >= (this.#extent?.next ?? 1)) return null;
    this.#transaction.guard(() => this.#entriesOf(next));
    return { position: next, bytes: PACK_SPAN };
  }
}

function checked(bytes: unknown, leastLength: number): Uint8Array {
  if (ArrayBuffer.isView(bytes) && bytes.byteLength >= leastLength) return bytes as Uint8Array;
  throw damaged("a pack of objects is missing, or too short");
}
