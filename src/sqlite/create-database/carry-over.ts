// On a local file, a call goes on from where the last one has left the connection. Here, most clients close their
// stream after each call. Rule: what a program may expect to carry over from one stream to the next is refused.
import { refused } from "../../sql/queries/sql-error.js";
import { isRunnable, type Statement } from "./statements/statement.js";

/** What the statements of one stream have done. */
export interface Past {
  readonly hasInserted: boolean;
  /** In the open transaction. */
  readonly hasChangedRows: boolean;
  /** Foreign keys have been turned off, and nothing has been written since. */
  readonly awaitsWrite: boolean;
}

export const NO_PAST: Past = { hasInserted: false, hasChangedRows: false, awaitsWrite: false };

/** Throws if the statement asks about an earlier one that this stream does not know. */
export function pastAfter(past: Past, statement: Statement, isAutocommit: boolean): Past {
  if (!isRunnable(statement)) {
    if (!isAutocommit) return past;
    const isOn = statement.kind === "foreignKeys" ? statement.isOn : null;
    return { ...past, hasChangedRows: false, awaitsWrite: isOn === null ? past.awaitsWrite : !isOn };
  }
  const { kind, asksFor, inserts } = statement;
  if (asksFor === "last_insert_rowid" && !past.hasInserted)
    throw refused(
      "last_insert_rowid() knows no insert of an earlier call: use the lastInsertRowid of its result, or send both in one batch or transaction",
    );
  if (asksFor === "changes" && !isAutocommit && !past.hasChangedRows)
    throw refused(
      "changes() knows no write from before this transaction: use the rowsAffected of its result",
    );
  if (kind === "read" || kind === "setting") return past;
  return {
    hasInserted: past.hasInserted || inserts,
    hasChangedRows: past.hasChangedRows || kind === "rows",
    awaitsWrite: false,
  };
}
