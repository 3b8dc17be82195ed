// What passes between the replica and a worker that reads blocks. The worker posts a request and sleeps; the replica
// posts the reply, and wakes it. The replica never waits.
import type { MessagePort } from "node:worker_threads";
import type { Snapshot, UnreadableReason } from "../blocks.js";
import type { TableMemory } from "./shared-table.js";

/** Send it to one worker, with `port` in the transfer list. */
export interface BlockLink {
  readonly port: MessagePort;
  /** One number in shared memory: a `LinkState`. */
  readonly state: Int32Array;
}

export const LinkState = { idle: 0, asked: 1, closed: 2 } as const;

export interface SharedFile {
  readonly path: string;
  readonly memory: TableMemory;
}

export type BlockRequest =
  | { readonly kind: "file" }
  | { readonly kind: "blocks"; readonly snapshot: Snapshot; readonly first: number; readonly count: number };

export type BlockReply =
  | { readonly kind: "file"; readonly file: SharedFile }
  | { readonly kind: "blocks"; readonly bytes: Uint8Array<ArrayBuffer> }
  | { readonly kind: "failed"; readonly reason: UnreadableReason | null; readonly message: string };
