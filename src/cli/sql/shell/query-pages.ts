// Reads the result of a query in pages. A replica keeps no statement open between requests, so a large result is copied
// into a temporary table, the spool. Rule: all rows that are printed come from one run of the query, on one snapshot.
import { firstTokens, headOf } from "../../../database/engine/sql-text.js";
import { ShellError } from "./answers.js";
import type { Connection } from "./connection.js";
import type { Page } from "./formats.js";
import { Spool } from "./spool.js";

/** A result with more rows is spooled. */
const MAX_DIRECT_ROWS = 10_000;
const VERBS = ["SELECT", "VALUES", "INSERT", "REPLACE", "UPDATE", "DELETE"];

/** `WITH` can also begin a write, which must never get a limit, or run twice. */
export function isQuery(sql: string): boolean {
  const verb = headOf(sql, 1);
  return (verb === "WITH" ? outerWords(sql).find((word) => VERBS.includes(word)) : verb) === "SELECT";
}

/** The tokens outside all parentheses, in upper case. */
function outerWords(sql: string): string[] {
  const words: string[] = [];
  let depth = 0;
  for (const token of firstTokens(sql, Number.POSITIVE_INFINITY)) {
    if (token === "(") depth += 1;
    else if (token === ")") depth -= 1;
    else if (depth === 0) words.push(token.toUpperCase());
  }
  return words;
}

/** For a query outside a transaction. Throws a `ShellError`. */
export async function* queryPages(
  connection: Connection,
  sql: string,
  signal: AbortSignal,
): AsyncIterable<Page> {
  const small = await smallResult(connection, sql, signal);
  if (small !== null) return yield small;
  const hasOwnTables = connection.needsPings;
  const spool = new Spool(connection, await connection.columnsOf(sql, signal));
  try {
    await spool.fill(sql, signal);
  } catch (error) {
    await spool.drop();
    if (!(error instanceof ShellError) || hasOwnTables || error.code === "SQLITE_INTERRUPT") throw error;
    // As behind a load balancer, or on a full disk. The result may still fit an answer.
    const whole = await resultOf(connection, sql, signal);
    if (whole !== null) return yield whole;
    throw new ShellError(`a result of this size needs a temporary table: ${error.message}`, error.code);
  }
  try {
    yield* spool.pages(signal);
  } finally {
    await spool.drop();
  }
}

/** Null if the result is large, or its own limit says that it may be. */
async function smallResult(connection: Connection, sql: string, signal: AbortSignal): Promise<Page | null> {
  const words = outerWords(sql);
  if (words.includes("LIMIT")) {
    const limit = /^LIMIT (?:\d+ , )?(\d+)(?: OFFSET |$)/.exec(
      words.slice(words.indexOf("LIMIT")).join(" "),
    )?.[1];
    return Number(limit) <= MAX_DIRECT_ROWS ? resultOf(connection, sql, signal) : null;
  }
  // No limit can follow that.
  if (words.includes("VALUES")) return resultOf(connection, sql, signal);
  try {
    const result = await resultOf(
      connection,
      `${sql.replace(/;$/, "")}\nLIMIT ${MAX_DIRECT_ROWS + 1}`,
      signal,
    );
    return result !== null && result.rows.length <= MAX_DIRECT_ROWS ? result : null;
  } catch (error) {
    // A syntax error must be about what the user has written.
    if (error instanceof ShellError && error.code === "SQLITE_ERROR") await connection.columnsOf(sql, signal);
    throw error;
  }
}

/** Null if it does not fit an answer. */
async function resultOf(connection: Connection, sql: string, signal: AbortSignal): Promise<Page | null> {
  const { results, error } = await connection.run([{ sql }], signal);
  if (error === null) return results[0]!;
  if (error.code === "SQLITE_TOOBIG") return null;
  throw error;
}
