// Reads as much of a client's statement as it takes to know what to do with it. Rule: what passes can reach no file,
// no extension and no table of Synod, and a write gives the same rows on every replica.
import { messageOf } from "../../../base/thrown.js";
import type { Parameters } from "../../../sql/queries/arguments.js";
import { refused, SqlError } from "../../../sql/queries/sql-error.js";
import { statementsIn, type Statement as Tokens, textOf } from "../../../sql/text/statements.js";
import { Recent } from "../../shared/native/recent.js";
import { COMMAND, type Examined, examine, MIGRATION } from "../../shared/text/examine.js";
import { withPlainParameters } from "./parameters.js";
import { OF_SCHEMA, pragmaOf } from "./pragmas.js";

/** What SQLite runs. A `setting` is a pragma that writes, or that holds until the transaction ends. */
export interface Runnable extends Parameters {
  readonly kind: "read" | "rows" | "schema" | "setting";
  /** With plain parameters. */
  readonly sql: string;
  /** Whether it may need more space. */
  readonly grows: boolean;
  readonly droppedTable: string | null;
  /** The names in a write that could be those of a table in which a virtual table stores its data. */
  readonly possibleShadows: readonly string[];
  /** Whether it may call `last_insert_rowid()`. */
  readonly readsLastStatement: boolean;
  /** Whether it adds rows, unless it fails or finds none to add. */
  readonly inserts: boolean;
  /** The function by which it asks what an earlier statement has done; null if it has none. */
  readonly asksFor: "changes" | "last_insert_rowid" | null;
  /** Why it would not work outside a transaction; null if it would. */
  readonly needsTransaction: string | null;
}

export type Statement =
  | Runnable
  | { readonly kind: "begin"; readonly isReadOnly: boolean }
  | { readonly kind: "commit" | "rollback" | "nothing" }
  | { readonly kind: "savepoint" | "release" | "rollbackTo"; readonly name: string }
  | { readonly kind: "foreignKeys"; readonly isOn: boolean | null };

export function isRunnable(statement: Statement): statement is Runnable {
  return "sql" in statement;
}

const statements = new Recent(read, () => {});

/** Throws `SqlError` unless `sql` is one statement that may run. */
export function statementOf(sql: string): Statement {
  return statements.get(sql);
}

/** The texts of the statements in a script. */
export function splitScript(sql: string): string[] {
  return statementsIn(sql).map((statement) => textOf(sql, statement));
}

function read(text: string): Statement {
  const [first, second] = statementsIn(text);
  if (first === undefined) throw new SqlError("SQL_NO_STATEMENT", "the SQL has no statement");
  if (second !== undefined)
    throw new SqlError(
      "SQL_MANY_STATEMENTS",
      "the SQL has several statements: send them as a batch, or with executeMultiple",
    );
  // SQLite would read the text differently from there on: `#a(')` is a parameter to it, and NUL is the end.
  const odd = text.includes("\0") ? "NUL" : first.words.find((word) => word === "#");
  if (odd !== undefined) throw new SqlError("SQLITE_ERROR", `unrecognized token: ${odd}`);
  // SQLite accepts any kind of quotes around a name, even those of a text.
  const names = first.words.map(unquoted);
  const control = controlOf(first.words, names);
  if (control !== null) return control;
  checkReach(names);
  if (first.words[0] === "ALTER" && / ALTER COLUMN \S+ TO /.test(first.words.join(" "))) {
    throw refused(
      'only libSQL has ALTER COLUMN ... TO: rebuild the table, as "drizzle-kit generate" does with the dialect sqlite in place of turso',
    );
  }
  const plain = {
    ...withPlainParameters(text, first),
    grows: false,
    droppedTable: null,
    possibleShadows: [],
    readsLastStatement: false,
    inserts: false,
    asksFor: null,
    needsTransaction: null,
  };
  if (first.words[0] !== "PRAGMA") return { ...plain, ...effectOf(examined(plain.sql), first, names) };
  const pragma = pragmaOf(names.slice(1));
  if (pragma.kind === "foreignKeys" || pragma.kind === "nothing") return pragma;
  const isOfTransaction = pragma.kind === "setting" && pragma.isStored !== true;
  const needsTransaction = isOfTransaction ? "this pragma holds until the transaction ends" : null;
  return { ...plain, kind: pragma.kind, sql: pragma.sql ?? plain.sql, needsTransaction };
}

function unquoted(word: string): string {
  const quote = word[0]!;
  if (quote === "[") return word.slice(1, -1);
  return `"'\``.includes(quote) ? word.slice(1, -1).replaceAll(quote + quote, quote) : word;
}

const BEGIN = /^BEGIN(?: DEFERRED| IMMEDIATE| EXCLUSIVE| READONLY)?(?: TRANSACTION)?(?: READONLY)?$/;
const WITH_NAME = {
  savepoint: /^SAVEPOINT$/,
  release: /^RELEASE(?: SAVEPOINT)?$/,
  rollbackTo: /^ROLLBACK(?: TRANSACTION)? TO(?: SAVEPOINT)?$/,
} as const;

