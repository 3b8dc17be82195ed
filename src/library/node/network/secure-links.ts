// TLS for the peer port. Both sides present a certificate, which is checked before anything else is sent. While a
// cluster changes to TLS, the port accepts both: replicas try TLS first, and report every connection without it.

import type { Socket, TcpNetConnectOpts } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { clearInterval, clearTimeout, setInterval, setTimeout, type Timer } from "../../../runtime/timers.js";
import type { Credentials } from "../../../transport/tls/credentials.js";
import { beginsWithTls } from "../../../transport/tls/first-bytes.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import { serverNameOf } from "../../../transport/tls/host-names.js";
import type { Material } from "../../../transport/tls/material.js";
import { openPeerCredentials } from "../../../transport/tls/peer-credentials.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import { faultOfShown, nameFaultOf, shownBy } from "../../../transport/tls/shown-certificate.js";
import { TlsListener } from "../../../transport/tls/tls-listener.js";
import { advice, REPLICA, say, type Words } from "../../faults/sentence.js";
import type { Link } from "./link.js";

/** Incoming connections that have not begun, or are in the TLS handshake. */
const MAX_UNDECIDED = 256;
/** How often to remind the operator that connections without TLS are allowed. */
const REMINDER_MS = 3_600_000;

export interface SecureLinksOptions {
  readonly tls: PeerTls;
  readonly handshakeMs: number;
  /** Reports something that the operator should know. */
  tell(text: Words): void;
  /** An incoming connection, with or without TLS. `fault` says why it must not be used. */
  onConnection(socket: Socket, fault: string | null): void;
}

export class SecureLinks {
  readonly #options: SecureLinksOptions;
  readonly #client: Credentials;
  readonly #listener: TlsListener;
  readonly #undecided = new Set<Socket>();
  /** Replicas that have answered without TLS. The next attempt will not use it either. */
  readonly #plain = new Set<ReplicaId>();
  readonly #reminder: Timer | undefined;

  private constructor(options: SecureLinksOptions, server: Credentials, client: Credentials) {
    this.#options = options;
    this.#client = client;
    if (options.tls.allowPlaintext === true) {
      const remind = (): void =>
        options.tell(
          say`connections without TLS are allowed: remove ${advice("allowPlaintext")} once every ${REPLICA} uses TLS`,
        );
      remind();
      this.#reminder = setInterval(remind, REMINDER_MS);
    }
    this.#listener = new TlsListener({
      credentials: server,
      asksForCertificate: true,
      handshakeMs: options.handshakeMs,
      onSecure: (socket, material) => options.onConnection(socket, this.#admit(socket, material, null)),
      onFailed: (fault, address) => {
        if (fault !== null) options.tell(say`the ${REPLICA} at ${address} cannot connect: ${fault}`);
      },
    });
  }

  /** Rejects with a `CertificateError`. */
  static async open(options: SecureLinksOptions): Promise<SecureLinks> {
    const { server, client } = await openPeerCredentials(options.tls, options.tell);
    return new SecureLinks(options, server, client);
  }

  get allowsPlaintext(): boolean {
    return this.#options.tls.allowPlaintext === true;
  }

  /** Accepts a plain connection. `onConnection` is called later, unless the connection closes first. */
  accept(socket: Socket): void {
    if (this.#undecided.size + this.#listener.pending >= MAX_UNDECIDED) {
      socket.destroy();
      return;
    }
    this.#undecided.add(socket);
    const timer = setTimeout(() => socket.destroy(), this.#options.handshakeMs);
    let bytes = Buffer.alloc(0);
    const look = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk]);
      const isTls = beginsWithTls(bytes);
      if (isTls === null) return;
      clearTimeout(timer);
      socket.off("data", look);
      socket.pause();
      socket.unshift(bytes);
      this.#undecided.delete(socket);
      if (isTls) {
        this.#listener.accept(socket);
        return;
      }
      const fault = this.allowsPlaintext
        ? null
        : "it does not use TLS: give it a certificate and https:// URLs";
      this.#options.onConnection(socket, fault);
    };
    socket.on("data", look);
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      clearTimeout(timer);
      this.#undecided.delete(socket);
    });
  }

  /** Returns whether the next connection to this replica should be made without TLS. */
  takePlain(peer: ReplicaId): boolean {
    return this.#plain.delete(peer);
  }

  /** `onReady` is called when the other side has presented its certificate, with what is wrong with it. */
  connect(
    peer: ReplicaId,
    options: TcpNetConnectOpts & { readonly host: string },
    onReady: (fault: string | null) => void,
  ): TLSSocket {
    const { host } = options;
    const socket = connect({
      ...options,
      secureContext: this.#client.current.context,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
      ...serverNameOf(host),
    });
    // `tls.connect` drops these options.
    socket.once("connect", () => {
      socket.setNoDelay(options.noDelay ?? false);
      socket.setKeepAlive(options.keepAlive, options.keepAliveInitialDelay);
    });
    // The revocation list may change during the handshake.
    socket.once("secureConnect", () => onReady(this.#admit(socket, this.#client.current, host)));
    socket.once("error", ({ code = "" }: NodeJS.ErrnoException) => {
      if (this.allowsPlaintext && isOfTls(code)) this.#plain.add(peer);
    });
    return socket;
  }

  /** Returns why the connection must not be used, or null. */
  #admit(socket: TLSSocket, material: Material, host: string | null): string | null {
    const { ca, allowedHosts, allowedCommonNames } = this.#options.tls;
    if (ca === null) return null;
    const fault = faultOfShown(socket, host === null ? "client" : "server", material, {
      hosts: allowedHosts,
      commonNames: allowedCommonNames,
    });
    if (fault !== null) return fault;
    // The next attempt to connect reports the reason.
    this.#listener.endWhenRevoked(socket);
    return host === null ? null : this.#hostFault(socket, host);
  }

  /** For incoming connections whose other side claims to be the replica at one of `hosts`. Null if there are none. */
  hostFaultOf({ secureSocket }: Link, hosts: readonly string[]): Words | null {
    const { ca, skipAddressCheck } = this.#options.tls;
    if (secureSocket === null || ca === null || skipAddressCheck === true) return null;
    const faults = hosts.map((host) => this.#hostFault(secureSocket, host));
    if (faults.length === 0 || faults.includes(null)) return null;
    return say`${faults[0]!}. To accept any certificate of the CA, set ${advice("skipAddressCheck")}`;
  }

  #hostFault(socket: TLSSocket, host: string): string | null {
    const certificate = shownBy(socket);
    const hosts = [...new Set([host, ...(this.#options.tls.sharedHosts ?? [])])];
    const fault = certificate === null ? null : nameFaultOf(certificate, { hosts });
    return fault === null ? null : `its certificate ${fault}`;
  }

  /** Closes all connections that are not links yet. */
  close(): void {
    clearInterval(this.#reminder);
    for (const socket of this.#undecided) socket.destroy();
    this.#listener.close();
  }
}
