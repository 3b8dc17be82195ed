// Joins two connections, with backpressure in both directions. Rule: a connection that has not ended in order is reset,
// because some protocols take the end of the stream for a confirmation.
import type { Socket } from "node:net";
import type { Gate } from "./gate.js";

/** The source pauses when so much is in the gate, or waits for a slow client. */
const MAX_HELD_BYTES = 256 << 10;
/** How long a client may stay silent after the command has ended its stream. */
const HALF_CLOSED_TIMEOUT_MS = 60_000;

/** Whoever has connected to a forwarded port, or the standby that relays for them. */
export interface Client {
  readonly socket: Socket;
  /** The address of this machine at which it has arrived. */
  readonly arrivedAt: string;
  /** Whether the client itself has come through another address than a loopback one. */
  readonly isRemote: boolean;
  reset(): void;
}

/** Without a gate, `server` is the relay to the owner, which has one. */
export function splice(client: Client, server: Socket, gate: Gate | null): void {
  const { socket } = client;
  const pass = (bytes: number, send: () => void): void => (gate === null ? send() : gate.hold(bytes, send));
  const regulate = (): void => {
    if ((gate?.heldBytes ?? 0) + socket.writableLength > MAX_HELD_BYTES) server.pause();
    else server.resume();
  };
  let hasEnded = false;
  server.on("data", (bytes: Buffer) => {
    pass(bytes.length, () => {
      if (socket.writable) socket.write(bytes);
      regulate();
    });
    regulate();
  });
  const onEnd = (): void => {
    hasEnded = true;
    pass(0, () => socket.end().setTimeout(HALF_CLOSED_TIMEOUT_MS, () => socket.destroy()));
  };
  if (server.readableEnded) onEnd();
  else server.on("end", onEnd);
  server.on("close", () => {
    // Otherwise the client's own end would stay unread.
    socket.unpipe(server).resume();
    if (!hasEnded) pass(0, () => socket.write("", client.reset));
  });
  socket.on("drain", regulate);
  // After an orderly end, the server may still have to get the last of what the client has sent.
  socket.on("close", () => (socket.readableEnded && hasEnded ? server.destroySoon() : server.destroy()));
  socket.pipe(server);
  regulate();
}
