// Sequelize changes a column without a transaction: it creates a table, copies all rows, and drops the original. What
// others write in between would be lost. So the connection keeps its turn from the copy on, while such steps follow.
// Rule: if the original may have changed all the same, it is not dropped.

import { SqlError } from "../../../sql/queries/sql-error.js";
import type { StateId } from "../../blocks/blocks.js";
import type { RebuildState } from "../../border/port-connection.js";
import { firstTokens, headOf, unquoted } from "../../engine/sql-text.js";
import { isControl, kindOf } from "../../engine/statement-kind.js";

/** How long other writers wait for the next step. */
export const REBUILD_PAUSE_MS = 100;
/** Enough to name each of SQLite's 2,000 columns twice. */
const COPY_TOKENS = 10_000;
const MOST_AT_A_TIME = 256;
const OF_TABLE = /^(?:CREATE|DROP|ALTER) TABLE$/;

interface Copy {
  readonly from: string;
  readonly to: string;
}

/** For one connection, on which several tables may be rebuilt at a time. */
export class TableRebuild {
  /** These tables are new, latest first. Each stays until its first INSERT, or until newer ones push it out. */
  #created: string[] = [];
  /**
   * These tables have been copied and not yet dropped. `to` names the copy, and `isOvertaken` turns true once the
   * original may have changed since.
   */
  readonly #originals = new Map<string, { readonly to: string; isOvertaken: boolean }>();
  /**
   * These are the copies whose originals have been dropped. They are forgotten at the first write that is not a step.
   */
  readonly #spares = new Set<string>();
  /** The watched statement makes this copy. It is null if it makes none, or only copies the rows back. */
  #copy: Copy | null = null;
  /** The watched statement drops this table. The name is empty if it drops none. */
  #dropped = "";
  /** The last watched statement left this state. If the next finds another, something else has written in between. */
  #state: StateId | null = null;
  /** The latest statement is a step of a rebuild, so the session keeps its turn for a moment afterwards. */
  isStep = false;
  /**
   * The latest statement needs `beforeStep` and `afterStep`. Every step does, and so may a write between steps, because
   * Sequelize sends other requests' writes on the same connection.
   */
  isWatched = false;
  /** The latest statement copies the rows back into a table that was dropped and created again. */
  isCopyingBack = false;

  /** For a connection that may go on at another replica. It is null if nothing is watched. */
  save(): RebuildState | null {
    if (this.#created.length + this.#originals.size + this.#spares.size === 0) return null;
    const originals = Array.from(this.#originals, ([name, original]) => ({ name, ...original }));
    return { created: this.#created, originals, spares: [...this.#spares], state: this.#state };
  }

  /** Only before the first statement. */
  restore({ created, originals, spares, state }: RebuildState): void {
    this.#created = [...created];
    for (const { name, ...original } of originals) this.#originals.set(name, original);
    for (const spare of spares) this.#spares.add(spare);
    this.#state = state;
  }

  /** Call this before each statement. */
  see(sql: string, isAutocommit: boolean): void {
    this.isStep = false;
    this.isWatched = false;
    this.isCopyingBack = false;
    const kind = kindOf(sql);
    if (kind === "read" || kind === "pragma") return;
    const head = headOf(sql, 2);
    this.#dropped = head === "DROP TABLE" ? nameOf(firstTokens(sql, 8).at(-1)!) : "";
    if (!isAutocommit || isControl(kind)) {
      // What a transaction writes shows in the next base, as the writes of others do.
      this.#originals.delete(this.#dropped);
      this.#spares.clear();
      return;
    }
    const copy = this.#copyBy(head, sql);
    // Copying the rows back belongs to the same rebuild.
    this.isCopyingBack = copy !== null && this.#spares.has(copy.from);
    this.#copy = this.isCopyingBack ? null : copy;
    this.isStep = copy !== null || (OF_TABLE.test(head) && this.#originals.size + this.#spares.size > 0);
    if (!this.isStep) this.#spares.clear();
    this.isWatched = this.isStep || [...this.#originals.values()].some(({ isOvertaken }) => !isOvertaken);
  }

  /** Only the first INSERT into a new table counts. */
  #copyBy(head: string, sql: string): Copy | null {
    if (head === "CREATE TABLE") {
      const name = nameOf(firstTokens(sql, headOf(sql, 3).endsWith(" IF") ? 6 : 3).at(-1)!);
      this.#created = [name, ...this.#created].slice(0, MOST_AT_A_TIME);
    }
    const into = head === "INSERT INTO" ? nameOf(firstTokens(sql, 3).at(-1)!) : null;
    if (into === null || !this.#created.includes(into)) return null;
    this.#created = this.#created.filter((name) => name !== into);
    return copyIn(sql);
  }

  /** Throws if the step must not run on this state. */
  beforeStep(base: StateId): void {
    for (const each of this.#originals.values()) each.isOvertaken ||= this.#state !== base;
    const original = this.#originals.get(this.#dropped);
    if (!original?.isOvertaken) return;
    this.#originals.delete(this.#dropped);
    throw new SqlError(
      "SQLITE_ABORT",
      `${this.#dropped} is not dropped, because it may have changed since its rows were copied: drop ${original.to} and rebuild it in one transaction, or repeat this statement if no row is missing`,
    );
  }

  afterStep(state: StateId, hasSucceeded: boolean, tables: readonly string[] | null): void {
    this.#state = state;
    for (const [name, original] of this.#originals) {
      if (tables?.some((table) => table.toLowerCase() === name)) original.isOvertaken = true;
      if (hasSucceeded && [name, original.to].includes(this.#dropped)) this.#originals.delete(name);
      if (hasSucceeded && name === this.#dropped) this.#spares.add(original.to);
    }
    if (hasSucceeded && this.#copy !== null)
      this.#originals.set(this.#copy.from, { to: this.#copy.to, isOvertaken: false });
  }
}

/** Null unless the INSERT takes all rows of a table. */
function copyIn(sql: string): Copy | null {
  const tokens = firstTokens(sql, COPY_TOKENS);
  return tokens.at(-2)!.toUpperCase() === "FROM"
    ? { from: nameOf(tokens.at(-1)!), to: nameOf(tokens[2]!) }
    : null;
}

function nameOf(token: string): string {
  return unquoted(token).toLowerCase();
}
