// Joins two connections, with backpressure in both directions. Rule: a connection that has not ended in order is reset,
// even if this process is killed, because some protocols take the end of the stream for a confirmation.
import type { Socket } from "node:net";
import { finished } from "node:stream";
import type { Gate } from "./gate.js";

/** The source pauses when so much is in the gate, or waits for a slow client. */
const MAX_HELD_BYTES = 256 << 10;
/** How long a client may stay silent after the command has ended its stream. */
const HALF_CLOSED_TIMEOUT_MS = 60_000;

/** Says whether closing a socket, with or without TLS, resets its connection. It ignores one that is closed. */
export type ResetOnClose = (socket: Socket, isOn: boolean) => void;

/** `client` must already reset on close. Without a gate, `server` is the relay to the owner, which has one. */
export function splice(client: Socket, server: Socket, gate: Gate | null, resetOnClose: ResetOnClose): void {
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
    // A client that goes on writing has to learn that nobody reads it.
    if (server.readableEnded) client.once("data", resetAfterOutput).resume();
    else resetAfterOutput();
  });

  resetOnClose(server, true);
  server.on("finish", () => resetOnClose(server, false));
  // After an orderly end, the server may still have to get the last of what the client has sent.
  client.on("close", () =>
    client.readableEnded && server.readableEnded ? server.destroySoon() : server.destroy(),
  );
  client.pipe(server);
  regulate();
}

function whenEnded(socket: Socket, task: () => void): void {
  if (socket.readableEnded) task();
  else socket.once("end", task);
}
