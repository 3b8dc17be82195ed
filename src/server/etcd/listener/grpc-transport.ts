// HTTP/2 on the client port: passes gRPC calls to the dispatch, and other requests to the gateway and the routes.

import type { Socket } from "node:net";
import { unreachable } from "../../../base/assert.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import type { GrpcMethod, RequestHead, ServerCall } from "../../../transport/grpc/server-call.js";
import { ErrorCode } from "../../../transport/http2/codes.js";
import { encodeHeaders } from "../../../transport/http2/header-encoder.js";
import type { HeaderList } from "../../../transport/http2/header-lists.js";
import type { Stream } from "../../../transport/http2/stream.js";
import { GrpcConnections } from "../../../transport/sockets/grpc-connections.js";
import type { IdleConnection } from "../../../transport/sockets/idle-connection.js";
import type { Dispatch } from "../calls/dispatch.js";
import { type Limits, MESSAGE_OVERHEAD_BYTES } from "../calls/limits.js";
import type { ExchangeMethod, Method, StreamMethod } from "../calls/service.js";
import type { SharedBudget } from "../calls/shared-budget.js";
import type { Gateway } from "./gateway.js";
import { isForGateway } from "./gateway-paths.js";
import { fieldsOf, type Routes } from "./routes.js";
import { Http2Exchange } from "./web-exchange.js";

export interface GrpcTransportOptions {
  readonly dispatch: Dispatch;
  /** The methods that can be called. If there are none, only plain HTTP requests are answered. */
  readonly served: ReadonlyMap<string, Method>;
  readonly budget: SharedBudget;
  readonly routes: Pick<Routes, "reply">;
  readonly gateway: Gateway | null;
  readonly limits: Limits;
  /** Calls are canceled after this time, except streams. */
  readonly requestTimeoutMs: number;
}

export class GrpcTransport {
  readonly #connections: GrpcConnections;

  constructor({ dispatch, served, budget, routes, gateway, limits, requestTimeoutMs }: GrpcTransportOptions) {
    this.#connections = new GrpcConnections({
      methods: grpcMethodsOf(dispatch, served, requestTimeoutMs),
      maxMessageBytes: limits.maxRequestBytes + MESSAGE_OVERHEAD_BYTES,
      arrivalTimeoutMs: limits.arrivalTimeoutMs,
      budget,
      limits: limits.http2,
      acceptPlain: (stream, list, { address }) => {
        const fail = (error: unknown): void => stream.reset(ErrorCode.internalError, String(error));
        if (gateway !== null && isForGateway(list.get(":method")!, list.get(":path")!)) {
          const exchange = new Http2Exchange(stream, list, address);
          gateway.serve(exchange).catch(fail);
          return exchange;
        }
        answerPlain(routes, stream, list).catch(fail);
        return null;
      },
    });
  }

  /** Takes over a connection that begins with HTTP/2's preface, which has not been read from the socket yet. */
  accept(connection: Socket): void {
    this.#connections.accept(connection);
  }

  idleConnections(): Iterable<IdleConnection> {
    return this.#connections.idleConnections();
  }

  /** Tells clients to begin no more calls. Each connection closes when its last call has ended. */
  close(): void {
    this.#connections.close();
  }
}

/** The methods by path, as the gRPC layer serves them. */
export function grpcMethodsOf(
  dispatch: Dispatch,
  served: ReadonlyMap<string, Method>,
  requestTimeoutMs: number,
): Map<string, GrpcMethod> {
  const methods = new Map<string, GrpcMethod>();
  for (const [path, method] of served) {
    methods.set(path, {
      takesStream: method.kind === "exchange",
      timeLimitMs: method.kind === "unary" ? requestTimeoutMs : Number.POSITIVE_INFINITY,
      serve: (call, request) => serve(dispatch, method, call, request),
    });
  }
  return methods;
}

function serve(dispatch: Dispatch, method: Method, call: ServerCall, request: Uint8Array): void {
  switch (method.kind) {
    case "unary":
      dispatch.unary(method, request, call, call);
      break;
    case "serverStream":
      void serveStream(dispatch, method, call, request);
      break;
    case "exchange":
      serveExchange(dispatch, method, call);
      break;
    default:
      unreachable(method);
  }
}

async function serveStream(
  dispatch: Dispatch,
  method: StreamMethod,
  call: ServerCall,
  request: Uint8Array,
): Promise<void> {
  try {
    for await (const response of dispatch.stream(method, request, call)) await call.send(response);
    call.end();
  } catch (error) {
    const { code, message } = error as GrpcError;
    call.fail(code, message);
  }
}

function serveExchange(dispatch: Dispatch, method: ExchangeMethod, call: ServerCall): void {
  dispatch.exchange(method, call, call).then(
    () => call.end(),
    ({ code, message }: GrpcError) => call.fail(code, message),
  );
}

async function answerPlain(
  routes: Pick<Routes, "reply">,
  stream: Stream<RequestHead>,
  list: HeaderList<RequestHead>,
): Promise<void> {
  const method = list.get(":method")!;
  const reply = await routes.reply(method, list.get(":path")!);
  const fields = Object.entries(fieldsOf(reply)).flat();
  stream.sendHeaders(encodeHeaders([":status", String(reply.status), ...fields]));
  if (method !== "HEAD") stream.sendData(Buffer.from(reply.body));
  stream.sendEnd(null);
}
