// Implements the Network port over the network of a program, which makes the connections and says who is at the other
// end. Each side greets the other until it gets a hello in answer; then both have accepted each other (`reception.ts`).

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { fault, replicaOf } from "../../faults/sentence.js";
import {
  FRAME_KINDS,
  MAX_FRAME_BYTES,
  MAX_HELLO_FRAME_BYTES,
  payloadIn,
  sealFrame,
  startFrame,
} from "../../wire/frame.js";
import { encodeBare, encodeRefusal } from "../../wire/handshake.js";
import { encodeMessage } from "../../wire/message-codec.js";
import { encodeAnswer } from "../../wire/newcomer.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { Identity, Network, NetworkHandlers } from "../ports.js";
import { type Connection, Presence, RECONNECT_MS, Reception, type Transport } from "../reception.js";
import type { PeerMeasurements } from "../status.js";
import type { NetworkEvents, ReplicaNetwork } from "./network.js";

/** How often a connected replica that counts as down is greeted again. */
const GREET_MS = 1000;

interface Peer extends Connection {
  readonly presence: Presence;
  readonly traffic: { sentBytes: number; receivedBytes: number; failedSends: number };
  isConnected: boolean;
  /** This replica has said over the present connection who it is. */
  isGreeted: boolean;
  /** The run of the other replica, once each has accepted the other; otherwise null. */
  run: number | null;
  greetTimer: unknown;
}

export interface GreetingOptions extends Pick<Transport<Connection>, "clock" | "counters"> {
  readonly network: ReplicaNetwork;
  /** The address of every first member. */
  readonly members: ReadonlyMap<ReplicaId, string>;
}

export class GreetingNetwork implements Network, NetworkEvents {
  readonly #options: GreetingOptions;
  /** The other replicas, until this one starts. */
  #first: ReadonlyMap<ReplicaId, string>;
  readonly #peers = new Map<ReplicaId, Peer>();
  /** Set by `start`. */
  #reception: Reception<Peer> | null = null;
  #closing: Promise<void> | null = null;

