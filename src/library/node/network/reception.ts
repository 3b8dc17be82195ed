// Handles everything that other replicas send. Hellos are accepted, or refused with a reason for both sides. Frames go
// to the peer concerned, messages to the replica. Invalid bytes are counted and reported, and close the connection.
import { unreachable } from "../../../base/assert.js";
import { type HostPort, hostPortText } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Identity, NetworkHandlers } from "../../replica/ports.js";
import { Admission } from "../../wire/admission.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import {
  decodeHello,
  decodeRefusal,
  decodeSighting,
  encodeBare,
  encodeSighting,
  type Hello,
  otherReleaseText,
} from "../../wire/handshake.js";
import { decodeMessage } from "../../wire/message-codec.js";
import { decodeInquiry, encodeAnswer } from "../../wire/newcomer.js";
import { FaultLog } from "./fault-log.js";
import type { Link } from "./link.js";
import type { Peer } from "./peer.js";

/** Updated by the network, read by its owner. */
export interface NetworkCounters {
  /** Frames with an invalid checksum, length, kind or content. */
  badFrames: number;
  /** Messages dropped because the peer's queue was full. */
  droppedMessages: number;
  /** Hellos that this replica refused. */
  refusedHellos: number;
}

export interface ReceptionOptions {
  /** The peer address of a member. */
  readonly addressOf: (replica: ReplicaId) => HostPort | undefined;
  readonly counters: NetworkCounters;
  /** Returns why the other side of the link cannot be this replica, or null. */
  readonly nameFault: (link: Link, replica: ReplicaId) => string | null;
  /** A replica that is not among the peers was accepted, and must be now. */
  readonly onGuest: (replica: ReplicaId) => void;
}

export class Reception {
  readonly faults: FaultLog;
  readonly #self: ReplicaId;
  readonly #handlers: NetworkHandlers;
  readonly #admission: Admission;
  readonly #peers: ReadonlyMap<ReplicaId, Peer>;
  readonly #addressOf: ReceptionOptions["addressOf"];
  readonly #counters: NetworkCounters;
  /** The protocol version of members that were refused because of it. */
  readonly #otherVersions: Map<ReplicaId, number>;
  readonly #nameFault: ReceptionOptions["nameFault"];
  readonly #onGuest: ReceptionOptions["onGuest"];

