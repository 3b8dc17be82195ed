// Carries the messages of all shards over the directory's connections, in one bundle for each node and turn.
// Rule: both sides find out when a bundle is lost, so that nobody has to repeat a report or a watch just in case.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { Identity, Network, Tunnel } from "../../../library/replica/ports.js";
import type { BundleMessage } from "../../../library/wire/peer-message.js";
import { readMessages, writeMessages } from "./bundle-format.js";
import type { Message } from "./messages.js";
import type { NodeId } from "./view.js";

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
  /** The number of the last bundle in each direction. */
  sent: number;
  received: number;
  /** Each side changes its epoch when it may have missed a bundle, and every bundle names it. */
  epoch: number;
  otherEpoch: number;
}

export class Multiplexer implements Tunnel {
  readonly #events: MultiplexerEvents;
  readonly #channels = new Map<NodeId, Channel>();
  #unsent: Channel[] = [];
  #epochs = 0;
  /** Set by `open`, before there are channels. */
  #network!: Pick<Network, "send">;

  constructor(events: MultiplexerEvents) {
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
    if (message[0] === "bulk") this.#write(channel, [message], true);
    else if (channel.outbox.push(message) === 1 && this.#unsent.push(channel) === 1)
      void Promise.resolve().then(this.#flush);
  }

  /** Call this regularly: only a later bundle shows that the last one was lost. */
  probe(): void {
    for (const channel of this.#channels.values())
      if (channel.outbox.length === 0) this.#write(channel, [], false);
  }

  readonly #flush = (): void => {
    const channels = this.#unsent;
    this.#unsent = [];
    for (const channel of channels) {
      const { node, outbox } = channel;
      channel.outbox = [];
      if (this.#channels.get(node) === channel) this.#write(channel, outbox, false);
    }
  };

  #write(channel: Channel, messages: readonly Message[], isBulk: boolean): void {
    const writer = ByteWriter.forShort();
    writer.varint(channel.epoch);
    writer.varint(isBulk ? 0 : ++channel.sent);
    writeMessages(writer, messages);
    this.#network.send([channel.node], { kind: "bundle", isBulk, bytes: writer.take() });
  }

  onBundle(from: NodeId, { bytes, isBulk }: BundleMessage): void {
    const channel = this.#channels.get(from);
    if (channel === undefined) return;
    const reader = new ByteReader(bytes);
    const [epoch, number] = [reader.varint(), reader.varint()];
    let messages: Message[];
    try {
      messages = readMessages(reader);
    } catch (error) {
      this.#events.onMalformed(from, error);
      return;
    }
    if (!isBulk) this.#checkOrder(channel, epoch, number);
    for (const message of messages) this.#events.onMessage(from, message);
  }

  #checkOrder(channel: Channel, epoch: number, number: number): void {
    const hasGap = number !== channel.received + 1;
    channel.received = number;
    if (hasGap) channel.epoch = ++this.#epochs;
    else if (epoch === channel.otherEpoch) return;
    channel.otherEpoch = epoch;
    this.#events.onReset(channel.node);
  }
}
