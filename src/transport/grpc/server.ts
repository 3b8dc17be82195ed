// The gRPC layer of an HTTP/2 server: finds the method of each request, and passes on requests that are not gRPC.
import type { HeaderList } from "../http2/header-lists.js";
import type { Stream, StreamReceiver } from "../http2/stream.js";
import { GrpcCode, GrpcError } from "./codes.js";
import { parseTimeout } from "./header-text.js";
import { failureBlock } from "./response-blocks.js";
import { type CallHost, type Client, type GrpcMethod, type RequestHead, ServerCall } from "./server-call.js";

/** The only header field of gRPC whose value differs from call to call. */
export const TIMEOUT_FIELD = "grpc-timeout";

export interface GrpcServerOptions extends CallHost {
  /** Methods by path: `/package.Service/Method`. */
  readonly methods: ReadonlyMap<string, GrpcMethod>;
  /** The compressions that `unpack` supports, in addition to `identity`. */
  readonly encodings: readonly string[];
  /** Answers a request that is not gRPC. */
  acceptPlain(
    stream: Stream<RequestHead>,
    list: HeaderList<RequestHead>,
    client: Client,
  ): StreamReceiver<RequestHead> | null;
}

export class GrpcServer {
  readonly #options: GrpcServerOptions;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
  }

  /** Called when a request has begun. */
  accept(
    stream: Stream<RequestHead>,
    list: HeaderList<RequestHead>,
    timeout: string,
    client: Client,
  ): StreamReceiver<RequestHead> | null {
    const { budget } = this.#options;
    if (list.meaning === undefined) {
      if (!isGrpc(list)) return this.#options.acceptPlain(stream, list, client);
      const head = this.#readHead(list);
      if (head instanceof GrpcError) return refuse(stream, head);
      list.meaning = head;
    }
    const timeoutMs = parseTimeout(timeout);
    if (timeoutMs === null) {
      return refuse(stream, new GrpcError(GrpcCode.internal, `malformed grpc-timeout: ${timeout}`));
    }
    const refusal = budget.begin(list.meaning.method.takesStream, stream.unsentOnConnection);
    if (refusal !== null) return refuse(stream, refusal);
    const call = new ServerCall(this.#options, stream, list, timeoutMs, client);
    call.begin();
    return call;
  }

  #readHead(list: HeaderList<RequestHead>): RequestHead | GrpcError {
    const { methods, encodings } = this.#options;
    const path = list.get(":path")!;
    const method = methods.get(path);
    if (method === undefined) return unknownMethod(path, methods);
    const encoding = list.get("grpc-encoding") ?? "identity";
    if (encoding === "identity" || encodings.includes(encoding)) return { method, encoding };
    const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
    return new GrpcError(GrpcCode.unimplemented, text);
  }
}

function isGrpc(list: HeaderList<RequestHead>): boolean {
  return (
    list.get(":method") === "POST" && /^application\/grpc(?:[+;]|$)/.test(list.get("content-type") ?? "")
  );
}

function refuse(stream: Stream<RequestHead>, { code, message }: GrpcError): null {
  stream.sendEnd(failureBlock(code, message, true));
  return null;
}

function unknownMethod(path: string, methods: ReadonlyMap<string, GrpcMethod>): GrpcError {
  const [, service = "", method = ""] = path.split("/");
  const isKnown = [...methods.keys()].some((other) => other.startsWith(`/${service}/`));
  const text = isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`;
  return new GrpcError(GrpcCode.unimplemented, text);
}
