// TLS connections: loads the client's certificate, and checks the server's.
import type { Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { Credentials } from "../../transport/tls/credentials.js";
import { serverNameOf } from "../../transport/tls/host-names.js";
import type { Material } from "../../transport/tls/material.js";
import { protocolOptions } from "../../transport/tls/protocol-options.js";
import { faultOfShown } from "../../transport/tls/shown-certificate.js";
import { type TlsOptions, Untrusted } from "../api/tls-options.js";

/** New connections use the current files. Rejects with a `CertificateError` that names the file. */
export function openCredentials({ ca, cert, key }: TlsOptions): Promise<Credentials> {
  const sources = { ca, cert, key, usages: ["client"] as const, protocol: protocolOptions({}) };
  return Credentials.open({ ...sources, tell: () => {} });
}

export interface SecureTarget {
  readonly host: string;
  readonly port: number;
  /** A connection through a proxy or to a Unix socket; null if a new one must be opened. */
  readonly socket: Socket | null;
  /** Default: the host. */
  readonly serverName?: string | undefined;
}

/** If the server's certificate is not valid, the socket closes with an error. */
export function connectSecurely(target: SecureTarget, material: Material, skipsVerify: boolean): TLSSocket {
  const { host, port, serverName = host } = target;
  const socket = connect({
    ...(target.socket === null ? { host, port } : { socket: target.socket }),
    ...serverNameOf(serverName),
    secureContext: material.context,
    ALPNProtocols: ["h2"],
    // It is checked below, with clearer errors.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  socket.once("secureConnect", () => {
    const fault = skipsVerify ? null : faultOfShown(socket, "server", material, { hosts: [serverName] });
    if (fault !== null) socket.destroy(new Untrusted(`cannot trust the server: ${fault}`));
  });
  return socket;
}
