// Sets a stream's values on a connection, and reads them back. SQLite has no way to set its counts of changes, so the
// SQL functions for them get their results from here.
import type { Counter } from "./engine.js";
import type { Handle } from "./handle.js";
import { rememberedAnswer, valueToRemember } from "./remembered-pragmas.js";
import { NEW_STREAM, STREAM_PRAGMAS, type StreamValues } from "./stream-values.js";

/** SQLite turns it off by itself when a transaction ends. */
const FLEETING = "defer_foreign_keys";

export class CarriedValues {
  readonly #handle: Handle;
  #given = NEW_STREAM;
  #pragmas = NEW_STREAM.pragmas;
  #totalAtStart = 0n;
  /** Whether SQLite's own count of changes is that of this stream. */
  hasCounted = false;
  hasInserted = false;
  hasWritten = false;

  constructor(handle: Handle) {
    this.#handle = handle;
  }

  get hasForeignKeys(): boolean {
    return this.#pragmas.foreign_keys !== 0;
  }

  set(values: StreamValues): void {
    const { api, db } = this.#handle;
    for (const name of Object.keys({ ...this.#pragmas, ...values.pragmas })) {
      if (!STREAM_PRAGMAS.has(name)) continue;
      if (this.#pragmas[name] === values.pragmas[name] && name !== FLEETING) continue;
      const value = values.pragmas[name] ?? STREAM_PRAGMAS.get(name);
      this.#handle.rows(`PRAGMA ${name} = ${name === "secure_delete" && value === 2 ? "FAST" : value}`);
    }
    api.sqlite3_set_last_insert_rowid(db, values.rowid);
    this.#given = values;
    this.#pragmas = values.pragmas;
    this.#totalAtStart = api.sqlite3_total_changes64(db);
    this.hasCounted = false;
    this.hasInserted = values.hasInserted;
    this.hasWritten = values.hasWritten;
  }

  get(): StreamValues {
    if (FLEETING in this.#pragmas && !this.#handle.isBroken) this.readPragma(FLEETING);
    return {
      pragmas: this.#pragmas,
      rowid: this.counter("last_insert_rowid"),
      changes: this.counter("changes"),
      totalChanges: this.counter("total_changes"),
      hasInserted: this.hasInserted,
      hasWritten: this.hasWritten,
    };
  }

  /** Call this when one of `STREAM_PRAGMAS` may have changed. */
  readPragma(name: string): void {
    const question = name === "case_sensitive_like" ? "SELECT 'a' NOT LIKE 'A'" : `PRAGMA ${name}`;
    const pragmas = { ...this.#pragmas, [name]: Number(this.#handle.rows(question)[0]![0]) };
    if (pragmas[name] === STREAM_PRAGMAS.get(name)) delete pragmas[name];
    this.#pragmas = pragmas;
  }

  /** Call this for any pragma that has run with an argument. */
  remember(name: string, argument: string): void {
    const value = valueToRemember(name, argument);
    if (value !== undefined) this.#pragmas = { ...this.#pragmas, [name]: value };
  }

  /** As `rememberedAnswer` says. */
  answerFor(name: string): string | null {
    return rememberedAnswer(name, this.#pragmas);
  }

  counter(name: Counter): bigint {
    const { api, db } = this.#handle;
    if (name === "last_insert_rowid") return api.sqlite3_last_insert_rowid(db);
    const added = api.sqlite3_total_changes64(db) - this.#totalAtStart;
    if (name === "total_changes") return this.#given.totalChanges + added;
    return this.hasCounted || added > 0n ? api.sqlite3_changes64(db) : this.#given.changes;
  }

  /** Whether a statement that asks for the counter must mean what an earlier stream has done. */
  isOfEarlierStream(name: Counter, isRead: boolean): boolean {
    if (name === "total_changes" || this.counter(name) !== 0n) return false;
    // Some drivers read the rowid after every write.
    return name === "changes" || isRead ? !this.hasWritten : !this.hasInserted;
  }
}
