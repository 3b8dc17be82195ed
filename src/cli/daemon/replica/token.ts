// The tokens of clients and of admins. No flag takes one, because other users of the machine can read a command line.
// No message shows one either.

import { readFileSync } from "node:fs";
import { isToken, LEAST_TOKEN_LENGTH } from "../../../library/node/network/tokens.js";
import type { PortToken } from "../../../sql/api/listen-options.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import { UsageError } from "../../failures.js";

const READ_ONLY = "read-only";
const READ_WRITE = "read-write";
/** This follows a token that itself begins with `#`. No other line has it, so `#` before a line never passes. */
const AS_IS = "as-is";
const RULE = `a token of at least ${LEAST_TOKEN_LENGTH} ASCII characters without spaces, as from "openssl rand -hex 16"`;

function linesOf(text: string): string[] {
  return text.split(/\r\n?|\n/);
}

/**
 * Whether the text ends in the middle of a line of the previous one, as when its writer has died or filled the disk.
 * What is left of that line could be a shorter token, or one that has lost its "read-only".
 */
export function isCutOff(text: string, previous: string): boolean {
  const last = linesOf(text).at(-1)!;
  return last !== "" && linesOf(previous).some((line) => line !== last && line.startsWith(last));
}

/**
 * One on each line, perhaps followed by "read-only". Any visible character can be a part of a token, so only white
 * space separates, and a comment begins with a `#` that stands alone.
 */
export function parseTokens(text: string, source: string): PortToken[] {
  if (text.includes("\0"))
    throw new UsageError(
      `${source} has zero bytes, as UTF-16 without a byte order mark does: save it as UTF-8`,
    );
  const tokens = new Map<string, boolean>();
  for (const [i, line] of linesOf(text).entries()) {
    const [token = "", ...rest] = line
      .replace(/(?:^|\s)#(?:\s.*)?$/, "")
      .trim()
      .split(/\s+/);
    if (token === "") continue;
    const place = `line ${i + 1} of ${source}`;
    const isMarked = token.startsWith("#") && rest.includes(AS_IS);
    const rights = rest.filter((word) => !isMarked || word !== AS_IS).join(" ");
    const isReadOnly = rights === READ_ONLY;
    if (!isToken(token) || !["", READ_ONLY, READ_WRITE].includes(rights))
      throw new UsageError(`${place} must have ${RULE}, followed only by "${READ_ONLY}" or "# a comment"`);
    // A token on its own stays valid, whatever it looks like.
    const isAlone = text.trim() === token;
    if (token.startsWith("#") && !isMarked && !isAlone)
      throw new UsageError(
        `${place} would still give access: write "# TOKEN" to disable it, or add "${AS_IS}" if the # belongs to the token`,
      );
    if (rights === "" && /read.?only/i.test(line) && !isAlone)
      throw new UsageError(
        `${place} would give full access: write "TOKEN ${READ_ONLY}" to restrict it, or "TOKEN ${READ_WRITE}" if you mean it`,
      );
    if (tokens.get(token) === !isReadOnly)
      throw new UsageError(`${place} repeats a token with different permissions: remove one of the two`);
    tokens.set(token, isReadOnly);
  }
  if (tokens.size === 0) throw new UsageError(`${source} must have ${RULE}`);
  return Array.from(tokens, ([token, isReadOnly]) => ({ token, isReadOnly }));
}

/** A file takes precedence over the variable. Throws the file's error. */
function textIn(file: string | undefined, variable: string): string | undefined {
  return file === undefined ? process.env[variable] : asUtf8(readFileSync(file)).toString();
}

/** Without a file or the variable, there are none. Throws `UsageError`, or the file's error. */
export function tokensIn(file: string | undefined, variable: string): PortToken[] {
  const text = textIn(file, variable);
  return text === undefined ? [] : parseTokens(text, file ?? variable);
}

export function adminTokens(file: string | undefined): string[] {
  const given = tokensIn(file, "SYNOD_ADMIN_TOKEN");
  if (given.some(({ isReadOnly }) => isReadOnly))
    throw new UsageError("an admin token cannot be read-only: list read-only tokens with the client tokens");
  return given.map(({ token }) => token);
}

/** `text` is what they were read from. */
export function clientTokens(file: string | undefined): { tokens: PortToken[]; text: string } {
  const text = textIn(file, "SYNOD_TOKEN");
  if (text !== undefined) return { tokens: parseTokens(text, file ?? "SYNOD_TOKEN"), text };
  throw new UsageError("the database's token is missing: set SYNOD_TOKEN, or give --token-file");
}

/** A client that is given a server's list takes the first. */
export function readToken(file: string | undefined): string {
  return clientTokens(file).tokens[0]!.token;
}
