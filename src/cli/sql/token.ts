// The tokens of clients and of admins. No flag takes one, because other users of the machine can read a command line.
import { readFileSync } from "node:fs";
import { isToken, LEAST_TOKEN_LENGTH } from "../../library/node/network/tokens.js";
import { UsageError } from "../failures.js";

/** A file takes precedence over the variable. Throws `UsageError`, or the error of the file. */
export function readToken(file: string | undefined): string {
  const token = optionalToken(file, "SYNOD_TOKEN");
  if (token !== undefined) return token;
  throw new UsageError("the database's token is missing: set SYNOD_TOKEN, or give --token-file");
}

/** Like `readToken`, but undefined if there is neither a file nor the variable. */
export function optionalToken(file: string | undefined, variable: string): string | undefined {
  const token = (file === undefined ? process.env[variable] : readFileSync(file, "utf8"))?.trim();
  if (token === undefined || isToken(token)) return token;
  throw new UsageError(
    `${file ?? variable} must have a token of at least ${LEAST_TOKEN_LENGTH} ASCII characters without spaces, as from "openssl rand -hex 16"`,
  );
}
