// Joins two connections, so that they behave as one (M16). Rule: when one side breaks, the other first gets all that
// it has sent, and is then reset, unless that side had ended its stream in order.
import type { Socket } from "node:net";
import type { Clock } from "../../base/clock.js";
import { repeat } from "../../base/wait.js";
import type { Backlog } from "./backlog.js";
import { Endpoint } from "./endpoint.js";
import { Flow } from "./flow.js";
import type { Gate } from "./gate.js";
import type { SocketControl } from "./socket-control.js";

/** No event tells of an acknowledgment, or of an error after the end of a stream, so they are polled for. */
const FIRST_POLL_MS = 2;
const MAX_POLL_MS = 1000;
/** A side that goes on sending to a broken one, and reads nothing, has to learn of it after this time. */
const MAX_DROPPING_MS = 5000;

export interface SplicePorts {
  readonly control: SocketControl;
  readonly backlog: Backlog;
  readonly clock: Clock;
}

export class Splice {
  readonly #clock: Clock;
  readonly #client: Endpoint;
  readonly #server: Endpoint;
  readonly #requests: Flow;
  readonly #answers: Flow;
  #stopPolling = (): void => {};
  #isClosed = false;
  /** Once one side is broken: how far the delivery of its last data has got, and since when. */
  #delivery: { readonly progress: number; readonly since: number } | null = null;

  /** Without a gate, `server` is the relay to the owner, which has one. */
  constructor(client: Socket, server: Socket, gate: Gate | null, { control, backlog, clock }: SplicePorts) {
    const endpointOf = (socket: Socket, flow: () => Flow): Endpoint =>
      new Endpoint(socket, control, clock, {
        onData: (bytes) => this.#isClosed || flow().send(bytes),
        onEnd: () => flow().end(),
        onChange: () => this.#onChange(),
      });
    this.#clock = clock;
    this.#client = endpointOf(client, () => this.#requests);
    this.#server = endpointOf(server, () => this.#answers);
    const shared = { backlog, clock, reset: () => this.#close() };
    this.#requests = new Flow({ ...shared, source: this.#client, sink: this.#server, gate: null });
    this.#answers = new Flow({ ...shared, source: this.#server, sink: this.#client, gate });
    if (gate !== null) gate.onShut = shared.reset;
  }

  /** Passes on no further requests, so that the answers come to an end. */
  haltRequests(): void {
    this.#requests.halt();
  }

  /** Breaks the connection to a server that has been silent for so long. The client still gets what has arrived. */
  cutIfSilent(ms: number): void {
    if (this.#answers.silentMs >= ms) this.#server.socket.destroy();
  }

  #onChange(): void {
    if (this.#isClosed) return;
    this.#stopPolling();
    if (this.#client.socket.destroyed && this.#server.socket.destroyed) {
      this.#close();
      return;
    }
    let pauseMs = FIRST_POLL_MS;
    this.#stopPolling = repeat(this.#clock, pauseMs, () => {
      this.#poll();
      pauseMs = Math.min(MAX_POLL_MS, 2 * pauseMs);
      return pauseMs;
    });
  }

  #poll(): void {
    const client = this.#client;
    const server = this.#server;
    for (const side of [client, server]) if (side.isExhausted) side.checkForError();
    const isOver =
      (client.isBroken && server.isBroken) ||
      (client.isBroken && this.#hasEnded(this.#requests, this.#answers)) ||
      (server.isBroken && this.#hasEnded(this.#answers, this.#requests));
    if (isOver) this.#close();
  }

  /** Whether there is no more to wait for. `last` comes from the broken side, and `opposite` goes to it. */
  #hasEnded(last: Flow, opposite: Flow): boolean {
    if (last.isDelivered) return true;
    if (!opposite.hasDropped) return false;
    const { progress } = last;
    const now = this.#clock.now();
    if (this.#delivery?.progress !== progress) this.#delivery = { progress, since: now };
    return now >= this.#delivery.since + MAX_DROPPING_MS;
  }

  /** Each side is reset, unless the end of its stream has been passed on to it. */
  #close(): void {
    this.#isClosed = true;
    this.#stopPolling();
    this.#client.socket.destroy();
    this.#server.socket.destroy();
    this.#requests.close();
    this.#answers.close();
  }
}
