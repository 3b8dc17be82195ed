// Uses the network of a program to connect replicas: they tell each other who they are before any other message, as
// over TCP (G2). A short interruption is not an outage (F31).
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { Admission } from "../../wire/admission.js";
import {
  FRAME_KINDS,
  FrameParser,
  MAX_FRAME_BYTES,
  MAX_HELLO_FRAME_BYTES,
  sealFrame,
  startFrame,
} from "../../wire/frame.js";
import {
  decodeHello,
  decodeRefusal,
  encodeBare,
  encodeHello,
  encodeRefusal,
  otherReleaseText,
} from "../../wire/handshake.js";
import { decodeMessage, encodeMessage } from "../../wire/message-codec.js";
import { decodeInquiry, encodeAnswer } from "../../wire/newcomer.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { Clock, Identity, Network, NetworkHandlers } from "../ports.js";
import type { PeerMeasurements } from "../status.js";
import type { NetworkEvents, ReplicaNetwork } from "./network.js";

/** How long connecting may take before the other replica counts as down. */
const CONNECT_TIMEOUT_MS = 30;
/** How often a connected replica that does not answer is greeted again. */
const GREET_MS = 1000;

interface Peer {
  readonly id: ReplicaId;
  readonly address: string;
  isConnected: boolean;
  /** This replica has said over the present connection who it is. */
  isGreeted: boolean;
  /** The run of the other replica, once each has accepted the other; otherwise null. */
  run: number | null;
  /** `onLinkDown` was called, and there has been no link since. */
  isDown: boolean;
  timer: unknown;
  /** The last problem that was reported. It is not repeated until there is a link. */
  fault: string;
  sentBytes: number;
  receivedBytes: number;
  failedSends: number;
}

export interface GreetingOptions {
  readonly network: ReplicaNetwork;
  /** The address of every first member. */
  readonly members: ReadonlyMap<ReplicaId, string>;
  readonly clock: Clock;
  readonly counters: { badFrames: number; refusedHellos: number };
}

export class GreetingNetwork implements Network, NetworkEvents {
  readonly #options: GreetingOptions;
  /** The other replicas, until this one starts. */
  #first: ReadonlyMap<ReplicaId, string>;
  readonly #peers: Map<ReplicaId, Peer>;
  /** Set by `start`. */
  #identity: Identity | null;
  #handlers: NetworkHandlers | null;
  #admission: Admission | null;
  #isOpen: boolean;
  #closing: Promise<void> | null;

