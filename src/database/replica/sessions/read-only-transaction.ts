// A read-only transaction is a pinned snapshot, and has no connection. So each of its statements can run in any thread,
// and its savepoints are only names.
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { Snapshot } from "../../blocks/blocks.js";
import { endsTransaction, type StatementKind, savepointIn } from "../../engine/statement-kind.js";

export class ReadOnlyTransaction {
  readonly kind = "readOnly";
  readonly snapshot: Snapshot;
  /** The names are kept in lower case, outermost first, with null for a BEGIN. */
  readonly #savepoints: (string | null)[];

  /** `savepoint` is the statement that has begun it, unless that was a BEGIN. */
  constructor(snapshot: Snapshot, savepoint: string | null) {
    this.snapshot = snapshot;
    this.#savepoints = [savepoint && savepointIn(savepoint).toLowerCase()];
  }

  /** Follows a statement that ends it, or that sets, releases or returns to a savepoint. */
  isOpenAfter(kind: StatementKind, sql: string): boolean {
    if (endsTransaction(kind)) return false;
    const name = savepointIn(sql);
    const depth = this.#savepoints.lastIndexOf(name.toLowerCase());
    if (kind === "savepoint") this.#savepoints.push(name.toLowerCase());
    else if (depth < 0) throw new SqlError("SQLITE_ERROR", `no such savepoint: ${name}`);
    else this.#savepoints.length = kind === "release" ? depth : depth + 1;
    return this.#savepoints.length > 0;
  }
}
