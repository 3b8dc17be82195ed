// The Network port of a copy. It needs no handshake, because nodes report who their copies are: two copies are linked
// while their nodes are connected and both are running.

import { ByteWriter } from "../../../base/bytes.js";
import { say } from "../../../library/for-products/errors.js";
import {
  decodeMessage,
  encodeMessage,
  type Identity,
  type Network,
  type NetworkHandlers,
  type PeerMessage,
} from "../../../library/for-products/replicas.js";
import type { FrameMessage, HubPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { connectedNode, entryFor, type PlannedView } from "../mesh/view.js";

interface Peer {
  readonly id: number;
  readonly node: NodeId;
  readonly run: number;
  readonly connection: number;
  isUp: boolean;
}

export class CopyNetwork implements Network {
  readonly #shard: number;
  readonly #hub: HubPort;
  readonly #onChange: () => void;
  #peers: Peer[] = [];
  /** `start` sets these, before there is any link. */
  #handlers!: NetworkHandlers;
  /** This says who the copy is while its network is open, and is null before and after. */
  identity: Identity | null = null;

  /** `onChange` must publish the identity at once, so that it reaches the others before the first frame. */
  constructor(shard: number, hub: HubPort, onChange: () => void) {
    this.#shard = shard;
    this.#hub = hub;
    this.#onChange = onChange;
  }

  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    this.identity = identity;
    this.#handlers = handlers;
    this.#onChange();
  }

  onView(view: PlannedView): void {
    if (this.identity === null) return;
    const { clusterId } = this.identity;
    const others = entryFor(view.shards, this.#shard).copies.flatMap(({ node, identity }) =>
      node !== view.self && identity?.clusterId === clusterId ? { node, identity } : [],
    );
    const before = this.#peers;
    this.#peers = before.filter(({ run }) => others.some(({ identity }) => identity.run === run));
    for (const peer of before)
      if (peer.isUp && !this.#peers.includes(peer)) this.#handlers.onLinkDown(peer.id);
    for (const { node, identity } of others) this.#meet(node, connectedNode(view, node).connection, identity);
  }

  #meet(node: NodeId, connection: number, identity: Identity): void {
    const { replica: id, run } = identity;
    if (this.#peers.some((peer) => peer.id === id && peer.connection === connection)) return;
    const peer: Peer = { id, node, run, connection, isUp: true };
    this.#peers = [...this.#peers.filter((other) => other.id !== id), peer];
    const refusal = this.#handlers.refusal(identity);
    if (refusal !== null)
      this.#handlers.onFault({ peer: id, text: say`the copy on node ${node} is refused: ${refusal}` });
    peer.isUp = refusal === null && this.#handlers.onLinkUp(identity);
  }

  receive(from: NodeId, { fromRun, toRun, bytes }: FrameMessage): void {
    const peer = this.#peers.find(({ node, run }) => run === fromRun && node === from);
    if (peer?.isUp !== true || toRun !== this.identity?.run) return;
    const message = decodeMessage(bytes);
    if (message !== null) this.#handlers.onMessage(peer.id, message);
    else this.#handlers.onFault({ peer: peer.id, text: `node ${from} sent a malformed message` });
  }

  onCarrying(node: NodeId): void {
    for (const peer of this.#peers) if (peer.node === node && peer.isUp) this.#handlers.onCarrying(peer.id);
  }

  send(to: readonly number[], message: PeerMessage): void {
    if (this.identity === null) return;
    const fromRun = this.identity.run;
    const isBulk = message.kind === "snapshotChunk";
    let bytes: Uint8Array | undefined;
    for (const { id, node, run, isUp } of this.#peers) {
      if (!isUp || !to.includes(id)) continue;
      bytes ??= bytesOf(message);
      this.#hub.send(node, { kind: "frame", shard: this.#shard, fromRun, toRun: run, bytes, isBulk });
    }
  }

  /** Every copy of the shard may connect. The replica itself dismisses those that were removed. */
  setPeers(): void {}

  async close(): Promise<void> {
    this.identity = null;
    this.#peers = [];
    this.#onChange();
  }
}

function bytesOf(message: PeerMessage): Uint8Array {
  const writer = ByteWriter.forShort();
  encodeMessage(message, writer);
  return writer.take();
}
