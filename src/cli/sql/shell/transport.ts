// How the shell's requests reach a database: over HTTP, or within this process.
import { text } from "node:stream/consumers";
import { NotSent, sendRequest } from "../../../library/node/network/http-request.js";
import type { DatabaseFetch } from "../../../sql/hrana/fetch-type.js";
import type { HttpAnswer } from "../../../sql/hrana/service.js";

/** Posts a pipeline to `baseUrl`, or else to the database that the user has named. */
export type Transport = (body: string, baseUrl: string | null, signal: AbortSignal) => Promise<HttpAnswer>;

const PIPELINE = "v3/pipeline";
const CONNECT_MS = 10_000;

export function localTransport(fetch: DatabaseFetch): Transport {
  return async (body, _baseUrl, signal) => {
    const response = await fetch(`http://synod/${PIPELINE}`, { method: "POST", body, signal });
    return { status: response.status, body: await response.text() };
  };
}

export function httpTransport(given: URL, token: string, ca: Buffer | undefined): Transport {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return async (body, baseUrl, signal) => {
    const url = new URL(PIPELINE, (baseUrl ?? given.href).replace(/\/?$/, "/"));
    const isSecure = url.protocol === "https:";
    if (given.protocol === "https:" && !isSecure)
      throw new NotSent(
        `the replica advertises ${url.origin}, which would get the token without TLS: give it an https:// URL`,
      );
    try {
      const response = await sendRequest(url, {
        method: "POST",
        headers,
        body,
        signal,
        ca,
        connectMs: CONNECT_MS,
      });
      return { status: response.statusCode!, body: await text(response) };
    } catch (error) {
      if (!(error instanceof NotSent)) throw error;
      throw new NotSent(
        `${error.message}: check the URL${isSecure ? " and --cacert" : ""}, and that the replica is running`,
      );
    }
  };
}
