// Parses a file of environment variables, as systemd does for `EnvironmentFile`. It also takes `export`, a comment
// after a quoted value, dots and hyphens in names, and files from Windows. Unlike systemd, it refuses a line that it
// does not understand.
import { otherReadings } from "./other-readings.js";

/** The message names the line, but quotes nothing of it, since it may have a secret. */
export class BadVariables extends Error {}

export interface ParsedVariables {
  readonly variables: ReadonlyMap<string, string>;
  /** Where Compose or dotenv would read another value. Each names the line and the variable, but never the value. */
  readonly warnings: readonly string[];
}

const MAX_WARNINGS = 20;

const BLANK_OR_COMMENT = /[ \t]*(?:[#;][^\n]*)?(?:\n|$)/y;
const NAME = /[ \t]*(?:export[ \t]+)?(\w[\w.-]*)[ \t]*=[ \t]*/y;
const IN_SINGLE_QUOTES = /('[^']*')(?:[ \t]+#[^\n]*|[ \t]*)/y;
const IN_DOUBLE_QUOTES = /("(?:[^"\\]|\\.)*")(?:[ \t]+#[^\n]*|[ \t]*)/sy;
/** A backslash protects the next character, also a blank at the end. Other blanks count only before something else. */
const UNQUOTED = /(?!["'])((?:[ \t]*(?:\\.?|[^\\\n \t]))*)[ \t]*(?:\n|$)/sy;

/** Throws `BadVariables`. */
export function parseVariables(bytes: Uint8Array): ParsedVariables {
  const text = textOf(bytes).replace(/\r\n?/g, "\n");
  const variables = new Map<string, string>();
  const warnings: string[] = [];
  let unlisted = 0;
  let at = 0;
  const take = (pattern: RegExp): string | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match === null) return null;
    at = pattern.lastIndex;
    return match[1] ?? "";
  };
  const lineAt = (position: number): string => `line ${text.slice(0, position).split("\n").length}`;
  const refusal = (position: number, problem: string): BadVariables =>
    new BadVariables(`${lineAt(position)} ${problem}`);
  const takeQuoted = (): string | null => take(IN_SINGLE_QUOTES) ?? take(IN_DOUBLE_QUOTES);

  if (text.includes("\0")) throw refusal(text.indexOf("\0"), "has a zero byte: save the file as UTF-8 text");
  while (at < text.length) {
    if (take(BLANK_OR_COMMENT) !== null) continue;
    const name = take(NAME);
    if (name === null)
      throw refusal(
        at,
        "is not NAME=value, with letters, digits, _, . and - in the name: correct it, or put # before it",
      );
    const start = at;
    const quoted: string[] = [];
    for (let part = takeQuoted(); part !== null; part = takeQuoted()) quoted.push(part);
    const unquoted = take(UNQUOTED);
    if (unquoted === null) throw refusal(at, "has a quote that is never closed");
    const value = quoted.map(withoutQuotes).join("") + unquoted.replace(/\\(?:\n|(.?))/g, "$1");
    const spelling = { quoted, unquoted, hasBlankBefore: text[start - 1] !== "=" };
    for (const reading of otherReadings({ spelling, value, earlier: variables })) {
      if (warnings.length < MAX_WARNINGS) warnings.push(`${lineAt(start)}: ${name} ${reading}`);
      else unlisted += 1;
    }
    variables.set(name, value);
  }
  if (unlisted > 0)
    warnings.push(`the file has ${unlisted} more of these problems: correct those above to see them`);
  return { variables, warnings };
}

function withoutQuotes(part: string): string {
  const inside = part.slice(1, -1);
  return part.startsWith("'") ? inside : inside.replace(/\\(?:\n|(["\\`$]))/g, "$1");
}

/** Windows PowerShell writes UTF-16. The decoder drops the byte order mark. */
function textOf(bytes: Uint8Array): string {
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new BadVariables("it is not valid UTF-8: save it in that encoding");
  }
}
