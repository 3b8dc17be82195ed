// Reads as much of SQL as it takes to say who may run a statement. Rule: nothing may end the transaction that many
// commands share, or change the connection, because a restart would undo that.

import { statementsOf } from "../../../sql/text/statements.js";
import type { Token } from "../../../sql/text/tokens.js";
import { termsIn } from "./terms.js";

/** Each may do what those before it may. */
export const QUERY = 0;
export const COMMAND = 1;
export const MIGRATION = 2;
export type Caller = typeof QUERY | typeof COMMAND | typeof MIGRATION;

const wordsIn = (sql: string): string[] => termsIn(sql).map(({ text }) => text.toUpperCase());

const OF_DATA = ["SELECT", "VALUES", "WITH", "INSERT", "REPLACE", "UPDATE", "DELETE"];
const OF_SCHEMA = ["CREATE", "ALTER", "DROP", "REINDEX", "ANALYZE"];
const OF_TRANSACTIONS = ["BEGIN", "COMMIT", "END", "ROLLBACK", "SAVEPOINT", "RELEASE"];
const OF_CONNECTION = ["PRAGMA", "ATTACH", "DETACH", "VACUUM"];
/** No name can be one of these, and every statement that writes has one. */
const WRITING = ["INTO", "UPDATE", "DELETE"];

const OF_LAST_STATEMENT = ["LAST_INSERT_ROWID", "CHANGES"];
const MAY_ADD_NO_ROW = ["SELECT", "CONFLICT", "IGNORE", "FAIL"];

/** What tools write into migrations. Their effect ends with the migration. */
const MIGRATION_PRAGMAS = ["FOREIGN_KEYS", "DEFER_FOREIGN_KEYS", "FOREIGN_KEY_CHECK", "LEGACY_ALTER_TABLE"];

