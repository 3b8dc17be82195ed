// The options of `listen`, and their checks. Types here name nothing of Node.js, whose types a program may lack.
import type { HostPort } from "../../base/host-port.js";
import { checkKnown } from "../../base/known-options.js";
import { checkToken, parseAddress, shown } from "../../library/for-products/files.js";

export interface ListenOptions {
  /** `host:port`, such as `127.0.0.1:8080`. With port 0, the system chooses one. */
  readonly address: string;
  /**
   * Behind a load balancer: the URL at which clients reach this very replica, such as `https://db-1:8080`. They
   * send the rest of a transaction there. Default: they keep the URL that they have.
   */
  readonly url?: string | undefined;
  /**
   * Random text of at least 16 characters, or several. A client that has one can read and change everything. Required,
   * but it may be an empty list beside `readOnlyToken`.
   */
  readonly authToken: string | readonly string[] | undefined;
  /** The same for clients that can read everything, and change nothing. Not with `createDatabase`. Default: none. */
  readonly readOnlyToken?: string | readonly string[] | undefined;
  /** A certificate and its key, each as PEM or as the path of a PEM file. Default: plain HTTP. */
  readonly tls?: { readonly cert: string | Uint8Array; readonly key: string | Uint8Array } | undefined;
  /** Default: 32 MiB. */
  readonly maxRequestBytes?: number | undefined;
  /** Of the rows in one answer, roughly. Default: 32 MiB. */
  readonly maxAnswerBytes?: number | undefined;
  /** How many calls and transactions each token may have open at a time, and how many watches. Default: 1000. */
  readonly maxStreams?: number | undefined;
}

/** A port on which the database is served. */
export interface DatabaseListener {
  /** For clients, such as `http://127.0.0.1:8080`. */
  readonly url: string;
  /** Frees the port, and rolls back the transactions of its clients. Closing the database does this too. */
  close(): Promise<void>;
}

export interface PortToken {
  readonly token: string;
  readonly isReadOnly: boolean;
}

export interface CheckedListenOptions extends HostPort, Pick<ListenOptions, "tls" | "url"> {
  readonly tokens: readonly PortToken[];
  readonly maxRequestBytes: number;
  readonly maxAnswerBytes: number;
  readonly maxStreams: number;
}

/** An answer is one string, whose length V8 limits. Escapes can make a text six times as long. */
export const MOST_ANSWER_BYTES = 80 << 20;

/** Throws a `TypeError` that names an invalid option. */
export function checkListenOptions(options: ListenOptions): CheckedListenOptions {
  checkKnown("listen", options, [
    "address",
    "url",
    "authToken",
    "readOnlyToken",
    "tls",
    "maxRequestBytes",
    "maxAnswerBytes",
    "maxStreams",
  ]);
  const { address, tls, maxRequestBytes = 32 << 20, maxAnswerBytes = 32 << 20, maxStreams = 1000 } = options;
  const tokens = tokensOf(options);
  if (tls !== undefined) checkKnown("the tls option of listen", tls, ["cert", "key"]);
  if (tls !== undefined && (!tls.cert || !tls.key))
    throw new TypeError("the tls option of listen needs both cert and key");
  return {
    // With the symbol by which the program `synod` brings its own server.
    ...options,
    ...parseAddress(address, "address"),
    url: options.url === undefined ? undefined : originOf(options.url, tls !== undefined),
    tokens,
    tls,
    maxRequestBytes: wholeNumber("maxRequestBytes", maxRequestBytes, 256 << 20),
    maxAnswerBytes: wholeNumber("maxAnswerBytes", maxAnswerBytes, MOST_ANSWER_BYTES),
    maxStreams: wholeNumber("maxStreams", maxStreams, 1_000_000),
  };
}

function tokensOf({ authToken, readOnlyToken = [] }: ListenOptions): PortToken[] {
  const checked = (option: string, given: unknown): string[] =>
    Array.from(new Set([given].flat()), (token) => {
      checkToken("listen", token, option);
      return token;
    });
  const full = checked("authToken", authToken);
  const readOnly = checked("readOnlyToken", readOnlyToken);
  if (full.length + readOnly.length === 0)
    throw new TypeError("listen needs at least one token in authToken");
  if (readOnly.some((token) => full.includes(token)))
    throw new TypeError(
      "readOnlyToken must differ from authToken, or read-only clients would have write access",
    );
  return [...full, ...readOnly].map((token) => ({ token, isReadOnly: readOnly.includes(token) }));
}

/** The URL must have no path, because clients disagree on how to append theirs to it. */
function originOf(text: string, hasTls: boolean): string {
  const schemes = hasTls ? ["https:"] : ["http:", "https:"];
  const url = URL.canParse(text) ? new URL(text) : null;
  const isOrigin = url !== null && schemes.includes(url.protocol) && url.href === `${url.origin}/`;
  if (isOrigin && !["0.0.0.0", "[::]"].includes(url.hostname)) return url.origin;
  throw new TypeError(
    `the url option of listen must be the URL at which clients reach this replica, as ${schemes[0]}//host:port, not ${shown(text)}`,
  );
}

export function wholeNumber(name: string, value: unknown, most: number): number {
  if (Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most) return value as number;
  throw new TypeError(`${name} must be a whole number from 1 to ${most}, not ${shown(value)}`);
}
