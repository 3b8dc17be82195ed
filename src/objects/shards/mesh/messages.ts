// What the parts of nodes send each other. A router makes requests, a host runs copies and replies, and each node's hub
// carries the messages. Rule: all of it is plain data, so that a part may be in another process or thread.
import type { WatchOptions } from "../../../library/api/watch.js";
import type { ReadOptions } from "../../../library/replica/calls/call-options.js";
import type { ReplicaEvents } from "../../../library/replica/status.js";
import type { Ticket } from "../../machine/call-sessions.js";
import type { Packed } from "../../machine/outcomes.js";
import type { CopyReport, NodeId, NodeReport, View } from "./view.js";

export type Freshness = Omit<ReadOptions, "signal">;

export type Request =
  | readonly [kind: "call", id: string, command: string, argument: Packed, once: string, ticket: Ticket]
  | readonly [kind: "query", id: string, query: string, argument: Packed, freshness: Freshness]
  | readonly [kind: "ids", prefix: string, after: string, limit: number, freshness: Freshness]
  /** Opens a stream, and asks for its first value. */
  | readonly [
      kind: "watch",
      id: string,
      query: string,
      argument: Packed,
      options: Omit<WatchOptions, "signal">,
    ]
  /** Opens a stream of the pieces of a fresh snapshot. */
  | readonly [kind: "snapshot"]
  /** The next value of the stream that the request with the same number has opened. */
  | readonly [kind: "next"]
  /** Closes that stream. It gets no reply. */
  | readonly [kind: "end"];

export const Verdict = {
  done: 0,
  /** It had no effect, and the value is the error for the caller. */
  failed: 1,
  /** It had no effect, and may succeed later or elsewhere. The value is the reason. */
  again: 2,
  /** The same, but the command may have been executed. */
  unknown: 3,
} as const;

/** A message of the protocol from one run of a copy to another. */
export type Frame = readonly [
  kind: "frame" | "bulk",
  shard: number,
  fromRun: number,
  toRun: number,
  bytes: Uint8Array,
];
export type Ask = readonly [kind: "ask", shard: number, number: number, request: Request];
export type Reply = readonly [kind: "reply", shard: number, number: number, verdict: number, value: Packed];
export type Message = Frame | Ask | Reply | readonly [kind: "report", report: NodeReport];

export interface RouterPort {
  know(view: View): void;
  receive(from: NodeId, reply: Reply): void;
}

export interface HostPort {
  know(view: View): void;
  receive(from: NodeId, message: Frame | Ask): void;
  /** A long message to or from the node is in transit. */
  carrying(node: NodeId): void;
}

export interface HubPort {
  /** Messages arrive in order, or else the `link` of the two nodes changes. Only `bulk` may be lost unnoticed. */
  send(to: NodeId, message: Frame | Ask | Reply): void;
  /** Null: this node has no copy of the shard. */
  publish(shard: number, copy: CopyReport | null): void;
  warn(fault: ReplicaEvents["fault"]): void;
  /** The node must stop. */
  fail(error: Error): void;
}
