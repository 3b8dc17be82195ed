// A read-only transaction is a pinned snapshot, and has no connection. So each of its statements can run in any thread,
// and its savepoints are only names.
import { orThrow } from "../../../sql/queries/sql-error.js";
import type { Snapshot } from "../../blocks/blocks.js";
import type { SqlText } from "../../engine/statement-kind.js";
import { type Levels, levelsAfter } from "../../engine/transaction-state.js";

export class ReadOnlyTransaction {
  readonly kind = "readOnly";
  readonly snapshot: Snapshot;
  #levels: Levels;

  /** `begin` is a BEGIN or a SAVEPOINT. */
  constructor(snapshot: Snapshot, begin: SqlText) {
    this.snapshot = snapshot;
    this.#levels = orThrow(levelsAfter([], begin));
  }

  /** Follows a statement that ends it, or that sets, releases or returns to a savepoint. */
  isOpenAfter(statement: SqlText): boolean {
    this.#levels = orThrow(levelsAfter(this.#levels, statement));
    return this.#levels.length > 0;
  }
}
