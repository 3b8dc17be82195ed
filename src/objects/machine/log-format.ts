// Operations as commands of the log. These are a released format, in which fields have positions instead of names; no
// other file knows these positions.
import { unreachable } from "../../base/assert.js";
import { batchBytes, batchIn } from "./batch-format.js";
import type { Ticket } from "./call-sessions.js";
import type { Catalog, Entries } from "./catalog.js";
import type { Call, DueAlarm, Operation, RoutedCall } from "./operations.js";

export type TicketFields = readonly [node: number, incarnation: number, number: number, settled: number];
type CallFields = readonly [id: string, command: string, once: string, argument?: unknown];
type RoutedFields = readonly [ticket: TicketFields, call: CallFields];
type DueFields = readonly [id: string, time: number, only?: string];

/** The argument of each command, by its name. */
export interface LogArguments {
  /** See `batch-format.ts`. */
  outcomes: Uint8Array;
  call: CallFields;
  routed: RoutedFields;
  batch: readonly RoutedFields[];
  alarm: DueFields;
  postpone: DueFields;
  migrate: readonly [id: string, from: number, to: number, state: Uint8Array];
  effectDone: string;
  effectFailed: readonly [id: string, time: number];
  define: readonly [generation: number, entries: Entries];
  adopt: Catalog;
  amend: readonly [revision: number, entries: Entries];
}

export type LogName = keyof LogArguments;
export type LogCommand = { [Name in LogName]: Readonly<Record<Name, LogArguments[Name]>> }[LogName];

export function logCommandOf(operation: Operation): LogCommand {
  switch (operation.kind) {
    case "outcomes":
      return { outcomes: batchBytes(operation.batch) };
    case "call":
      return { call: callFields(operation.call) };
    case "routed":
      return { routed: routedFields(operation.routed) };
    case "batch":
      return { batch: operation.calls.map(routedFields) };
    case "alarm":
      return { alarm: dueFields(operation.due) };
    case "postpone":
      return { postpone: dueFields(operation.due) };
    case "migrate": {
      const { id, from, to, state } = operation.migrated;
      return { migrate: [id, from, to, state] };
    }
    case "effectDone":
      return { effectDone: operation.id };
    case "effectFailed":
      return { effectFailed: [operation.failed.id, operation.failed.time] };
    case "define":
      return { define: [operation.definition.generation, operation.definition.entries] };
    case "amend":
      return { amend: [operation.amendment.revision, operation.amendment.entries] };
    case "adopt":
      return { adopt: operation.catalog };
    default:
      return unreachable(operation);
  }
}

/** For each command, the operation that its argument stands for. */
export const OPERATION_IN: { readonly [Name in LogName]: (argument: LogArguments[Name]) => Operation } = {
  outcomes: (bytes) => ({ kind: "outcomes", batch: batchIn(bytes) }),
  call: (fields) => ({ kind: "call", call: callIn(fields) }),
  routed: (fields) => ({ kind: "routed", routed: routedIn(fields) }),
  batch: (calls) => ({ kind: "batch", calls: calls.map(routedIn) }),
  alarm: (fields) => ({ kind: "alarm", due: dueIn(fields) }),
  postpone: (fields) => ({ kind: "postpone", due: dueIn(fields) }),
  migrate: ([id, from, to, state]) => ({ kind: "migrate", migrated: { id, from, to, state } }),
  effectDone: (id) => ({ kind: "effectDone", id }),
  effectFailed: ([id, time]) => ({ kind: "effectFailed", failed: { id, time } }),
  define: ([generation, entries]) => ({ kind: "define", definition: { generation, entries } }),
  amend: ([revision, entries]) => ({ kind: "amend", amendment: { revision, entries } }),
  adopt: (catalog) => ({ kind: "adopt", catalog }),
};

export function operationIn(command: LogCommand): Operation {
  const name = Object.keys(command)[0] as LogName;
  return OPERATION_IN[name]((command as Record<LogName, never>)[name]);
}

/** Without an argument it has three fields, because `undefined` is not JSON. */
function callFields({ id, command, once, argument }: Call): CallFields {
  return argument === undefined ? [id, command, once] : [id, command, once, argument];
}

function callIn([id, command, once, argument]: CallFields): Call {
  return { id, command, once, argument };
}

export function ticketFields({ node, incarnation, number, settled }: Ticket): TicketFields {
  return [node, incarnation, number, settled];
}

export function ticketIn([node, incarnation, number, settled]: TicketFields): Ticket {
  return { node, incarnation, number, settled };
}

function routedFields({ ticket, call }: RoutedCall): RoutedFields {
  return [ticketFields(ticket), callFields(call)];
}

function routedIn([ticket, call]: RoutedFields): RoutedCall {
  return { ticket: ticketIn(ticket), call: callIn(call) };
}

function dueFields({ id, time, only }: DueAlarm): DueFields {
  return only === undefined ? [id, time] : [id, time, only];
}

function dueIn([id, time, only]: DueFields): DueAlarm {
  return { id, time, only };
}
