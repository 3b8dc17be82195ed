// Executes a command. Every request, valid or not, gets a result or a refusal. The answer depends only on the state and
// the request, so it is the same on every replica.
import { unreachable } from "../../../base/assert.js";
import type { SessionWrite } from "../state/client-sessions.js";
import type { ClientCommand, KvCommand, KvRefusal, KvResult } from "../state/commands.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { decodeAnswer, encodeAnswer } from "./answer-codec.js";
import { checkCommand } from "./check.js";
import { executeDelete, executePut, executeTxn } from "./txn.js";

export function applyCommand(store: MvccStore, command: KvCommand): KvResult {
  const outcome = execute(store, command);
  if (typeof outcome !== "string") return outcome;
  store.digest.refusal(outcome);
  return { kind: "refused", revision: store.revision, refusal: outcome };
}

function execute(store: MvccStore, command: KvCommand): KvResult | KvRefusal {
  const refusal = checkCommand(command);
  if (refusal !== null) return refusal;
  switch (command.kind) {
    case "put": {
      const { request } = command;
      if (request.lease !== 0n && store.leases.get(request.lease) === undefined) return "leaseNotFound";
      if ((request.ignoreValue || request.ignoreLease) && !store.has(request.key)) return "keyNotFound";
      store.beginChange();
      const response = executePut(store, request);
      store.endChange();
      return { kind: "put", revision: store.revision, response };
    }
    case "deleteRange": {
      store.beginChange();
      const response = executeDelete(store, command.request);
      store.endChange();
      return { kind: "deleteRange", revision: store.revision, response };
    }
    case "txn": {
      const response = executeTxn(store, command.request);
      return typeof response === "string" ? response : { kind: "txn", revision: store.revision, response };
    }
    case "compact": {
      const refused = store.compact(command.request.revision);
      return refused ?? { kind: "compact", revision: store.revision, response: { header: undefined } };
    }
    case "leaseGrant": {
      const { ID, TTL } = command.request;
      if (store.leases.get(ID) !== undefined) return "leaseExists";
      store.grantLease(ID, TTL);
      const response = { header: undefined, ID, TTL, error: "" };
      return { kind: "leaseGrant", revision: store.revision, response };
    }
    case "leaseRevoke": {
      const lease = store.leases.get(command.request.ID);
      if (lease === undefined) return "leaseNotFound";
      store.endLeases([lease]);
      return { kind: "leaseRevoke", revision: store.revision, response: { header: undefined } };
    }
    case "leaseTimes":
      store.beginLeaseTimes(command.ballot);
      return { kind: "leaseTimes", revision: store.revision };
    case "leaseExpiry": {
      const ended = store.expireLeases(command.ballot, command.leases, command.inOneRevision);
      return { kind: "leaseExpiry", revision: store.revision, ended };
    }
    case "leaseCheckpoint":
      store.checkpointLeases(command.ballot, command.number, command.leases);
      return { kind: "leaseCheckpoint", revision: store.revision };
    case "sessionOpen": {
      const id = store.sessions.open(command.id);
      store.digest.session(id, 0);
      return { kind: "sessionOpen", revision: store.revision, id };
    }
    case "sessionWrite":
      return executeOnce(store, command.write, command.command);
    case "sessionExpiry": {
      const closed = store.sessions.closeUnused(command.sessions);
      return { kind: "sessionExpiry", revision: store.revision, closed };
    }
    default:
      return unreachable(command);
  }
}

/** Executes a write of a session, or returns its first result if it is a repeat. */
function executeOnce(store: MvccStore, write: SessionWrite, command: ClientCommand): KvResult | KvRefusal {
  const known = store.sessions.begin(write);
  if (typeof known === "string") return known;
  if (known !== null) return decodeAnswer(known);
  store.digest.session(write.session, write.number);
  const result = applyCommand(store, command);
  store.sessions.keep(write, encodeAnswer(result));
  return result;
}
