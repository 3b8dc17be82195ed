// The Network port over simulated wires. Faults set delay, loss, duplication and blocks for each direction of each
// pair. Links between processes connect, break and reconnect as over TCP.
import { assert } from "../../base/assert.js";
import { ByteWriter } from "../../base/bytes.js";
import { Random } from "../../base/random.js";
import type { Identity, LinkProgress, Network, NetworkHandlers } from "../../library/replica/ports.js";
import { Admission } from "../../library/wire/admission.js";
import { decodeMessage, encodeMessage } from "../../library/wire/message-codec.js";
import type { PeerMessage } from "../../library/wire/peer-message.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { EventQueue, Task } from "./event-queue.js";
import type { ProcessLife } from "./process-life.js";

/** How messages travel in one direction between two replicas. */
export interface Wire {
  /** Minimum delay in milliseconds. */
  delay: number;
  /** Largest random addition to the delay; if it is above 0, messages can overtake each other. */
  jitter: number;
  loss: number;
  doubling: number;
  /** Chance that an old message, at most this many back, is delivered again along with a new one. */
  replay: number;
  blocked: boolean;
  /** When the process at the sending end starts, its first attempt to connect takes at most this many milliseconds. */
  dial: number;
  /** Messages of this kind are lost; "": none. */
  dropKind: string;
  /** Bytes per millisecond; messages are sent one after the other. */
  bytesPerMs: number;
}

export const GOOD_WIRE: Wire = {
  delay: 0.2,
  jitter: 0.3,
  loss: 0,
  doubling: 0,
  replay: 0,
  blocked: false,
  dial: 3,
  dropKind: "",
  bytesPerMs: Number.POSITIVE_INFINITY,
};

/** How long a silent link counts as alive: minimum and maximum, in milliseconds. */
const SILENCE_MS = [800, 2500] as const;
const RECONNECT_MS = [5, 200] as const;
const BLINK_MS = [1, 25] as const;
/** If a message takes longer than this, both sides are told that it is still moving. */
const CARRYING_MS = 50;
const RETRANSMIT_MS = 200;
/** All replica ids are below this. */
const MOST_IDS = 64;
const REPLAYED = 4096;
const LATELY = 256;
/** One message in this many is encoded and decoded, so that runs also test the codec. */
const CODEC_EVERY = 16;
/** What a message takes on the wire besides its payload, roughly. */
const REST_BYTES = 64;

/** A listening process. */
interface Station {
  readonly identity: Identity;
  readonly handlers: NetworkHandlers;
  readonly admission: Admission;
  readonly life: ProcessLife;
  /** The replicas that may connect. */
  peers: ReadonlySet<ReplicaId>;
  /** Peers that it was told are unreachable. */
  readonly down: Set<ReplicaId>;
}

interface Link {
  isUp: boolean;
  /** Both sides are being told that a message is moving. */
  isCarrying: boolean;
}

/** A message that is in flight. */
interface Delivery extends Task {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly message: PeerMessage;
  readonly link: Link;
  readonly wire: Wire;
}

export interface NetworkWatch {
  onSend(from: ReplicaId, to: readonly ReplicaId[], message: PeerMessage): void;
  onDeliver(from: ReplicaId, to: ReplicaId, message: PeerMessage): void;
  /** Counts something that a campaign must have seen at least once. */
  reached(what: string): void;
}

export const UNWATCHED: NetworkWatch = { onSend: () => {}, onDeliver: () => {}, reached: () => {} };

/** For tests that script their faults: messages arrive in order, and neither they nor dialing take time. */
export function idealNetwork(queue: EventQueue, ids: readonly ReplicaId[], seed = 1): SimNetwork {
  const network = new SimNetwork(queue, new Random(seed), ids, UNWATCHED, false);
  for (const from of ids)
    for (const to of ids) Object.assign(network.wire(from, to), { delay: 0, jitter: 0, dial: 0 });
  return network;
}

