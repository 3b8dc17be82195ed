// The server side of TLS, for connections that were already accepted. It also ends those whose certificate is revoked.
import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import { plainAddress } from "../../base/host-port.js";
import { clearInterval, setInterval, type Timer } from "../../runtime/timers.js";
import type { Credentials } from "./credentials.js";
import { handshakeFault } from "./handshake-fault.js";
import type { Material } from "./material.js";
import { serialsOf } from "./shown-certificate.js";

/**
 * Files are also checked at this interval, because connections last for months: a revocation must take effect
 * earlier, and a broken file must be reported.
 */
const LOOK_MS = 10_000;

export interface ClientTls {
  readonly credentials: Credentials;
  /** Whether clients need a certificate signed by a trusted CA. */
  readonly asksForCertificate: boolean;
  /** Client certificates must be valid for one of these host names. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** By their ALPN names. Default: HTTP/2 and HTTP/1.1. */
  readonly protocols?: string[];
}

export interface TlsListenerOptions {
  readonly credentials: Credentials;
  /** Whether to request the other side's certificate. `onSecure` must check it. */
  readonly asksForCertificate: boolean;
  readonly protocols?: string[];
  readonly handshakeMs: number;
  /** `material` is what the other side's certificate must be checked against. */
  onSecure(socket: TLSSocket, material: Material): void;
  /** The handshake failed. `fault` comes from `handshakeFault`, `address` is the other side's. */
  onFailed(fault: string | null, address: string): void;
}

export class TlsListener {
  readonly #credentials: Credentials;
  readonly #server: Server;
  /** Connections whose handshake is in progress, by their origin. */
  readonly #pending = new Map<string, Socket>();
  readonly #revocable = new Map<TLSSocket, { readonly serials: string[]; readonly onRevoked: () => void }>();
  readonly #looks: Timer;
  #material: Material;

  constructor(options: TlsListenerOptions) {
    const { credentials, asksForCertificate, protocols, handshakeMs } = options;
    this.#credentials = credentials;
    this.#material = credentials.current;
    this.#looks = setInterval(() => this.#look(), LOOK_MS);
    this.#server = createServer({
      ...this.#material.options,
      requestCert: asksForCertificate,
      rejectUnauthorized: false,
      handshakeTimeout: handshakeMs,
      ...(protocols === undefined ? {} : { ALPNProtocols: protocols }),
    });
    this.#shareContext();
    this.#server.on("secureConnection", (socket) => {
      this.#pending.delete(originOf(socket));
      // Connection errors need no handling beyond closing.
      socket.on("error", () => socket.destroy());
      options.onSecure(socket, this.#material);
    });
    this.#server.on("tlsClientError", (error, socket) => {
      options.onFailed(handshakeFault(error), plainAddress(socket.remoteAddress));
      socket.destroy();
    });
  }

  /** Number of handshakes in progress. */
  get pending(): number {
    return this.#pending.size;
  }

  #look(): void {
    const material = this.#credentials.current;
    if (material === this.#material) return;
    this.#server.setSecureContext(material.options);
    this.#material = material;
    this.#shareContext();
    for (const [socket, { serials, onRevoked }] of this.#revocable) {
      if (!serials.some((serial) => material.revoked.has(serial))) continue;
      onRevoked();
      socket.destroy();
    }
  }

  /** Ends an incoming or outgoing connection when a later revocation list names its certificate, or one of its CAs. */
  endWhenRevoked(socket: TLSSocket, onRevoked = (): void => {}): void {
    if (!this.#credentials.hasRevocationList) return;
    // Read now, because with TLS 1.2 the other side can renegotiate, and show another certificate.
    this.#revocable.set(socket, { serials: serialsOf(socket), onRevoked });
    socket.once("close", () => this.#revocable.delete(socket));
  }

  /**
   * `tls.Server` takes no context, and makes its own without `allowPartialTrustChain`. If a later Node.js renames this
   * field, intermediate CAs are no longer trusted by themselves, and nothing else changes.
   */
  #shareContext(): void {
    Object.assign(this.#server, { _sharedCreds: this.#material.context });
  }

  /** Anything already read from the socket must have been put back. */
  accept(socket: Socket): void {
    this.#look();
    const origin = originOf(socket);
    this.#pending.set(origin, socket);
    socket.once("close", () => {
      if (this.#pending.get(origin) === socket) this.#pending.delete(origin);
    });
    this.#server.emit("connection", socket);
  }

  /** Ends all handshakes in progress. */
  close(): void {
    clearInterval(this.#looks);
    for (const socket of this.#pending.values()) socket.destroy();
  }
}

/** Identifies a connection to this port. */
function originOf({ remoteAddress, remotePort, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localPort}`;
}
