// Implements the Network port over TCP: a listener, one link to every other member (see `peer.ts`, F31), and the
// handshake for incoming connections (see `reception.ts`, G2).
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { assert } from "../../../base/assert.js";
import { type HostPort, hostPortText, parseHostPort } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { Identity, Network, NetworkHandlers } from "../../replica/ports.js";
import type { PeerMeasurements } from "../../replica/status.js";
import { encodeHello } from "../../wire/handshake.js";
import { frameOf } from "../../wire/message-frame.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import { AddressBook } from "./address-book.js";
import { FaultLog } from "./fault-log.js";
import { Link, type LinkEvents } from "./link.js";
import { ListenError } from "./listen-error.js";
import { Peer, type PeerHost } from "./peer.js";
import { type NetworkCounters, Reception } from "./reception.js";
import { SecureLinks } from "./secure-links.js";
import { Traffic } from "./traffic.js";

/** Maximum number of connections that have not said hello. */
const MAX_STRANGERS = 256;
/** Links are checked this many times per `silenceMs`, and pinged after as many checks without a byte. */
const LOOKS = 10;
const LOOKS_BEFORE_PING = 2;
/** A link in use is pinged once per this many checks, to measure its round-trip time. */
const LOOKS_BETWEEN_PINGS = 10;
const KEEP_ALIVE_MS = 10_000;
const HANDSHAKE_MS = 5000;
/** Connection errors that are probably temporary. Any other one means that the address is wrong. */
const PASSING_CODES = new Set([
  "",
  "ECONNREFUSED",
  "ECONNRESET",
  "EPIPE",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ENETDOWN",
  "EBADFRAME",
]);

export type { NetworkCounters } from "./reception.js";

export function networkCounters(): NetworkCounters {
  return { badFrames: 0, droppedMessages: 0, refusedHellos: 0 };
}

export interface TcpNetworkOptions {
  readonly listen: HostPort;
  /** Peer addresses of all members. This replica does not connect to its own. */
  readonly members: ReadonlyMap<ReplicaId, HostPort>;
  readonly counters: NetworkCounters;
  /** If at least this much is waiting for a peer, nothing more is queued. Default: 32 MiB. */
  readonly queueBytes?: number;
  /** How long reconnecting may take before `onLinkDown` is called. Default: 30 ms (F31). */
  readonly reconnectMs?: number;
  /** Default: 5 s. */
  readonly handshakeMs?: number;
  /** A link is closed if nothing could be written for this long. Default: 10 s. */
  readonly stallMs?: number;
  /** A link is also closed if nothing was received for this long, not even answers to pings. Default: 5 s. */
  readonly silenceMs?: number;
  /** Without it, links do not use TLS. */
  readonly tls?: PeerTls | undefined;
}

export class TcpNetwork implements Network {
  readonly #options: TcpNetworkOptions & { readonly stallMs: number; readonly silenceMs: number };
  readonly #server: Server;
  readonly #peers: Map<ReplicaId, Peer>;
  readonly #addresses: AddressBook;
  /** All connections whose socket is still open. */
  readonly #links: Set<Link>;
  readonly #events: LinkEvents;
  #number: number;
  #looks: number;
  /** Set by `start`. */
  #identity: Identity | null;
  #reception: Reception | null;
  #host: PeerHost | null;
  #traffic: Traffic | null;
  /** Set by `start` if TLS is used. */
  #secure: SecureLinks | null;
  #lookTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | null;
  #onEmpty: () => void;

