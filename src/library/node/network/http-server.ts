// Creates the HTTP servers of the database's port and of the admin port.

import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { messageOf } from "../../../base/thrown.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";

type Pem = string | Uint8Array;

/** A text without PEM's marker is the path of a file. */
export function pemOf(source: Pem): Buffer {
  const isPath = typeof source === "string" && !source.includes("-----BEGIN");
  return asUtf8(isPath ? readFileSync(source) : Buffer.from(source));
}

/** `who` is the function or the option that was given `tls`, for the `TypeError`. */
export function httpServerOf(
  who: string,
  tls: { readonly cert: Pem; readonly key: Pem } | undefined,
): Server {
  if (tls === undefined) return createServer();
  try {
    return createSecureServer({ cert: pemOf(tls.cert), key: pemOf(tls.key) });
  } catch (cause) {
    throw new TypeError(
      `the option tls of ${who} cannot be used (${messageOf(cause)}): give a certificate and its key, as PEM`,
      { cause },
    );
  }
}
