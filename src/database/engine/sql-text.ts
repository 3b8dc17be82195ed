// The little that is read of SQL before SQLite gets it: where a statement ends, and its first words. All of it takes
// linear time and keeps no list of tokens, because a script may be a dump of many megabytes.

const SPACE = /[ \t\n\v\f\r\ufeff]+/y;
const WORD = /[\w$\u0080-\uffff]+/y;
const FIRST_WORD = /^[ \n]*(\w+) /;
const CLOSING: Readonly<Record<string, string>> = {
  "'": "'",
  '"': '"',
  "`": "`",
  "[": "]",
  "--": "\n",
  "/*": "*/",
};
const NUMBER = /(?<![\w$?\u0080-\uffff])\.?\d(?:[eE][+-]|[\w.])*/g;
const LONGEST_SHOWN = 2000;
const TRIGGER = /^(?:EXPLAIN (?:QUERY PLAN )?)?CREATE (?:TEMP |TEMPORARY )?TRIGGER /;

/** The position after the quotes or the comment that `opening` begins at `at`. */
function endOfEnclosed(sql: string, at: number, opening: string): number {
  const closing = CLOSING[opening]!;
  let end = sql.indexOf(closing, at + opening.length);
  while (end >= 0 && closing === opening && sql[end + 1] === closing) end = sql.indexOf(closing, end + 2);
  return end < 0 ? sql.length : end + closing.length;
}

function endOfMatch(pattern: RegExp, sql: string, at: number): number | null {
  pattern.lastIndex = at;
  return pattern.test(sql) ? pattern.lastIndex : null;
}

/** The first tokens, without comments and without semicolons before or after them. */
export function firstTokens(sql: string, most: number): string[] {
  const tokens: string[] = [];
  let hasEnded = false;
  for (let at = 0; tokens.length < most;) {
    const start = endOfMatch(SPACE, sql, at) ?? at;
    const first = sql[start];
    if (first === undefined) break;
    if (sql.startsWith("--", start) || sql.startsWith("/*", start)) {
      at = endOfEnclosed(sql, start, sql.slice(start, start + 2));
      continue;
    }
    at = first in CLOSING ? endOfEnclosed(sql, start, first) : (endOfMatch(WORD, sql, start) ?? start + 1);
    if (first !== ";") tokens.push((hasEnded ? ";" : "") + sql.slice(start, at));
    hasEnded = first === ";" && tokens.length > 0;
  }
  return tokens;
}

/** The same in upper case, with a space between them. */
export function headOf(sql: string, tokens: number): string {
  // Every statement is asked for its first word several times.
  const word = tokens === 1 ? FIRST_WORD.exec(sql)?.[1] : undefined;
  return (word ?? firstTokens(sql, tokens).join(" ")).toUpperCase();
}

export function isBlank(sql: string): boolean {
  return firstTokens(sql, 1).length === 0;
}

/** The semicolons, quoted texts and comments. */
export function* marksIn(sql: string): Iterable<{ opening: string; start: number; end: number }> {
  const mark = /[;'"`[]|--|\/\*/g;
  for (let found = mark.exec(sql); found !== null; found = mark.exec(sql)) {
    const { 0: opening, index: start } = found;
    if (opening !== ";") mark.lastIndex = endOfEnclosed(sql, start, opening);
    yield { opening, start, end: mark.lastIndex };
  }
}

/** As for `sqlite3_complete`, a trigger ends with `; END;`. */
export function* statementsOf(script: string): Iterable<string> {
  let statementStart = 0;
  let partStart = 0;
  let isInTrigger = false;
  for (const { opening, end } of marksIn(script)) {
    if (opening !== ";") continue;
    const part = script.slice(partStart, end);
    const head = headOf(part, 1) === "INSERT" ? "INSERT" : headOf(part, 7);
    partStart = end;
    isInTrigger = isInTrigger ? head !== "END" : TRIGGER.test(head);
    if (isInTrigger) continue;
    if (head !== "") yield script.slice(statementStart, end);
    statementStart = end;
  }
  if (!isBlank(script.slice(statementStart))) yield script.slice(statementStart);
}

export function unquoted(token: string): string {
  const closing = CLOSING[token[0]!];
  return closing === undefined ? token : token.slice(1, -1).replaceAll(closing + closing, closing);
}

/** For the argument of a pragma. */
export function meansOn(argument: string): boolean {
  return /^(?:on|yes|true|0*[1-9]\d*)$/i.test(argument);
}

/** Replaces double quotes with backticks, whose content SQLite never takes for a text. */
export function withBackticks(sql: string): string {
  let text = "";
  let from = 0;
  for (const { opening, start, end } of marksIn(sql)) {
    if (opening !== '"') continue;
    text += `${sql.slice(from, start)} \`${unquoted(sql.slice(start, end)).replaceAll("`", "``")}\` `;
    from = end;
  }
  return text + sql.slice(from);
}

/** The start of the statement on one line, without comments, and with `?` for each text, blob and number. */
export function withoutLiterals(whole: string, quotesOfTexts = "'"): string {
  const sql = whole.slice(0, LONGEST_SHOWN);
  let text = "";
  let from = 0;
  for (const { opening, start, end } of marksIn(sql)) {
    text += sql.slice(from, start).replace(NUMBER, "?");
    if (quotesOfTexts.includes(opening)) text += "?";
    else text += opening === "--" || opening === "/*" ? " " : sql.slice(start, end);
    from = end;
  }
  text += sql.slice(from).replace(NUMBER, "?");
  return text.replace(/[\s\p{C}]+/gu, " ").trim() + (sql === whole ? "" : " ...");
}
