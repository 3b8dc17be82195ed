// What the parts of nodes send each other. A router makes requests, a host runs copies and replies, and each node's hub
// carries the messages. Rule: all of it is plain data, so that a part may be in another process or thread.
import type { ReadOptions, ReplicaEvents, WatchOptions } from "../../../library/for-products/replicas.js";
import type { EncodedValue } from "../../machine/formats/value.js";
import type { Page } from "../../machine/reading.js";
import type { CallTask } from "../../machine/tasks.js";
import type { CopyReport, NodeId, NodeReport } from "./reports.js";
import type { View } from "./view.js";

export type Freshness = Omit<ReadOptions, "signal">;

export interface QueryRequest {
  readonly kind: "query";
  readonly id: string;
  readonly query: string;
  readonly argument: EncodedValue;
  readonly freshness: Freshness;
}

/** Opens a stream, and asks for its first value. */
export interface WatchRequest {
  readonly kind: "watch";
  readonly id: string;
  readonly query: string;
  readonly argument: EncodedValue;
  readonly options: Omit<WatchOptions, "signal">;
}

/** Each opens a stream that ends with the pieces of a fresh snapshot. */
export type BackupRequest =
  /** It has only the pieces. */
  | { readonly kind: "snapshot" }
  /** Its first value says that the shard has its first mark. Asking for the next one makes the second (H10). */
  | { readonly kind: "instant"; readonly holdMs: number }
  /** Its first value is the slot that the copy's state has reached. It needs no majority. */
  | { readonly kind: "salvage" };

export type Request =
  | CallTask
  /** An encoded `RemoteTask`, and an encoded `Inspection`. */
  | { readonly kind: "task"; readonly task: EncodedValue }
  | { readonly kind: "inspect"; readonly query: EncodedValue; readonly freshness: Freshness }
  | QueryRequest
  | WatchRequest
  | { readonly kind: "ids"; readonly page: Page; readonly freshness: Freshness }
  | BackupRequest
  /** The next value of the stream that the request with the same number has opened. */
  | { readonly kind: "next" }
  /** Closes that stream. It gets no reply. */
  | { readonly kind: "end" }
  /** What a request of a later release looks like to this one. */
  | { readonly kind: "unsupported" };

export type Verdict =
  /** The value is the outcome. */
  | "done"
  /** The request had no effect, and the value is the error for the caller. */
  | "failed"
  /** It had no effect, and may succeed later or elsewhere. The value is the reason. */
  | "retry"
  /** The same, but the command may have been executed. */
  | "unknown";

export interface RequestMessage {
  readonly kind: "request";
  readonly shard: number;
  /** Chosen by the sender, and repeated in the reply. */
  readonly number: number;
  readonly request: Request;
}

export interface ReplyMessage {
  readonly kind: "reply";
  readonly shard: number;
  readonly number: number;
  readonly verdict: Verdict;
  readonly value: EncodedValue;
}

/** A message of the Paxos protocol, from one run of a copy to another. */
export interface FrameMessage {
  readonly kind: "frame";
  readonly shard: number;
  readonly fromRun: number;
  readonly toRun: number;
  readonly bytes: Uint8Array;
  /** A piece of a snapshot. It travels apart from the other messages, and may be lost unnoticed. */
  readonly isBulk: boolean;
}

export interface ReportMessage {
  readonly kind: "report";
  readonly report: NodeReport;
}

export type HostMessage = FrameMessage | RequestMessage;
/** Those that concern one shard. Reports stay between the hubs. */
export type ShardMessage = HostMessage | ReplyMessage;
export type Message = ShardMessage | ReportMessage;

/** A value of the stream that a `BackupRequest` opens. */
export interface SnapshotPiece {
  readonly offset: number;
  /** The size of the whole snapshot. */
  readonly total: number;
  readonly bytes: Uint8Array;
}

export interface RouterPort {
  onView(view: View): void;
  receive(from: NodeId, reply: ReplyMessage): void;
  /** As in `HostPort`. */
  onCarrying?(node: NodeId): void;
}

export interface HostPort {
  onView(view: View): void;
  receive(from: NodeId, message: HostMessage): void;
  /** A long message to or from the node is in transit. */
  onCarrying(node: NodeId): void;
}

export interface HubPort {
  /** Messages arrive in order, or else the `connection` of the two nodes changes. Bulk frames are the exception. */
  send(to: NodeId, message: ShardMessage): void;
  /** Null: this node has no copy of the shard. */
  publish(shard: number, copy: CopyReport | null): void;
  warn(fault: ReplicaEvents["fault"]): void;
  /** The node must stop. */
  fail(error: Error): void;
}
