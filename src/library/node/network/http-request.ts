// Sends one HTTP request. Unlike `fetch`, it takes a CA, waits as long as the answer takes, and says whether a request
// that has failed can have arrived.

import { once } from "node:events";
import { type IncomingMessage, request as plainRequest } from "node:http";
import { type RequestOptions, request as secureRequest } from "node:https";
import type { TLSSocket } from "node:tls";
import { messageOf } from "../../../base/thrown.js";
import { clearTimeout, setTimeout } from "../../../runtime/timers.js";

/** Only TCP can tell that a host has restarted, and will never answer a request that it had received. */
const KEEP_ALIVE_MS = 1000;

/** The request has certainly not arrived. */
export class NotSent extends Error {
  /** The server was reached, but its certificate is not trusted, or it does not speak TLS. */
  readonly isOfTls: boolean;

  constructor(message: string, isOfTls = false) {
    super(message);
    this.isOfTls = isOfTls;
  }
}

export interface HttpRequest extends Pick<RequestOptions, "method" | "headers" | "signal" | "ca" | "agent"> {
  readonly body?: string;
  readonly connectMs: number;
  /** Called once the request has a connection, new or reused. */
  readonly onConnected?: (() => void) | undefined;
}

/** Resolves once the headers of the answer have arrived. */
export async function sendRequest(
  url: URL,
  { body, connectMs, onConnected, ...options }: HttpRequest,
): Promise<IncomingMessage> {
  const isSecure = url.protocol === "https:";
  const request = (isSecure ? secureRequest : plainRequest)(url, options);
  request.setSocketKeepAlive(true, KEEP_ALIVE_MS);
  const timer = setTimeout(() => request.destroy(new Error("timed out")), connectMs);
  let isConnected = false;
  const onConnect = (): void => {
    isConnected = true;
    clearTimeout(timer);
    onConnected?.();
  };
  request.once("socket", (socket) => {
    if (request.reusedSocket) onConnect();
    else socket.once(isSecure ? "secureConnect" : "connect", onConnect);
  });
  try {
    const [response] = (await once(request.end(body), "response")) as [IncomingMessage];
    request.on("error", (error) => response.destroy(error));
    return response;
  } catch (error) {
    if (isConnected) throw error;
    const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error).trim();
    const isOfTls =
      Boolean((request.socket as TLSSocket | null)?.authorizationError) ||
      (error as NodeJS.ErrnoException).code === "EPROTO";
    throw new NotSent(`cannot connect to ${url.origin} (${reason})`, isOfTls);
  } finally {
    clearTimeout(timer);
  }
}