  constructor(options: TcpNetworkOptions) {
    this.#options = { stallMs: 10_000, silenceMs: 5000, ...options };
    this.#server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS });
    this.#peers = new Map();
    this.#addresses = new AddressBook(options.members);
    this.#links = new Set();
    this.#events = {
      onPayload: (link, payload) => this.#reception?.onPayload(link, payload),
      onBadFrame: (link, fault) => this.#reception?.onBadFrame(link, `${fault} frame`),
      onTls: (link) => this.#reception?.onTls(link),
      onClosed: (link, code) => this.#onClosed(link, code),
      onCarrying: (link) => this.#reception?.onCarrying(link),
      onRoundTrip: (link, ms) => this.#traffic?.roundTrip(link, ms),
      onGone: (link) => this.#onGone(link),
    };
    this.#number = 0;
    this.#looks = 0;
    this.#identity = null;
    this.#reception = null;
    this.#host = null;
    this.#traffic = null;
    this.#secure = null;
    this.#lookTimer = undefined;
    this.#closing = null;
    this.#onEmpty = () => {};
  }

  /** The address on which it listens, with the actual port if 0 was requested. Only available after `start`. */
  get address(): HostPort {
    const { address, port } = this.#server.address() as AddressInfo;
    return { host: address, port };
  }

  /** Measurements of each other member, since `start`. */
  get measured(): readonly PeerMeasurements[] {
    return this.#traffic?.measured() ?? [];
  }

  /** Must be called only once. Rejects with a `ListenError` or a `CertificateError`. */
  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    const secure = await this.#openSecure(handlers);
    try {
      if (this.#closing === null) await this.#listen();
    } catch (error) {
      secure?.close();
      throw error;
    }
    if (this.#closing !== null) {
      this.#server.close();
      secure?.close();
      return;
    }
    const { silenceMs } = this.#options;
    const addresses = this.#addresses;
    const reception = new Reception(identity, handlers, this.#peers, {
      ...this.#options,
      addressOf: (replica) => addresses.current(replica),
      nameFault: (link, replica) =>
        link.dialled === 0 ? (secure?.hostFaultOf(link, addresses.hostsOf(replica)) ?? null) : null,
      onGuest: (replica) => this.#addPeer(replica),
    });
    this.#identity = identity;
    this.#reception = reception;
    this.#secure = secure;
    const host = this.#peerHost(identity, handlers, reception, secure);
    this.#host = host;
    this.#traffic = new Traffic(this.#links);
    for (const id of addresses.ids) if (id !== identity.replica) this.#addPeer(id);
    this.#server.on("connection", (socket) => this.#onConnection(socket));
    this.#server.on("error", (error) =>
      reception.faults.tell(0, `cannot accept connections on the peer port: ${error.message}`),
    );
    this.#lookTimer = setInterval(() => this.#look(reception), silenceMs / LOOKS);
    for (const peer of this.#peers.values()) peer.dial();
  }

  #openSecure(handlers: NetworkHandlers): Promise<SecureLinks> | null {
    const { tls, handshakeMs = HANDSHAKE_MS } = this.#options;
    if (tls === undefined) return null;
    const faults = new FaultLog((fault) => handlers.onFault(fault));
    return SecureLinks.open({
      tls,
      handshakeMs,
      tell: (text) => faults.tell(0, text),
      onConnection: (socket, fault) => this.#greet(this.#open(socket, 0), fault),
    });
  }

  #listen(): Promise<void> {
    const { host, port } = this.#options.listen;
    return new Promise((resolve, reject) => {
      const fail = (error: Error) => reject(new ListenError("replicas", host, port, error));
      this.#server.once("error", fail);
      this.#server.listen({ host, port }, () => {
        this.#server.off("error", fail);
        resolve();
      });
    });
  }

  #peerHost(
    identity: Identity,
    handlers: NetworkHandlers,
    reception: Reception,
    secure: SecureLinks | null,
  ): PeerHost {
    return {
      self: identity.replica,
      reconnectMs: this.#options.reconnectMs ?? 30,
      dial: (peer) => this.#dial(peer),
      nextNumber: () => {
        this.#number += 1;
        return this.#number;
      },
      onLinkUp: (peer, link) => {
        if (link.dialled !== 0) this.#addresses.worked(peer.replica);
        const taken = handlers.onLinkUp(peer);
        if (taken) reception.shareSightings(peer, link);
        if (secure !== null && link.secureSocket === null) {
          const text = `the connection with replica ${peer.replica} (${link.address}) does not use TLS`;
          reception.faults.tell(peer.replica, text);
        }
        return taken;
      },
      onLinkDown: (peer) => {
        if (!this.#addresses.has(peer)) this.#removePeer(peer);
        handlers.onLinkDown(peer);
      },
    };
  }

  #addPeer(replica: ReplicaId): Peer {
    const peer = new Peer(replica, this.#host!);
    this.#peers.set(replica, peer);
    this.#traffic?.add(replica);
    return peer;
  }

  #removePeer(replica: ReplicaId): void {
    this.#peers.get(replica)?.stop();
    this.#peers.delete(replica);
  }

  #dial(peer: ReplicaId): Link | null {
    const isPlain = this.#secure === null || this.#secure.takePlain(peer);
    const isRepeated = isPlain && this.#secure !== null;
    const address = isRepeated ? this.#addresses.current(peer) : this.#addresses.next(peer);
    if (!address) return null;
    const options = { ...address, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    if (this.#secure === null || isPlain) {
      const link = this.#open(connect(options), peer);
      this.#greet(link, null);
      return link;
    }
    const link = this.#open(
      this.#secure.connect(peer, options, (fault) => this.#greet(link, fault)),
      peer,
    );
    return link;
  }

  #onConnection(socket: Socket): void {
    let strangers = 0;
    for (const link of this.#links) if (link.hello === null) strangers += 1;
    if (this.#closing !== null || strangers >= MAX_STRANGERS) socket.destroy();
    else if (this.#secure === null) this.#greet(this.#open(socket, 0), null);
    else this.#secure.accept(socket);
  }

  #open(socket: Socket, dialled: ReplicaId): Link {
    const { queueBytes = 32 * 1024 * 1024, handshakeMs = HANDSHAKE_MS } = this.#options;
    const link = new Link({ socket, dialled, queueBytes, handshakeMs, events: this.#events });
    this.#links.add(link);
    return link;
  }

  /** Both sides say hello at once or, with TLS, after accepting the other's certificate. */
  #greet(link: Link, fault: string | null): void {
    const { dialled, address } = link;
    const [reception, identity] = [this.#reception, this.#identity];
    if (reception === null || identity === null) return;
    if (fault !== null) {
      const who = dialled === 0 ? `the replica at ${address}` : `replica ${dialled} (${address})`;
      const text = `replica ${identity.replica} refuses ${who}: ${fault}`;
      if (this.#secure?.allowsPlaintext !== true) {
        reception.refuse(link, dialled, text);
        return;
      }
      reception.faults.tell(
        dialled,
        `${text}; it is accepted only because connections without TLS are allowed`,
      );
    }
    link.tell(encodeHello({ ...identity, to: dialled }));
  }

  #onGone(link: Link): void {
    this.#links.delete(link);
    this.#traffic?.ended(link);
    if (this.#links.size === 0) this.#onEmpty();
  }

  #onClosed(link: Link, code: string): void {
    const { dialled, hello } = link;
    const isPlain = this.#secure?.allowsPlaintext === true && isOfTls(code);
    if (dialled !== 0 && hello === null && !PASSING_CODES.has(code) && !isPlain) {
      const { host, port } = this.#addresses.current(dialled) ?? { host: link.address, port: 0 };
      const question = isOfTls(code) ? "does it use TLS?" : "is it running, and is this its peer address?";
      const text = `replica ${dialled} cannot be reached at ${hostPortText({ host, port })} (${code}): ${question}`;
      this.#reception?.faults.tell(dialled, text);
    }
    this.#reception?.peerOf(link)?.onClosed(link);
  }

  setPeers(peers: ReadonlyMap<ReplicaId, string>): void {
    if (this.#closing !== null) return;
    const before = this.#addresses.ids;
    this.#addresses.list(new Map([...peers].map(([id, text]) => [id, addressOf(id, text)])));
    const host = this.#host;
    if (host === null) return;
    for (const id of before) {
      if (peers.has(id) || id === host.self) continue;
      const wasLinked = this.#peers.get(id)?.link != null;
      this.#removePeer(id);
      if (wasLinked) host.onLinkDown(id);
    }
    for (const id of peers.keys()) if (id !== host.self) (this.#peers.get(id) ?? this.#addPeer(id)).dial();
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    let frame: Uint8Array | null = null;
    for (const id of to) {
      const link = this.#peers.get(id)?.link ?? null;
      // Checked first, because encoding a long value is expensive, and it may be sent again while it is still in
      // transit.
      if (link === null || link.isFull) {
        if (link !== null) this.#options.counters.droppedMessages += 1;
        this.#traffic?.notSent(id);
        continue;
      }
      frame ??= frameOf(message);
      link.send(frame);
    }
  }

  /** Closes links that no longer work, and pings those that have been silent for a while. */
  #look({ faults }: Reception): void {
    const { stallMs, silenceMs } = this.#options;
    const now = performance.now();
    this.#looks += 1;
    const measures = this.#looks % LOOKS_BETWEEN_PINGS === 1;
    for (const { id, link } of this.#peers.values()) {
      if (link === null) continue;
      const silence = link.countSilence();
      if (link.isStuck(now, stallMs) || silence >= LOOKS) {
        const what = silence < LOOKS ? `read nothing for ${stallMs}` : `sent nothing for ${silenceMs}`;
        faults.tell(
          id,
          `replica ${id} (${link.address}) has ${what} ms: closing the connection and connecting again`,
        );
        link.fail("ETIMEDOUT");
      } else if (silence >= LOOKS_BEFORE_PING || measures) link.ping();
    }
  }

  /** Says goodbye, and resolves when all sockets, timers and listeners are closed. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    clearInterval(this.#lookTimer);
    for (const peer of this.#peers.values()) peer.stop();
    for (const link of this.#links) link.drop();
    this.#secure?.close();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    await closed;
    if (this.#links.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onEmpty = resolve;
      });
    }
  }
}

function addressOf(replica: ReplicaId, text: string): HostPort {
  const address = parseHostPort(text);
  assert(address !== null, `the address of replica ${replica} is checked before it is used`);
  return address;
}
