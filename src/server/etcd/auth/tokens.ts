// Tokens are signed, not stored, so they work on every member and after restarts, and a login adds nothing to the log.
// Those that are in use here are remembered, because checking a signature takes longer than most calls.

import { createHmac, timingSafeEqual } from "node:crypto";
import { bytesEqual } from "../../../base/bytes.js";
import type { Clock } from "../../../base/clock.js";
import type { Access } from "../../kv/requests/authorize.js";
import type { Caller, User } from "../../kv/state/accounts.js";
import { Recent } from "./recent.js";

export interface Claims {
  readonly name: string;
  /** Of the accounts, when the user logged in. */
  readonly revision: number;
  /** In milliseconds since 1970. */
  readonly expiresAt: number;
}

export interface TokenFormat {
  /** Each use extends a token to this time from now, on the member that sees it. 0: it is never extended. */
  readonly extensionMs: number;
  sign(user: User, revision: number, now: number): Promise<string>;
  /** Null if the signature is wrong, or the text is no such token. */
  verify(token: string, now: number): Promise<Claims | null>;
  /** The revision that it claims, unchecked; 0 if there is none. */
  revisionOf(token: string): number;
}

const MAX_REMEMBERED = 50_000;
/** A token moves to the end of the order at most this often, because that takes longer than finding it. */
const REORDER_MS = 1000;

interface Remembered {
  readonly caller: Caller;
  /** What it was when the token was checked. */
  readonly secret: Uint8Array;
  expiresAt: number;
  orderedAt: number;
}

export class Tokens {
  readonly format: TokenFormat;
  readonly #access: Access;
  readonly #clock: Pick<Clock, "wallNow">;
  readonly #remembered = new Recent<Remembered>(MAX_REMEMBERED);

  /** `clock` has the cluster's time, so that a member with a wrong clock agrees with the others on a token's end. */
  constructor(format: TokenFormat, access: Access, clock: Pick<Clock, "wallNow">) {
    this.#clock = clock;
    this.format = format;
    this.#access = access;
  }

  issue(user: User, revision: number): Promise<string> {
    return this.format.sign(user, revision, this.#clock.wallNow());
  }

  /** Null if it has to be checked. Whether its user and password still exist is judged with every request. */
  known(token: string): Caller | null {
    const entry = this.#remembered.get(token);
    if (entry === undefined) return null;
    const now = this.#clock.wallNow();
    if (now >= entry.expiresAt || !bytesEqual(entry.secret, this.#access.accounts.settings.secret)) {
      this.#remembered.delete(token);
      return null;
    }
    entry.expiresAt = Math.max(entry.expiresAt, now + this.format.extensionMs);
    if (Math.abs(now - entry.orderedAt) >= REORDER_MS) {
      entry.orderedAt = now;
      this.#remembered.set(token, entry);
    }
    return entry.caller;
  }

  /**
   * For a stream that has just been opened with the token. Returns the function that uses it for a further request, and
   * says whether its time allows that. One that can be extended always does: its client has only been quiet.
   */
  follow(token: string): () => boolean {
    const expiresAt = this.#remembered.get(token)?.expiresAt ?? 0;
    return () =>
      this.known(token) !== null || this.format.extensionMs > 0 || this.#clock.wallNow() < expiresAt;
  }

  /** Null if it is invalid. */
  async check(token: string): Promise<Caller | null> {
    const known = this.known(token);
    if (known !== null) return known;
    const { secret } = this.#access.accounts.settings;
    const claims = await this.format.verify(token, this.#clock.wallNow());
    if (claims === null) return null;
    const { name, revision, expiresAt } = claims;
    this.#remembered.set(token, { caller: { by: "token", name, revision }, secret, expiresAt, orderedAt: 0 });
    return this.known(token);
  }
}

const SIMPLE_FORM = /^([\w-]+)\.(\d{1,15})\.(\d{1,15})\.([\w-]{43})$/;

/**
 * `NAME.REVISION.END.SIGNATURE`. The signature also covers the cluster's id and the user's password hash. So tokens do
 * not work in a restored copy, and the secret in a backup is useless once the passwords have changed.
 */
export function simpleTokens(access: Access, clusterId: string, ttlMs: number): TokenFormat {
  const signed = ({ name, hash }: User, revision: number, expiresAt: number): string => {
    const text = `${Buffer.from(name).toString("base64url")}.${revision}.${expiresAt}`;
    const hmac = createHmac("sha256", access.accounts.settings.secret);
    return `${text}.${hmac.update(`${clusterId} ${hash} ${text}`).digest("base64url")}`;
  };
  return {
    extensionMs: ttlMs,
    sign: async (user, revision, now) => signed(user, revision, now + ttlMs),
    async verify(token) {
      const [, name = "", ...numbers] = SIMPLE_FORM.exec(token) ?? [];
      const user = access.accounts.users.get(Buffer.from(name, "base64url").toString());
      if (user === undefined || user.hash === "" || !access.accounts.isEnabled) return null;
      const revision = Number(numbers[0]);
      const expiresAt = Number(numbers[1]);
      const given = Buffer.from(token);
      const right = Buffer.from(signed(user, revision, expiresAt));
      const isRight = given.length === right.length && timingSafeEqual(given, right);
      return isRight ? { name: user.name, revision, expiresAt } : null;
    },
    revisionOf: (token) => Number(SIMPLE_FORM.exec(token)?.[2] ?? 0),
  };
}