const unquoted = (word = ""): string => word.replace(/^["'`[]|["'`\]]$/g, "");

function callerOf(words: readonly string[]): Caller {
  const verb = words.find((word) => !["EXPLAIN", "QUERY", "PLAN"].includes(word)) ?? "EXPLAIN";
  if (OF_TRANSACTIONS.includes(verb)) {
    throw new Error(
      `${verb} cannot be used: a command or migration is a transaction, and throwing undoes it. To undo a part of a command, use db.transaction`,
    );
  }
  if (words[0] === "PRAGMA" && MIGRATION_PRAGMAS.includes(unquoted(words[1]))) return MIGRATION;
  if (OF_CONNECTION.includes(verb)) {
    throw new Error(`${verb} cannot be used: the replica manages the database and its settings`);
  }
  if (words.includes("ROLLBACK")) {
    throw new Error("ROLLBACK would undo other commands too: use ABORT, or put a name in quotes");
  }
  if (words.some((word) => /^["`[]?_SYNOD/.test(word))) {
    throw new Error("names that begin with _synod belong to the replica: choose another");
  }
  if (OF_SCHEMA.includes(verb)) return MIGRATION;
  if (!OF_DATA.includes(verb)) throw new Error(`no statement begins with ${verb}: correct the SQL`);
  // With this function of FTS3 and FTS4, a SELECT rewrites an index.
  const optimizes = words.some((word, i) => unquoted(word) === "OPTIMIZE" && words[i + 1] === "(");
  return optimizes || words.some((word) => WRITING.includes(word)) ? COMMAND : QUERY;
}

export interface Examined {
  readonly sql: string;
  /** How many statements it has. */
  readonly count: number;
  /** The least caller that may run them. */
  readonly caller: Caller;
  /** It calls `pragma_optimize`, which analyzes the tables that this connection happens to have read. */
  readonly analyzes: boolean;
  /** It may change the query planner's statistics, which SQLite would read only at the next start. */
  readonly changesStatistics: boolean;
  /** It calls `last_insert_rowid` or `changes`, or has a name like these. */
  readonly readsLastStatement: boolean;
  /** One `INSERT` that adds a row unless it fails, as far as its own words tell. */
  readonly isPlainInsert: boolean;
  /** Those of its parameters such as `:name`, each with and without its first character. */
  readonly names: ReadonlySet<string>;
  /** Null unless it has a parameter such as `?1`. Otherwise, whether each parameter is written like that. */
  readonly numbered: readonly boolean[] | null;
}

/** Throws if nobody may run `sql`. */
export function examine(sql: string): Examined {
  if (typeof sql !== "string") throw new TypeError(`SQL must be a string, not ${typeof sql}`);
  const terms = termsIn(sql);
  const statements = statementsOf(terms).map(({ words }) => words);
  const caller = statements.reduce<number>((most, words) => Math.max(most, callerOf(words)), QUERY) as Caller;
  const words = statements.flat();
  const analyzes = words.some((word) => unquoted(word) === "PRAGMA_OPTIMIZE");
  return {
    sql,
    count: statements.length,
    caller,
    analyzes,
    changesStatistics: statements.some(changesStatistics),
    readsLastStatement: words.some((word) => OF_LAST_STATEMENT.includes(unquoted(word))),
    isPlainInsert:
      statements.length === 1 &&
      words[0] === "INSERT" &&
      !words.some((word) => MAY_ADD_NO_ROW.includes(word)),
    names: words.some(isNamedParameter) ? namesAmong(terms) : NO_NAMES,
    numbered: numberedIn(words),
  };
}

function changesStatistics(words: readonly string[]): boolean {
  return words.some((word, i) => {
    if (!/^SQLITE_STAT\d$/.test(unquoted(word))) return false;
    const end = unquoted(words[i - 1]) === "MAIN" ? i - 1 : i;
    return /(?:^| )(?:INTO|UPDATE(?: OR \w+)?|DELETE FROM)$/.test(
      words.slice(Math.max(0, end - 3), end).join(" "),
    );
  });
}

const NO_NAMES: ReadonlySet<string> = new Set();

function isNamedParameter(token: string): boolean {
  return token[0] === ":" || token[0] === "@" || token[0] === "$";
}

function namesAmong(terms: readonly Token[]): Set<string> {
  const names = terms.map(({ text }) => text).filter(isNamedParameter);
  return new Set(names.flatMap((name) => [name, name.slice(1)]));
}

/** A `?` has the number after the highest one so far. */
function numberedIn(words: readonly string[]): boolean[] | null {
  const isNumbered: boolean[] = [];
  for (const word of words) {
    if (word === "?") isNumbered.push(false);
    // SQLite refuses larger numbers.
    else if (/^\?\d{1,5}$/.test(word)) isNumbered[Number(word.slice(1)) - 1] = true;
  }
  return isNumbered.includes(true) ? Array.from(isNumbered, Boolean) : null;
}

/** What a migration has to do with foreign keys. */
export function keysIn(sql: string): Record<"turnsOff" | "defers" | "dropsTable" | "needsKeys", boolean> {
  const starts = statementsOf(termsIn(sql)).map(({ words }) => words.slice(0, 4).map(unquoted).join(" "));
  const has = (pattern: RegExp): boolean => starts.some((start) => pattern.test(start));
  return {
    turnsOff: has(/^PRAGMA FOREIGN_KEYS (?:\( )?(?:OFF|0|FALSE|NO)$/),
    defers: has(/^PRAGMA DEFER_FOREIGN_KEYS /),
    dropsTable: has(/^DROP TABLE /),
    // It changes rows, or renames a table in the way that updates references only while keys are on.
    needsKeys: has(/^(?:WITH|INSERT|REPLACE|UPDATE|DELETE|PRAGMA LEGACY_ALTER_TABLE) /),
  };
}

/** Whether, for all that a `CREATE` statement says, a plain `INSERT` just adds its rows, and gives them rowids. */
export function isPlainDefinition(sql: string): boolean {
  const unusual = ["VIEW", "TRIGGER", "VIRTUAL", "WITHOUT", "CONFLICT", ...OF_LAST_STATEMENT];
  return !wordsIn(sql).some((word) => unusual.includes(unquoted(word)));
}

/** The functions, in lower case, whose results a `CREATE` statement stores in an index or a generated column. */
export function storedFunctionsOf(sql: string): string[] {
  const words = wordsIn(sql);
  // The first parenthesis follows the name of the table.
  const start = words.indexOf("(") + 1;
  const isIndex = words.slice(0, 3).includes("INDEX");
  const names: string[] = [];
  let depth = 0;
  for (let i = start; i < words.length; i += 1) {
    if (words[i] === ")" && depth > 0) depth -= 1;
    if (words[i] !== "(") continue;
    if (isIndex || depth > 0) names.push(words[i - 1]!.replace(/["`[\]]/g, "").toLowerCase());
    if (depth > 0 || words[i - 1] === "AS") depth += 1;
  }
  return names;
}