  constructor(options: GreetingOptions) {
    this.#options = options;
    this.#first = options.members;
    this.#peers = new Map();
    this.#identity = null;
    this.#handlers = null;
    this.#admission = null;
    this.#isOpen = false;
    this.#closing = null;
  }

  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    const { network } = this.#options;
    if (this.#closing !== null) return;
    this.#identity = identity;
    this.#handlers = handlers;
    this.#admission = new Admission(identity, {
      isMember: (replica) => this.#peers.has(replica),
      refusal: (peer) => handlers.refusal(peer),
    });
    this.#isOpen = true;
    await network.open(identity.replica, this);
    this.setPeers(this.#first);
  }

  setPeers(peers: ReadonlyMap<ReplicaId, string>): void {
    const { network } = this.#options;
    this.#first = peers;
    if (this.#closing !== null || this.#identity === null) return;
    for (const [id, peer] of this.#peers) {
      if (peers.get(id) === peer.address) continue;
      this.#peers.delete(id);
      network.disconnect(id);
      if (peer.run !== null) this.#down(peer);
      peer.run = null;
    }
    for (const [id, address] of peers) {
      if (id === this.#identity.replica || this.#peers.has(id)) continue;
      const peer = newPeer(id, address);
      this.#peers.set(id, peer);
      network.connect(id, address);
      this.#await(peer);
    }
  }

  /** Measurements of each other member. Round trips are not measured. */
  get measured(): readonly PeerMeasurements[] {
    return Array.from(this.#peers.values(), ({ id, sentBytes, receivedBytes, failedSends }) => ({
      ...{ id, sentBytes, receivedBytes, failedSends },
      roundTrips: { bounds: [], counts: [0], sum: 0 },
    }));
  }

  connected(id: number): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || this.#closing !== null) return;
    peer.isConnected = true;
    this.#reset(peer);
    this.#greet(peer);
  }

  disconnected(id: number): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || this.#closing !== null) return;
    peer.isConnected = false;
    this.#reset(peer);
  }

  received(from: number, bytes: Uint8Array): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || this.#closing !== null) return;
    peer.receivedBytes += bytes.length;
    const parser = new FrameParser(MAX_FRAME_BYTES);
    parser.push(bytes);
    const payload = parser.next();
    switch (payload?.[0]) {
      case FRAME_KINDS.message:
        this.#onMessage(peer, payload);
        return;
      case FRAME_KINDS.hello:
        this.#onHello(peer, payload);
        return;
      case FRAME_KINDS.refusal:
        this.#tell(peer, decodeRefusal(payload));
        this.#unlink(peer);
        return;
      case FRAME_KINDS.goodbye:
        this.#unlink(peer);
        return;
      default:
        this.#onBadFrame(peer);
    }
  }

  asked(question: Uint8Array): Uint8Array {
    const parser = new FrameParser(MAX_HELLO_FRAME_BYTES);
    parser.push(question);
    const payload = parser.next();
    const inquiry = payload?.[0] === FRAME_KINDS.inquiry ? decodeInquiry(payload) : null;
    if (inquiry !== null) return encodeAnswer(this.#handlers!.onInquiry(inquiry));
    this.#options.counters.badFrames += 1;
    return encodeAnswer({ refusal: "the network has delivered a damaged question" });
  }

  #onMessage(peer: Peer, payload: Uint8Array): void {
    // Sent before the other replica knew that it was not accepted.
    if (peer.run === null) return;
    const message = decodeMessage(payload.subarray(1));
    if (message === null) this.#onBadFrame(peer);
    else this.#handlers!.onMessage(peer.id, message);
  }

  #onBadFrame(peer: Peer): void {
    this.#options.counters.badFrames += 1;
    this.#tell(peer, `the network has delivered a damaged message from replica ${peer.id}`);
  }

  #onHello(peer: Peer, payload: Uint8Array): void {
    const result = decodeHello(payload);
    const self = this.#identity!.replica;
    if (result.kind === "stranger") {
      this.#onBadFrame(peer);
      return;
    }
    if (result.kind === "otherVersion") {
      this.#refuse(peer, otherReleaseText(self, `replica ${peer.id}`, result.version));
      return;
    }
    const { hello } = result;
    const refusal = this.#admission!.refusal(hello, peer.id, peer.address);
    if (refusal !== null) {
      this.#refuse(peer, refusal);
      return;
    }
    this.#admission!.admit(hello);
    if (hello.to === 0) this.#link(peer, hello);
    else {
      // A new run, of which this connection has not told.
      if (peer.run !== null && peer.run !== hello.run) this.#reset(peer);
      // In this order, the other replica is linked before it gets a message.
      if (!peer.isGreeted) this.#greet(peer);
      this.#post(peer, encodeHello({ ...this.#identity!, to: 0 }));
    }
  }

  /** The other replica has answered, so each has accepted the other. */
  #link(peer: Peer, identity: Identity): void {
    if (peer.run === identity.run) return;
    if (!this.#handlers!.onLinkUp(identity)) {
      this.#post(peer, encodeBare(FRAME_KINDS.goodbye));
      this.#await(peer);
      return;
    }
    peer.run = identity.run;
    peer.isDown = false;
    peer.fault = "";
  }

  #reset(peer: Peer): void {
    peer.run = null;
    peer.isGreeted = false;
    this.#await(peer);
  }

  #greet(peer: Peer): void {
    peer.isGreeted = true;
    this.#post(peer, encodeHello({ ...this.#identity!, to: peer.id }));
  }

  #refuse(peer: Peer, text: string): void {
    this.#options.counters.refusedHellos += 1;
    this.#tell(peer, text);
    this.#post(peer, encodeRefusal(text));
    this.#reset(peer);
  }

  #tell(peer: Peer, text: string): void {
    if (peer.fault === text) return;
    peer.fault = text;
    this.#handlers!.onFault({ peer: peer.id, text });
  }

  /** The other replica has ended the link, so this is not an interruption. */
  #unlink(peer: Peer): void {
    this.#down(peer);
    this.#reset(peer);
  }

  #down(peer: Peer): void {
    if (peer.isDown) return;
    peer.isDown = true;
    this.#handlers!.onLinkDown(peer.id);
  }

  /** Waits for the other replica, and greets it again if it is connected but does not answer. */
  #await(peer: Peer): void {
    const { clock } = this.#options;
    if (peer.timer !== null || peer.run !== null) return;
    peer.timer = clock.at(clock.now() + (peer.isDown ? GREET_MS : CONNECT_TIMEOUT_MS), () => {
      peer.timer = null;
      if (peer.run !== null || this.#peers.get(peer.id) !== peer) return;
      this.#down(peer);
      if (!peer.isConnected) return;
      this.#greet(peer);
      this.#await(peer);
    });
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    let frame: Uint8Array | null = null;
    for (const id of to) {
      const peer = this.#peers.get(id);
      if (peer === undefined || this.#closing !== null) continue;
      if (peer.run === null) {
        peer.failedSends += 1;
        continue;
      }
      if (frame === null) {
        const writer = startFrame(FRAME_KINDS.message);
        encodeMessage(message, writer);
        frame = sealFrame(writer);
      }
      this.#post(peer, frame);
    }
  }

  #post(peer: Peer, frame: Uint8Array): void {
    peer.sentBytes += frame.length;
    this.#options.network.send(peer.id, frame);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { network, clock } = this.#options;
    for (const peer of this.#peers.values()) {
      if (peer.timer !== null) clock.cancel(peer.timer);
      if (peer.run !== null) this.#post(peer, encodeBare(FRAME_KINDS.goodbye));
    }
    if (this.#isOpen) await network.close();
  }
}

function newPeer(id: ReplicaId, address: string): Peer {
  return {
    id,
    address,
    isConnected: false,
    isGreeted: false,
    run: null,
    isDown: false,
    timer: null,
    fault: "",
    sentBytes: 0,
    receivedBytes: 0,
    failedSends: 0,
  };
}
