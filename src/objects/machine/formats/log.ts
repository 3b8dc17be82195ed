// Operations as commands of the log. These are a released format, in which fields have positions instead of names; no
// other file knows these positions. The commands that only old logs have are in `legacy/`.
import { unreachable } from "../../../base/assert.js";
import type { Catalog, Entries } from "../catalog.js";
import type { Operation } from "../operations.js";
import { decodeBatch, encodeBatch } from "./batch.js";

/** The argument of each command, by its name. */
export interface LogArguments {
  /** An encoded `Batch`. */
  outcomes: Uint8Array;
  define: readonly [generation: number, entries: Entries];
  adopt: Catalog;
  amend: readonly [revision: number, entries: Entries];
}

export type LogName = keyof LogArguments;
type EncodedOperation = { [Name in LogName]: Readonly<Record<Name, LogArguments[Name]>> }[LogName];

/** Takes a place in the log, and changes nothing. It is stored as an empty list of logged calls. */
export const MARK = { batch: [] } as const;

export function encodeOperation(operation: Operation): EncodedOperation {
  switch (operation.kind) {
    case "batch":
      return { outcomes: encodeBatch(operation.batch) };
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
export const DECODERS: { readonly [Name in LogName]: (argument: LogArguments[Name]) => Operation } = {
  outcomes: (bytes) => ({ kind: "batch", batch: decodeBatch(bytes) }),
  define: ([generation, entries]) => ({ kind: "define", definition: { generation, entries } }),
  amend: ([revision, entries]) => ({ kind: "amend", amendment: { revision, entries } }),
  adopt: (catalog) => ({ kind: "adopt", catalog }),
};

/** Null for a mark, and for a command that only old logs have. */
export function decodeOperation(command: object): Operation | null {
  const name = Object.keys(command)[0] as LogName;
  return name in DECODERS ? DECODERS[name]((command as Record<LogName, never>)[name]) : null;
}
