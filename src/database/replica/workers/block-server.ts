// The replica's thread's end of a link: it answers a worker that cannot read a block by itself.
import { MessageChannel } from "node:worker_threads";
import { messageOf } from "../../../base/thrown.js";
import { BLOCK_BYTES, type BlockSource, Unreadable } from "../../blocks/blocks.js";
import { fill, range } from "../../blocks/files/copying.js";
import {
  type BlockLink,
  type BlockReply,
  type BlockRequest,
  LinkState,
  type SharedFile,
} from "../../blocks/sharing/link.js";

interface SharedSource extends BlockSource {
  share(): SharedFile;
}

export interface BlockServer {
  readonly link: BlockLink;
  /** A worker that waits, or asks later, gets `Unreadable`. */
  readonly close: () => void;
}

/** It does not keep the process alive. */
export function serveBlocks(source: SharedSource): BlockServer {
  const { port1: port, port2 } = new MessageChannel();
  const state = new Int32Array(new SharedArrayBuffer(4));
  port.on("message", (request: BlockRequest) => {
    const reply = replyTo(request, source);
    port.postMessage(reply, reply.kind === "blocks" ? [reply.bytes.buffer] : []);
    Atomics.compareExchange(state, 0, LinkState.asked, LinkState.idle);
    Atomics.notify(state, 0);
  });
  port.unref();
  const close = (): void => {
    Atomics.store(state, 0, LinkState.closed);
    Atomics.notify(state, 0);
    port.close();
  };
  return { link: { port: port2, state }, close };
}

export function replyTo(request: BlockRequest, source: SharedSource): BlockReply {
  try {
    if (request.kind === "file") return { kind: "file", file: source.share() };
    const { snapshot, first, count } = request;
    const bytes = new Uint8Array(count * BLOCK_BYTES);
    fill(bytes, [...range(first, first + count)], (block) => source.readBlock(snapshot, block));
    return { kind: "blocks", bytes };
  } catch (error) {
    return {
      kind: "failed",
      reason: error instanceof Unreadable ? error.reason : null,
      message: messageOf(error),
    };
  }
}
