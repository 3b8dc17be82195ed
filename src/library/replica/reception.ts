// The handshake between replicas, over TCP and over the network of a program alike: what this replica says, whom it
// accepts (G2), when another one counts as up or down (F31), and which faults are reported. A transport only makes
// connections, carries frames, and finds out when both sides have accepted each other.

import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { fault, REPLICA, replicaOf, say, type Words, worded } from "../faults/sentence.js";
import { Admission } from "../wire/admission.js";
import { FRAME_KINDS } from "../wire/frame.js";
import { decodeHello, decodeRefusal, encodeHello, type Hello, otherReleaseText } from "../wire/handshake.js";
import { decodeMessage } from "../wire/message-codec.js";
import { decodeInquiry, encodeAnswer } from "../wire/newcomer.js";
import type { Clock, Identity, LinkFault, NetworkHandlers } from "./ports.js";

/** How long connecting may take before the other replica counts as down. */
export const RECONNECT_MS = 30;
/** How often that time starts again because this process was suspended. */
const MAX_EXTENSIONS = 10;
const REPEAT_FAULT_MS = 60_000;
const MAX_FAULT_TEXTS = 1024;

export interface Connection {
  /** The replica that should be at the other end; 0 if anyone may have connected. */
  readonly dialled: ReplicaId;
  readonly address: string;
}

export interface Transport<C extends Connection> {
  readonly clock: Clock;
  readonly counters: { badFrames: number; refusedHellos: number };
  /** Whether `replica` may connect. */
  isMember(replica: ReplicaId): boolean;
  /** How the logs name a member; null for other replicas. */
  nameOf(replica: ReplicaId): Words | null;
  /** Why the other side cannot be `replica`, judging by its certificate; null if it can. */
  nameFault?(connection: C, replica: ReplicaId): Words | null;
  /** Whether it has ended the connection before anything is noted of `hello`. */
  turnsAway?(connection: C, hello: Hello): boolean;
  /** Sends a refusal, and ends the link or the attempt to make one. */
  refuse(connection: C, text: string): void;
  onBadFrame(connection: C, what: string): void;
}

export class Reception<C extends Connection> {
  readonly self: ReplicaId;
  readonly handlers: NetworkHandlers;
  readonly admission: Admission;
  readonly faults: FaultLog;
  readonly #identity: Identity;
  readonly #transport: Transport<C>;
  /** The protocol version of members that were refused because of it. */
  readonly #otherVersions = new Map<ReplicaId, number>();

  constructor(identity: Identity, handlers: NetworkHandlers, transport: Transport<C>) {
    this.self = identity.replica;
    this.handlers = handlers;
    this.admission = new Admission(identity, {
      isMember: (replica) => transport.isMember(replica),
      refusal: (peer) => handlers.refusal(peer),
    });
    this.faults = new FaultLog(transport.clock, (found) => handlers.onFault(found));
    this.#identity = identity;
    this.#transport = transport;
  }

