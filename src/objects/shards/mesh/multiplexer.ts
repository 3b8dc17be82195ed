// Carries the messages of all shards over the directory's connections, in one bundle for each node and turn.
// Rule: both sides detect a lost bundle, so reports and watches need no periodic resending.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { Identity, Network, Tunnel } from "../../../library/replica/ports.js";
import type { BundleMessage } from "../../../library/wire/peer-message.js";
import { packedBytes } from "../../machine/outcomes.js";
import { readMessages, writeMessages } from "./bundle-format.js";
import type { Message } from "./messages.js";
import type { NodeId } from "./view.js";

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
  outbox: Message[];
  /** Those that the window has no room for yet. */
  readonly held: Message[];
  /** Positions in the stream of bundles, which advance by the estimated size of each. */
  sent: number;
  received: number;
  /** What the other side has confirmed, and what this one has. */
  acknowledged: number;
  told: number;
  /** Each side changes its epoch when it may have missed a bundle, and every bundle names it. */
  epoch: number;
  otherEpoch: number;
}

export class Multiplexer implements Tunnel {
  readonly #events: MultiplexerEvents;
  readonly #channels = new Map<NodeId, Channel>();
  readonly #unsent = new Set<Channel>();
  readonly #windowBytes: number;
  #epochs = 0;
  /** Set by `open`, before there are channels. */
  #network!: Pick<Network, "send">;

  constructor(events: MultiplexerEvents, windowBytes = WINDOW_BYTES) {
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
        told: 0,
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
    if (message[0] === "bulk") this.#write(channel, [message], 0);
    else {
      (message[0] === "ask" || message[0] === "reply" ? channel.held : channel.outbox).push(message);
      this.#flushSoon(channel);
    }
  }

  /** Call this regularly: only a later bundle shows that the last one was lost. */
  probe(): void {
    for (const channel of this.#channels.values()) this.#flushSoon(channel);
  }

  #flushSoon(channel: Channel): void {
    if (this.#unsent.size === 0) void Promise.resolve().then(this.#flush);
    this.#unsent.add(channel);
  }

  readonly #flush = (): void => {
    for (const channel of this.#unsent) {
      const { node, outbox, held } = channel;
      let [count, size] = [0, 1];
      while (count < held.length && size < this.#roomIn(channel)) size += sizeOf(held[count++]!);
      channel.outbox = [];
      if (this.#channels.get(node) === channel)
        this.#write(channel, outbox.concat(held.splice(0, count)), size);
    }
    this.#unsent.clear();
  };

  /** A bulk bundle has the size 0, because it is not part of the stream. */
  #write(channel: Channel, messages: readonly Message[], size: number): void {
    const writer = ByteWriter.forShort();
    for (const number of [channel.epoch, channel.sent, size, channel.received]) writer.varint(number);
    channel.sent += size;
    if (size > 0) channel.told = channel.received;
    writeMessages(writer, messages);
    this.#network.send([channel.node], { kind: "bundle", isBulk: size === 0, bytes: writer.take() });
  }

  onBundle(from: NodeId, { bytes, isBulk }: BundleMessage): void {
    const channel = this.#channels.get(from);
    if (channel === undefined) return;
    const reader = new ByteReader(bytes);
    const [epoch, position, size, acknowledged] = [
      reader.varint(),
      reader.varint(),
      reader.varint(),
      reader.varint(),
    ];
    let messages: Message[];
    try {
      messages = readMessages(reader);
    } catch (error) {
      this.#events.onMalformed(from, error);
      return;
    }
    if (!isBulk) {
      this.#checkOrder(channel, epoch, position);
      channel.received = position + size;
      channel.acknowledged = acknowledged;
      const canGoOn = channel.held.length > 0 && this.#roomIn(channel) > 1;
      if (canGoOn || channel.received - channel.told > this.#windowBytes / 4) this.#flushSoon(channel);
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

function sizeOf(message: Message): number {
  return packedBytes(message[0] === "ask" ? message[3][3] : message[4]);
}
