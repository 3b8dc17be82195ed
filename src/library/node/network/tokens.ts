// The bearer tokens of the database's port and of the admin port.
import { createHash, timingSafeEqual } from "node:crypto";

export const LEAST_TOKEN_LENGTH = 16;

export function isToken(text: string): boolean {
  return text.length >= LEAST_TOKEN_LENGTH && /^[!-~]+$/.test(text);
}

/** `who` is the function or the option that was given the token. */
export function checkToken(
  who: string,
  authToken: unknown,
  option = "authToken",
): asserts authToken is string {
  if (typeof authToken === "string" && isToken(authToken)) return;
  throw new TypeError(
    `${who} needs ${option}, random text of at least ${LEAST_TOKEN_LENGTH} ASCII characters without spaces: make one with "openssl rand -hex 16"`,
  );
}

export function hasToken(
  { headers }: { readonly headers: { readonly authorization?: string | undefined } },
  authToken: string,
): boolean {
  const [, token = ""] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? "") ?? [];
  return timingSafeEqual(hashOf(token), hashOf(authToken));
}

/** Tells tokens apart without showing them: the first eight digits that `sha256sum` prints for one. */
export function fingerprintOf(token: string): string {
  return Buffer.from(hashOf(token)).toString("hex", 0, 4);
}

/** Of equal length, whatever the text. */
function hashOf(text: string): Uint8Array {
  return createHash("sha256").update(text).digest();
}
