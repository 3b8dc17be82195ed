// The SQLite file of the objects. One transaction is always open, and a commit saves the changed rows with their slot.
// Rule: an error of the database is never a command's refusal, because other replicas would not have it.
import { assert } from "../../base/assert.js";
import { crc32 } from "../../base/crc32.js";
import { noSpace } from "../../base/no-space.js";
import { MachineMismatch, type StateCorrupt } from "../../library/for-products/errors.js";
import { type ScrubStep, stateBytes, stateIn } from "../../library/for-products/machines.js";
import { Connection, PAGE_BYTES } from "../../sqlite/shared/native/connection.js";
import {
  type DriverStatement,
  localErrorOf,
  type SqliteDriver,
  unusable,
} from "../../sqlite/shared/native/driver.js";
import { ObjectTable } from "./object-table.js";
import { type Extent, PACK_SETTINGS, type PackSettings, Packs } from "./packs.js";
import { rowOf, schemaOf, Table, type Transaction, type Verified } from "./table.js";

/** "SynO" */
const APPLICATION_ID = 0x53796e4f;
/** Synod 0.4.0 knows only the first four tables. It opens a file with more, as long as that has the first format. */
const FIRST_FORMAT = 1;
const FORMAT = 2;
const TABLES = ["objects", "results", "effects", "head", "inboxes", "channels", "messages", "notes"] as const;
const PACK_TABLES = ["packs", "directories"];
const CACHE_KIB = 16 << 10;
/** What a changed row takes in memory, beside its record. */
const ROW_BYTES = 256;
/** A commit deletes this many expired results more than it adds. */
const SWEPT = 500;
/** The free space that is kept for later commits, as a number of pages and as a fraction of the file. */
const SPARE_PAGES = 1024;
const SPARE_SHARE = 0.25;
/** How many pages one step gives back to the disk. Each may have to be moved through the write-ahead log. */
const RETURNED_PAGES = 1024;

export type TableName = Exclude<(typeof TABLES)[number], "head">;

export interface DatabaseOptions {
  /** How many databases share the memory of one. */
  readonly sharers?: number;
  readonly packs?: PackSettings;
  /** The caller goes through `load` before it reads an object. Otherwise a large file blocks the thread. */
  readonly loadsLater?: boolean;
}

export class ObjectDatabase implements Transaction {
  /** Due at their first alarm. */
  readonly objects: ObjectTable;
  /** Of calls with `once`. Due when they expire. */
  readonly results: Table;
  /** Due at their next attempt. */
  readonly effects: Table;
  /** `message-records.ts` describes these four. */
  readonly inboxes: Table;
  readonly channels: Table;
  readonly messages: Table;
  readonly notes: Table;
  /** Whether the last four tables and the packs are used. Once set, it is saved by every commit. */
  usesAllTables: boolean;
  /** False for a file that Synod 0.5.0 or earlier has created. */
  readonly canShrink: boolean;
  /** The row `head` has what the last commit was given, and the row `packs` their extent. */
  readonly #head: Table;
  readonly #packs: Packs;
  readonly #tables: readonly Table[];
  readonly #scrubbedParts: readonly { verifyAfter(position: number): Verified | null }[];
  readonly #path: string;
  readonly #connection: Connection;
  #pages = 0;
  /** How many pages the next step of `reclaim` gives back. */
  #stepPages = RETURNED_PAGES;
  /** The last checkpoint has found the disk full. */
  #isCheckpointDue = false;
  #scrubbed = { table: 0, position: 0 };
  /** Once it is set, the transaction may be lost, and everything throws it. */
  #failure: StateCorrupt | null = null;

