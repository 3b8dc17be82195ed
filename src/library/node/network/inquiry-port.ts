// The peer port of a member that has no place yet. It answers one inquiry per connection and opens no links.
import { createServer, type Socket } from "node:net";
import type { ListenPlace } from "../../../base/host-port.js";
import { clearTimeout, setTimeout } from "../../../runtime/timers.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { PortHandlers } from "../../replica/discovery/settings.js";
import { FRAME_KINDS, FrameParser, MAX_HELLO_FRAME_BYTES } from "../../wire/frame.js";
import { decodeHello, encodeRefusal } from "../../wire/handshake.js";
import { decodeInquiry, encodeAnswer } from "../../wire/newcomer.js";
import { HANDSHAKE_MS, SLOW_HANDSHAKE_FACTOR } from "./handshake-times.js";
import { listenAt } from "./listen.js";
import { SecureLinks } from "./secure-links.js";

const CONNECTION_MS = SLOW_HANDSHAKE_FACTOR * HANDSHAKE_MS;
const MAX_CONNECTIONS = 256;

/** Resolves with the function that closes it. Rejects with a `ListenError` or a `CertificateError`. */
export async function openInquiryPort(
  places: readonly ListenPlace[],
  tls: PeerTls,
  handlers: PortHandlers,
): Promise<() => Promise<void>> {
  const secure = await SecureLinks.open({
    tls,
    handshakeMs: CONNECTION_MS,
    // The member that is refused says why.
    tell: () => {},
    onConnection: (socket, fault) => {
      if (fault === null) serve(socket, handlers);
      else socket.resume().end(encodeRefusal(`it refuses the connection: ${fault}`));
    },
  });
  const sockets = new Set<Socket>();
  const accept = (socket: Socket): void => {
    const timer = setTimeout(() => socket.destroy(), CONNECTION_MS);
    sockets.add(socket);
    socket.once("close", () => {
      clearTimeout(timer);
      sockets.delete(socket);
    });
    secure.accept(socket);
  };
  const servers = places.map(() => Object.assign(createServer(accept), { maxConnections: MAX_CONNECTIONS }));
  const close = async (): Promise<void> => {
    secure.close();
    for (const socket of sockets) socket.destroy();
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  };
  try {
    for (const [i, server] of servers.entries()) await listenAt(server, places[i]!, "peers");
  } catch (error) {
    await close();
    throw error;
  }
  // A connection that cannot be accepted is tried again by the other side.
  for (const server of servers) server.on("error", () => {});
  return close;
}

function serve(socket: Socket, handlers: PortHandlers): void {
  const parser = new FrameParser(MAX_HELLO_FRAME_BYTES);
  socket.on("data", (chunk: Uint8Array) => {
    if (socket.writableEnded) return;
    parser.push(chunk);
    const payload = parser.next();
    if (payload === null && parser.fault === null) return;
    const inquiry = payload?.[0] === FRAME_KINDS.inquiry ? decodeInquiry(payload) : null;
    if (inquiry !== null) {
      socket.end(encodeAnswer(handlers.onInquiry(inquiry)));
      return;
    }
    const first = payload && decodeHello(payload);
    if (first?.kind === "hello" && first.hello.caller !== undefined)
      handlers.onCaller(first.hello.caller.address);
    socket.end();
  });
}
