// Implements the Network port over TCP: a listener, and one link to every other member (`peer.ts`). Who is accepted is
// decided by `replica/reception.ts`. Invalid bytes are counted and reported, and close the connection.

import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { assert } from "../../../base/assert.js";
import { type HostPort, hostPortText, parseHostPort } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { clearInterval, performance, setInterval, type Timer } from "../../../runtime/timers.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import { advice, fault, REPLICA, replicaOf, say, type Words } from "../../faults/sentence.js";
import type { Identity, Network, NetworkHandlers } from "../../replica/ports.js";
import { Presence, Reception } from "../../replica/reception.js";
import type { PeerMeasurements } from "../../replica/status.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { decodeSighting, encodeBare, encodeSighting, type Hello } from "../../wire/handshake.js";
import { frameOf } from "../../wire/message-codec.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import { NodeClock } from "../node-clock.js";
import { AddressBook } from "./address-book.js";
import { BulkLinks } from "./bulk-links.js";
import { HANDSHAKE_MS, SLOW_HANDSHAKE_FACTOR } from "./handshake-times.js";
import { Link, type LinkEvents } from "./link.js";
import { listenAt } from "./listen.js";
import type { TcpNetworkOptions } from "./network-options.js";
import { Peer } from "./peer.js";
import { lookUpPeer } from "./peer-names.js";
import { decodeProgress, encodeProgress } from "./progress-report.js";
import { SecureLinks } from "./secure-links.js";
import { Traffic } from "./traffic.js";

/** Maximum number of connections that have not said hello. */
const MAX_STRANGERS = 256;
/** Links are checked this many times per `silenceMs`, and pinged after as many checks without a byte. */
const LOOKS = 10;
const LOOKS_BEFORE_PING = 2;
/** A link in use is pinged once per this many checks, to measure its round-trip time. */
const LOOKS_BETWEEN_PINGS = 10;
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 };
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
/** How a connection ends that the other side has closed. */
const HANG_UP_CODES = new Set(["", "ECONNRESET", "EPIPE"]);

export class TcpNetwork implements Network {
  readonly #options: TcpNetworkOptions & { readonly stallMs: number; readonly silenceMs: number };
  readonly #servers: Server[] = [];
  readonly #clock = new NodeClock();
  readonly #peers = new Map<ReplicaId, Peer>();
  /** A peer hangs up at most once for each link: one that keeps refusing connections may be working through a relay. */
  readonly #mayHangUp = new Set<ReplicaId>();
  readonly #addresses: AddressBook;
  /** All connections whose socket is still open. */
  readonly #links = new Set<Link>();
  readonly #traffic = new Traffic(this.#links);
  readonly #events: LinkEvents;
  #number = 0;
  #looks = 0;
  /** Set by `start`, before there are any connections. */
  #reception!: Reception<Link>;
  #bulk!: BulkLinks;
  /** Set by `start` if TLS is used. */
  #secure: SecureLinks | null = null;
  /** Set when `start` has succeeded. */
  #lookTimer: Timer | undefined;
  #closing: Promise<void> | null = null;
  #onEmpty: () => void = () => {};

  constructor(options: TcpNetworkOptions) {
    this.#options = { stallMs: 10_000, silenceMs: 5000, ...options };
    this.#addresses = new AddressBook(options.members, options.several?.othersOf);
    this.#events = {
      onPayload: (link, payload) =>
        this.#bulk.has(link) ? this.#bulk.onPayload(link, payload) : this.#onPayload(link, payload),
      onBadFrame: (link, fault) => this.#onBadFrame(link, `${fault} frame`),
      onTls: (link) => this.#onTls(link),
      onClosed: (link, code) => this.#onClosed(link, code),
      onReceiving: (link, progress) => {
        if (!this.#isMain(link)) return;
        link.tell(encodeProgress(progress));
        this.#reception.handlers.onCarrying(link.peer, progress);
      },
      onRoundTrip: (link, ms) => this.#traffic.roundTrip(link, ms),
      onGone: (link) => this.#onGone(link),
    };
  }