  constructor(options: GreetingOptions) {
    this.#options = options;
    this.#first = options.members;
  }

  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    if (this.#closing !== null) return;
    this.#reception = new Reception<Peer>(identity, handlers, {
      ...this.#options,
      isMember: (replica) => this.#peers.has(replica),
      nameOf: replicaOf,
      refuse: (peer, text) => {
        this.#post(peer, encodeRefusal(text));
        this.#reset(peer);
      },
      onBadFrame: (peer) => this.#onBadFrame(peer),
    });
    await this.#options.network.open(identity.replica, this);
    this.setPeers(this.#first);
  }

  setPeers(peers: ReadonlyMap<ReplicaId, string>): void {
    const { network, clock } = this.#options;
    this.#first = peers;
    if (this.#closing !== null || this.#reception === null) return;
    for (const [id, peer] of this.#peers) {
      if (peers.get(id) === peer.address) continue;
      this.#peers.delete(id);
      network.disconnect(id);
      peer.presence.remove();
    }
    for (const [id, address] of peers) {
      if (id === this.#reception.self || this.#peers.has(id)) continue;
      const peer: Peer = {
        dialled: id,
        address,
        isConnected: false,
        isGreeted: false,
        run: null,
        greetTimer: null,
        presence: new Presence(id, this.#reception.handlers, clock),
        traffic: { sentBytes: 0, receivedBytes: 0, failedSends: 0 },
      };
      this.#peers.set(id, peer);
      network.connect(id, address);
      this.#await(peer);
    }
  }

  /** Measurements of each other member. Round trips are not measured. */
  get measured(): readonly PeerMeasurements[] {
    const roundTrips = { bounds: [], counts: [0], sum: 0 };
    return Array.from(this.#peers, ([id, { traffic }]) => ({ id, ...traffic, roundTrips }));
  }

  #peer(id: ReplicaId): Peer | undefined {
    return this.#closing === null ? this.#peers.get(id) : undefined;
  }

  connected(id: number): void {
    const peer = this.#peer(id);
    if (peer === undefined) return;
    peer.isConnected = true;
    this.#reset(peer);
    this.#greet(peer);
  }

  disconnected(id: number): void {
    const peer = this.#peer(id);
    if (peer === undefined) return;
    peer.isConnected = false;
    this.#reset(peer);
    this.#reception!.handlers.onHangUp?.(id);
  }

  received(from: number, bytes: Uint8Array): void {
    const peer = this.#peer(from);
    if (peer === undefined) return;
    peer.traffic.receivedBytes += bytes.length;
    const payload = payloadIn(bytes, MAX_FRAME_BYTES);
    if (payload?.[0] === FRAME_KINDS.message) {
      // Otherwise it was sent before the other replica knew that it was not accepted.
      if (peer.run !== null) this.#reception!.onMessage(peer, from, payload);
    } else if (payload?.[0] === FRAME_KINDS.hello) this.#onHello(peer, payload);
    else if (payload?.[0] === FRAME_KINDS.refusal || payload?.[0] === FRAME_KINDS.goodbye) {
      if (payload[0] === FRAME_KINDS.refusal) this.#reception!.onRefusal(from, payload);
      peer.presence.down();
      this.#reset(peer);
    } else this.#onBadFrame(peer);
  }

  asked(question: Uint8Array): Uint8Array {
    const answer = this.#reception!.answer(payloadIn(question, MAX_HELLO_FRAME_BYTES));
    if (answer !== null) return answer;
    this.#options.counters.badFrames += 1;
    return encodeAnswer({ refusal: "the network has delivered a damaged question" });
  }

  #onBadFrame({ dialled }: Peer): void {
    this.#options.counters.badFrames += 1;
    this.#reception!.faults.tell(
      dialled,
      fault("BAD_CONNECTION", "the network has delivered a damaged message from ", replicaOf(dialled)),
    );
  }

  #onHello(peer: Peer, payload: Uint8Array): void {
    const hello = this.#reception!.admit(peer, payload);
    if (hello === null) return;
    if (hello.to !== 0) {
      // A new run, of which this connection has not told.
      if (peer.run !== null && peer.run !== hello.run) this.#reset(peer);
      // In this order, the other replica is linked before it gets a message.
      if (!peer.isGreeted) this.#greet(peer);
      this.#post(peer, this.#reception!.hello(0));
    } else if (peer.run === hello.run || peer.presence.up(hello)) {
      peer.run = hello.run;
      this.#reception!.admission.admit(hello);
    } else {
      this.#post(peer, encodeBare(FRAME_KINDS.goodbye));
      this.#await(peer);
    }
  }

  #reset(peer: Peer): void {
    peer.run = null;
    peer.isGreeted = false;
    this.#await(peer);
  }

  #greet(peer: Peer): void {
    peer.isGreeted = true;
    this.#post(peer, this.#reception!.hello(peer.dialled));
  }

  /** Waits for the other replica, and greets it again if it is connected but does not answer. */
  #await(peer: Peer): void {
    const { clock } = this.#options;
    if (peer.run !== null) return;
    peer.presence.expect();
    peer.greetTimer ??= clock.at(clock.now() + (peer.presence.isDown ? GREET_MS : RECONNECT_MS), () => {
      peer.greetTimer = null;
      if (peer.run !== null || !peer.isConnected || this.#peer(peer.dialled) !== peer) return;
      this.#greet(peer);
      this.#await(peer);
    });
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    let frame: Uint8Array | null = null;
    for (const id of to) {
      const peer = this.#peer(id);
      if (peer === undefined) continue;
      if (peer.run === null) {
        peer.traffic.failedSends += 1;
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
    peer.traffic.sentBytes += frame.length;
    this.#options.network.send(peer.dialled, frame);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { network, clock } = this.#options;
    for (const peer of this.#peers.values()) {
      peer.presence.stop();
      if (peer.greetTimer !== null) clock.cancel(peer.greetTimer);
      if (peer.run !== null) this.#post(peer, encodeBare(FRAME_KINDS.goodbye));
    }
    if (this.#reception !== null) await network.close();
  }
}
