// What each pragma does here. Rule: none changes the connection for longer than a transaction, because all clients of
// a replica share it, and the other replicas would not know.
import { refused } from "../../../sql/queries/sql-error.js";

/** They give the same rows on every replica. An argument names a table or an index. */
export const OF_SCHEMA = [
  "FOREIGN_KEY_CHECK",
  "FOREIGN_KEY_LIST",
  "INDEX_INFO",
  "INDEX_LIST",
  "INDEX_XINFO",
  "TABLE_INFO",
  "TABLE_LIST",
  "TABLE_XINFO",
];
/** These only read too, with any argument. */
const CHECKING = ["INTEGRITY_CHECK", "QUICK_CHECK"];
/** These only read if they have no argument. */
const FACTS = [
  "COLLATION_LIST",
  "COMPILE_OPTIONS",
  "DATA_VERSION",
  "DATABASE_LIST",
  "ENCODING",
  "FREELIST_COUNT",
  "FUNCTION_LIST",
  "MODULE_LIST",
  "PAGE_COUNT",
  "PRAGMA_LIST",
  "QUERY_ONLY",
  "READ_UNCOMMITTED",
  "RECURSIVE_TRIGGERS",
  "SCHEMA_VERSION",
];
/** They change no result, and the replica has its own settings. */
const TUNING = [
  "ANALYSIS_LIMIT",
  "AUTO_VACUUM",
  "BUSY_TIMEOUT",
  "CACHE_SIZE",
  "CACHE_SPILL",
  "JOURNAL_SIZE_LIMIT",
  "LOCKING_MODE",
  "MMAP_SIZE",
  "PAGE_SIZE",
  "SYNCHRONOUS",
  "TEMP_STORE",
  "WAL_AUTOCHECKPOINT",
];
const UPKEEP = ["INCREMENTAL_VACUUM", "OPTIMIZE", "SHRINK_MEMORY", "WAL_CHECKPOINT"];
/** Stored in the file, so a change is a write. */
const STORED = ["APPLICATION_ID", "USER_VERSION"];
const OF_TRANSACTION = ["DEFER_FOREIGN_KEYS", "LEGACY_ALTER_TABLE"];

export type Pragma =
  /** Runs as it is written, or as `sql`. */
  | { readonly kind: "read" | "setting"; readonly sql?: string; readonly isStored?: boolean }
  /** `isOn` is null for the question. */
  | { readonly kind: "foreignKeys"; readonly isOn: boolean | null }
  | { readonly kind: "nothing" };

/** `words` follow the word `PRAGMA`, without quotes. */
export function pragmaOf(words: readonly string[]): Pragma {
  const hasSchema = words[1] === ".";
  const [name = "", sign, value = ""] = hasSchema ? words.slice(2) : words;
  const hasArgument = sign !== undefined;
  if (OF_SCHEMA.includes(name) || CHECKING.includes(name)) return { kind: "read" };
  if (name === "FOREIGN_KEYS")
    return { kind: "foreignKeys", isOn: hasArgument ? /^(?:ON|YES|TRUE|0*[1-9]\d*)$/.test(value) : null };
  if (name === "JOURNAL_MODE") return { kind: "read", sql: "PRAGMA journal_mode" };
  if (UPKEEP.includes(name) || (hasArgument && TUNING.includes(name))) return { kind: "nothing" };
  const isSetting = STORED.includes(name) || OF_TRANSACTION.includes(name);
  if (!hasArgument && (isSetting || FACTS.includes(name) || TUNING.includes(name))) return { kind: "read" };
  if (isSetting && (!hasSchema || words[0] === "MAIN"))
    return { kind: "setting", isStored: STORED.includes(name) };
  throw refused(
    `PRAGMA ${name.toLowerCase()} cannot be used like this: all clients share the replica's connection and its settings`,
  );
}
