// Where a statement is sent first, by its first words. Only the kinds that control transactions must be exact: SQLite
// takes libSQL's READONLY for a name, and a transaction needs its turn before it begins. Otherwise the lock decides.
import { firstTokens, headOf, statementsOf, unquoted } from "./sql-text.js";

export type StatementKind =
  | "begin"
  | "beginReadOnly"
  | "commit"
  | "rollback"
  | "savepoint"
  | "release"
  | "rollbackTo"
  | "temporary"
  | "write"
  | "pragma"
  | "read";

export interface SqlText {
  readonly sql: string;
  readonly kind: StatementKind;
  /** See `isIntegrityCheck`. */
  readonly isCheck?: boolean;
}

const NAME = String.raw`(?:[\w$\u0080-\uffff]+|(?:'[^']*')+|(?:"[^"]*")+|(?:\x60[^\x60]*\x60)+|\[[^\]]*\])`;
const TRANSACTION = `(?: TRANSACTION(?: ${NAME})?)?`;
const BEGIN = "BEGIN(?: DEFERRED| IMMEDIATE| EXCLUSIVE)?";
const CONTROLS = Object.entries({
  beginReadOnly: `${BEGIN}(?: TRANSACTION)? READONLY(?: TRANSACTION)?`,
  begin: `${BEGIN}${TRANSACTION}`,
  commit: `(?:COMMIT|END)${TRANSACTION}`,
  rollback: `ROLLBACK${TRANSACTION}`,
  rollbackTo: `ROLLBACK${TRANSACTION} TO(?: SAVEPOINT)? ${NAME}`,
  savepoint: `SAVEPOINT ${NAME}`,
  release: `RELEASE(?: SAVEPOINT)? ${NAME}`,
}).map(([kind, pattern]) => ({ kind: kind as StatementKind, pattern: new RegExp(`^${pattern}$`) }));
const CONTROL_KINDS = new Set(CONTROLS.map(({ kind }) => kind));
/** More than any of them has. */
const CONTROL_TOKENS = 7;

const TEMPORARY = /^CREATE (?:TEMP |TEMPORARY |(?:VIRTUAL )?\w+ (?:IF NOT EXISTS )?\W?TEMP\W? \.)/;
const CHECK = /(?:integrity|quick)_check\b/i;
const CHECK_AS_TABLE = /\bpragma_(?:integrity|quick)_check\b/i;
const CONTROLLING = ["BEGIN", "COMMIT", "END", "ROLLBACK", "SAVEPOINT", "RELEASE"];
const WRITING = [
  "INSERT",
  "UPDATE",
  "DELETE",
  "REPLACE",
  "CREATE",
  "DROP",
  "ALTER",
  "VACUUM",
  "ANALYZE",
  "REINDEX",
];

/** What is malformed counts as a read, and gets its error from SQLite. */
export function kindOf(sql: string): StatementKind {
  const verb = headOf(sql, 1);
  if (verb === "CREATE" && TEMPORARY.test(headOf(sql, 8))) return "temporary";
  if (WRITING.includes(verb)) return "write";
  if (!CONTROLLING.includes(verb)) return verb === "PRAGMA" ? "pragma" : "read";
  const head = headOf(sql, CONTROL_TOKENS);
  return CONTROLS.find(({ pattern }) => pattern.test(head))?.kind ?? "read";
}

export function sqlTextOf(sql: string): SqlText {
  return { sql, kind: kindOf(sql), isCheck: isIntegrityCheck(sql) };
}

/**
 * Such a statement needs a fresh connection. FTS5 checks its index against a cache that it does not refresh first, so a
 * connection that has used the table finds it damaged after another connection's write.
 */
export function isIntegrityCheck(sql: string): boolean {
  return CHECK.test(sql) && (headOf(sql, 1) === "PRAGMA" || CHECK_AS_TABLE.test(sql));
}

export function isControl(kind: StatementKind): boolean {
  return CONTROL_KINDS.has(kind);
}

export function isDeferredBegin(sql: string): boolean {
  return kindOf(sql) === "begin" && !/^BEGIN (?:IMMEDIATE|EXCLUSIVE)$/.test(headOf(sql, 2));
}

export function endsTransaction(kind: StatementKind): boolean {
  return kind === "commit" || kind === "rollback";
}

/** Null unless the statement turns foreign keys on or off, in the words that clients and ORMs use. */
export function foreignKeysSetBy(sql: string): boolean | null {
  const value = /^PRAGMA FOREIGN_KEYS = (ON|OFF|1|0|TRUE|FALSE)$/.exec(headOf(sql, 5))?.[1];
  return value === undefined ? null : ["ON", "1", "TRUE"].includes(value);
}

/** It ignores the first `skipped` statements. */
export function hasCommit(script: string, skipped = 0): boolean {
  let count = 0;
  for (const sql of statementsOf(script)) {
    count += 1;
    if (count > skipped && kindOf(sql) === "commit") return true;
  }
  return false;
}

export function savepointIn(sql: string): string {
  return unquoted(firstTokens(sql, CONTROL_TOKENS).at(-1)!);
}
