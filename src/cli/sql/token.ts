// The token of a database's port. No flag takes it, because other users of the machine can read a command line.
import { readFileSync } from "node:fs";
import { isToken, LEAST_TOKEN_LENGTH } from "../../sql/api/listen-options.js";
import { UsageError } from "../failures.js";

/** A file takes precedence over the variable. Throws `UsageError`, or the error of the file. */
export function readToken(file: string | undefined): string {
  const token = (file === undefined ? process.env.SYNOD_TOKEN : readFileSync(file, "utf8"))?.trim();
  if (token === undefined)
    throw new UsageError("the database's token is missing: set SYNOD_TOKEN, or give --token-file");
  if (isToken(token)) return token;
  throw new UsageError(
    `${file ?? "SYNOD_TOKEN"} must have a token of at least ${LEAST_TOKEN_LENGTH} ASCII characters without spaces, as from "openssl rand -hex 16"`,
  );
}
