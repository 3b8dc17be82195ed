// Parses a file of environment variables, as systemd does for `EnvironmentFile`. It also takes `export`, a comment
// after a quoted value, and files from Windows. Unlike systemd, it refuses a line that it does not understand.

/** The message names the line, but quotes nothing of it, since it may have a secret. */
export class BadVariables extends Error {}

const BLANK_OR_COMMENT = /[ \t]*(?:[#;][^\n]*)?(?:\n|$)/y;
const NAME = /[ \t]*(?:export[ \t]+)?([A-Za-z_][A-Za-z\d_]*)[ \t]*=[ \t]*/y;
const IN_SINGLE_QUOTES = /'([^']*)'(?:[ \t]+#[^\n]*|[ \t]*)/y;
const IN_DOUBLE_QUOTES = /"((?:[^"\\]|\\.)*)"(?:[ \t]+#[^\n]*|[ \t]*)/sy;
/** A backslash protects the next character, also a blank at the end. Other blanks count only before something else. */
const UNQUOTED = /(?!["'])((?:[ \t]*(?:\\.?|[^\\\n \t]))*)[ \t]*(?:\n|$)/sy;

/** Throws `BadVariables`. */
export function parseVariables(bytes: Uint8Array): Map<string, string> {
  const text = textOf(bytes).replace(/\r\n?/g, "\n");
  const variables = new Map<string, string>();
  let at = 0;
  const take = (pattern: RegExp): string | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match === null) return null;
    at = pattern.lastIndex;
    return match[1] ?? "";
  };
  const refusal = (position: number, problem: string): BadVariables =>
    new BadVariables(`line ${text.slice(0, position).split("\n").length} ${problem}`);
  const takeQuoted = (): string | undefined =>
    take(IN_SINGLE_QUOTES) ?? take(IN_DOUBLE_QUOTES)?.replace(/\\(?:\n|(["\\`$]))/g, "$1");

  if (text.includes("\0")) throw refusal(text.indexOf("\0"), "has a zero byte: save the file as UTF-8 text");
  while (at < text.length) {
    if (take(BLANK_OR_COMMENT) !== null) continue;
    const name = take(NAME);
    if (name === null)
      throw refusal(
        at,
        "is not NAME=value, with letters, digits and _ in the name: correct it, or put # before it",
      );
    let value = "";
    for (let part = takeQuoted(); part !== undefined; part = takeQuoted()) value += part;
    const rest = take(UNQUOTED);
    if (rest === null) throw refusal(at, "has a quote that is never closed");
    variables.set(name, value + rest.replace(/\\(?:\n|(.?))/g, "$1"));
  }
  return variables;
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
