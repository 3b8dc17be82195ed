// Messages as they travel between nodes and threads. This is a released format, in which fields have positions instead
// of names; only this file and `bundle-format.ts` know these positions.
import { unreachable } from "../../../base/assert.js";
import type { Ticket } from "../../machine/call-sessions.js";
import type { EncodedValue } from "../../machine/formats/value.js";
import type { Freshness, Message, Request, SnapshotPiece, Verdict, WatchRequest } from "./messages.js";
import type { NodeReport } from "./reports.js";

type TicketFields = readonly [node: number, incarnation: number, number: number, settled: number];

type RequestFields =
  | readonly [
      kind: "call",
      id: string,
      command: string,
      argument: EncodedValue,
      once: string,
      ticket: TicketFields,
      isRetry?: true,
    ]
  | readonly [kind: "task", task: EncodedValue]
  | readonly [kind: "inspect", query: EncodedValue, freshness: Freshness]
  | readonly [kind: "query", id: string, query: string, argument: EncodedValue, freshness: Freshness]
  | readonly [
      kind: "watch",
      id: string,
      query: string,
      argument: EncodedValue,
      options: WatchRequest["options"],
    ]
  | readonly [kind: "ids", prefix: string, after: string, limit: number, freshness: Freshness]
  | readonly [kind: "instant", holdMs: number]
  | readonly [kind: "snapshot" | "salvage" | "next" | "end" | "unsupported"];

export type MessageFields =
  | readonly [kind: "frame" | "bulk", shard: number, fromRun: number, toRun: number, bytes: Uint8Array]
  | readonly [kind: "ask", shard: number, number: number, request: RequestFields]
  | readonly [kind: "reply", shard: number, number: number, verdict: number, value: EncodedValue]
  | readonly [kind: "report", report: NodeReport];

type PieceFields = readonly [offset: number, total: number, bytes: Uint8Array];

/** By their numbers. */
export const VERDICTS: readonly Verdict[] = ["done", "failed", "retry", "unknown"];

export function encodeMessage(message: Message): MessageFields {
  switch (message.kind) {
    case "frame":
      return [
        message.isBulk ? "bulk" : "frame",
        message.shard,
        message.fromRun,
        message.toRun,
        message.bytes,
      ];
    case "request":
      return ["ask", message.shard, message.number, encodeRequest(message.request)];
    case "reply":
      return ["reply", message.shard, message.number, VERDICTS.indexOf(message.verdict), message.value];
    case "report":
      return ["report", message.report];
    default:
      return unreachable(message);
  }
}

/** Null for a kind that a later release has added. */
export function decodeMessage(fields: MessageFields): Message | null {
  switch (fields[0]) {
    case "frame":
    case "bulk": {
      const [kind, shard, fromRun, toRun, bytes] = fields;
      return { kind: "frame", shard, fromRun, toRun, bytes, isBulk: kind === "bulk" };
    }
    case "ask": {
      const [, shard, number, request] = fields;
      return { kind: "request", shard, number, request: decodeRequest(request) };
    }
    case "reply": {
      const [, shard, number, verdict, value] = fields;
      return { kind: "reply", shard, number, verdict: VERDICTS[verdict] ?? "unknown", value };
    }
    case "report": {
      const [, report] = fields;
      return { kind: "report", report };
    }
    default:
      return null;
  }
}

function encodeRequest(request: Request): RequestFields {
  switch (request.kind) {
    case "call": {
      const { id, command, argument, once, ticket, isRetry } = request;
      const fields = ["call", id, command, argument, once, encodeTicket(ticket)] as const;
      return isRetry ? [...fields, true] : fields;
    }
    case "task":
      return ["task", request.task];
    case "inspect":
      return ["inspect", request.query, request.freshness];
    case "query":
      return ["query", request.id, request.query, request.argument, request.freshness];
    case "watch":
      return ["watch", request.id, request.query, request.argument, request.options];
    case "ids":
      return ["ids", request.page.prefix, request.page.after, request.page.limit, request.freshness];
    case "instant":
      return ["instant", request.holdMs];
    default:
      return [request.kind];
  }
}

function decodeRequest(fields: RequestFields): Request {
  switch (fields[0]) {
    case "call": {
      const [kind, id, command, argument, once, ticket, isRetry = false] = fields;
      return { kind, ticket: decodeTicket(ticket), id, command, once, argument, isRetry, caller: null };
    }
    case "task": {
      const [kind, task] = fields;
      return { kind, task };
    }
    case "inspect": {
      const [kind, query, freshness] = fields;
      return { kind, query, freshness };
    }
    case "query": {
      const [kind, id, query, argument, freshness] = fields;
      return { kind, id, query, argument, freshness };
    }
    case "watch": {
      const [kind, id, query, argument, options] = fields;
      return { kind, id, query, argument, options };
    }
    case "ids": {
      const [kind, prefix, after, limit, freshness] = fields;
      return { kind, page: { prefix, after, limit }, freshness };
    }
    case "instant": {
      const [kind, holdMs] = fields;
      return { kind, holdMs };
    }
    case "snapshot":
    case "salvage":
    case "next":
    case "end":
      return { kind: fields[0] };
    default:
      return { kind: "unsupported" };
  }
}

function encodeTicket({ node, incarnation, number, settled }: Ticket): TicketFields {
  return [node, incarnation, number, settled];
}

function decodeTicket([node, incarnation, number, settled]: TicketFields): Ticket {
  return { node, incarnation, number, settled };
}

export function encodePiece({ offset, total, bytes }: SnapshotPiece): PieceFields {
  return [offset, total, bytes];
}

export function decodePiece(value: unknown): SnapshotPiece {
  const [offset, total, bytes] = value as PieceFields;
  return { offset, total, bytes };
}
