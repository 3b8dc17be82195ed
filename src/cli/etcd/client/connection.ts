// The connection of the client commands: that of `synod/client`, with etcdctl's error texts.

import { MAX_TIMER_MS } from "../../../base/timer-limit.js";
import { InvalidArgument } from "../../../client/api/errors.js";
import type { TlsOptions } from "../../../client/api/tls-options.js";
import { Calls, type Method, type Service } from "../../../client/calls/calls.js";
import type { Login } from "../../../client/calls/login.js";
import { Connections } from "../../../client/connection/connections.js";
import { parseEndpoint } from "../../../client/connection/endpoint.js";
import { type LinkOptions, PINGS } from "../../../client/connection/link.js";
import { NODE_HOST } from "../../../client/connection/node-host.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { CommandFailed, UsageError } from "../../failures.js";

export interface ConnectionOptions extends Pick<LinkOptions, "maxResponseBytes" | "serverName" | "trace"> {
  /** As the user wrote them: "host:port", "http://host:port" or "https://host:port". */
  readonly endpoints: readonly string[];
  readonly commandTimeoutMs: number;
  /** The command fails if no endpoint accepts a connection for this long. */
  readonly dialTimeoutMs: number;
  readonly tls: TlsOptions;
  /** Whether endpoints without a scheme use TLS. */
  readonly usesTls: boolean;
  /** How the flags for this cluster begin, if a command uses a second one: such as "--from-". */
  readonly flagStart?: string | undefined;
  readonly login?: Login | undefined;
  /** 0: no pings. */
  readonly keepaliveMs?: number | undefined;
  readonly keepaliveTimeoutMs?: number | undefined;
  readonly maxRequestBytes?: number | undefined;
}

/** As in etcdctl, a server without a leader waits for one instead of refusing the call. */
const HANDLING = { needsLeader: false };

export class Connection {
  readonly calls: Calls;
  readonly #commandTimeoutMs: number;
  readonly #maxRequestBytes: number | undefined;

  /** Throws `UsageError`. */
  constructor(options: ConnectionOptions) {
    const { endpoints, commandTimeoutMs, dialTimeoutMs, tls, usesTls, login } = options;
    const { maxResponseBytes, serverName, trace, flagStart = "--" } = options;
    const pair = `${flagStart}cert and ${flagStart}key`;
    if (endpoints.length === 0) throw new UsageError("--endpoints is empty");
    if ((tls.cert === undefined) !== (tls.key === undefined)) {
      throw new UsageError(`${pair} must be used together`);
    }
    const connections = new Connections({
      host: NODE_HOST,
      endpoints: endpoints.map((endpoint) => orUsageError(() => parseEndpoint(endpoint, usesTls))),
      keepsSpares: false,
      timeoutMs: dialTimeoutMs,
      tls,
      maxResponseBytes,
      serverName,
      trace,
      pings: pingsOf(options),
      advice:
        tls.cert === undefined
          ? `if it requires a client certificate, use ${pair}`
          : `check its log to see whether it rejected the certificate in ${tls.cert}`,
    });
    this.calls = new Calls(connections, {
      timeoutMs: commandTimeoutMs,
      connectTimeoutMs: dialTimeoutMs,
      connectsFirst: true,
      login,
    });
    this.#commandTimeoutMs = commandTimeoutMs;
    this.#maxRequestBytes = options.maxRequestBytes;
  }

  /** Fails with `CommandFailed` and etcd's error text. */
  async read<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    this.#checkSize(method, request);
    return this.calls.repeatable(service, method, request, HANDLING).catch(fail);
  }

  /** Like `read`, but executes the request at most once. */
  async write<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    this.#checkSize(method, request);
    return this.calls.once(service, method, request, HANDLING).catch(fail);
  }

  /**
   * Passes the messages of a stream to `take`, in order, without retrying. `limited` says what must arrive within the
   * command timeout.
   */
  async stream<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    request: Request,
    limited: "all" | "each" | "nothing",
    take: (message: Response) => Promise<void>,
  ): Promise<void> {
    this.#checkSize(method, request);
    const timeoutMs = limited === "all" ? this.#commandTimeoutMs : Number.POSITIVE_INFINITY;
    const { call } = await this.calls.stream(service, method, { ...HANDLING, timeoutMs }).catch(fail);
    void call.send(method.requestType.encode(request).finish());
    call.finish();
    const eachMs = Math.min(this.#commandTimeoutMs, MAX_TIMER_MS);
    const next = (): Promise<Uint8Array | null> => {
      const timer = limited === "each" ? setTimeout(() => call.expire(), eachMs) : undefined;
      return call
        .next()
        .catch(fail)
        .finally(() => clearTimeout(timer));
    };
    try {
      for (let message = await next(); message !== null; message = await next()) {
        await take(method.responseType.decode(message));
      }
    } finally {
      call.cancel();
    }
  }

  #checkSize<Request>({ requestType }: Method<Request, unknown>, request: Request): void {
    if (this.#maxRequestBytes === undefined) return;
    const bytes = requestType.encode(request).finish().length;
    if (bytes <= this.#maxRequestBytes) return;
    throw new CommandFailed(
      `the request has ${bytes} bytes, but --max-request-bytes is ${this.#maxRequestBytes}`,
    );
  }

  close(): void {
    this.calls.close();
  }
}

/** As in etcdctl, a time for which servers would close the connection is raised. */
function pingsOf({
  keepaliveMs = PINGS.pingIntervalMs,
  keepaliveTimeoutMs,
}: ConnectionOptions): typeof PINGS {
  return {
    pingIntervalMs:
      keepaliveMs === 0 ? Number.POSITIVE_INFINITY : Math.max(keepaliveMs, PINGS.pingIntervalMs),
    pingTimeoutMs: keepaliveTimeoutMs || PINGS.pingTimeoutMs,
  };
}

function orUsageError<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof InvalidArgument ? new UsageError(error.message) : error;
  }
}

/** Throws the error that the program shows for an error of the client. */
export function fail(error: unknown): never {
  const { cause, code, message } = error as Error & { readonly code?: unknown };
  const answer = [error, cause].find((each) => each instanceof GrpcError);
  if (answer !== undefined) {
    // etcdctl logs in while it connects, and has its own status for a failure to connect.
    const isOfLogin = answer.message.startsWith("etcdserver: authentication failed");
    throw new CommandFailed(textOf(answer), isOfLogin ? 2 : 1);
  }
  // The client's other errors have a code too, and a message for users.
  if (typeof code !== "string") throw error;
  throw new CommandFailed(code === "UNAVAILABLE" ? message + etcdctlHint() : message);
}

/** ETCDCTL_ENDPOINTS is ignored, because it may point to a real etcd. Users who have set it may not expect that. */
function etcdctlHint(): string {
  const { ETCDCTL_ENDPOINTS, SYNOD_ENDPOINTS } = process.env;
  if (!ETCDCTL_ENDPOINTS || SYNOD_ENDPOINTS) return "";
  return " (synod takes its endpoints from --endpoints or SYNOD_ENDPOINTS, not from ETCDCTL_ENDPOINTS)";
}

/** The same error text as etcd's own client. */
function textOf({ code, message }: GrpcError): string {
  if (message.startsWith("etcdserver: ")) return message;
  if (code === GrpcCode.deadlineExceeded) return "context deadline exceeded";
  const [name] = Object.entries(GrpcCode).find(([, known]) => known === code) ?? [`code(${code})`];
  return `rpc error: code = ${name[0]!.toUpperCase()}${name.slice(1)} desc = ${message}`;
}