  /** `to` is 0 on the side that answers. */
  hello(to: ReplicaId): Uint8Array {
    return encodeHello({ ...this.#identity, to, caller: to === 0 ? undefined : this.handlers.caller?.(to) });
  }

  /** Returns the hello in `payload` if its sender is accepted. Otherwise it is refused, or counted as a bad frame. */
  admit(connection: C, payload: Uint8Array): Hello | null {
    const result = decodeHello(payload);
    const { dialled, address } = connection;
    if (result.kind === "stranger") this.#transport.onBadFrame(connection, "frame other than hello");
    if (result.kind === "otherVersion")
      this.#refuseRelease(connection, dialled || result.replica, result.version);
    if (result.kind !== "hello") return null;
    const { hello } = result;
    if (this.#transport.turnsAway?.(connection, hello)) return null;
    this.handlers.onHello?.(hello);
    const refusal = this.admission.refusal(hello, dialled, address) ?? this.#nameRefusal(connection, hello);
    if (refusal !== null) {
      this.refuse(connection, dialled || hello.replica, refusal);
      return null;
    }
    this.#otherVersions.delete(hello.replica);
    return hello;
  }

  #nameRefusal(connection: C, { replica }: Hello): Words | null {
    const why = this.#transport.nameFault?.(connection, replica) ?? null;
    return why && say`${replicaOf(this.self)} refuses ${replicaOf(replica)} (${connection.address}): ${why}`;
  }

  /** Reports a member of another release only once, because it keeps trying until it is stopped. */
  #refuseRelease(connection: C, peer: ReplicaId, version: number): void {
    const name = this.#transport.nameOf(peer);
    const text = otherReleaseText(this.self, name ?? say`the ${REPLICA} at ${connection.address}`, version);
    const isNew = name === null || this.#otherVersions.get(peer) !== version;
    this.#otherVersions.set(peer, version);
    this.refuse(connection, peer, text, isNew);
  }

  /** Gives the reason to both sides. */
  refuse(connection: C, peer: ReplicaId, words: Words, isReported = true): void {
    this.#transport.counters.refusedHellos += 1;
    if (isReported) this.faults.tell(peer, fault("REFUSED", words));
    this.#transport.refuse(connection, this.forPeer(words));
  }

  forPeer(words: Words): string {
    return worded(words, this.handlers.wording, true);
  }

  onRefusal(peer: ReplicaId, payload: Uint8Array): void {
    const text = decodeRefusal(payload);
    this.faults.tell(peer, fault("REFUSED", text));
  }

  onMessage(connection: C, from: ReplicaId, payload: Uint8Array): void {
    const message = decodeMessage(payload.subarray(1));
    if (message === null) this.#transport.onBadFrame(connection, "malformed message");
    else this.handlers.onMessage(from, message);
  }

  /** The answer to the inquiry of a new member; null if `payload` is not one. */
  answer(payload: Uint8Array | null): Uint8Array | null {
    const inquiry = payload?.[0] === FRAME_KINDS.inquiry ? decodeInquiry(payload) : null;
    return inquiry === null ? null : encodeAnswer(this.handlers.onInquiry(inquiry));
  }
}

type LinkHandlers = Pick<NetworkHandlers, "onLinkUp" | "onLinkDown">;

/** Whether one other replica counts as up or down. An outage is reported once, and a short interruption is none. */
export class Presence {
  readonly #id: ReplicaId;
  readonly #handlers: LinkHandlers;
  readonly #clock: Clock;
  readonly #reconnectMs: number;
  /** What was reported last. */
  #state: "nothing" | "up" | "down" | "stopped" = "nothing";
  #timer: unknown = null;

  constructor(id: ReplicaId, handlers: LinkHandlers, clock: Clock, reconnectMs = RECONNECT_MS) {
    this.#id = id;
    this.#handlers = handlers;
    this.#clock = clock;
    this.#reconnectMs = reconnectMs;
  }

  get isDown(): boolean {
    return this.#state === "down" || this.#state === "stopped";
  }

  /** Whether the other replica still has time to connect. */
  get isAwaited(): boolean {
    return this.#timer !== null;
  }

  /** Each side has accepted the other's hello. Returns whether this replica takes the link. */
  up({ to: _, caller: __, ...identity }: Hello): boolean {
    if (!this.#handlers.onLinkUp(identity)) return false;
    if (this.#state !== "stopped") this.#become("up");
    return true;
  }

  /** There is no link. That is an outage unless there is one soon. */
  expect(extensions = 0): void {
    if (this.isDown || this.isAwaited) return;
    const planned = this.#clock.now() + this.#reconnectMs;
    this.#timer = this.#clock.at(planned, () => {
      this.#timer = null;
      // If the timer is late, this process was suspended and the peer is not slow, so it gets the same time again.
      const isLate = this.#clock.now() - planned > this.#reconnectMs / 2;
      if (isLate && extensions < MAX_EXTENSIONS) this.expect(extensions + 1);
      else this.down();
    });
  }

  /** There is no link, and it is known that there will be none soon. */
  down(): void {
    if (this.isDown) return;
    this.#become("down");
    this.#handlers.onLinkDown(this.#id);
  }

  /** The other replica is no longer a peer. */
  remove(): void {
    if (this.#state === "up") this.down();
    this.stop();
  }

  /** Nothing more is reported. */
  stop(): void {
    this.#become("stopped");
  }

  #become(state: "up" | "down" | "stopped"): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#state = state;
  }
}

/** Reports faults of connections. One that repeats with every attempt is reported at most once a minute. */
export class FaultLog {
  readonly #clock: Clock;
  readonly #tell: (fault: LinkFault) => void;
  /** When each text was reported about each replica. One limit for all, because a stranger can claim any id. */
  readonly #told = new Map<string, number>();

  constructor(clock: Clock, tell: (fault: LinkFault) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  tell(peer: ReplicaId, text: Words): void {
    const now = this.#clock.now();
    const key = `${peer} ${text}`;
    const before = this.#told.get(key);
    if (before !== undefined && now - before < REPEAT_FAULT_MS) return;
    if (this.#told.size >= MAX_FAULT_TEXTS) this.#told.clear();
    this.#told.set(key, now);
    this.#tell({ peer, text });
  }
}