export class SimNetwork {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #watch: NetworkWatch;
  readonly #ids: ReplicaId[] = [];
  readonly #stations = new Map<ReplicaId, Station>();
  /** Indexed by `pairOf`; null: no link. */
  readonly #links: (Link | null)[] = [];
  /** Indexed by `wireOf`. */
  readonly #wires: Wire[] = [];
  /** When the last message leaves the wire, indexed by `wireOf`. */
  readonly #freeAt: Float64Array;
  /** How many bytes per millisecond all processes can handle together, if they share one processor. */
  processorBytesPerMs = Number.POSITIVE_INFINITY;
  #processorFreeAt = 0;
  /** Ring buffers of the last messages sent: the wire (as in `wireOf`) and the message. */
  readonly #pastWires: Int32Array;
  readonly #past: PeerMessage[] = [];
  /** Whether messages may be replayed. Keeping them for that costs more than everything else that a message costs. */
  readonly #keepsPast: boolean;
  readonly #texts = new Map<string, Map<string, string>>();
  #sent = 0;
  /** One function shared by all messages, because there are many. */
  readonly #arrive: (task: Task) => void;

  constructor(
    queue: EventQueue,
    random: Random,
    ids: readonly ReplicaId[],
    watch: NetworkWatch,
    keepsPast = true,
  ) {
    this.#queue = queue;
    this.#random = random;
    this.#watch = watch;
    this.#freeAt = new Float64Array(MOST_IDS * MOST_IDS);
    for (const id of ids) this.add(id);
    this.#pastWires = new Int32Array(REPLAYED);
    this.#keepsPast = keepsPast;
    this.#arrive = (task) => this.#arrived(task as Delivery);
  }

  /** Makes room for another replica, with good wires. */
  add(id: ReplicaId): void {
    assert(id < MOST_IDS, "replicas of a simulated network are few");
    this.#ids.push(id);
    while (this.#links.length <= wireOf(id, id)) {
      this.#links.push(null);
      this.#wires.push({ ...GOOD_WIRE });
    }
  }

  /** The wire from `from` to `to`. After changing it in place, call `changed`. */
  wire(from: ReplicaId, to: ReplicaId): Wire {
    return this.#wires[wireOf(from, to)]!;
  }

  /** How many bytes wait to pass a wire of limited speed. */
  backlogBytes(from: ReplicaId, to: ReplicaId): number {
    const ms = this.#freeAt[wireOf(from, to)]! - this.#queue.now;
    return ms > 0 ? ms * this.wire(from, to).bytesPerMs : 0;
  }

  isLinked(a: ReplicaId, b: ReplicaId): boolean {
    return this.#links[pairOf(a, b)] !== null;
  }

  /**
   * To be called when a direction is blocked or unblocked: links fall silent until the replicas notice, or reconnect.
   */
  changed(): void {
    for (const a of this.#ids) {
      for (const b of this.#ids) {
        if (a >= b) continue;
        if (this.#isOpen(a, b)) this.#connectLater(a, b);
        else this.#noticeLater(a, b);
      }
    }
  }

  /** Blocks both directions. Unlike after `changed`, both sides notice at once. */
  cut(a: ReplicaId, b: ReplicaId): void {
    this.wire(a, b).blocked = this.wire(b, a).blocked = true;
    this.reset(a, b, true);
  }

  /** Ends a `cut`; they reconnect at once. */
  heal(a: ReplicaId, b: ReplicaId): void {
    this.wire(a, b).blocked = this.wire(b, a).blocked = false;
    this.#queue.after(0, () => this.#connect(a, b));
  }

  #isOpen(a: ReplicaId, b: ReplicaId): boolean {
    return !this.wire(a, b).blocked && !this.wire(b, a).blocked;
  }

