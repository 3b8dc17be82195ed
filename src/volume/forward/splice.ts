// Joins two connections, with backpressure in both directions. Rule: a connection that has not ended in order is reset,
// even if this process is killed, because some protocols take the end of the stream for a confirmation.
import type { Socket } from "node:net";
import { finished } from "node:stream";
import type { Gate } from "./gate.js";

/** The source pauses when so much is in the gate, or waits for a slow client. */
const MAX_HELD_BYTES = 256 << 10;
/** How long a client may stay silent after the command has ended its stream. */
const HALF_CLOSED_TIMEOUT_MS = 60_000;

/** What Node.js lacks. Both work with and without TLS, and ignore a socket that is closed. */
export interface SocketControl {
  /** Says whether closing the socket resets its connection. */
  resetOnClose(socket: Socket, isOn: boolean): void;
  /** Node.js 20 takes a reset right behind data for the end of the stream. It can be asked once. */
  wasReset(socket: Socket): boolean;
}

/** `client` must already reset on close. Without a gate, `server` is the relay to the owner, which has one. */
export function splice(client: Socket, server: Socket, gate: Gate | null, control: SocketControl): void {
  const { resetOnClose, wasReset } = control;
  /** Those that have ended their streams in order. */
  const ended = new Set<Socket>();
  const whenEnded = (socket: Socket, task: () => void): void => {
    const onEnd = (): void => {
      if (wasReset(socket)) return void socket.destroy();
      ended.add(socket);
      task();
    };
    if (socket.readableEnded) onEnd();
    else socket.once("end", onEnd);
  };
  const pass = (bytes: number, send: () => void): void => (gate === null ? send() : gate.hold(bytes, send));
  const regulate = (): void => {
    if ((gate?.heldBytes ?? 0) + client.writableLength > MAX_HELD_BYTES) server.pause();
    else server.resume();
  };
  const reset = (): void => {
    resetOnClose(client, true);
    client.destroy();
  };
  const resetAfterOutput = (): void =>
    pass(0, () =>
      client.writableEnded ? finished(client, { readable: false }, reset) : client.write("", reset),
    );

  server.on("data", (bytes: Buffer) => {
    pass(bytes.length, () => {
      if (client.writable) client.write(bytes);
      regulate();
    });
    regulate();
  });
  client.on("drain", regulate);
  whenEnded(server, () =>
    pass(0, () =>
      client.end(() => {
        resetOnClose(client, false);
        client.setTimeout(HALF_CLOSED_TIMEOUT_MS, () => client.destroy());
      }),
    ),
  );
  server.on("close", () => {
    client.unpipe(server);
    // Reset a client that keeps writing, since its data can no longer be delivered.
    if (ended.has(server)) client.once("data", resetAfterOutput).resume();
    else resetAfterOutput();
  });

  resetOnClose(server, true);
  server.on("finish", () => resetOnClose(server, false));
  // After an orderly end, the server may still have to get the last of what the client has sent.
  client.on("close", () => (ended.size === 2 ? server.destroySoon() : server.destroy()));
  client.pipe(server, { end: false });
  whenEnded(client, () => server.end());
  regulate();
}
