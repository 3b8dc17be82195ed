// Finds the values of `--command-env` that Docker Compose or dotenv would read differently, since many such files were
// written for those. It stays silent where only one of them differs, and hardly anybody means that reading.

/** A value as it stands in the file. */
export interface Spelling {
  /** The parts with which the value begins, each with its quotes. */
  readonly quoted: readonly string[];
  /** What follows those parts, with its backslashes and without the blanks around it. */
  readonly unquoted: string;
  readonly hasBlankBefore: boolean;
}

export interface Assignment {
  readonly spelling: Spelling;
  readonly value: string;
  /** The variables of the lines above. */
  readonly earlier: ReadonlyMap<string, string>;
}

/** Only dotenv takes a `#` inside a word for a comment, and such a word is usually a password, a URL or a colour. */
const COMMENT = /[^\S\n]#|#[^\S\n]/;
const INVISIBLE_END = /^[^\S \t\n]|[^\S \t\n]$/;
const IN_BACKTICKS = /^`.*`\s*(?:#|$)/s;
const ESCAPE = /\\./gs;
const EXPANSION = /\$(?:[${]|([A-Za-z_]\w*))/g;
const USUAL_NAME = /^[A-Z_][A-Z\d_]+$/;

/** Each text follows the variable's name, and ends with a spelling that gets no warning. None quotes the value. */
export function otherReadings({ spelling, value, earlier }: Assignment): string[] {
  const literally = value.includes("'")
    ? 'write the value in double quotes, with a backslash before each \\, " and $'
    : "write the value in single quotes, where every character stands for itself";
  const [first, second] = spelling.quoted;
  if (first === undefined) return readingsWithoutQuotes(spelling, earlier, literally);
  const readings = first.startsWith('"') ? readingsInDoubleQuotes(first, earlier, literally) : [];
  if (second === undefined && spelling.unquoted.startsWith("#"))
    readings.push(
      `has a # right after its closing quote, which is part of the value here, but a comment for Compose and dotenv: put a blank before the #, or, to keep it, ${literally}`,
    );
  else if (second !== undefined || spelling.unquoted !== "")
    readings.push(
      `goes on after a closing quote, and loses that pair of quotes here, unlike in Compose and dotenv: ${literally}`,
    );
  return readings;
}

function readingsWithoutQuotes(
  { unquoted, hasBlankBefore }: Spelling,
  earlier: Assignment["earlier"],
  literally: string,
): string[] {
  const readings: string[] = [];
  const commentAt = hasBlankBefore && unquoted.startsWith("#") ? 0 : unquoted.search(COMMENT);
  const beforeComment = commentAt < 0 ? unquoted : unquoted.slice(0, commentAt);
  if (commentAt >= 0)
    readings.push(
      `has a # that is part of the value here, but begins a comment in a .env file: move the comment to a line of its own, or, to keep it, ${literally}`,
    );
  if (unquoted.includes("\\\n"))
    readings.push(
      `has a backslash at the end of the line, which joins the next line to the value here, but not in Compose and dotenv: join the lines yourself, or, to keep the backslash, ${literally}`,
    );
  if (/\\(?!\n)/.test(beforeComment))
    readings.push(`has a backslash that is dropped here, but kept by Compose and dotenv: ${literally}`);
  if (INVISIBLE_END.test(beforeComment))
    readings.push(
      `begins or ends with an invisible character, such as a no-break space, which is kept here, but dropped by Compose and dotenv: delete it, or, to keep it, ${literally}`,
    );
  if (IN_BACKTICKS.test(unquoted))
    readings.push(`is in backticks, which are part of the value here, but quotes for dotenv: ${literally}`);
  return [...readings, ...readingsOfDollars(beforeComment, earlier, literally)];
}

/**
 * `\\`, `\"` and `\$` mean the same to Compose, and some values have no other spelling. Only Compose knows `\a`, `\b`,
 * `\f`, `\v` and `\0`, which are far more often part of a path or a pattern.
 */
function readingsInDoubleQuotes(part: string, earlier: Assignment["earlier"], literally: string): string[] {
  const readings: string[] = [];
  const escapes = new Set(part.match(ESCAPE));
  const toKeep = "or, to keep the backslash, double it";
  if (escapes.has("\\n"))
    readings.push(
      `has \\n, which is two characters here, but a line break for Compose and dotenv: break the line itself inside the quotes, ${toKeep}`,
    );
  if (escapes.has("\\r"))
    readings.push(
      `has \\r, which is two characters here, but a carriage return for Compose and dotenv: delete it, since this file cannot give a carriage return, ${toKeep}`,
    );
  if (escapes.has("\\t"))
    readings.push(
      `has \\t, which is two characters here, but a tab for Compose: type the tab itself, ${toKeep}`,
    );
  if (escapes.has("\\\n"))
    readings.push(
      `has a backslash at the end of a line, which is dropped here with the line break, but kept by Compose and dotenv: join the lines yourself, ${toKeep}`,
    );
  if (escapes.has("\\`"))
    readings.push(
      `has a backslash before a backtick, which is dropped here, but kept by Compose and dotenv: delete the backslash, or, to keep it, double it`,
    );
  return [...readings, ...readingsOfDollars(part.replace(ESCAPE, " "), earlier, literally)];
}

/** Only Compose expands, and a `$` before an unusual name is mostly part of a password or a hash. */
function readingsOfDollars(text: string, earlier: Assignment["earlier"], literally: string): string[] {
  for (const [, name] of text.matchAll(EXPANSION)) {
    if (name === undefined || USUAL_NAME.test(name) || earlier.has(name))
      return [
        `has a $, which Compose would expand, but nothing is expanded here: write out what it stands for, and, to keep a $, ${literally}`,
      ];
  }
  return [];
}
