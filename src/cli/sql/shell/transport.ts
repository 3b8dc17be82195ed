// How the shell's requests reach a database: over HTTP, or within this process.
import { once } from "node:events";
import { type IncomingMessage, request as plainRequest } from "node:http";
import { request as secureRequest } from "node:https";
import { text } from "node:stream/consumers";
import { messageOf } from "../../../base/thrown.js";
import type { DatabaseFetch } from "../../../sql/hrana/fetch-type.js";
import type { HttpAnswer } from "../../../sql/hrana/service.js";

/** Posts a pipeline to `baseUrl`, or else to the database that the user has named. */
export type Transport = (body: string, baseUrl: string | null, signal: AbortSignal) => Promise<HttpAnswer>;

/** The request has certainly not arrived. */
export class NotSent extends Error {}

const PIPELINE = "v3/pipeline";
const CONNECT_MS = 10_000;

export function localTransport(fetch: DatabaseFetch): Transport {
  return async (body, _baseUrl, signal) => {
    const response = await fetch(`http://synod/${PIPELINE}`, { method: "POST", body, signal });
    return { status: response.status, body: await response.text() };
  };
}

/** `fetch` cannot be given a CA, and gives up on a statement after five minutes. */
export function httpTransport(given: URL, token: string, ca: Buffer | undefined): Transport {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return async (body, baseUrl, signal) => {
    const url = new URL(PIPELINE, (baseUrl ?? given.href).replace(/\/?$/, "/"));
    const isSecure = url.protocol === "https:";
    if (given.protocol === "https:" && !isSecure)
      throw new NotSent(
        `the replica advertises ${url.origin}, which would get the token without TLS: give it an https:// URL`,
      );
    const request = (isSecure ? secureRequest : plainRequest)(url, { method: "POST", headers, signal, ca });
    const timer = setTimeout(() => request.destroy(new Error("timed out")), CONNECT_MS);
    let isConnected = false;
    const onConnect = (): void => {
      isConnected = true;
      clearTimeout(timer);
    };
    request.once("socket", (socket) => {
      if (request.reusedSocket) onConnect();
      else socket.once(isSecure ? "secureConnect" : "connect", onConnect);
    });
    try {
      const [response] = (await once(request.end(body), "response")) as [IncomingMessage];
      request.on("error", (error) => response.destroy(error));
      return { status: response.statusCode!, body: await text(response) };
    } catch (error) {
      if (isConnected) throw error;
      const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error).trim();
      throw new NotSent(
        `cannot connect to ${url.origin} (${reason}): check the URL${isSecure ? " and --cacert" : ""}, and that the replica runs`,
      );
    } finally {
      clearTimeout(timer);
    }
  };
}
