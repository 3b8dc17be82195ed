// Sends operations to the store that a real etcd (3.7.5) has answered, and expects the same responses, revisions and
// errors. record.ts writes `answers.jsonl`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { concatBytes } from "../../src/base/bytes.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import type { KvRefusal } from "../../src/server/kv/state/commands.js";
import * as rpc from "../../src/transport/proto/gen/rpc.js";
import { checkpointing } from "../support/checkpointing.js";
import { type Answered, type Plain, plain, withoutTopHeader } from "./answers.js";
import { isPutReportedFirst, withoutLeasesIfKeysOnly } from "./differences.js";
import type { Operation } from "./operations.js";

const ERRORS: Partial<Record<KvRefusal, string>> = {
  emptyKey: "etcdserver: key is not provided",
  keyNotFound: "etcdserver: key not found",
  valueProvided: "etcdserver: value is provided",
  leaseProvided: "etcdserver: lease is provided",
  leaseNotFound: "etcdserver: requested lease not found",
  leaseExists: "etcdserver: lease already exists",
  leaseTtlTooLarge: "etcdserver: too large lease TTL",
  tooManyOps: "etcdserver: too many operations in txn request",
  duplicateKey: "etcdserver: duplicate key given in txn request",
  compacted: "etcdserver: mvcc: required revision has been compacted",
  futureRevision: "etcdserver: mvcc: required revision is a future revision",
  invalidSortOption: "etcdserver: invalid sort option",
  noSpace: "etcdserver: mvcc: database space exceeded",
  corrupt: "etcdserver: corrupt cluster",
};

/** Makes checkpoints of the index take several commits. */
const PACE = checkpointing(50, 3, 0, 3);

const BYTES = new Set(["key", "rangeEnd", "value"]);

/** Converts text back to bytes and leases, at any depth. */
function revive(value: Plain, name = ""): unknown {
  if (Array.isArray(value)) return value.map((one) => revive(one));
  if (typeof value === "string") return BYTES.has(name) ? Buffer.from(value, "latin1") : BigInt(value);
  if (typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([field, one]) => [field, revive(one, field)]));
}

function operationOf(answered: Answered): Operation {
  const request = revive(answered.request) as never;
  switch (answered.operation) {
    case "range":
      return { kind: "range", request: rpc.RangeRequest.fromPartial(request) };
    case "put":
      return { kind: "put", request: rpc.PutRequest.fromPartial(request) };
    case "deleteRange":
      return { kind: "deleteRange", request: rpc.DeleteRangeRequest.fromPartial(request) };
    case "txn":
      return { kind: "txn", request: rpc.TxnRequest.fromPartial(request) };
    case "compact":
      return { kind: "compact", request: rpc.CompactionRequest.fromPartial(request) };
    case "leaseGrant":
      return { kind: "leaseGrant", request: rpc.LeaseGrantRequest.fromPartial(request) };
    case "leaseRevoke":
      return { kind: "leaseRevoke", request: rpc.LeaseRevokeRequest.fromPartial(request) };
  }
}

const lines = readFileSync(join("test", "etcd-answers", "answers.jsonl"), "utf8")
  .trim()
  .split("\n");
const expected = lines.map((line) => JSON.parse(line) as Answered);

function comparable({ request, ...answer }: Pick<Answered, "request">): unknown {
  return JSON.parse(withoutLeasesIfKeysOnly(JSON.stringify(request), JSON.stringify(answer)));
}

async function replay(restartEvery: number): Promise<void> {
  const medium = new MemoryMedium();
  let machine = await KvMachine.open(new MemoryRecordStore(medium), PACE);
  for (const [i, answered] of expected.entries()) {
    const operation = operationOf(answered);
    const result = await (operation.kind === "range"
      ? machine.query(operation)
      : machine.apply(machine.decode(machine.encode(operation))));
    assert.ok(result.kind === "refused" || "response" in result);
    if (result.kind === "range") assert.deepEqual(await encodedAnswer(machine, operation), result.response);
    const { operation: kind, request } = answered;
    const found =
      result.kind === "refused"
        ? { operation: kind, request, error: ERRORS[result.refusal] ?? "(etcd has no such answer)" }
        : {
            operation: kind,
            request,
            revision: result.revision,
            response: plain(withoutTopHeader(result.response)),
          };
    if (kind !== "txn" || !isPutReportedFirst(answered.error ?? "", found.error ?? "")) {
      assert.deepEqual(comparable(found), comparable(answered), `operation ${i + 1} of answers.jsonl`);
    }
    if (i % restartEvery !== restartEvery - 1) continue;
    await machine.commit(i, Buffer.from("meta"));
    await machine.close();
    machine = await KvMachine.open(new MemoryRecordStore(medium), PACE);
  }
}

/** The same answer as a server sends it. */
async function encodedAnswer(machine: KvMachine, operation: ReturnType<typeof operationOf>) {
  assert.ok(operation.kind === "range");
  const answer = await machine.query({ kind: "encodedRange", request: operation.request });
  assert.ok(answer.kind === "encodedRange");
  return rpc.RangeResponse.decode(concatBytes(answer.parts));
}

describe("answers of etcd", () => {
  test("are the same as the store's", () => replay(Number.POSITIVE_INFINITY));
  test("are the same with a restart after every operation", () => replay(1));
  test("are the same with occasional restarts", () => replay(17));
});
