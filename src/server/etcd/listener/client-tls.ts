// TLS on the client port. Clients whose certificate is missing or wrong are refused, and the reason is logged.

import type { Socket } from "node:net";
import { plainAddress } from "../../../base/host-port.js";
import { faultOfShown } from "../../../transport/tls/shown-certificate.js";
import { type ClientTls, TlsListener } from "../../../transport/tls/tls-listener.js";

/** Supported protocols, by their ALPN names. */
const PROTOCOLS = ["h2", "http/1.1"];

/** How long a refused client has to read the reason. */
const LINGER_MS = 1000;

/** `onSecure` receives accepted connections, `onRefused` what to log about the others. */
export function listenerFor(
  tls: ClientTls,
  handshakeMs: number,
  onSecure: (socket: Socket) => void,
  onRefused: (text: string | null) => void,
): TlsListener {
  const { credentials, asksForCertificate, allowedHosts, protocols = PROTOCOLS } = tls;
  const listener: TlsListener = new TlsListener({
    credentials,
    asksForCertificate,
    protocols,
    handshakeMs,
    onSecure: (socket, material) => {
      const fault = asksForCertificate
        ? faultOfShown(socket, "client", material, { hosts: allowedHosts })
        : null;
      if (fault === null) {
        listener.endWhenRevoked(socket, () =>
          onRefused(
            `disconnected a client at ${plainAddress(socket.remoteAddress)}: its certificate is revoked`,
          ),
        );
        onSecure(socket);
        return;
      }
      onRefused(refusalText(socket.remoteAddress, fault));
      socket.destroy();
    },
    onFailed: (fault, address) => onRefused(fault === null ? null : refusalText(address, fault)),
  });
  return listener;
}

/** Answers a client that uses TLS on a plain port, or the reverse, with an error that its library can show. */
export function turnAway(socket: Socket, usesTls: boolean): string {
  const [scheme, fault] = usesTls
    ? ["http", "it uses TLS, but this port does not"]
    : ["https", "it does not use TLS, but this port does"];
  const text = `use ${scheme}:// for this port\n`;
  const head = `HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\ncontent-length: ${text.length}`;
  socket.end(`${head}\r\nconnection: close\r\n\r\n${text}`);
  socket.resume();
  socket.setTimeout(LINGER_MS, () => socket.destroy());
  return refusalText(socket.remoteAddress, `${fault}; change its URL to ${scheme}://`);
}

function refusalText(address: string | undefined, fault: string): string {
  return `refused a client at ${plainAddress(address)}: ${fault}`;
}
