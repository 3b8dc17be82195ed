// Sequelize changes a column without a transaction: it creates a table, copies all rows, and drops the original. What
// others write in between would be lost. So the connection keeps its turn from the copy on, while such steps follow.
// Rule: if the original may have changed all the same, it is not dropped.
import { SqlError } from "../../sqlite/database/statements/sql-error.js";
import { firstTokens, headOf, unquoted } from "../engine/sql-text.js";
import type { StateId } from "../pages/blocks.js";
import { kindOf } from "./statement-kind.js";

/** How long other writers wait for the next step. */
export const REBUILD_PAUSE_MS = 100;
/** Enough to name each of SQLite's 2,000 columns twice. */
const COPY_TOKENS = 10_000;
const OF_TABLE = /^(?:CREATE|DROP|ALTER) TABLE$/;

interface Copy {
  readonly from: string;
  readonly to: string;
}

export class TableRebuild {
  /** The latest new table, until its first INSERT. */
  #created: string | null = null;
  #copy: Copy | null = null;
  #hasOriginal = false;
  #dropsOriginal = false;
  /** What the last step has left. */
  #state: StateId | null = null;
  #isOvertaken = false;
  /** Whether the latest statement is a step of a rebuild. */
  isStep = false;
  /** Whether it needs `beforeStep` and `afterStep`. Sequelize sends other requests' writes on the same connection. */
  isWatched = false;

  /** Call this before each statement. */
  see(sql: string, isAutocommit: boolean): void {
    this.isStep = false;
    this.isWatched = false;
    const kind = kindOf(sql);
    if (kind === "read" || kind === "pragma") return;
    const head = isAutocommit ? headOf(sql, 2) : "";
    const isFirstInsert = head === "INSERT INTO" && nameOf(firstTokens(sql, 3).at(-1)!) === this.#created;
    const copy = isFirstInsert ? copyIn(sql) : null;
    if (isFirstInsert) this.#created = null;
    if (head === "CREATE TABLE")
      this.#created = nameOf(firstTokens(sql, headOf(sql, 3).endsWith(" IF") ? 6 : 3).at(-1)!);
    const fits = copy !== null || OF_TABLE.test(head);
    if (!isAutocommit || !(fits || this.#hasOriginal)) this.#copy = null;
    // Copying the rows back belongs to the same rebuild.
    if (copy !== null && copy.from !== this.#copy?.to) {
      this.#copy = copy;
      this.#state = null;
      this.#isOvertaken = false;
      this.#hasOriginal = true;
    }
    this.isWatched = this.#copy !== null && (fits || !this.#isOvertaken);
    this.isStep = this.isWatched && fits;
    this.#dropsOriginal =
      this.#hasOriginal && head === "DROP TABLE" && nameOf(firstTokens(sql, 8).at(-1)!) === this.#copy?.from;
  }

  /** Throws if the step must not run on this state. */
  beforeStep(base: StateId): void {
    this.#isOvertaken ||= this.#state !== null && this.#state !== base;
    if (!this.#dropsOriginal || !this.#isOvertaken) return;
    const { from, to } = this.#copy!;
    this.#copy = null;
    throw new SqlError(
      "SQLITE_ABORT",
      `${from} is not dropped, because it may have changed since its rows were copied: drop ${to} and rebuild it in one transaction, or repeat this statement if no row is missing`,
    );
  }

  afterStep(state: StateId, hasSucceeded: boolean, tables: readonly string[] | null): void {
    if (tables?.some((table) => table.toLowerCase() === this.#copy?.from)) this.#isOvertaken = true;
    // The first step is the copy.
    if (this.#state === null && !hasSucceeded) this.#copy = null;
    this.#state = state;
    if (this.#dropsOriginal && hasSucceeded) this.#hasOriginal = false;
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
