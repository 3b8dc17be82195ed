// What a client gets from the machine on which it runs. Apart from this, it reads no clock, keeps no timer, draws no
// random number and opens no socket, so `npm run sim -- client` runs the client that we ship.
import type { Socket } from "node:net";
import type { Clock, Timers } from "../../base/clock.js";
import type { ChannelOptions, GrpcChannel } from "../../transport/sockets/grpc-channel.js";
import type { Endpoint } from "./endpoint.js";

export interface ClientClock extends Timers, Pick<Clock, "soon"> {
  /** Like `at`, but the timer does not keep the process running. */
  inBackground(at: number, task: () => void): unknown;
}

export interface Dialing extends ChannelOptions {
  readonly endpoint: Endpoint;
  /** Adds TLS to a connection, or connects with TLS if it gets null. Null: the endpoint has no TLS. */
  readonly secure: ((socket: Socket | null) => Socket) | null;
  /** Called when the connection ends, if it was open. */
  onEnd(): void;
}

export interface ClientHost {
  readonly clock: ClientClock;
  /** From 0 to below 1. */
  random(): number;
  /** Rejects with an `Error` that says why there is no connection. */
  dial(dialing: Dialing): Promise<GrpcChannel>;
}
