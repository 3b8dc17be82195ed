// The connection to one endpoint. It is opened again whenever it is needed.
import type { Socket } from "node:net";
import { type GrpcChannel, NoAnswer } from "../../transport/sockets/grpc-channel.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import type { TlsOptions } from "../api/tls-options.js";
import type { Endpoint } from "./endpoint.js";
import type { ClientHost } from "./host.js";
import type { Refusal } from "./refusal.js";

const USER_AGENT = "synod";
/** etcd closes connections that ping it more often than every five seconds. */
export const PINGS = { pingIntervalMs: 6_000, pingTimeoutMs: 4_000 };

export interface LinkOptions {
  readonly host: ClientHost;
  /** For each attempt. */
  readonly timeoutMs: number;
  readonly tls: TlsOptions;
  /** What users should check if a server closes a TLS connection. */
  readonly advice: string;
  readonly pings?: typeof PINGS | undefined;
  readonly maxResponseBytes?: number | undefined;
  /** The name for which the certificates of all servers must be valid, in place of their hosts. */
  readonly serverName?: string | undefined;
  /** Is told about connections and calls, for debugging. */
  readonly trace?: ((text: string) => void) | undefined;
}

export class Link {
  readonly endpoint: Endpoint;
  readonly #options: LinkOptions;
  /** For TLS. Read for the first connection. */
  #credentials: Credentials | null = null;
  #channel: GrpcChannel | null = null;
  #opening: Promise<boolean> | null = null;
  #isClosed = false;
  /** Why the last attempt failed; null if it did not. */
  refusal: Refusal | null = null;
  /** Called when an open connection has ended. */
  onEnd: () => void = () => {};
  /** Called when a call has given up on the server, so that streams leave it too. */
  readonly atHang = new Set<() => void>();

  constructor(endpoint: Endpoint, options: LinkOptions) {
    this.endpoint = endpoint;
    this.#options = options;
  }

  /** Null if no connection is open. */
  get channel(): GrpcChannel | null {
    return this.#channel?.isOpen ? this.#channel : null;
  }

  /** Resolves with false if it fails; `refusal` then has the reason. Rejects with a `CertificateError`. */
  open(): Promise<boolean> {
    if (this.channel !== null) return Promise.resolve(true);
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  trace(text: string): void {
    this.#options.trace?.(`${this.endpoint.text}: ${text}`);
  }

  async #connect(): Promise<boolean> {
    const { endpoint } = this;
    const { timeoutMs, advice, pings = PINGS, maxResponseBytes } = this.#options;
    const secure = endpoint.isSecure ? await this.#openSecuring() : null;
    try {
      const channel = await this.#options.host.dial({
        endpoint,
        secure,
        authority: endpoint.authority,
        timeoutMs,
        userAgent: USER_AGENT,
        pings,
        maxMessageBytes: maxResponseBytes,
        onEnd: () => {
          this.trace("disconnected");
          this.onEnd();
        },
      });
      if (this.#isClosed) channel.close();
      this.trace("connected");
      this.#channel = channel;
      this.refusal = null;
      return true;
    } catch (error) {
      this.trace(`cannot connect: ${(error as Error).message}`);
      // A timeout tells less than the reason of the attempt before it.
      if (!(error instanceof NoAnswer) || this.refusal === null) {
        const { refusalOf } = await import("./refusal.js");
        this.refusal = refusalOf(error as Error, endpoint.isSecure, advice);
      }
      return false;
    }
  }

  /** Returns a function that adds TLS to a connection, or connects with TLS if it gets null. */
  async #openSecuring(): Promise<(socket: Socket | null) => Socket> {
    // Loaded only here, because many clients connect without TLS.
    const { connectSecurely, openCredentials } = await import("./secure-connection.js");
    const { tls, serverName } = this.#options;
    this.#credentials ??= await openCredentials(tls);
    const { current } = this.#credentials;
    const { host, port } = this.endpoint;
    return (socket) => connectSecurely({ host, port, socket, serverName }, current, tls.skipVerify ?? false);
  }

  /** Requests in flight fail. */
  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
  }
}