  /** Throws the driver's errors, and `MachineMismatch`. */
  constructor(driver: SqliteDriver, path: string, mustSync: boolean, options: DatabaseOptions = {}) {
    const { sharers = 1, packs = PACK_SETTINGS } = options;
    this.#path = path;
    this.#connection = new Connection(driver, path);
    try {
      this.#connection.configure(mustSync, Math.ceil(CACHE_KIB / sharers), true);
      const isNew = this.#pragma("schema_version") === 0;
      if (!isNew) this.#checkFormat();
      this.#createMissingTables(isNew);
      this.usesAllTables = this.#pragma("user_version") === FORMAT;
      this.canShrink = this.#pragma("auto_vacuum") !== 0;
      this.#checkpoint();
      this.results = new Table("results", this);
      this.effects = new Table("effects", this);
      this.#head = new Table("head", this);
      this.inboxes = new Table("inboxes", this);
      this.channels = new Table("channels", this);
      this.messages = new Table("messages", this);
      this.notes = new Table("notes", this);
      const extent = this.#headRecord("packs");
      this.#packs = this.guard(() => new Packs(this, extent && (stateIn(extent) as Extent), packs));
      if (options.loadsLater !== true) Array.from(this.load());
      this.objects = new ObjectTable(new Table("objects", this), this.#packs, this);
      const others = [
        this.results,
        this.effects,
        this.#head,
        this.inboxes,
        this.channels,
        this.messages,
        this.notes,
      ];
      this.#tables = [this.objects.rows, ...others];
      this.#scrubbedParts = [this.objects, ...others, this.#packs];
    } catch (error) {
      this.#connection.close();
      throw error;
    }
  }

  load(): Iterable<void> {
    return this.#packs.load();
  }

  /** Without the free pages. */
  get usedBytes(): number {
    return (this.#pages - this.#pragma("freelist_count")) * PAGE_BYTES;
  }

  #createMissingTables(isNew: boolean): void {
    const present = this.#connection.rows<{ name: string }>("SELECT name FROM sqlite_schema");
    // A file that lacks any other table is damaged.
    const all = [...TABLES, ...PACK_TABLES];
    const mayLack = isNew ? all : this.#pragma("user_version") === FIRST_FORMAT ? all.slice(4) : [];
    const missing = mayLack.filter((table) => present.every(({ name }) => name !== table));
    if (missing.length === 0) return;
    const schemas = missing.map((name) =>
      PACK_TABLES.includes(name)
        ? `CREATE TABLE ${name} (number INTEGER PRIMARY KEY, bytes BLOB NOT NULL);`
        : schemaOf(name),
    );
    this.#connection.exec(`BEGIN; ${schemas.join("")}
      PRAGMA application_id = ${APPLICATION_ID}; PRAGMA user_version = ${FIRST_FORMAT}; COMMIT`);
  }

  #checkFormat(): void {
    if (this.#pragma("application_id") !== APPLICATION_ID)
      throw new Error(`${this.#path} is not a database of synod/objects`);
    const format = this.#pragma("user_version");
    if (format === FIRST_FORMAT || format === FORMAT) return;
    throw new MachineMismatch(
      `${this.#path} has format ${format}, but this version of Synod supports ${FORMAT}: start a version that supports it`,
    );
  }

  #pragma(name: string): number {
    const value = this.#connection.rows<Record<string, number>>(`PRAGMA ${name}`)[0]?.[name];
    assert(value !== undefined, "the pragma has a value");
    return value;
  }

  #checkpoint(): void {
    this.#connection.checkpoint();
    this.#isCheckpointDue = false;
    this.#connection.exec("BEGIN");
    this.#pages = this.#pragma("page_count");
  }

  statement(sql: string): DriverStatement {
    return this.#connection.statement(sql);
  }

