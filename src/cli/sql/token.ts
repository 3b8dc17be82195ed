// The tokens of clients and of admins. No flag takes one, because other users of the machine can read a command line.
// No message shows one either.
import { readFileSync } from "node:fs";
import { isToken, LEAST_TOKEN_LENGTH } from "../../library/node/network/tokens.js";
import type { PortToken } from "../../sql/api/listen-options.js";
import { UsageError } from "../failures.js";

const READ_ONLY = "read-only";
const READ_WRITE = "read-write";
/** Marks a token that only looks disabled or restricted. No ordinary line has this, so `#` before one never passes. */
const AS_IS = "as-is";
const RULE = `a token of at least ${LEAST_TOKEN_LENGTH} ASCII characters without spaces, as from "openssl rand -hex 16"`;

/**
 * One on each line, perhaps followed by "read-only". Any visible character can be a part of a token, so only white
 * space separates, and a comment begins with a `#` that stands alone.
 */
export function parseTokens(text: string, source: string): PortToken[] {
  const tokens = new Map<string, boolean>();
  for (const [i, line] of text.split(/\r\n?|\n/).entries()) {
    const [token = "", ...rest] = line
      .replace(/(?:^|\s)#(?:\s.*)?$/, "")
      .trim()
      .split(/\s+/);
    if (token === "") continue;
    const place = `line ${i + 1} of ${source}`;
    const isReadOnly = rest.join(" ") === READ_ONLY;
    if (!isToken(token) || !["", READ_ONLY, READ_WRITE, AS_IS].includes(rest.join(" ")))
      throw new UsageError(`${place} must have ${RULE}, followed only by "${READ_ONLY}" or "# a comment"`);
    const looksRestricted = token.startsWith("#") || (rest.length === 0 && /read.?only/i.test(line));
    // A token on its own stays valid, whatever it looks like.
    if (looksRestricted && rest[0] !== AS_IS && text.trim() !== token)
      throw new UsageError(
        `${place} would give more access than it seems to: write "TOKEN ${READ_ONLY}" to restrict it, "# TOKEN" to disable it, or "TOKEN ${AS_IS}" if you mean it`,
      );
    if (tokens.get(token) === !isReadOnly)
      throw new UsageError(`${place} repeats a token with other rights: remove one of the two`);
    tokens.set(token, isReadOnly);
  }
  if (tokens.size === 0) throw new UsageError(`${source} must have ${RULE}`);
  return Array.from(tokens, ([token, isReadOnly]) => ({ token, isReadOnly }));
}

/**
 * A file takes precedence over the variable. Without either, there are none. Throws `UsageError`, or the file's error.
 */
export function tokensIn(file: string | undefined, variable: string): PortToken[] {
  const text = file === undefined ? process.env[variable] : readFileSync(file, "utf8");
  return text === undefined ? [] : parseTokens(text, file ?? variable);
}

export function clientTokens(file: string | undefined): PortToken[] {
  const tokens = tokensIn(file, "SYNOD_TOKEN");
  if (tokens.length > 0) return tokens;
  throw new UsageError("the database's token is missing: set SYNOD_TOKEN, or give --token-file");
}

/** A client that is given a server's list takes the first. */
export function readToken(file: string | undefined): string {
  return clientTokens(file)[0]!.token;
}
