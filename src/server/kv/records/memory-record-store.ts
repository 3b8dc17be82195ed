// A record store in memory, for the simulator, the browser and tests. The medium outlives the store, as a disk outlives
// a process: after `crash`, a new store on the same medium has exactly what was committed.
import { assert } from "../../../base/assert.js";
import { noSpace } from "../../../base/no-space.js";
import { encodePack, packEnd, recordsIn } from "./pack.js";
import {
  type CheckpointChunk,
  chunkName,
  headName,
  type ReadRecord,
  type RecordBatch,
  type RecordStore,
  type Replacement,
  type RevisionKey,
  recordName,
  SEAL_BYTES,
  type StoredEntry,
  type StoredRecord,
  sealedCopy,
  type TakeEntry,
  type TakeRecord,
  unseal,
} from "./record-store.js";

/** Few, so that short tests have many packs. */
const ROWS_IN_PACK = 4;

interface Row {
  readonly main: number;
  readonly sub: number;
  /** Undefined once removed. Removed rows are dropped many at a time. */
  sealed: Uint8Array | undefined;
  /** An earlier read has verified the checksum, and the row has not changed since. */
  isIntact: boolean;
}

function bodyOf(sealed: Uint8Array, row: Row): Uint8Array {
  if (row.isIntact) return sealed.subarray(SEAL_BYTES);
  const body = unseal(sealed, row.main, row.sub, recordName);
  row.isIntact = true;
  return body;
}

/** Records in ascending order of revision. */
class Records implements Replacement {
  rows: Row[] = [];
  removed = 0;
  bytes = 0;

  async load(entries: readonly StoredEntry[]): Promise<void> {
    for (const { main, sub, sealed } of entries.flatMap(recordsIn)) {
      this.append({ main, sub, sealed: new Uint8Array(sealed) });
    }
  }

  async abandon(): Promise<void> {
    this.rows = [];
  }

