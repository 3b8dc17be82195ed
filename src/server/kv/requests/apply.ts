// Executes a command. Every request, valid or not, gets a result or a refusal. The answer depends only on the state and
// the request, so it is the same on every replica.

import { unreachable } from "../../../base/assert.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { Steps } from "../reads/steps.js";
import type { Caller } from "../state/accounts.js";
import type { SessionWrite } from "../state/client-sessions.js";
import type { ClientCommand, KvCommand, KvRefusal, KvResult } from "../state/commands.js";
import { encodeLimits } from "../state/limits-codec.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { executeOrder } from "./account-orders.js";
import { refusalByLimits } from "./admission.js";
import { answerToKeep, decodeAnswer } from "./answer-codec.js";
import { authorize, ownerOf } from "./authorize.js";
import { checkCommand } from "./check.js";
import { endLeases } from "./lease-steps.js";
import { executeStep } from "./migration.js";
import { executeDelete, executePut, executeTxn } from "./txn.js";

type Outcome = KvResult | KvRefusal;

/** Commands that may take any time. */
type LongCommand = Extract<
  KvCommand,
  { kind: "deleteRange" | "txn" | "leaseRevoke" | "leaseExpiry" | "sessionWrite" }
>;
type ShortCommand = Exclude<KvCommand, LongCommand>;

/** Executes it without a pause. */
export function applyCommand(store: MvccStore, command: KvCommand): KvResult {
  const budget = { left: Number.POSITIVE_INFINITY };
  return isLong(command)
    ? applyLong(store, command, budget).next().value!
    : applyShort(store, command, budget);
}

export function applyShort(store: MvccStore, command: ShortCommand, budget: Budget): KvResult {
  return resultOf(store, refusalOf(store, command) ?? execute(store, command, budget));
}

function refusalOf(store: MvccStore, command: KvCommand): KvRefusal | null {
  const { limits } = store;
  return (
    checkCommand(command, limits.maxTxnOps) ??
    authorize(store, command.caller, command) ??
    refusalByLimits(limits, command)
  );
}

function resultOf(store: MvccStore, outcome: Outcome): KvResult {
  if (typeof outcome !== "string") return outcome;
  store.digest.refusal(outcome);
  return { kind: "refused", revision: store.revision, refusal: outcome };
}

export function isLong(command: KvCommand): command is LongCommand {
  const { kind } = command;
  return (
    kind === "txn" ||
    kind === "sessionWrite" ||
    kind === "deleteRange" ||
    kind === "leaseRevoke" ||
    kind === "leaseExpiry"
  );
}

/** Where it pauses has no influence on the result or the state. */
export function* applyLong(store: MvccStore, command: LongCommand, budget: Budget): Steps<KvResult> {
  const refusal = refusalOf(store, command);
  if (refusal !== null) return resultOf(store, refusal);
  switch (command.kind) {
    case "deleteRange": {
      store.beginChange();
      const response = yield* executeDelete(store, command.request, budget);
      store.endChange();
      return { kind: "deleteRange", revision: store.revision, response };
    }
    case "txn": {
      const response = yield* executeTxn(store, command.request, true, budget);
      if (typeof response === "string") return resultOf(store, response);
      return { kind: "txn", revision: store.revision, response };
    }
    case "leaseRevoke": {
      const lease = store.leases.get(command.request.ID);
      if (lease === undefined) return resultOf(store, "leaseNotFound");
      yield* endLeases(store, [lease], budget);
      return { kind: "leaseRevoke", revision: store.revision, response: { header: undefined } };
    }
    case "leaseExpiry": {
      const leases = store.expiredLeases(command.ballot, command.leases);
      if (command.inOneRevision === true) yield* endLeases(store, leases, budget);
      else for (const lease of leases) yield* endLeases(store, [lease], budget);
      return { kind: "leaseExpiry", revision: store.revision, ended: leases.size };
    }
    case "sessionWrite":
      return resultOf(
        store,
        yield* executeOnce(store, command.write, command.command, command.caller, budget),
      );
    default:
      return unreachable(command);
  }
}

function execute(store: MvccStore, command: ShortCommand, budget: Budget): Outcome {
  switch (command.kind) {
    case "put": {
      const { request } = command;
      if (request.lease !== 0n && store.leases.get(request.lease) === undefined) return "leaseNotFound";
      if ((request.ignoreValue || request.ignoreLease) && !store.has(request.key)) return "keyNotFound";
      store.beginChange();
      const response = executePut(store, request, budget);
      store.endChange();
      return { kind: "put", revision: store.revision, response };
    }
    case "compact": {
      const refused = store.compact(command.request.revision);
      return refused ?? { kind: "compact", revision: store.revision, response: { header: undefined } };
    }
    case "leaseGrant": {
      const { ID, TTL } = command.request;
      if (store.leases.get(ID) !== undefined) return "leaseExists";
      const owner = ownerOf(store, command.caller);
      const most = store.limits.values["max-leases-per-user"];
      if (most > 0 && store.leases.countOf(owner) >= most && store.accounts.isLimited(command.caller!.name))
        return "tooManyLeases";
      store.grantLease(ID, TTL, owner);
      const response = { header: undefined, ID, TTL, error: "" };
      return { kind: "leaseGrant", revision: store.revision, response };
    }
    case "leaseTimes":
      store.beginLeaseTimes(command.ballot);
      return { kind: "leaseTimes", revision: store.revision };
    case "leaseCheckpoint":
      store.checkpointLeases(command.ballot, command.number, command.leases);
      return { kind: "leaseCheckpoint", revision: store.revision };
    case "sessionOpen": {
      const id = store.sessions.open(command.id, ownerOf(store, command.caller));
      store.digest.session(id, 0);
      return { kind: "sessionOpen", revision: store.revision, id };
    }
    case "sessionExpiry": {
      const closed = store.sessions.closeUnused(command.sessions);
      return { kind: "sessionExpiry", revision: store.revision, closed };
    }
    case "limits":
      if (!store.limits.change(command.change)) return "tooManyAlarms";
      store.digest.limits(encodeLimits(store.limits));
      return { kind: "limits", revision: store.revision };
    case "accounts":
      return executeOrder(store, command.order) ?? { kind: "accounts", revision: store.revision };
    case "migration":
      return executeStep(store, command.step) ?? { kind: "migration", revision: store.revision };
    default:
      return unreachable(command);
  }
}

/** Executes a write of a session, or returns its first result if it is a repeat. */
function* executeOnce(
  store: MvccStore,
  write: SessionWrite,
  asked: ClientCommand,
  caller: Caller | undefined,
  budget: Budget,
): Steps<Outcome> {
  const known = store.sessions.begin(write, ownerOf(store, caller));
  if (typeof known === "string") return known;
  if (known !== null) return decodeAnswer(known);
  store.digest.session(write.session, write.number);
  const command = caller === undefined ? asked : { ...asked, caller };
  const result = isLong(command)
    ? yield* applyLong(store, command, budget)
    : applyShort(store, command, budget);
  store.sessions.keep(write, yield* answerToKeep(result, budget));
  return result;
}
