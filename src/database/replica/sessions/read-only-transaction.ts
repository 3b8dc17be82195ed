// A read-only transaction is a pinned snapshot, and has no connection. So each of its statements can run in any thread,
// and its savepoints are only names.
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { Snapshot } from "../../blocks/blocks.js";
import { firstTokens, unquoted } from "../../engine/sql-text.js";
import { CONTROL_TOKENS, type StatementKind } from "../../engine/statement-kind.js";

export class ReadOnlyTransaction {
  readonly kind = "readOnly";
  readonly snapshot: Snapshot;
  /** The names are kept in lower case, outermost first. */
  readonly #savepoints: string[] = [];

  constructor(snapshot: Snapshot) {
    this.snapshot = snapshot;
  }

  /** For a statement that sets, releases or returns to a savepoint. */
  useSavepoint(kind: StatementKind, sql: string): void {
    const name = unquoted(firstTokens(sql, CONTROL_TOKENS).at(-1)!);
    const depth = this.#savepoints.lastIndexOf(name.toLowerCase());
    if (kind === "savepoint") this.#savepoints.push(name.toLowerCase());
    else if (depth < 0) throw new SqlError("SQLITE_ERROR", `no such savepoint: ${name}`);
    else this.#savepoints.length = kind === "release" ? depth : depth + 1;
  }
}
