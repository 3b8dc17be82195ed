// Reads from CREATE statements what no pragma tells: collations of columns, and expressions of indexes.
import { firstTokens, marksIn, unquoted } from "../../../database/engine/sql-text.js";
import { folded } from "../../sql/shell/schema.js";

function tokensOf(sql: string): string[] {
  return firstTokens(folded(sql), Number.POSITIVE_INFINITY);
}

/** It may also take a keyword or a text for the name. */
export function mentions(sql: string, name: string): boolean {
  return tokensOf(sql).some((token) => unquoted(token) === folded(name));
}

export function hasConflictClause(createTable: string): boolean {
  return tokensOf(createTable).some((token, i, all) => token === "on" && all[i + 1] === "conflict");
}

/** In the order of the columns, and in lower case. */
export function collationsIn(createTable: string): string[] {
  return listIn(createTable).items.map((item) => {
    const tokens = tokensOf(item);
    let collation = "binary";
    let depth = 0;
    for (const [i, token] of tokens.entries()) {
      depth += Number(token === "(") - Number(token === ")");
      if (depth === 0 && token === "collate") collation = unquoted(tokens[i + 1]!);
    }
    return collation;
  });
}

export function indexPartsOf(createIndex: string): { terms: string[]; where: string | null } {
  const { items, rest } = listIn(createIndex);
  return {
    terms: items.map((item) => item.replace(/\b(?:ASC|DESC)$/i, "").trim()),
    where: rest === "" ? null : rest.slice("WHERE".length),
  };
}

/** The items in the first parentheses, and what follows them, without comments. */
function listIn(statement: string): { items: string[]; rest: string } {
  const sql = blanked(statement, (opening) => opening === "--" || opening === "/*");
  const items: string[] = [];
  let depth = 0;
  let start = 0;
  for (const { 0: mark, index } of blanked(sql, () => true).matchAll(/[(),]/g)) {
    if (mark === "(") depth += 1;
    if (depth === 1) {
      if (mark !== "(") items.push(sql.slice(start, index).trim());
      start = index + 1;
    }
    if (mark === ")") depth -= 1;
    if (depth === 0) break;
  }
  return { items, rest: sql.slice(start).trim() };
}

/** Replaces the chosen comments and quotes with as many spaces. */
function blanked(sql: string, isChosen: (opening: string) => boolean): string {
  let text = "";
  for (const { opening, start, end } of marksIn(sql))
    if (isChosen(opening)) text += sql.slice(text.length, start) + " ".repeat(end - start);
  return text + sql.slice(text.length);
}
