// Checks foreign keys as a commit would, within the transaction that many commands share.

import { quoted } from "../../../sql/text/quoted.js";
import type { Connection } from "../native/connection.js";

/**
 * SQLite counts the violations of deferred keys, but no driver shows the count. Only while it is not 0 does a new
 * parent row make SQLite read the children, in case it resolves one. A column of this child tells when it is read.
 */
const PROBE = `
  CREATE TEMP TABLE _synod_parent (id INTEGER PRIMARY KEY);
  CREATE TEMP TABLE _synod_child (a, id AS (_synod_read(a)) REFERENCES _synod_parent DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO _synod_child VALUES (0)`;

const MOST_VIOLATIONS = 2 ** 30;

export class ForeignKeys {
  readonly #connection: Connection;
  #reads = 0;
  /** The parent that the child of the probe refers to. */
  #parent: bigint | null = null;
  /** Whether the schema may have any. */
  areUsed = false;
  /** Whether one of them may be deferred. */
  areDeferred = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    connection.define("_synod_read", true, () => {
      this.#reads += 1;
      return this.#parent;
    });
    connection.exec(PROBE);
  }

  /** Call this when the schema has changed. */
  learnSchema(): void {
    const has = (word: string): boolean =>
      this.#connection.rows("SELECT 1 FROM sqlite_schema WHERE sql LIKE ?", `%${word}%`).length > 0;
    this.areUsed = has("references");
    this.areDeferred = has("deferred");
  }

  /** Whether a commit would fail because of a deferred key. Takes constant time. */
  isOneViolated(): boolean {
    const before = this.#reads;
    this.#connection.statement("INSERT INTO _synod_parent VALUES (0)").run();
    const isViolated = this.#reads > before;
    this.#connection.statement("DELETE FROM _synod_parent").run();
    return isViolated;
  }

  /** Sets SQLite's count to 0, for violations of a key that is gone. It may be below 0, so this tries both ways. */
  forgetViolations(): void {
    for (let reach = 1, step = -1; reach <= MOST_VIOLATIONS; reach *= 2, step = -step) {
      for (let i = 0; i < reach; i += 1) {
        if (!this.isOneViolated()) return;
        this.#addToCount(step);
      }
    }
    throw new Error("the violations of a dropped foreign key cannot be cleared");
  }

  /** The child finds its parent, for -1, or loses it, for 1. */
  #addToCount(step: number): void {
    this.#parent = step < 0 ? 0n : null;
    this.#connection.statement("INSERT INTO _synod_parent VALUES (0)").run();
    this.#parent = step < 0 ? null : 0n;
    this.#connection.statement("DELETE FROM _synod_parent").run();
    this.#parent = null;
  }

  /** A table whose rows would be deleted or changed if `table` was dropped now; undefined if there is none. */
  dependentOf(table: string): string | undefined {
    const connection = this.#connection;
    const keys = connection.rows<{ child: string; from: string }>(
      `SELECT t.name AS child, k."from" FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k
       WHERE t.type = 'table' AND k."table" = :table COLLATE NOCASE AND t.name <> :table COLLATE NOCASE
       AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT') ORDER BY 1`,
      { table },
    );
    const isUsed = ({ child, from }: (typeof keys)[number]): boolean =>
      connection.rows(`SELECT 1 FROM ${quoted(child)} WHERE ${quoted(from)} IS NOT NULL LIMIT 1`).length > 0;
    return keys.find(isUsed)?.child;
  }

  /** Reads all rows that have a foreign key, and throws if one has no parent. */
  checkAll(): void {
    const [found] = this.#connection.rows<{ table: string; parent: string }>(
      `SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1`,
    );
    if (found === undefined) return;
    throw new Error(
      `FOREIGN KEY constraint failed: a row of ${found.table} has no parent in ${found.parent}, so delete or change it too`,
    );
  }
}
