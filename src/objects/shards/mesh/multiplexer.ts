// Carries the messages of all shards over the placement group's connections, in one bundle for each node and turn.
// Rule: both sides detect a lost bundle, so reports and watches need no periodic resending (H7).

import { assert } from "../../../base/assert.js";
import type { BundleMessage, Identity, Network, Tunnel } from "../../../library/for-products/replicas.js";
import { memoryFor } from "../../machine/formats/value.js";
import { type Bundle, decodeBundle, encodeBundle } from "./bundle-format.js";
import type { Message, ReplyMessage, RequestMessage } from "./messages.js";
import type { NodeId } from "./reports.js";
import type { SharedClock } from "./shared-clock.js";

/** Requests and replies wait here beyond this much in flight, so that they never crowd out heartbeats. */
const WINDOW_BYTES = 4 << 20;

export interface MultiplexerEvents {
  onOpen(identity: Identity): void;
  /** The node is connected, and earlier messages to or from it may have been lost. */
  onReset(node: NodeId): void;
  onDown(node: NodeId): void;
  onCarrying(node: NodeId): void;
  onMessage(from: NodeId, message: Message): void;
  onMalformed(from: NodeId, error: unknown): void;
}

interface Channel {
  readonly node: NodeId;
  /** Frames and reports, which leave with the next bundle. */
  outbox: Message[];
  /** Requests and replies, which leave as soon as the window has room. */
  readonly held: (RequestMessage | ReplyMessage)[];
  /** The end of this side's stream of bundles, which advances by the estimated size of each. */
  sent: number;
  /** How much of that the other side has confirmed. */
  acknowledged: number;
  /** The end of the other side's stream, as far as it has arrived. */
  received: number;
  /** How much of that this side has confirmed. */
  confirmed: number;
  /** Each side changes its epoch when it may have missed a bundle, and every bundle names it. */
  epoch: number;
  otherEpoch: number;
}

export class Multiplexer implements Tunnel {
  readonly #events: MultiplexerEvents;
  readonly #clock: SharedClock;
  readonly #channels = new Map<NodeId, Channel>();
  readonly #unsent = new Set<Channel>();
  readonly #windowBytes: number;
  #epochs = 0;
  /** `open` sets this, before there are channels. */
  #network!: Pick<Network, "send">;

  constructor(events: MultiplexerEvents, clock: SharedClock, windowBytes = WINDOW_BYTES) {
    this.#clock = clock;
    this.#windowBytes = windowBytes;
    this.#events = events;
  }

  get connected(): Iterable<NodeId> {
    return this.#channels.keys();
  }

  open(identity: Identity, network: Pick<Network, "send">): void {
    this.#network = network;
    this.#events.onOpen(identity);
  }

  onLink(node: NodeId, isUp: boolean): void {
    if (isUp) {
      this.#channels.set(node, {
        node,
        outbox: [],
        held: [],
        acknowledged: 0,
        confirmed: 0,
        sent: 0,
        received: 0,
        epoch: ++this.#epochs,
        otherEpoch: 0,
      });
      this.#events.onReset(node);
    } else if (this.#channels.delete(node)) this.#events.onDown(node);
  }

  onCarrying(node: NodeId): void {
    this.#events.onCarrying(node);
  }

  send(to: NodeId, message: Message): void {
    const channel = this.#channels.get(to);
    if (channel === undefined) return;
    if (message.kind === "frame" && message.isBulk) {
      this.#write(channel, [message], 0);
      return;
    }
    if (message.kind === "request" || message.kind === "reply") channel.held.push(message);
    else channel.outbox.push(message);
    this.#flushSoon(channel);
  }

  /** Call this regularly: only a later bundle shows that the last one was lost. */
  probe(): void {
    for (const channel of this.#channels.values()) this.#flushSoon(channel);
  }

  /** The logs of the shards report their syncs one by one, so a microtask would send a bundle for each of them. */
  #flushSoon(channel: Channel): void {
    if (this.#unsent.size === 0) this.#clock.afterTurn(this.#flush);
    this.#unsent.add(channel);
  }

  readonly #flush = (): void => {
    for (const channel of this.#unsent) {
      const { node, outbox, held } = channel;
      let count = 0;
      // Even an empty bundle advances the stream, so that its loss is noticed.
      let size = 1;
      for (const message of held) {
        if (size >= this.#roomIn(channel)) break;
        size += sizeOf(message);
        count += 1;
      }
      channel.outbox = [];
      if (this.#channels.get(node) === channel)
        this.#write(channel, outbox.concat(held.splice(0, count)), size);
    }
    this.#unsent.clear();
  };

  /** A bulk bundle has the size 0, because it is not part of the stream. */
  #write(channel: Channel, messages: readonly Message[], size: number): void {
    const { node, epoch, sent, received } = channel;
    assert(size > 0 || messages.every(({ kind }) => kind === "frame"), "only frames may be lost unnoticed");
    const bytes = encodeBundle({ epoch, position: sent, size, acknowledged: received, messages });
    channel.sent += size;
    if (size > 0) channel.confirmed = received;
    this.#network.send([node], { kind: "bundle", isBulk: size === 0, bytes });
  }

  onBundle(from: NodeId, { bytes, isBulk }: BundleMessage): void {
    const channel = this.#channels.get(from);
    if (channel === undefined) return;
    let bundle: Bundle;
    try {
      bundle = decodeBundle(bytes);
    } catch (error) {
      this.#events.onMalformed(from, error);
      return;
    }
    const { epoch, position, size, acknowledged, messages } = bundle;
    if (!isBulk) {
      this.#checkOrder(channel, epoch, position);
      channel.received = position + size;
      channel.acknowledged = acknowledged;
      const canGoOn = channel.held.length > 0 && this.#roomIn(channel) > 1;
      if (canGoOn || channel.received - channel.confirmed > this.#windowBytes / 4) this.#flushSoon(channel);
    }
    for (const message of messages) this.#events.onMessage(from, message);
  }

  #checkOrder(channel: Channel, epoch: number, position: number): void {
    if (position !== channel.received) channel.epoch = ++this.#epochs;
    else if (epoch === channel.otherEpoch) return;
    channel.otherEpoch = epoch;
    this.#events.onReset(channel.node);
  }

  #roomIn({ sent, acknowledged }: Channel): number {
    return this.#windowBytes - Math.max(0, sent - acknowledged);
  }
}

function sizeOf(message: RequestMessage | ReplyMessage): number {
  if (message.kind === "reply") return memoryFor(message.value);
  return memoryFor("argument" in message.request ? message.request.argument : undefined);
}