  #between([least, most]: readonly [number, number]): number {
    return least + this.#random.next() * (most - least);
  }

  /** The network as one process sees it. */
  port(replica: ReplicaId, life: ProcessLife): Network {
    return {
      start: async (identity, handlers) => {
        if (life.isAlive) this.#listen(replica, identity, handlers, life);
      },
      send: (to, message) => {
        if (!life.isAlive) return;
        this.#watch.onSend(replica, to, message);
        // The observer may have killed the process when it saw the message leave.
        if (!life.isAlive) return;
        for (let i = 0; i < to.length; i += 1) this.#send(replica, to[i]!, message);
      },
      setPeers: (peers) => {
        const station = this.#stations.get(replica);
        if (station?.life === life) this.#setPeers(replica, station, new Set(peers.keys()));
      },
      close: async () => {
        if (this.#stations.get(replica)?.life === life) this.gone(replica);
      },
    };
  }

  #listen(replica: ReplicaId, identity: Identity, handlers: NetworkHandlers, life: ProcessLife): void {
    const admission = new Admission(identity, {
      isMember: (peer) => peer === replica || station.peers.has(peer) || handlers.admits(peer),
      refusal: (peer) => handlers.refusal(peer),
    });
    const peers = new Set(this.#ids);
    const station: Station = { identity, handlers, admission, life, peers, down: new Set() };
    this.#stations.set(replica, station);
    for (const peer of this.#ids) {
      if (peer === replica) continue;
      const { dial } = this.wire(replica, peer);
      this.#queue.after(this.#between([Math.min(0.2, dial), dial]), () => {
        this.#connect(replica, peer);
        if (!this.isLinked(replica, peer)) this.#tellDown(replica, peer);
      });
    }
  }

  #setPeers(replica: ReplicaId, station: Station, peers: ReadonlySet<ReplicaId>): void {
    const before = station.peers;
    station.peers = peers;
    for (const peer of this.#ids) {
      if (peer === replica || peers.has(peer) === before.has(peer)) continue;
      if (peers.has(peer)) this.#connectLater(replica, peer);
      else if (this.#unlink(replica, peer)) {
        this.#tellDown(replica, peer);
        this.#tellDown(peer, replica);
      }
    }
  }

  /** The process of `replica` has ended: the kernel closes its connections. */
  gone(replica: ReplicaId): void {
    this.#stations.delete(replica);
    for (const peer of this.#ids) {
      if (peer === replica) continue;
      if (this.#unlink(replica, peer)) {
        this.#queue.after(this.#between([0.2, 3]), () => {
          this.#tellDown(peer, replica);
          const station = this.#stations.get(peer);
          if (station?.life.enters() && this.#isOpen(peer, replica)) station.handlers.onHangUp?.(replica);
        });
        continue;
      }
      // A peer that is trying to connect again finds out when it gives up, even if a new process has started.
      // The attempt ends with the peer's own process.
      const trying = this.#stations.get(peer);
      this.#queue.after(SILENCE_MS[1], () => {
        if (this.#stations.get(peer) === trying) this.#tellDown(peer, replica);
      });
    }
  }

  /** Breaks the connection, which is then made again; messages in flight are lost. */
  reset(a: ReplicaId, b: ReplicaId, isTold = this.#random.next() < 0.5): void {
    if (!this.#unlink(a, b)) return;
    this.#connectLater(a, b);
    if (!isTold) return;
    this.#tellDown(a, b);
    this.#tellDown(b, a);
  }

  /** Like `reset`, but the first attempt to reconnect succeeds, so quickly that no replica is told. */
  blink(a: ReplicaId, b: ReplicaId): void {
    if (this.#unlink(a, b)) this.#queue.after(this.#between(BLINK_MS), () => this.#connect(a, b));
  }

  #connectLater(a: ReplicaId, b: ReplicaId): void {
    if (this.isLinked(a, b)) return;
    this.#queue.after(this.#between(RECONNECT_MS), () => this.#connect(a, b));
  }

  #noticeLater(a: ReplicaId, b: ReplicaId): void {
    this.#queue.after(this.#between(SILENCE_MS), () => {
      if (this.#isOpen(a, b)) return;
      this.#unlink(a, b);
      this.#tellDown(a, b);
      this.#tellDown(b, a);
    });
  }

  #connect(a: ReplicaId, b: ReplicaId): void {
    const left = this.#stations.get(a);
    const right = this.#stations.get(b);
    if (left === undefined || right === undefined || this.isLinked(a, b)) return;
    if (!this.#isOpen(a, b) || left.life.mustWait || right.life.mustWait || !areAcquainted(left, right)) {
      this.#queue.after(this.#between(RECONNECT_MS), () => this.#connect(a, b));
      return;
    }
    const refusal =
      left.admission.refusal({ ...right.identity, to: 0 }, 0, "simulated") ??
      right.admission.refusal({ ...left.identity, to: 0 }, 0, "simulated");
    if (refusal !== null) {
      this.#watch.reached("handshake refused");
      left.handlers.onFault({ peer: b, text: refusal });
      right.handlers.onFault({ peer: a, text: refusal });
      return;
    }
    left.admission.admit(right.identity);
    right.admission.admit(left.identity);
    const link = { isUp: true, isCarrying: false };
    this.#links[pairOf(a, b)] = link;
    if (!this.#raise(left, right, link) || !this.#raise(right, left, link)) this.#unlink(a, b);
  }

  #raise(station: Station, peer: Station, link: Link): boolean {
    if (!station.handlers.onLinkUp(peer.identity)) return false;
    station.down.delete(peer.identity.replica);
    return link.isUp;
  }

  #unlink(a: ReplicaId, b: ReplicaId): boolean {
    const link = this.#links[pairOf(a, b)]!;
    if (link === null) return false;
    link.isUp = false;
    this.#links[pairOf(a, b)] = null;
    return true;
  }

  /** Tells `self` once that `peer` is unreachable, unless they are connected again. */
  #tellDown(self: ReplicaId, peer: ReplicaId): void {
    const station = this.#stations.get(self);
    if (station === undefined || this.isLinked(self, peer) || station.down.has(peer)) return;
    station.down.add(peer);
    station.life.run(() => station.handlers.onLinkDown(peer));
    this.#connectLater(self, peer);
  }

  #send(from: ReplicaId, to: ReplicaId, message: PeerMessage): void {
    const link = this.#links[pairOf(from, to)]!;
    if (link === null) return;
    const wire = this.wire(from, to);
    this.#sent += 1;
    // A genesis is sent only once per connection, so it must not get lost by itself. TCP does not lose single frames
    // either.
    if (message.kind !== "genesis") {
      if (wire.dropKind === message.kind) {
        this.#reached("dropped kind", message.kind);
        return;
      }
      if (wire.loss > 0 && this.#random.next() < wire.loss) {
        this.#reached("lost", message.kind);
        return;
      }
      if (this.#keepsPast) {
        this.#pastWires[this.#sent % REPLAYED] = wireOf(from, to);
        this.#past[this.#sent % REPLAYED] = message;
      }
      if (wire.doubling > 0 && this.#random.next() < wire.doubling) {
        this.#reached("doubled", message.kind);
        this.#deliverLater(from, to, message, link, wire);
      }
      if (wire.replay > 0 && this.#random.next() < wire.replay) this.#replay();
    }
    this.#deliverLater(from, to, this.#sent % CODEC_EVERY === 0 ? recoded(message) : message, link, wire);
  }

  /** The texts are cached, because there are many messages of each kind. */
  #reached(what: string, kind: PeerMessage["kind"]): void {
    let texts = this.#texts.get(what);
    if (texts === undefined) {
      texts = new Map();
      this.#texts.set(what, texts);
    }
    let text = texts.get(kind);
    if (text === undefined) {
      text = `${what} ${kind}`;
      texts.set(kind, text);
    }
    this.#watch.reached(text);
  }

  #replay(): void {
    assert(this.#keepsPast, "a message of the past is delivered again where the past is kept");
    const back = this.#random.below(this.#random.next() < 0.5 ? LATELY : REPLAYED);
    const at = (this.#sent + REPLAYED - back) % REPLAYED;
    const old = this.#past[at];
    if (old === undefined) return;
    const from = Math.floor(this.#pastWires[at]! / MOST_IDS);
    const to = this.#pastWires[at]! % MOST_IDS;
    const link = this.#links[pairOf(from, to)]!;
    if (link === null) return;
    this.#reached("replayed", old.kind);
    this.#deliverLater(from, to, old, link, this.wire(from, to));
  }

  #deliverLater(from: ReplicaId, to: ReplicaId, message: PeerMessage, link: Link, wire: Wire): void {
    const delay = wire.delay + (wire.jitter > 0 ? this.#random.next() * wire.jitter : 0);
    const carriedAt = this.#carriedAt(wireOf(from, to), message, wire);
    if (carriedAt - this.#queue.now > CARRYING_MS) this.#carry(from, to, link);
    const at = carriedAt + delay;
    const delivery: Delivery = {
      at,
      order: 0,
      owner: null,
      run: this.#arrive,
      from,
      to,
      message,
      link,
      wire,
    };
    this.#queue.put(delivery);
  }

  /** Keeps telling both sides that data is moving on their link, until everything has arrived. */
  #carry(from: ReplicaId, to: ReplicaId, link: Link): void {
    if (link.isCarrying) return;
    link.isCarrying = true;
    this.#queue.after(CARRYING_MS, () => {
      link.isCarrying = false;
      if (!link.isUp || !this.#isOpen(from, to)) return;
      const progress = { bytes: CARRYING_MS * this.wire(from, to).bytesPerMs, ms: CARRYING_MS };
      this.#tellCarrying(from, to, progress);
      this.#tellCarrying(to, from, progress);
      const until = Math.max(this.#freeAt[wireOf(from, to)]!, this.#freeAt[wireOf(to, from)]!);
      if (until - this.#queue.now > CARRYING_MS) this.#carry(from, to, link);
    });
  }

  #tellCarrying(self: ReplicaId, peer: ReplicaId, progress: LinkProgress): void {
    const station = this.#stations.get(self);
    if (station?.life.enters()) station.handlers.onCarrying(peer, progress);
  }

  /** When the last byte has passed the wire and the processor, if their speed is limited. */
  #carriedAt(index: number, message: PeerMessage, { bytesPerMs }: Wire): number {
    let at = this.#queue.now;
    if (bytesPerMs === Number.POSITIVE_INFINITY && this.processorBytesPerMs === Number.POSITIVE_INFINITY)
      return at;
    const bytes = wireBytesOf(message);
    at = Math.max(at, this.#freeAt[index]!) + bytes / bytesPerMs;
    this.#freeAt[index] = at;
    if (this.processorBytesPerMs === Number.POSITIVE_INFINITY) return at;
    at = Math.max(at, this.#processorFreeAt) + bytes / this.processorBytesPerMs;
    this.#processorFreeAt = at;
    return at;
  }

  #arrived(delivery: Delivery): void {
    const { from, to, message, link, wire } = delivery;
    // As in `#send`: a connection that outlasts the block must not lose it.
    if (wire.blocked && link.isUp && message.kind === "genesis")
      this.#queue.after(RETRANSMIT_MS, () => this.#arrived(delivery));
    const target = this.#stations.get(to);
    if (!link.isUp || target === undefined || wire.blocked) return;
    if (target.life.mustWait) target.life.run(() => this.#deliver(target, from, to, message));
    else if (target.life.enters()) this.#deliver(target, from, to, message);
  }

  #deliver(target: Station, from: ReplicaId, to: ReplicaId, message: PeerMessage): void {
    this.#watch.onDeliver(from, to, message);
    target.handlers.onMessage(from, message);
  }
}

/** Both are asked, because the question makes each look for the other. */
function areAcquainted(left: Station, right: Station): boolean {
  const knows = (one: Station, { identity, handlers }: Station) =>
    one.handlers.recognizes?.({ ...identity, caller: handlers.caller?.(one.identity.replica) }) ?? true;
  return [knows(left, right), knows(right, left)].every(Boolean);
}

export function wireBytesOf(message: PeerMessage): number {
  switch (message.kind) {
    case "accept":
      return message.values.reduce((sum, { length }) => sum + length, REST_BYTES);
    case "promise":
      return message.accepted.reduce((sum, { value }) => sum + value.length, REST_BYTES);
    case "learned":
      return message.entries.reduce((sum, { value }) => sum + value.length, REST_BYTES);
    case "forward":
      return message.commands.reduce((sum, { payload }) => sum + payload.length, REST_BYTES);
    case "snapshotChunk":
      return message.data.length + REST_BYTES;
    case "question":
    case "answer":
    case "bundle":
      return message.bytes.length + REST_BYTES;
    default:
      return REST_BYTES;
  }
}

/** The message after encoding and decoding. */
function recoded(message: PeerMessage): PeerMessage {
  const writer = ByteWriter.forShort();
  encodeMessage(message, writer);
  const decoded = decodeMessage(writer.take());
  if (decoded === null) throw new Error(`a ${message.kind} cannot be decoded`);
  return decoded;
}

function pairOf(a: ReplicaId, b: ReplicaId): number {
  return a < b ? wireOf(a, b) : wireOf(b, a);
}

function wireOf(from: ReplicaId, to: ReplicaId): number {
  return from * MOST_IDS + to;
}
