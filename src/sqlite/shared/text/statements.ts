// Cuts the text of a migration into statements and tokens that know their place, so that it can be compared and edited.
import { isInTrigger } from "./examine.js";

export interface Token {
  readonly text: string;
  /** Where it begins in the migration. */
  readonly at: number;
}

export interface Statement {
  /** Without comments and the final semicolon; never empty. */
  readonly tokens: readonly Token[];
  /** The same in upper case. */
  readonly words: readonly string[];
}

/** To SQLite, as to `\s`, a byte-order mark before a word is a space. */
const TOKEN =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|(?:'[^']*')+|(?:"[^"]*")+|`[^`]*`|\[[^\]]*\]|(?!\ufeff)[\w$\u0080-\uffff]+|\S/g;

export function statementsIn(sql: string): Statement[] {
  const statements = [{ tokens: [] as Token[], words: [] as string[] }];
  for (const { 0: text, index: at } of sql.matchAll(TOKEN)) {
    if (text.startsWith("--") || text.startsWith("/*")) continue;
    const { tokens, words } = statements.at(-1)!;
    if (text === ";" && !isInTrigger(words)) statements.push({ tokens: [], words: [] });
    else {
      tokens.push({ text, at });
      words.push(text.toUpperCase());
    }
  }
  return statements.filter(({ tokens }) => tokens.length > 0);
}

/** The part of `sql` from the statement's first token to its last. With `changes`, some tokens get another text. */
export function textOf(sql: string, { tokens }: Statement, changes?: ReadonlyMap<Token, string>): string {
  let text = "";
  let from = tokens[0]!.at;
  for (const token of tokens) {
    text += sql.slice(from, token.at) + (changes?.get(token) ?? token.text);
    from = token.at + token.text.length;
  }
  return text;
}

/** Returns `sql` with another text for each statement for which `replace` has one. */
export function replaceStatements(
  sql: string,
  statements: readonly Statement[],
  replace: (statement: Statement) => string | null,
): string {
  let text = "";
  let from = 0;
  for (const statement of statements) {
    const replacement = replace(statement);
    if (replacement === null) continue;
    const last = statement.tokens.at(-1)!;
    text += sql.slice(from, statement.tokens[0]!.at) + replacement;
    from = last.at + last.text.length;
  }
  return text + sql.slice(from);
}

/** What a token in single or double quotes says. */
export function contentOf({ text }: Token): string {
  const quote = text[0]!;
  return text.slice(1, -1).replaceAll(quote + quote, quote);
}