  guard<T>(work: () => T): T {
    if (this.#failure !== null) throw this.#failure;
    try {
      return work();
    } catch (error) {
      this.#failure ??= unusable(this.#path, error);
      throw this.#failure;
    }
  }

  get isDamaged(): boolean {
    return localErrorOf(this.#failure?.cause) === "damaged";
  }

  /** What the last commit was given; null if there was none. */
  head(): Uint8Array | null {
    return this.#headRecord("head");
  }

  #headRecord(id: "head" | "packs"): Uint8Array | null {
    // A damaged index could hide a row.
    for (let row = this.#head.verifyAfter(0); row !== null; row = this.#head.verifyAfter(row.position))
      if (row.id === id) return row.record;
    return null;
  }

  /** An estimate of what the next commit writes. In a large file, each row of a table has a page of its own. */
  get uncommittedBytes(): number {
    let rows = 0;
    let bytes = this.objects.changedBytes + this.objects.changed.size * ROW_BYTES;
    for (const table of this.#tables) {
      rows += table.changes;
      bytes += table.changedBytes;
    }
    return bytes + rows * ROW_BYTES + Math.min(rows, this.#pages) * PAGE_BYTES;
  }

  /**
   * When this returns, everything is in the database's file and on disk; `onLogged` is called when it is only in the
   * write-ahead log. No later command has a time before `now`. After an error for a full disk, nothing is lost.
   */
  commit(head: Uint8Array, now: number, onLogged: () => void): void {
    this.#finish(onLogged, () => {
      this.#head.put(rowOf("head", null, head));
      if (this.objects.changed.size > 0) {
        // The head has the random id of a batch.
        this.#writeExtent(this.#packs.write(this.objects.changed.values(), crc32(head)));
      }
      for (const table of this.#tables) table.write();
      this.results.sweep(now, this.results.changes + SWEPT);
      if (this.usesAllTables && this.#pragma("user_version") !== FORMAT)
        this.#connection.exec(`PRAGMA user_version = ${FORMAT}`);
      this.#connection.exec("COMMIT");
      for (const table of this.#tables) table.committed();
      this.#packs.committed();
      this.objects.committed();
    });
  }

  /** It bypasses `#head`, which would write it again after a rollback, when the packs have gone on without it. */
  #writeExtent(extent: Extent): void {
    const head = new Table("head", this);
    head.put(rowOf("packs", null, stateBytes(extent)));
    head.write();
  }

  /** `commit` ends the open transaction. A checkpoint follows. */
  #finish(onLogged: () => void, commit: () => void): void {
    const lackOfSpace = this.guard(() => {
      try {
        commit();
        this.#isCheckpointDue = true;
        onLogged();
        this.#checkpoint();
        return null;
      } catch (error) {
        if (localErrorOf(error) !== "full") throw error;
        this.#rollBack();
        this.#packs.rolledBack();
        return noSpace(`no space left for ${this.#path}`, error);
      }
    });
    if (lackOfSpace !== null) throw lackOfSpace;
  }

  /** The changes stay in memory. This ends the transaction, whether SQLite has done so or not. */
  #rollBack(): void {
    this.#connection.exec("SAVEPOINT any; ROLLBACK; BEGIN");
    for (const table of this.#tables) table.rolledBack();
  }

  /** Unless the disk is full, it waits for a quiet moment, because a busy database uses its free pages again. */
  hasSpaceToReclaim(isDiskFull: boolean): boolean {
    if (!isDiskFull && this.uncommittedBytes > 0) return false;
    return this.guard(
      () =>
        this.#isCheckpointDue ||
        this.#packs.excessBytes(isDiskFull) > 0 ||
        this.#surplusPages(isDiskFull) > 0,
    );
  }

  #surplusPages(isDiskFull: boolean): number {
    if (!this.canShrink) return 0;
    return (
      this.#pragma("freelist_count") - (isDiskFull ? 0 : SPARE_PAGES + Math.floor(this.#pages * SPARE_SHARE))
    );
  }

  /** Cleans a few packs, and shortens the file. It is like `commit`, but the saved state stays the same. */
  reclaim(isDiskFull: boolean, onLogged: () => void): void {
    const stepPages = this.#stepPages;
    // If this step does not fit, the next one is smaller.
    this.#stepPages = Math.ceil(stepPages / 4);
    this.#finish(onLogged, () => {
      this.#rollBack();
      const isCramped = stepPages < RETURNED_PAGES && this.#surplusPages(isDiskFull) > 0;
      const extent = isCramped ? null : this.#packs.clean(isDiskFull);
      if (extent !== null) this.#writeExtent(extent);
      const pages = Math.min(this.#surplusPages(isDiskFull), stepPages);
      if (pages > 0) this.#connection.exec(`PRAGMA incremental_vacuum(${pages})`);
      this.#connection.exec("COMMIT");
      this.#packs.committed();
      this.#stepPages = Math.min(2 * stepPages, RETURNED_PAGES);
    });
  }

  /** Writes the last commit to a new file, which can shrink. Throws the driver's errors. */
  copyInto(path: string): void {
    this.#rollBack();
    this.#connection.exec("ROLLBACK; PRAGMA auto_vacuum = INCREMENTAL");
    try {
      this.#connection.prepare("VACUUM INTO ?").run(path);
    } finally {
      this.#connection.exec("BEGIN");
    }
  }

  scrub(isOver: () => boolean): ScrubStep {
    let checked = 0;
    let bytes = 0;
    let isEnd = false;
    do {
      const { table, position } = this.#scrubbed;
      const next = this.#scrubbedParts[table]?.verifyAfter(position) ?? null;
      if (next !== null) {
        checked += 1;
        bytes += next.bytes;
      }
      isEnd = next === null && table === this.#scrubbedParts.length - 1;
      this.#scrubbed = {
        table: next === null ? (table + 1) % this.#scrubbedParts.length : table,
        position: next?.position ?? 0,
      };
    } while (!isEnd && !isOver());
    // Rows may fill little of the file, so a whole pause follows the end of a pass.
    return { checked, part: isEnd ? 1 : bytes / (this.#pages * PAGE_BYTES), isEnd };
  }

  /** What is not committed is lost. */
  close(): void {
    this.#connection.close();
  }
}