  /** Index of the first row at or above the revision. */
  find(main: number, sub: number): number {
    let low = 0;
    let high = this.rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const row = this.rows[middle]!;
      if (row.main < main || (row.main === main && row.sub < sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  get(main: number, sub: number): Row | undefined {
    const row = this.rows[this.find(main, sub)];
    return row === undefined || row.main !== main || row.sub !== sub ? undefined : row;
  }

  append(record: StoredRecord): void {
    const last = this.rows.at(-1);
    assert(
      last === undefined || last.main < record.main || (last.main === record.main && last.sub < record.sub),
      "records are appended in ascending order",
    );
    this.rows.push({ main: record.main, sub: record.sub, sealed: record.sealed, isIntact: false });
    this.bytes += record.sealed.length;
  }

  remove(main: number, sub: number): void {
    const row = this.get(main, sub);
    if (row?.sealed === undefined) return;
    this.bytes -= row.sealed.length;
    row.sealed = undefined;
    this.removed += 1;
    if (this.removed < 1024 || this.removed * 2 < this.rows.length) return;
    this.rows = this.rows.filter((one) => one.sealed !== undefined);
    this.removed = 0;
  }
}

/** What survives a crash. */
export class MemoryMedium {
  records = new Records();
  chunks = new Map<string, CheckpointChunk>();
  /** Why the next start must not use this medium; null if it may. */
  condemned: string | null = null;
  /** There is no space left, so commits fail. */
  isFull = false;
  #head: Uint8Array | undefined;
  /**
   * The last commit's head without its seal, which is added only when the head is read, because commits are far more
   * frequent. Null if the head is in `#head`.
   */
  #unsealed: Uint8Array | null = null;

  /** The head with its seal. */
  get head(): Uint8Array | undefined {
    if (this.#unsealed !== null) this.head = sealedCopy(this.#unsealed, 0, 0);
    return this.#head;
  }

  set head(sealed: Uint8Array | undefined) {
    this.#head = sealed;
    this.#unsealed = null;
  }

  commitHead(body: Uint8Array): void {
    this.#unsealed = body;
  }

  /** Flips a bit of a record, to test how damage is handled. */
  damage(main: number, sub: number): void {
    const row = this.records.get(main, sub);
    assert(row?.sealed !== undefined, "there is a record to damage");
    row.sealed = row.sealed.slice();
    row.sealed[row.sealed.length - 1]! ^= 1;
    row.isIntact = false;
  }

  /**
   * Removes a record without a trace, which is what damage to the tree does in a store that keeps its records in one.
   */
  lose(main: number, sub: number): void {
    assert(this.records.get(main, sub)?.sealed !== undefined, "there is a record to lose");
    this.records.remove(main, sub);
  }
}

export class MemoryRecordStore implements RecordStore {
  readonly #medium: MemoryMedium;
  readonly #yieldToLoop: () => Promise<void>;
  /** The records that reads use: those of the medium, or a replacement that the next commit puts there. */
  #records: Records;
  #crashed = false;
  /** The buffer that `peek` and `visit` lend. */
  #lent = new Uint8Array(256);

  /** `yieldToLoop` lets other work run between slices of long work. By default there is no other work. */
  constructor(medium = new MemoryMedium(), yieldToLoop: () => Promise<void> = () => Promise.resolve()) {
    this.#medium = medium;
    this.#yieldToLoop = yieldToLoop;
    this.#records = medium.records;
  }

  head(): Uint8Array | undefined {
    const { head } = this.#medium;
    return head === undefined ? undefined : unseal(head, 0, 0, headName);
  }

  read(main: number, sub: number): Uint8Array | undefined {
    const row = this.#records.get(main, sub);
    return row?.sealed === undefined ? undefined : bodyOf(row.sealed, row);
  }

  peek(main: number, sub: number): Uint8Array | undefined {
    const body = this.read(main, sub);
    return body && this.#lend(body);
  }

  /** Overwrites what was lent before, as lmdb does, so that tests notice who keeps it. */
  #lend(body: Uint8Array): Uint8Array {
    if (body.length > this.#lent.length) this.#lent = new Uint8Array(2 * body.length);
    this.#lent.set(body);
    return this.#lent.subarray(0, body.length);
  }

  #each(main: number, sub: number, take: TakeRecord): void {
    const rows = this.#records.rows;
    for (let at = this.#records.find(main, sub); at < rows.length; at += 1) {
      const row = rows[at]!;
      if (row.sealed !== undefined && !take(row.main, row.sub, bodyOf(row.sealed, row))) return;
    }
  }

  scan(main: number, sub: number, limit: number): ReadRecord[] {
    const found: ReadRecord[] = [];
    if (limit === 0) return found;
    this.#each(main, sub, (at, part, body) => found.push({ main: at, sub: part, body }) < limit);
    return found;
  }

  /** Lends a copy and overwrites it afterwards, so that tests fail if the callback keeps it. */
  visit(main: number, sub: number, take: TakeRecord): void {
    this.#each(main, sub, (at, part, body) => {
      const lent = this.#lend(body);
      const goesOn = take(at, part, lent);
      lent.fill(0xff);
      return goesOn;
    });
  }

  /** Makes packs of neighbouring rows, so that tests see the same kinds of entries as with lmdb. */
  visitEntries(main: number, sub: number, take: TakeEntry): void {
    const { rows } = this.#records;
    const first = this.#records.find(main, sub);
    const blocks = { allocate: (length: number) => new Uint8Array(length) };
    for (let at = first - (first % ROWS_IN_PACK); at < rows.length; at += ROWS_IN_PACK) {
      const some = rows.slice(at, at + ROWS_IN_PACK);
      const records = some.filter((row): row is Row & StoredRecord => row.sealed !== undefined);
      for (let from = 0, to = 0; from < records.length; from = to) {
        to = packEnd(records, from);
        const last = records[to - 1]!;
        if (at + some.indexOf(last) < first) continue;
        const isPack = to - from > 1;
        const sealed = this.#lend(isPack ? encodePack(blocks, last, records.slice(from, to)) : last.sealed);
        const goesOn = take({ main: last.main, sub: last.sub, sealed, isPack });
        sealed.fill(0xff);
        if (!goesOn) return;
      }
    }
  }

  chunk(generation: number, number: number): Uint8Array | undefined {
    const chunk = this.#medium.chunks.get(`${generation}.${number}`);
    if (chunk === undefined) return undefined;
    return unseal(chunk.sealed, generation, number, chunkName);
  }

  async commit(batch: RecordBatch): Promise<void> {
    await this.#yieldToLoop();
    if (this.#crashed) return new Promise(() => {});
    if (this.#medium.isFull) throw noSpace("the store has no space left");
    for (const record of batch.append) {
      assert(record.main <= batch.revision, "no record is newer than its commit");
      this.#records.append(record);
    }
    for (const { main, sub } of batch.remove) this.#records.remove(main, sub);
    const medium = this.#medium;
    for (const chunk of batch.chunks) medium.chunks.set(`${chunk.generation}.${chunk.number}`, chunk);
    for (const [name, chunk] of medium.chunks) {
      if (!batch.keepGenerations.includes(chunk.generation)) medium.chunks.delete(name);
    }
    medium.records = this.#records;
    medium.commitHead(batch.head);
  }

  async remove(revisions: readonly RevisionKey[]): Promise<void> {
    await this.#yieldToLoop();
    if (this.#crashed) return new Promise(() => {});
    for (const { main, sub } of revisions) this.#records.remove(main, sub);
  }

  async replacement(): Promise<Replacement> {
    return new Records();
  }

  adopt(replacement: Replacement): void {
    assert(replacement instanceof Records, "a replacement comes from the store that adopts it");
    this.#records = replacement;
  }

  yieldToLoop(): Promise<void> {
    return this.#yieldToLoop();
  }

  size(): { total: number; inUse: number } {
    let bytes = this.#records.bytes + (this.#medium.head?.length ?? 0);
    for (const chunk of this.#medium.chunks.values()) bytes += chunk.sealed.length;
    return { total: bytes, inUse: bytes };
  }

  /** All of its space is in use. */
  rest(): Promise<void> {
    return this.yieldToLoop();
  }

  async defragment(): Promise<void> {}

  risk<T>(read: () => T): T {
    return read();
  }

  async condemn(reason: string): Promise<void> {
    this.#medium.condemned = reason;
  }

  async close(): Promise<void> {
    await this.#yieldToLoop();
  }

  /** Simulates a power failure: operations in progress never complete. */
  crash(): void {
    this.#crashed = true;
  }
}
