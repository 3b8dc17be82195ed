// The tokens as `examine` reads them: without operators, and with each parameter in one piece. Its verdicts are given
// again when a log is replayed, so the odd cases here must stay as they are.
import { type Token, tokensIn } from "../../../sql/text/tokens.js";

const WORD = /^[\w$\u0080-\uffff]/;
/** `?1and` is a parameter and a word, and of several signs before a name only the last one counts. */
const PART_OF_PARAMETER = /\?\d+|[:@$]?[^?:@$\ufeff][\s\S]*/g;
/** A doubled quote ends one term, and begins the next. */
const PART_OF_QUOTED = /'[^']*'|"[^"]*"/g;

/** Words, quoted texts, parameters, parentheses and semicolons. */
export function termsIn(sql: string): Token[] {
  const terms: Token[] = [];
  const addParts = (text: string, at: number, part: RegExp): void => {
    for (const match of text.matchAll(part)) terms.push({ text: match[0], at: at + match.index });
  };
  for (const token of tokensIn(sql)) {
    const { text, at } = token;
    const before = sql[at - 1] ?? " ";
    if (WORD.test(text)) {
      if ("?:@".includes(before)) addParts(before + text, at - 1, PART_OF_PARAMETER);
      else if (text[0] === "$") addParts(text, at, PART_OF_PARAMETER);
      else terms.push(token);
    } else if (text.length === 1) {
      const isPlainParameter = text === "?" && !/\d/.test(sql.charAt(at + 1));
      if (isPlainParameter || ";()".includes(text)) terms.push(token);
    } else if (hasDoubledQuote(text)) addParts(text, at, PART_OF_QUOTED);
    else terms.push(token);
  }
  return terms;
}

function hasDoubledQuote(quoted: string): boolean {
  return quoted[0] !== "[" && quoted.indexOf(quoted[0]!, 1) < quoted.length - 1;
}