/** Null unless the statement begins or ends a transaction or a savepoint. `READONLY` is libSQL's. */
function controlOf(words: readonly string[], names: readonly string[]): Statement | null {
  if (!["BEGIN", "COMMIT", "END", "ROLLBACK", "SAVEPOINT", "RELEASE"].includes(words[0]!)) return null;
  const all = words.join(" ");
  if (BEGIN.test(all)) return { kind: "begin", isReadOnly: words.includes("READONLY") };
  if (/^(?:COMMIT|END)(?: TRANSACTION)?$/.test(all)) return { kind: "commit" };
  if (/^ROLLBACK(?: TRANSACTION)?$/.test(all)) return { kind: "rollback" };
  const start = words.slice(0, -1).join(" ");
  for (const kind of ["savepoint", "release", "rollbackTo"] as const)
    if (WITH_NAME[kind].test(start)) return { kind, name: names.at(-1)! };
  throw new SqlError("SQLITE_ERROR", `near "${words.at(-1)}": syntax error`);
}

const OUT_OF_REACH = ["LOAD_EXTENSION", "FTS3_TOKENIZER", "SQLITE_DBPAGE", "PRAGMA_OPTIMIZE"];

function checkReach(names: readonly string[]): void {
  for (const name of names) {
    if (/^(?:SQLITE)?_SYNOD/.test(name))
      throw refused(
        "names that begin with _synod or sqlite_synod belong to the replica: choose another, or pass the text as an argument",
      );
    if (OUT_OF_REACH.includes(name))
      throw refused(`${name.toLowerCase()} cannot be used on a replicated database`);
  }
}

function examined(sql: string): Examined {
  try {
    return examine(sql);
  } catch (error) {
    throw new SqlError("SQLITE_ERROR", messageOf(error));
  }
}

/** They tell about the file, the connection or the build of SQLite. */
const OF_ONE_REPLICA =
  /^(?:DBSTAT|FTS5_SOURCE_ID|SQLITE_(?:VERSION|SOURCE_ID|COMPILEOPTION_\w+|OFFSET|STMT|TEMP_MASTER|TEMP_SCHEMA)|PRAGMA_(?:\w+_(?:LIST|COUNT|VERSION|OPTIONS|CHECK)))$/;

/** Throws for a write, or a view, trigger or default, that would give each replica its own rows. */
function checkSameEverywhere(names: readonly string[]): void {
  const local = names.find(
    (name) => OF_ONE_REPLICA.test(name) && !OF_SCHEMA.includes(name.replace("PRAGMA_", "")),
  );
  if (local === undefined) return;
  throw refused(
    `${local.toLowerCase()} differs between replicas: read it first, and write the value as an argument`,
  );
}

/** Of full-text and R-tree indexes. */
const SHADOW_ENDING = /_(?:CONFIG|CONTENT|DATA|DOCSIZE|IDX|NODE|PARENT|ROWID|SEGDIR|SEGMENTS|STAT)$/;

/** Throws for a write that would get past a check which keeps replicas equal. */
function checkGuardsHold(words: readonly string[], names: readonly string[]): void {
  // After the largest rowid, each replica would choose its own. Triggers refuse it by the name `_rowid_`.
  if (words.slice(0, 3).includes("TABLE") && names.includes("_ROWID_"))
    throw refused("no column can be called _rowid_: choose another name");
  const isInternal = names.some((name) => /^SQLITE_(?:SEQUENCE|STAT\d)$/.test(name));
  if (isInternal && names.some((name) => /^(?:ROWID|_ROWID_|OID)$/.test(name)))
    throw refused("the rowids of SQLite's own tables cannot be used in a write: go by their columns");
  // It would make a read of that view a write.
  if (words[0] === "CREATE" && names.some((name, i) => name === "OPTIMIZE" && words[i + 1] === "("))
    throw refused("optimize() cannot be a part of the schema: call it in a statement of its own");
}

function effectOf(
  { caller, changesStatistics, readsLastStatement }: Examined,
  { tokens, words }: Tokens,
  names: readonly string[],
): Omit<Runnable, keyof Parameters | "sql"> {
  const writes = caller >= COMMAND && words[0] !== "EXPLAIN";
  if (writes) checkSameEverywhere(names);
  if (writes) checkGuardsHold(words, names);
  const inserts = writes && caller === COMMAND && words.includes("INTO");
  const calls = (wanted: string, end = words.length): boolean =>
    words[0] !== "CREATE" &&
    names.some((name, i) => i < end && name === wanted && words[i + 1] === "(" && words[i + 2] === ")");
  const callsChanges = calls("CHANGES");
  // In RETURNING, it is about the statement's own row. And some drivers read both functions after every write.
  const callsRowid =
    calls(
      "LAST_INSERT_ROWID",
      inserts && words.includes("RETURNING") ? words.indexOf("RETURNING") : undefined,
    ) &&
    (writes || !callsChanges);
  const dropsTable = words[0] === "DROP" && words[1] === "TABLE";
  return {
    // New statistics count only once the schema has been read again.
    kind: !writes ? "read" : caller === MIGRATION || changesStatistics ? "schema" : "rows",
    grows: writes && words[0] !== "DELETE" && words[0] !== "DROP",
    droppedTable: dropsTable ? unquoted(tokens.at(-1)!.text) : null,
    possibleShadows: writes ? [...new Set(names.filter((name) => SHADOW_ENDING.test(name)))] : [],
    readsLastStatement,
    inserts,
    asksFor: callsRowid ? "last_insert_rowid" : callsChanges ? "changes" : null,
    needsTransaction: callsChanges
      ? "changes() is 0 when a transaction begins, but each result has the rows affected"
      : null,
  };
}
