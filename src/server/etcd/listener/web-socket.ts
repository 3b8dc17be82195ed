// A call of the gateway over a WebSocket, as in etcd: the client's messages are the body of a POST request, and each
// line of the response is a message.

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";
import { plainAddress } from "../../../base/host-port.js";
import { Waiters } from "../../../transport/grpc/waiters.js";
import type { SharedBudget } from "../calls/shared-budget.js";
import type { WebExchange } from "./web-exchange.js";

export interface WebSocketLimits {
  readonly budget: SharedBudget;
  readonly maxMessageBytes: number;
  /** A client that does not take what it is sent is disconnected after this time. */
  readonly stallTimeoutMs: number;
}

const NORMAL_CLOSURE = 1000;
/** Of a ping or pong from a client, with its mask. */
const CONTROL_HEADER_BYTES = 6;
/** Pongs that may wait for a client that does not read. */
const MAX_UNSENT_PONGS = 1000;

/** Answers the handshake, and calls `serve` if it is valid. `head`: what has been read after the request. */
export function acceptWebSocket(
  request: IncomingMessage,
  head: Buffer,
  limits: WebSocketLimits,
  serve: (exchange: WebExchange) => void,
): void {
  const options = {
    noServer: true,
    clientTracking: false,
    autoPong: false,
    maxPayload: limits.maxMessageBytes,
  };
  new WebSocketServer(options).handleUpgrade(request, request.socket, head, (peer) =>
    serve(new WebSocketExchange(request, peer, limits)),
  );
}

class WebSocketExchange implements WebExchange {
  readonly #request: IncomingMessage;
  readonly #peer: WebSocket;
  readonly #stallTimeoutMs: number;
  readonly #arrived: Buffer[] = [];
  readonly #readers: Waiters;
  #hasEnded = false;
  readonly method = "POST";
  readonly path: string;
  readonly address: string;
  readonly isEndless = true;
  isGone = false;
  onGone: () => void = () => {};

  constructor(request: IncomingMessage, peer: WebSocket, limits: WebSocketLimits) {
    this.#request = request;
    this.#peer = peer;
    this.#stallTimeoutMs = limits.stallTimeoutMs;
    this.#readers = new Waiters();
    this.path = request.url ?? "";
    this.address = plainAddress(request.socket.remoteAddress);
    peer.on("message", (message: Buffer) => {
      if (this.#hasEnded) return;
      this.#arrived.push(message);
      peer.pause();
      this.#readers.wake();
    });
    const leave = (): void => {
      this.isGone = true;
      this.#readers.wake();
      this.onGone();
    };
    // After an error, such as a message that is too long, the library tells the client why and closes.
    peer.on("error", leave).once("close", leave);
    answerPings(peer);
    holdPartialMessages(request.socket, peer, limits.budget);
  }

  field(name: string): string | undefined {
    const value = this.#request.headersDistinct[name]?.[0];
    // The gateway looks at this field last, so any header with a token takes precedence.
    return value ?? (name === "grpc-metadata-authorization" ? tokenOf(this.#request) : undefined);
  }

  async read(): Promise<Uint8Array | null> {
    while (this.#arrived.length === 0 && !this.isGone) await this.#readers.wait();
    const message = this.#arrived.shift() ?? null;
    if (this.#arrived.length === 0) this.#peer.resume();
    return message;
  }

  begin(): void {}

  write(text: string): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#peer.terminate(), this.#stallTimeoutMs);
      // If it fails, the connection is closed, which `onGone` reports.
      this.#peer.send(text.trimEnd(), () => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  end(): void {
    this.#hasEnded = true;
    this.#peer.resume();
    this.#peer.close(NORMAL_CLOSURE);
  }
}

/**
 * For clients that cannot set headers. A browser would also send the cookie on behalf of another site, but with
 * `Origin`, and such a request never becomes a WebSocket.
 */
function tokenOf({ headers }: IncomingMessage): string | undefined {
  const { cookie = "", "sec-websocket-protocol": protocols = "" } = headers;
  return (/^Bearer, *([^\s,]+)/.exec(protocols) ?? /(?:^|;) *token="?([^\s;"]+)/.exec(cookie))?.[1];
}

/** The library would queue pongs without a limit. */
function answerPings(peer: WebSocket): void {
  let unsent = 0;
  peer.on("ping", (data) => {
    unsent += 1;
    if (unsent > MAX_UNSENT_PONGS) peer.terminate();
    peer.pong(data, false, () => {
      unsent -= 1;
    });
  });
}

/** The library keeps the bytes of a message until it is complete. They count like those of any request. */
function holdPartialMessages(socket: Socket, peer: WebSocket, budget: SharedBudget): void {
  let held = 0;
  const release = (bytes: number): void => {
    budget.hold(-Math.min(bytes, held));
    held -= Math.min(bytes, held);
  };
  socket.prependListener("data", ({ length }: Buffer) => {
    if (budget.hold(length)) held += length;
    else socket.destroy(budget.tooMuch());
  });
  const onControl = ({ length }: Buffer): void => release(CONTROL_HEADER_BYTES + length);
  const releaseAll = (): void => release(held);
  peer.on("ping", onControl).on("pong", onControl).on("message", releaseAll).once("close", releaseAll);
}
