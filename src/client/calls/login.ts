// Who a client is for the servers: a user's name and password, and the token that it has got for them.

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** A server that is behind may not know the latest login or user yet, so one attempt is not enough. */
export const MAX_LOGINS = 5;

/** Clients of the same cluster can share it. Its fields are private, so that printing a client shows no secret. */
export class Login {
  readonly #credentials: Credentials | null;
  #token: string | null;

  /** A string is a token that someone else has got, and cannot be renewed. */
  constructor(proof: Credentials | string) {
    this.#credentials = typeof proof === "string" ? null : proof;
    this.#token = typeof proof === "string" ? proof : null;
  }

  /** Empty if the cluster needs none. Null if the client has to log in. */
  get token(): string | null {
    return this.#token;
  }

  async renew(authenticate: (credentials: Credentials) => Promise<string>): Promise<string> {
    if (this.#credentials !== null) this.#token = await authenticate(this.#credentials);
    return this.#token!;
  }

  /** For when a server has refused `token`. Returns whether there can be another one. */
  forget(token = ""): boolean {
    if (this.#credentials === null) return false;
    // Of many calls that fail together, only the first leads to a login, which costs the server a hash.
    if (this.#token === token) this.#token = null;
    return true;
  }
}
