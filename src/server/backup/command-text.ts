// Says in one line what a command in the log asks for. Rule: it shows keys, but never a value or a password.

import type { DeleteRangeRequest, PutRequest, TxnRequest } from "../../transport/proto/gen/rpc.js";
import { decodeCommand } from "../kv/requests/codec.js";
import type { KvCommand } from "../kv/state/commands.js";

const SHOWN_OPERATIONS = 3;

/** Null for the members' own bookkeeping. */
export function describeKvCommand(bytes: Uint8Array): string | null {
  return describe(decodeCommand(bytes));
}

function describe(command: KvCommand): string | null {
  switch (command.kind) {
    case "put":
      return putText(command.request);
    case "deleteRange":
      return deleteText(command.request);
    case "txn": {
      const writes = writesOf(command.request);
      const more = writes.length > SHOWN_OPERATIONS ? `, and ${writes.length - SHOWN_OPERATIONS} more` : "";
      return `txn: ${writes.slice(0, SHOWN_OPERATIONS).join(", ")}${more}`;
    }
    case "sessionWrite":
      return describe(command.command);
    case "compact":
      return `compact ${command.request.revision}`;
    case "leaseGrant":
      return `lease grant ${command.request.ID.toString(16)}`;
    case "leaseRevoke":
      return `lease revoke ${command.request.ID.toString(16)}`;
    case "leaseExpiry":
      return "leases expire";
    case "accounts":
      return "users or roles";
    default:
      return null;
  }
}

function writesOf({ success, failure }: TxnRequest): string[] {
  return [...success, ...failure].flatMap(({ requestPut, requestDeleteRange, requestTxn }) => {
    if (requestPut) return putText(requestPut);
    if (requestDeleteRange) return deleteText(requestDeleteRange);
    return requestTxn ? writesOf(requestTxn) : [];
  });
}

function putText({ key }: PutRequest): string {
  return `put ${keyText(key)}`;
}

function deleteText({ key, rangeEnd }: DeleteRangeRequest): string {
  return rangeEnd.length === 0 ? `del ${keyText(key)}` : `del range ${keyText(key)} to ${keyText(rangeEnd)}`;
}

function keyText(key: Uint8Array): string {
  return JSON.stringify(Buffer.from(key).toString());
}
