// Serves the database on a port, for tools and for clients in other languages. Rule: nothing of a request is read
// until its token has been checked.

import { once } from "node:events";
import type { IncomingMessage, RequestListener, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { hostPortText } from "../../base/host-port.js";
import { messageOf } from "../../base/thrown.js";
import { NodeClock } from "../../library/for-products/files.js";
import { HttpConnections, httpServerOf } from "../../library/for-products/http.js";
import type { Backend } from "../hrana/backend.js";
import { holdsLock } from "../hrana/baton.js";
import { DRAINING_HEADER, MAX_STREAMS_HEADER, WATCH_PATH } from "../hrana/extensions.js";
import { closedRefusal, HranaService, type HttpAnswer, refusal } from "../hrana/service.js";
import type { CheckedListenOptions, DatabaseListener } from "./listen-options.js";
import { type Access, type OpenService, Port, unauthorized } from "./port.js";
import { type BodyMemory, RequestBody } from "./request-body.js";
import { LOCK_HOLDER, RequestMemory } from "./request-memory.js";
import { sendEvents } from "./send-events.js";
import { sendPieces } from "./send-pieces.js";

/** Connections beyond those that are in use, so that probes get in, and a client is told about the limits. */
const SPARE_CONNECTIONS = 100;

/** An option that programs do not have. With it, `synod sql serve` adds routes, and renews certificates and tokens. */
export const OWN_SERVER = Symbol("own server");

export interface OwnServer {
  readonly [OWN_SERVER]?: (
    answerSql: RequestListener,
    port: Port,
  ) => { server: Server; onRequest: RequestListener };
}

/** What a port needs of a backend, beside its services. */
export interface PortOwner extends Pick<Backend, "memory"> {
  readonly replica: { report(text: string, error: unknown): void };
}

/** For `createDatabase`, which has only Hrana itself. */
export async function listen(backend: Backend, options: CheckedListenOptions): Promise<DatabaseListener> {
  if (options.tokens.some(({ isReadOnly }) => isReadOnly))
    throw new TypeError(
      "createDatabase has no read-only access: remove readOnlyToken, or move to openDatabase",
    );
  return listenFor(() => new HranaService(backend, options, options.url), backend, options);
}

/** The services are closed with the port. */
export async function listenFor(
  openService: OpenService,
  backend: PortOwner,
  options: CheckedListenOptions & OwnServer,
): Promise<DatabaseListener> {
  const { replica } = backend;
  const { host, tls, maxStreams } = options;
  const port = new Port(openService);
  const memory = backend.memory && new RequestMemory(backend.memory, new NodeClock());
  const answerSql: RequestListener = (request, response) => {
    const send = ({ status, body, large }: HttpAnswer): void => {
      // Otherwise the rest of a refused request would be read.
      if (!request.complete || port.isDraining) response.setHeader("connection", "close");
      if (port.isDraining) response.setHeader(DRAINING_HEADER, "1");
      response.writeHead(status, { "content-type": "application/json", [MAX_STREAMS_HEADER]: maxStreams });
      if (large === undefined) response.end(body);
      else
        sendPieces(large.pieces, response, backend)
          .catch((error: unknown) => {
            request.socket.destroy();
            replica.report(`sending a database response failed: ${messageOf(error)}`, error);
          })
          .finally(() => large.rows.free());
    };
    answerTo(request, response, port, memory, options).then(
      (answer) => answer && send(answer),
      (error: unknown) => {
        if (request.complete) replica.report(`a request to the database failed: ${messageOf(error)}`, error);
        if (response.headersSent) response.destroy();
        else send(refusal(500, "INTERNAL_ERROR", "the request failed: see the replica's log"));
      },
    );
  };
  const { server, onRequest } = options[OWN_SERVER]?.(answerSql, port) ?? {
    server: httpServerOf("listen", tls),
    onRequest: answerSql,
  };
  // Each token has limits of its own on requests and watches, so those of one never use up the connections.
  const maxConnections = (): number => Math.max(2 * maxStreams, port.openCount) + SPARE_CONNECTIONS;
  const connections = new HttpConnections(server, onRequest, maxConnections);
  await port.setTokens(options.tokens);
  try {
    await once(server.listen(options.port, host), "listening");
  } catch (cause) {
    await port.close();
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
    memory?.close();
    await Promise.all([port.close(), connections.close()]);
  };
  return { url: `${tls === undefined ? "http" : "https"}://${address}`, close: () => (closed ??= close()) };
}

/** Resolves with null after a watch, which has written the response itself. */
async function answerTo(
  request: IncomingMessage,
  response: ServerResponse,
  port: Port,
  memory: RequestMemory | undefined,
  { maxRequestBytes, maxStreams }: CheckedListenOptions,
): Promise<HttpAnswer | null> {
  const { method = "", url = "", headers } = request;
  if (headers.upgrade?.toLowerCase() === "websocket")
    return refusal(
      400,
      "PROTO_ERROR",
      "this database does not support WebSocket: give the client a URL with http: or https:",
    );
  const access = port.accessOf(request);
  if (access === undefined) return unauthorized();
  const path = url.split("?")[0]!;
  const isWatch = method === "GET" && path === WATCH_PATH;
  if (isWatch && port.isDraining) return closedRefusal();
  if (isWatch && access.watches.size >= maxStreams)
    return refusal(
      429,
      "TOO_MANY_WATCHES",
      `${maxStreams} watches are open: close some, or raise maxStreams`,
    );
  // Beside those that run, there are requests that wait for memory, or for a client that is slow to send or to read.
  if (!isWatch && access.requests.size >= 2 * maxStreams + SPARE_CONNECTIONS)
    return refusal(
      503,
      "SQLITE_BUSY",
      `${access.requests.size} requests are open: send fewer at a time, or raise maxStreams`,
    );
  const gone = new AbortController();
  const open = (isWatch ? access.watches : access.requests).add(gone);
  response.on("close", () => {
    open.delete(gone);
    if (!response.writableEnded) gone.abort();
  });
  const service = await access.service;
  if (isWatch && service.events !== undefined) {
    const query = new URLSearchParams(url.slice(path.length));
    if ([...query.keys()].some((name) => name !== "table"))
      return refusal(
        400,
        "PROTO_ERROR",
        "a watch accepts only the table parameter, once per table: ?table=a&table=b",
      );
    return sendEvents(
      service.events(query.size === 0 ? null : query.getAll("table"), gone.signal),
      response,
      gone.signal,
    );
  }
  const body = new RequestBody(
    request,
    maxRequestBytes,
    memory && memoryFor(access, memory, maxStreams, gone.signal),
  );
  // A variable in this function would keep the text for as long as the request runs.
  return body
    .read()
    .then((text) => (typeof text === "string" ? service.answer(method, path, text, gone.signal, true) : text))
    .finally(() => body.release());
}

function memoryFor(access: Access, memory: RequestMemory, maxStreams: number, gone: AbortSignal): BodyMemory {
  return {
    async reserve(bytes, baton) {
      if (!access.isReadOnly && holdsLock(baton)) return memory.take(bytes, LOCK_HOLDER, gone);
      // Those who wait must leave room for a COMMIT among the token's open requests.
      return access.requests.size > 2 * maxStreams ? null : memory.take(bytes, access, gone);
    },
    hasWaiters: () => memory.hasWaiters,
  };
}