  #isMain(link: Link): boolean {
    return this.#peers.get(link.peer)?.link === link;
  }

  /** The address on which it listens, with the actual port if 0 was requested. Only available after `start`. */
  get address(): HostPort {
    const { address, port } = this.#servers[0]!.address() as AddressInfo;
    return { host: address, port };
  }

  /** Measurements of each other member, since `start`. */
  get measured(): readonly PeerMeasurements[] {
    return this.#traffic.measured();
  }

  /** Must be called only once. Rejects with a `ListenError` or a `CertificateError`. */
  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    const addresses = this.#addresses;
    this.#reception = new Reception<Link>(identity, handlers, {
      clock: this.#clock,
      counters: this.#options.counters,
      isMember: (id) => id === identity.replica || this.#peers.has(id) || handlers.admits(id),
      nameOf: (id) => {
        const address = addresses.current(id);
        return address === undefined ? null : say`${replicaOf(id)} (${hostPortText(address)})`;
      },
      nameFault: (link, id) =>
        link.dialled === 0 ? (this.#secure?.hostFaultOf(link, addresses.hostsOf(id)) ?? null) : null,
      turnsAway: (link, hello) => this.#turnsAway(link, hello),
      refuse: (link, text) => {
        link.refuse(text);
        this.#peers.get(link.dialled)?.onRefusal(link);
      },
      onBadFrame: (link, what) => this.#onBadFrame(link, what),
    });
    this.#bulk = new BulkLinks({
      mainOf: (id) => this.#peers.get(id)?.link ?? null,
      dial: (main) => this.#dialBulk(main, encodeSighting(identity, FRAME_KINDS.bulk)),
      fitsCertificate: (link, id) => !this.#secure?.hostFaultOf(link, addresses.hostsOf(id)),
      onBundle: (id, bundle) => handlers.onMessage(id, bundle),
      onBadFrame: (link, what) => this.#onBadFrame(link, what),
    });
    const secure = await this.#openSecure();
    try {
      if (this.#closing === null) await this.#listen();
    } catch (error) {
      secure?.close();
      await this.#stopListening();
      throw error;
    }
    if (this.#closing !== null) {
      secure?.close();
      await this.#stopListening();
      return;
    }
    this.#secure = secure;
    for (const id of addresses.ids) if (id !== identity.replica) this.#addPeer(id);
    for (const server of this.#servers) {
      server.on("error", (error) =>
        this.#reception.faults.tell(0, `cannot accept connections on the peer port: ${error.message}`),
      );
    }
    this.#lookTimer = setInterval(() => this.#look(), this.#options.silenceMs / LOOKS);
    for (const peer of this.#peers.values()) peer.dial();
  }

  async #openSecure(): Promise<SecureLinks | null> {
    const { tls, handshakeMs = HANDSHAKE_MS } = this.#options;
    if (tls === undefined) return null;
    return SecureLinks.open({
      tls: await tls,
      handshakeMs: SLOW_HANDSHAKE_FACTOR * handshakeMs,
      tell: (text) => this.#reception.faults.tell(0, text),
      onConnection: (socket, fault) => this.#greet(this.#open(socket, 0), fault),
    });
  }

  async #listen(): Promise<void> {
    for (const place of this.#options.several?.listen ?? [this.#options.listen]) {
      // Until the start is complete, nobody would take the connection.
      const server = createServer(SOCKET_OPTIONS, (socket) =>
        this.#lookTimer === undefined ? socket.destroy() : this.accept(socket),
      );
      await listenAt(server, place, "peers");
      // The peer tries again. Without a listener, the error would end the process.
      server.on("error", ({ message }) =>
        this.#reception.faults.tell(0, `the peer port cannot accept a connection: ${message}`),
      );
      this.#servers.push(server);
    }
  }

  async #stopListening(): Promise<void> {
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  #addPeer(id: ReplicaId): Peer {
    const { self, handlers } = this.#reception;
    const onLinkUp = (peer: Identity) => handlers.onLinkUp(peer);
    const onLinkDown = () => {
      // Nobody connects to a guest, so it is forgotten until it comes again.
      if (!this.#addresses.has(id)) this.#removePeer(id);
      handlers.onLinkDown(id);
    };
    const presence = new Presence(id, { onLinkUp, onLinkDown }, this.#clock, this.#options.reconnectMs);
    const peer = new Peer(id, presence, {
      self,
      dial: () => this.#dial(id),
      nextNumber: () => ++this.#number,
      forPeer: (words) => this.#reception.forPeer(words),
      onLink: (link) => this.#onLink(link),
    });
    this.#peers.set(id, peer);
    this.#traffic.add(id);
    return peer;
  }

  #removePeer(id: ReplicaId): void {
    const peer = this.#peers.get(id);
    this.#peers.delete(id);
    peer?.stop();
    peer?.presence.remove();
  }

  #dial(peer: ReplicaId): Link | null {
    const isPlain = this.#secure === null || this.#secure.takePlain(peer);
    const isRepeated = isPlain && this.#secure !== null;
    const address = isRepeated ? this.#addresses.current(peer) : this.#addresses.next(peer);
    if (!address) return null;
    const options = { ...address, ...SOCKET_OPTIONS, lookup: lookUpPeer };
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

  #dialBulk({ peer, secureSocket }: Link, greeting: Uint8Array): Link | null {
    const address = this.#addresses.current(peer);
    if (address === undefined || !this.#addresses.has(peer)) return null;
    const options = { ...address, ...SOCKET_OPTIONS, lookup: lookUpPeer };
    const secure = secureSocket === null ? null : this.#secure;
    const greet = (fault: string | null): void =>
      fault === null || secure?.allowsPlaintext ? link.tell(greeting) : link.drop();
    // Not under the peer's id, because a failure here must not make its next main link go without TLS.
    const link = this.#open(secure?.connect(0, options, greet) ?? connect(options), peer);
    if (secure === null) greet(null);
    return link;
  }

  /** Takes a connection to the peer port. Only after `start`. */
  accept(socket: Socket): void {
    let strangers = 0;
    for (const link of this.#links) if (link.hello === null) strangers += 1;
    if (this.#closing !== null || strangers >= MAX_STRANGERS) socket.destroy();
    else if (this.#secure === null) this.#greet(this.#open(socket, 0), null);
    else this.#secure.accept(socket);
  }

  #open(socket: Socket, dialled: ReplicaId): Link {
    const { queueBytes = 32 * 1024 * 1024, handshakeMs = HANDSHAKE_MS } = this.#options;
    const mayBeSlow = dialled === 0 || this.#peers.get(dialled)?.isSlow === true;
    const graceMs = mayBeSlow ? (SLOW_HANDSHAKE_FACTOR - 1) * handshakeMs : 0;
    const link = new Link({ socket, dialled, queueBytes, handshakeMs, graceMs, events: this.#events });
    this.#links.add(link);
    return link;
  }

  /** Both sides say hello at once or, with TLS, after accepting the other's certificate. */
  #greet(link: Link, refusal: string | null): void {
    const { dialled, address } = link;
    const reception = this.#reception;
    if (refusal !== null) {
      const who = dialled === 0 ? say`the ${REPLICA} at ${address}` : say`${replicaOf(dialled)} (${address})`;
      const text = say`${replicaOf(reception.self)} refuses ${who}: ${refusal}`;
      if (this.#secure?.allowsPlaintext !== true) {
        reception.refuse(link, dialled, text);
        return;
      }
      this.#tell(dialled, say`${text}; it is accepted only because connections without TLS are allowed`);
    }
    link.tell(reception.hello(dialled));
  }

  #onPayload(link: Link, payload: Uint8Array): void {
    const kind = payload[0];
    const id = link.peer || link.dialled;
    const peer = this.#peers.get(id);
    if (kind === FRAME_KINDS.refusal && (peer !== undefined || link.secureSocket !== null)) {
      this.#reception.onRefusal(id, payload);
      link.drop();
      peer?.onRefusal(link);
    } else if (link.hello === null) this.#onFirstPayload(link, payload);
    else if (peer === undefined) link.drop();
    else if (peer.link !== link) {
      if (kind === FRAME_KINDS.goodbye) link.fail("");
      else if (!peer.onHandshakeFrame(link, payload)) this.#onBadFrame(link, "misplaced frame");
    } else this.#onLinkPayload(peer, link, payload);
  }

  #onLinkPayload(peer: Peer, link: Link, payload: Uint8Array): void {
    const kind = payload[0];
    if (!link.isMutual) this.#noteRun(link);
    if (kind === FRAME_KINDS.message) this.#reception.onMessage(link, peer.id, payload);
    else if (kind === FRAME_KINDS.sighting) this.#onSighting(link, payload);
    else if (kind === FRAME_KINDS.goodbye) {
      peer.onGoodbye(link);
      this.#onHangUp(peer.id);
    } else if (kind === FRAME_KINDS.progress) this.#onProgress(link, payload);
    else if (kind === FRAME_KINDS.ping) link.tell(encodeBare(FRAME_KINDS.pong));
    else if (kind === FRAME_KINDS.pong) link.ponged();
    else if (kind !== FRAME_KINDS.take) this.#onBadFrame(link, "misplaced frame");
    // A `take` may arrive late, when the link that it refers to has already closed.
  }

  #onProgress(link: Link, payload: Uint8Array): void {
    const progress = decodeProgress(payload);
    if (progress === null) {
      this.#onBadFrame(link, "malformed progress report");
      return;
    }
    link.progressed();
    this.#reception.handlers.onCarrying(link.peer, progress);
  }

  #onHangUp(peer: ReplicaId): void {
    if (this.#mayHangUp.delete(peer)) this.#reception.handlers.onHangUp?.(peer);
  }

  #onFirstPayload(link: Link, payload: Uint8Array): void {
    if (link.dialled === 0 && payload[0] === FRAME_KINDS.inquiry) {
      const answer = this.#reception.answer(payload);
      if (answer === null) this.#onBadFrame(link, "malformed inquiry");
      else link.finish(answer);
      return;
    }
    if (link.dialled === 0 && payload[0] === FRAME_KINDS.bulk) {
      this.#bulk.accept(link, payload);
      return;
    }
    link.hello = this.#reception.admit(link, payload);
    if (link.hello !== null) (this.#peers.get(link.peer) ?? this.#addPeer(link.peer)).onHello(link);
  }

  #turnsAway(link: Link, hello: Hello): boolean {
    const reception = this.#reception;
    const { replica } = hello;
    const isStranger = reception.handlers.recognizes?.(hello) === false;
    // A stranger is judged too, because discovery would recognize a copy as soon as its original is away.
    const verdict = this.#peers.get(replica)?.judge(hello, this.#looks, 2 * LOOKS) ?? "free";
    if (isStranger || verdict === "undecided") link.fail("");
    else if (verdict === "copy") {
      const who = say`${replicaOf(reception.self)} refuses ${replicaOf(replica)} (${link.address})`;
      reception.refuse(
        link,
        replica,
        say`${who}: it was started from a copy of the data directory while the original was running: stop it, and never start that copy in this cluster`,
      );
    }
    return isStranger || verdict !== "free";
  }

  /** Remembers the run of a peer that has accepted this replica (G2), and tells all other links about it. */
  #noteRun(link: Link): void {
    link.isMutual = true;
    this.#reception.admission.admit(link.hello!);
    const sighting = encodeSighting(link.hello!);
    for (const other of this.#peers.values()) if (other.id !== link.peer) other.link?.tell(sighting);
  }

  /** Tells a new link about all known runs. */
  #onLink(link: Link): void {
    const { admission } = this.#reception;
    const { peer, address } = link;
    this.#mayHangUp.add(peer);
    if (link.dialled !== 0) this.#addresses.worked(peer);
    for (const seen of admission.sightings()) if (seen.replica !== peer) link.tell(encodeSighting(seen));
    // The lower id chooses the link before it knows whether it is accepted itself.
    if (peer < this.#reception.self) this.#noteRun(link);
    if (this.#secure !== null && link.secureSocket === null)
      this.#tell(peer, say`the connection with ${replicaOf(peer)} (${address}) does not use TLS`);
  }

  #onSighting(link: Link, payload: Uint8Array): void {
    const sighting = decodeSighting(payload);
    if (sighting === null) {
      this.#onBadFrame(link, "malformed sighting");
      return;
    }
    const text = this.#reception.admission.told(sighting);
    if (text === null) return;
    this.#reception.faults.tell(sighting.replica, text);
    const linked = this.#peers.get(sighting.replica);
    if (linked?.link?.hello?.diskId === sighting.diskId) linked.refuse(text);
  }

  #onBadFrame(link: Link, what: string): void {
    this.#options.counters.badFrames += 1;
    const id = link.peer || link.dialled;
    const text =
      link.hello === null
        ? say`the process at ${link.address} does not speak Synod's peer protocol (${what}): use peer addresses between ${REPLICA}s, client addresses for clients, and TLS on both sides or on neither`
        : say`${replicaOf(id)} (${link.address}) sent a ${what}, so the connection was closed: if this repeats, check the network and the versions of both ${REPLICA}s`;
    this.#tell(id, text);
    link.fail("EBADFRAME");
  }

  /** A replica that allows connections without TLS tries again without it. For others, this one must use TLS too. */
  #onTls(link: Link): void {
    const text = say`the ${REPLICA} at ${link.address} uses TLS, but this one does not: they can connect only if that one allows connections without TLS (${advice("allowPlaintext")})`;
    this.#tell(0, text);
    link.fail("EBADFRAME");
  }

  #tell(peer: ReplicaId, words: Words): void {
    this.#reception.faults.tell(peer, fault("BAD_CONNECTION", words));
  }

  #onGone(link: Link): void {
    this.#links.delete(link);
    this.#traffic.ended(link);
    this.#bulk.onGone(link);
    if (this.#links.size === 0) this.#onEmpty();
  }

  #onClosed(link: Link, code: string): void {
    if (this.#bulk.has(link)) return;
    const { dialled, hello } = link;
    const isPlain = this.#secure?.allowsPlaintext === true && isOfTls(code);
    if (dialled !== 0 && hello === null && !PASSING_CODES.has(code) && !isPlain) {
      const { host, port } = this.#addresses.current(dialled) ?? { host: link.address, port: 0 };
      const question = isOfTls(code) ? "does it use TLS?" : "is it running, and is this its peer address?";
      const text = say`${replicaOf(dialled)} cannot be reached at ${hostPortText({ host, port })} (${code}): ${question}`;
      this.#tell(dialled, text);
    }
    const peer = this.#peers.get(link.peer || dialled);
    if (peer === undefined) return;
    const hasHungUp =
      peer.link === null ? code === "ECONNREFUSED" : peer.link === link && HANG_UP_CODES.has(code);
    peer.onClosed(link);
    if (hasHungUp) this.#onHangUp(peer.id);
  }

  setPeers(peers: ReadonlyMap<ReplicaId, string>, areSettings?: boolean): void {
    if (this.#closing !== null) return;
    const before = this.#addresses.ids;
    this.#addresses.list(new Map([...peers].map(([id, text]) => [id, addressOf(id, text)])), areSettings);
    if (this.#lookTimer === undefined) return;
    const { self } = this.#reception;
    for (const id of before) if (!peers.has(id)) this.#removePeer(id);
    for (const id of peers.keys()) if (id !== self) (this.#peers.get(id) ?? this.#addPeer(id)).dial();
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    const isBulk = message.kind === "bundle" && message.isBulk;
    let frame: Uint8Array | null = null;
    for (const id of to) {
      const main = this.#peers.get(id)?.link ?? null;
      const link = isBulk && main !== null ? this.#bulk.choose(main) : main;
      // Checked first, because encoding a long value is expensive, and it may be sent again while it is still in
      // transit.
      if (link === null || link.isFull) {
        if (link !== null) this.#options.counters.droppedMessages += 1;
        this.#traffic.notSent(id);
        continue;
      }
      frame ??= frameOf(message);
      link.send(frame);
    }
  }

  /** Closes links that no longer work, and pings those that have been silent for a while. */
  #look(): void {
    const { stallMs, silenceMs } = this.#options;
    const now = performance.now();
    this.#looks += 1;
    this.#bulk.look(now, stallMs);
    const measures = this.#looks % LOOKS_BETWEEN_PINGS === 1;
    for (const { id, link } of this.#peers.values()) {
      if (link === null) continue;
      const silence = link.countSilence();
      if (link.isStuck(now, stallMs) || silence >= LOOKS) {
        const what = silence < LOOKS ? `read nothing for ${stallMs}` : `sent nothing for ${silenceMs}`;
        this.#tell(
          id,
          say`${replicaOf(id)} (${link.address}) has ${what} ms: closing the connection and connecting again`,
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
    for (const peer of this.#peers.values()) {
      peer.presence.stop();
      peer.stop();
    }
    for (const link of this.#links) link.drop();
    this.#secure?.close();
    await this.#stopListening();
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
