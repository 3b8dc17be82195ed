// How the shell's requests reach a database: over HTTP, or within this process.
import { text } from "node:stream/consumers";
import { readAnswer } from "../../../database/client/answers.js";
import type { Transport as ClientTransport } from "../../../database/client/transport.js";
import { NotSent, sendRequest } from "../../../library/node/network/http-request.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { randomHex } from "../../../library/node/random-hex.js";
import type { DatabaseFetch } from "../../../sql/hrana/fetch-type.js";
import type { HttpAnswer } from "../../../sql/hrana/service.js";

/** Posts a pipeline to `baseUrl`, or else to the database that the user has named. */
export type Transport = (body: string, baseUrl: string | null, signal: AbortSignal) => Promise<HttpAnswer>;

/** What messages call a database in this process, in place of a URL. */
export const LOCAL = "the database";
/** A replica answers this even without a majority. */
export const EMPTY_PIPELINE = '{"requests":[]}';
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
        error.isOfTls,
      );
    }
  };
}

/**
 * The same for the database's client, which knows the database as `given`. A replica's own URL is used only once a
 * stream has been missed without it, because it is out of reach for a user with a tunnel.
 */
export function clientTransport(post: Transport, given: string): ClientTransport {
  let isBalanced = false;
  const send = async (url: string, body: string, signal: AbortSignal): Promise<HttpAnswer> => {
    if (url === given) return post(body, null, signal);
    if (isBalanced) return post(body, url, signal);
    const answer = await post(body, null, signal);
    const miss = answer.status === 200 ? null : readAnswer(given, answer.status, answer.body);
    if (miss === null || !("error" in miss) || miss.error.code !== "STREAM_EXPIRED") return answer;
    const direct = await post(body, url, signal);
    isBalanced = true;
    return direct;
  };
  return {
    clock: new NodeClock(),
    randomHex,
    async send({ url, body, signal }) {
      // Without a body, the client asks for a sign of life, and a database in this process cannot be lost.
      if (body === undefined && given === LOCAL) return { status: 200, isDraining: false, pieces: [] };
      const answer = await send(url, body ?? EMPTY_PIPELINE, signal);
      return { status: answer.status, isDraining: false, pieces: [answer.body] };
    },
    close() {},
  };
}
