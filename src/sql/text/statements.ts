// Cuts SQL into statements whose tokens know their place, so that it can be compared and edited.
import { type Token, tokensIn } from "./tokens.js";

export interface Statement {
  /** Without comments and the final semicolon; never empty. */
  readonly tokens: readonly Token[];
  /** The same in upper case. */
  readonly words: readonly string[];
}

export function statementsIn(sql: string): Statement[] {
  return statementsOf(tokensIn(sql));
}

export function statementsOf(all: readonly Token[]): Statement[] {
  const statements = [{ tokens: [] as Token[], words: [] as string[] }];
  for (const token of all) {
    const { tokens, words } = statements.at(-1)!;
    if (token.text === ";" && !isInTrigger(words)) statements.push({ tokens: [], words: [] });
    else {
      tokens.push(token);
      words.push(token.text.toUpperCase());
    }
  }
  return statements.filter(({ tokens }) => tokens.length > 0);
}

/** The body of a trigger has semicolons of its own. */
function isInTrigger(words: readonly string[]): boolean {
  const isTrigger = /^CREATE (?:TEMP |TEMPORARY )?TRIGGER /.test(words.slice(0, 4).join(" "));
  return isTrigger && !(words.at(-2) === ";" && words.at(-1) === "END");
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