  constructor(
    identity: Identity,
    handlers: NetworkHandlers,
    peers: ReadonlyMap<ReplicaId, Peer>,
    { addressOf, counters, nameFault, onGuest }: ReceptionOptions,
  ) {
    this.faults = new FaultLog((fault) => handlers.onFault(fault));
    this.#self = identity.replica;
    this.#handlers = handlers;
    this.#admission = new Admission(identity, {
      isMember: (replica) => replica === identity.replica || peers.has(replica) || handlers.admits(replica),
      refusal: (peer) => handlers.refusal(peer),
    });
    this.#peers = peers;
    this.#addressOf = addressOf;
    this.#counters = counters;
    this.#otherVersions = new Map();
    this.#nameFault = nameFault;
    this.#onGuest = onGuest;
  }

  peerOf(link: Link): Peer | undefined {
    return this.#peers.get(link.hello?.replica ?? link.dialled);
  }

  onBadFrame(link: Link, what: string): void {
    this.#counters.badFrames += 1;
    const id = link.hello?.replica ?? link.dialled;
    const text =
      link.hello === null
        ? `the process at ${link.address} does not speak Synod's peer protocol (${what}): use peer addresses between replicas, client addresses for clients, and TLS on both sides or on neither`
        : `replica ${id} (${link.address}) sent a ${what}, so the connection was closed: if this repeats, check the network and the versions of both replicas`;
    this.faults.tell(id, text);
    link.fail("EBADFRAME");
  }

  /**
   * A replica that allows connections without TLS tries again without it. For others, this replica must use TLS too.
   */
  onTls(link: Link): void {
    const text = `the replica at ${link.address} uses TLS, but this one does not: they can connect only if that one allows connections without TLS (--peer-allow-plaintext)`;
    this.faults.tell(0, text);
    link.fail("EBADFRAME");
  }

  onPayload(link: Link, payload: Uint8Array): void {
    const kind = payload[0];
    const peer = this.peerOf(link);
    if (kind === FRAME_KINDS.refusal && (peer !== undefined || link.secureSocket !== null)) {
      this.faults.tell(link.hello?.replica ?? link.dialled, decodeRefusal(payload));
      link.drop();
      peer?.onRefusal(link);
    } else if (link.hello === null && link.dialled === 0 && kind === FRAME_KINDS.inquiry)
      this.#onInquiry(link, payload);
    else if (link.hello === null) this.#onHello(link, payload);
    else if (peer === undefined) link.drop();
    else if (peer.link !== link) {
      if (kind === FRAME_KINDS.goodbye) link.fail("");
      else if (!peer.onHandshakeFrame(link, payload)) this.onBadFrame(link, "misplaced frame");
    } else if (kind === FRAME_KINDS.message) this.#onMessage(link, peer.id, payload);
    else if (kind === FRAME_KINDS.sighting) this.#onSighting(link, payload);
    else if (kind === FRAME_KINDS.goodbye) {
      link.drop();
      peer.onGoodbye(link);
    } else if (kind === FRAME_KINDS.ping) link.tell(encodeBare(FRAME_KINDS.pong));
    else if (kind === FRAME_KINDS.pong) link.ponged();
    else if (kind !== FRAME_KINDS.take) this.onBadFrame(link, "misplaced frame");
    // A `take` may arrive late, when the link that it refers to has already closed.
  }

  onCarrying(link: Link): void {
    const peer = this.peerOf(link);
    if (peer?.link === link) this.#handlers.onCarrying(peer.id);
  }

  #onMessage(link: Link, from: ReplicaId, payload: Uint8Array): void {
    const message = decodeMessage(payload.subarray(1));
    if (message === null) this.onBadFrame(link, "malformed message");
    else this.#handlers.onMessage(from, message);
  }

  #onInquiry(link: Link, payload: Uint8Array): void {
    const inquiry = decodeInquiry(payload);
    if (inquiry === null) this.onBadFrame(link, "malformed inquiry");
    else link.finish(encodeAnswer(this.#handlers.onInquiry(inquiry)));
  }

  #onHello(link: Link, payload: Uint8Array): void {
    const result = decodeHello(payload);
    switch (result.kind) {
      case "stranger":
        this.onBadFrame(link, "frame other than hello");
        break;
      case "otherVersion":
        this.#refuseRelease(link, link.dialled === 0 ? result.replica : link.dialled, result.version);
        break;
      case "hello":
        this.#admit(link, result.hello);
        break;
      default:
        unreachable(result);
    }
  }

  #admit(link: Link, hello: Hello): void {
    const refusal = this.#admission.refusal(hello, link.dialled, link.address);
    if (refusal !== null) {
      this.refuse(link, link.dialled === 0 ? hello.replica : link.dialled, refusal);
      return;
    }
    const fault = this.#nameFault(link, hello.replica);
    if (fault !== null) {
      const who = `replica ${hello.replica} (${link.address})`;
      this.refuse(link, hello.replica, `replica ${this.#self} refuses ${who}: ${fault}`);
      return;
    }
    this.#admission.admit(hello);
    this.#otherVersions.delete(hello.replica);
    link.hello = hello;
    if (!this.#peers.has(hello.replica)) this.#onGuest(hello.replica);
    this.peerOf(link)?.onHello(link);
  }

  /** Refuses a link, and reports the reason on both sides. */
  refuse(link: Link, peer: ReplicaId, text: string): void {
    this.faults.tell(peer, text);
    this.#turnAway(link, text);
  }

  /** Reports a member of another release only once, because it keeps trying until it is stopped. */
  #refuseRelease(link: Link, peer: ReplicaId, version: number): void {
    const address = this.#addressOf(peer);
    const place = address === undefined ? link.address : hostPortText(address);
    const who = address === undefined ? `the replica at ${place}` : `replica ${peer} (${place})`;
    const text = otherReleaseText(this.#self, who, version);
    if (address === undefined || this.#otherVersions.get(peer) !== version) this.faults.tell(peer, text);
    this.#otherVersions.set(peer, version);
    this.#turnAway(link, text);
  }

  #turnAway(link: Link, text: string): void {
    this.#counters.refusedHellos += 1;
    link.refuse(text);
    if (link.dialled !== 0) this.#peers.get(link.dialled)?.onRefusal(link);
  }

  /** Tells a new link about all known runs, and all other links about the new one. */
  shareSightings(peer: Identity, link: Link): void {
    for (const sighting of this.#admission.sightings()) {
      if (sighting.replica !== peer.replica) link.tell(encodeSighting(sighting));
    }
    const sighting = encodeSighting(peer);
    for (const other of this.#peers.values()) if (other.id !== peer.replica) other.link?.tell(sighting);
  }

  #onSighting(link: Link, payload: Uint8Array): void {
    const sighting = decodeSighting(payload);
    if (sighting === null) {
      this.onBadFrame(link, "malformed sighting");
      return;
    }
    const text = this.#admission.told(sighting);
    if (text === null) return;
    this.faults.tell(sighting.replica, text);
    const linked = this.#peers.get(sighting.replica);
    if (linked?.link?.hello?.diskId === sighting.diskId) linked.refuse(text);
  }
}
