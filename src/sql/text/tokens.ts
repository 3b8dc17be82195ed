// The tokenizer of the SQL that logs and migrations have. Rule: it never cuts a text differently, not even where SQLite
// does. The checksums of migrations are made of its tokens, and a replay must refuse the statements that were refused.

export interface Token {
  readonly text: string;
  /** Where it begins in the SQL. */
  readonly at: number;
}

/** To SQLite, as to `\s`, a byte-order mark before a word is a space. */
const TOKEN =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|(?:'[^']*')+|(?:"[^"]*")+|`[^`]*`|\[[^\]]*\]|(?!\ufeff)[\w$\u0080-\uffff]+|\S/g;

/** Words, quoted texts and single signs, without comments. The `?`, `:` or `@` of a parameter is a sign. */
export function tokensIn(sql: string): Token[] {
  const tokens: Token[] = [];
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(sql); match !== null; match = TOKEN.exec(sql)) {
    const text = match[0];
    if (!text.startsWith("--") && !text.startsWith("/*")) tokens.push({ text, at: match.index });
  }
  return tokens;
}

/** What a token in single or double quotes says. */
export function contentOf({ text }: Token): string {
  const quote = text[0]!;
  return text.slice(1, -1).replaceAll(quote + quote, quote);
}
