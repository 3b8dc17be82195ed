// Serves the database on a port, for tools and for clients in other languages. Rule: nothing of a request is read
// until its token has been checked.

import { once } from "node:events";
import type { IncomingMessage, RequestListener, Server } from "node:http";
import type { AddressInfo } from "node:net";
import { hostPortText } from "../../base/host-port.js";
import { messageOf } from "../../base/thrown.js";
import { closeHttpServer, httpServerOf } from "../../library/for-products/admin.js";
import { hasToken } from "../../library/for-products/files.js";
import type { Backend } from "../hrana/backend.js";
import { HranaService, type HttpAnswer, refusal } from "../hrana/service.js";
import type { CheckedListenOptions, DatabaseListener } from "./listen-options.js";
import { sendPieces } from "./send-pieces.js";

/** Connections beyond one for each stream, so that a client is told about that limit. */
const SPARE_CONNECTIONS = 100;

/** An option that programs do not have. The program `synod` adds routes with it, and renews certificates. */
export const OWN_SERVER = Symbol("own server");

export interface OwnServer {
  readonly [OWN_SERVER]?: (onRequest: RequestListener) => Server;
}

type Service = Pick<HranaService, "answer" | "close">;

/** What a port needs of a backend, beside its service. */
export interface PortOwner extends Pick<Backend, "memory"> {
  readonly replica: { report(text: string, error: unknown): void };
}

export function listen(
  backend: Backend,
  options: CheckedListenOptions & OwnServer,
): Promise<DatabaseListener> {
  return listenFor(new HranaService(backend, options, options.url), backend, options);
}

/** The service is closed with the port. */
export async function listenFor(
  service: Service,
  backend: PortOwner,
  options: CheckedListenOptions & OwnServer,
): Promise<DatabaseListener> {
  const { replica } = backend;
  const { host, port, tls, maxStreams } = options;
  const create =
    options[OWN_SERVER] ?? ((onRequest: RequestListener) => httpServerOf("listen", tls, onRequest));
  const server = create((request, response) => {
    const send = ({ status, body, large }: HttpAnswer): void => {
      // Otherwise the rest of a refused request would be read.
      const connection = request.complete ? {} : { connection: "close" };
      response.writeHead(status, { "content-type": "application/json", ...connection });
      if (large === undefined) response.end(body);
      else
        sendPieces(large.pieces, response, backend)
          .catch((error: unknown) => {
            request.socket.destroy();
            replica.report(`an answer of the database has failed: ${messageOf(error)}`, error);
          })
          .finally(() => large.rows.free());
    };
    const gone = new AbortController();
    response.on("close", () => {
      if (!response.writableEnded) gone.abort();
    });
    answerTo(request, service, options, gone.signal).then(send, (error: unknown) => {
      if (request.complete)
        replica.report(`a request to the database has failed: ${messageOf(error)}`, error);
      send(refusal(500, "INTERNAL_ERROR", "the request has failed: see the log of the replica"));
    });
  });
  server.maxConnections = maxStreams + SPARE_CONNECTIONS;
  try {
    await once(server.listen(port, host), "listening");
  } catch (cause) {
    service.close();
    throw new Error(
      `the database cannot listen on ${hostPortText(options)} (${messageOf(cause)}): choose another address`,
      { cause },
    );
  }
  server.on("error", (error) =>
    replica.report(`the database cannot accept a connection: ${error.message}`, error),
  );
  const address = hostPortText({ host, port: (server.address() as AddressInfo).port });
  let closed: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    service.close();
    await closeHttpServer(server);
  };
  return { url: `${tls === undefined ? "http" : "https"}://${address}`, close: () => (closed ??= close()) };
}

async function answerTo(
  request: IncomingMessage,
  service: Service,
  { authToken, maxRequestBytes }: CheckedListenOptions,
  gone: AbortSignal,
): Promise<HttpAnswer> {
  const { method = "", url = "", headers } = request;
  if (headers.upgrade?.toLowerCase() === "websocket")
    return refusal(
      400,
      "PROTO_ERROR",
      "this database has no WebSocket: give its client a URL with http: or https:",
    );
  if (!hasToken(request, authToken))
    return refusal(
      401,
      "UNAUTHORIZED",
      "the token is missing or wrong: give the client the database's token as authToken",
    );
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    // A client that is still sending would not get the answer.
    if (bytes <= maxRequestBytes) chunks.push(chunk);
  }
  if (bytes > maxRequestBytes)
    return refusal(
      413,
      "SQLITE_TOOBIG",
      `a request may have ${maxRequestBytes} bytes: send less at a time, or raise maxRequestBytes`,
    );
  return service.answer(method, url.split("?")[0]!, Buffer.concat(chunks).toString(), gone, true);
}
