// Blocks for a thread that may sleep. It reads from shared memory and from the file, and asks the replica for the rest.

import { receiveMessageOnPort } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { BLOCK_BYTES, type BlockSource, blockCount, released, type Snapshot, Unreadable } from "../blocks.js";
import { type AttachedFile, attachFile } from "./attached-file.js";
import { type BlockLink, type BlockReply, type BlockRequest, LinkState } from "./link.js";
import { isRetired, readShared } from "./shared-table.js";

/** A scan gets this many blocks with each request, as after a large transaction that is not saved yet. */
const READ_AHEAD = 32;

/** It blocks the thread until the reply. */
type AskReplica = (request: BlockRequest) => BlockReply;

export function askThrough({ port, state }: BlockLink): AskReplica {
  return (request) => {
    Atomics.compareExchange(state, 0, LinkState.idle, LinkState.asked);
    port.postMessage(request);
    // The wake-up for the last request can arrive during this one.
    while (Atomics.load(state, 0) === LinkState.asked) Atomics.wait(state, 0, LinkState.asked);
    if (Atomics.load(state, 0) === LinkState.closed) throw released();
    const reply = receiveMessageOnPort(port)?.message as BlockReply | undefined;
    assert(reply !== undefined, "the reply is posted before the worker is woken");
    return reply;
  };
}

export class WorkerBlocks implements BlockSource {
  readonly #askReplica: AskReplica;
  readonly #isOnDisk: boolean;
  readonly #buffer = new Uint8Array(BLOCK_BYTES);
  #attached: AttachedFile | null = null;
  /** The blocks of the last reply. */
  #fetched = { version: 0, first: 0, count: 0, bytes: new Uint8Array(0) };

  constructor(askReplica: AskReplica, isOnDisk = true) {
    this.#isOnDisk = isOnDisk;
    this.#askReplica = askReplica;
  }

  readBlock(snapshot: Snapshot, block: number): Uint8Array {
    const attached = this.#attach();
    if (attached !== null && readShared(attached.memory, attached.file, snapshot, block, this.#buffer))
      return this.#buffer;
    const { version, first, count } = this.#fetched;
    const isSame = version === snapshot.version;
    if (!isSame || block < first || block >= first + count)
      this.#fetch(snapshot, block, isSame && block === first + count ? READ_AHEAD : 1);
    const at = (block - this.#fetched.first) * BLOCK_BYTES;
    return this.#fetched.bytes.subarray(at, at + BLOCK_BYTES);
  }

  close(): void {
    this.#attached?.close();
    this.#attached = null;
  }

  #fetch(snapshot: Snapshot, first: number, most: number): void {
    const count = Math.min(most, blockCount(snapshot.size) - first);
    const reply = this.#ask({ kind: "blocks", snapshot, first, count });
    assert(reply.kind === "blocks" && count > 0, "the reply has the block");
    this.#fetched = { version: snapshot.version, first, count, bytes: reply.bytes };
  }

  /** Null if the file has just been replaced or set aside. */
  #attach(): AttachedFile | null {
    if (this.#attached !== null) {
      if (!isRetired(this.#attached.memory)) return this.#attached;
      this.close();
    }
    const reply = this.#ask({ kind: "file" });
    assert(reply.kind === "file", "the reply has the file");
    this.#attached = attachFile(reply.file, this.#isOnDisk);
    return this.#attached;
  }

  #ask(request: BlockRequest): BlockReply {
    const reply = this.#askReplica(request);
    if (reply.kind !== "failed") return reply;
    throw reply.reason === null ? new Error(reply.message) : new Unreadable(reply.reason, reply.message);
  }
}
