// Commands that pause: they have the same effect as without a pause, and nobody sees a part of one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  RangeRequest_SortTarget,
} from "../../../transport/proto/gen/rpc.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { boundsOf } from "../state/bounds.js";
import type { ClientCommand, KvCommand, KvQuery } from "../state/commands.js";
import {
  bytes,
  compare,
  del,
  deleteRequest,
  put,
  putRequest,
  range,
  txn,
  txnRequest,
} from "./requests-for-tests.js";

const KEYS = 1_200;
const SLICE = 2_000;
/** The first commit writes a whole checkpoint, in many steps. */
const PACE = checkpointing(1, 2 * KEYS, 0, 100);

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
const all = range("k", { rangeEnd: "l" });
const allExist = compare("k", {
  rangeEnd: bytes("l"),
  target: Compare_CompareTarget.CREATE,
  result: Compare_CompareResult.GREATER,
});
const inSession = (command: ClientCommand): KvCommand => ({
  kind: "sessionWrite",
  write: { session: 1, number: 1, settled: 0 },
  command,
});

/** Every tenth key has lease 2, the others lease 1. They are not put in key order. */
async function filled(medium = new MemoryMedium(), value = "old"): Promise<KvMachine> {
  const machine = await KvMachine.open(new MemoryRecordStore(medium, turn), {
    ...PACE,
    commandBudget: SLICE,
  });
  for (const ID of [1n, 2n]) machine.apply({ kind: "leaseGrant", request: { ID, TTL: 60 } });
  machine.apply({ kind: "leaseTimes", ballot: 1 });
  machine.apply({ kind: "sessionOpen", id: 1 });
  for (let i = 0; i < KEYS; i += 1) {
    machine.apply(put(`k${(i * 7919) % KEYS}`, value, { lease: i % 10 === 0 ? 2n : 1n }));
  }
  return machine;
}

function pausesOf(machine: KvMachine, command: KvCommand, slot: number): Iterable<undefined> {
  return { [Symbol.iterator]: () => machine.applyInSteps(command, slot) };
}

const BOTH = [
  { id: 2n, grant: 2 },
  { id: 1n, grant: 1 },
];
const MIXED = txn(
  [allExist],
  [
    { requestPut: putRequest("a", "new") },
    { requestRange: range("a", { rangeEnd: "l" }) },
    { requestTxn: txnRequest([allExist], [{ requestDeleteRange: deleteRequest("k", "k5", true) }]) },
    { requestRange: all },
  ],
);

/** With the digests that release 0.2.0 has after them. */
const COMMANDS: readonly [string, KvCommand, number][] = [
  ["a delete", del("k", "l"), 1985889525186454],
  ["a delete with the previous values", del("k", "l", true), 1985889525186454],
  ["a comparison of a range", txn([allExist], [{ requestPut: putRequest("a", "new") }]), 6615805035390306],
  ["a transaction with ranges and a delete", MIXED, 1375820818510715],
  ["the same in a session", inSession(MIXED), 4935086589257624],
  ["a revoke", { kind: "leaseRevoke", request: { ID: 1n } }, 4500267930810877],
  ["an expiry", { kind: "leaseExpiry", ballot: 1, leases: BOTH, inOneRevision: true }, 747588215245271],
];

const VERSIONED: readonly KvQuery[] = [
  { kind: "range", request: range("k0") },
  { kind: "range", request: range("a") },
  { kind: "range", request: range("a", { revision: KEYS + 2 }) },
  { kind: "range", request: range("\0", { rangeEnd: "\0", limit: 3 }) },
  {
    kind: "txn",
    request: txnRequest([allExist, compare("a", {})], [{ requestRange: { ...all, limit: 3 } }]),
  },
  { kind: "historyHash", upTo: 0 },
];
const UNVERSIONED: readonly KvQuery[] = [
  { kind: "lease", id: 1n, keys: true },
  { kind: "lease", id: 2n, keys: false },
  { kind: "leases" },
  { kind: "hash" },
];
const askAll = (machine: KvMachine, queries: readonly KvQuery[]) =>
  Promise.all(queries.map((query) => machine.query(query)));

for (const [what, command, digest] of COMMANDS) {
  test(`${what} pauses, and nobody sees a part of it`, async () => {
    const steady = await filled();
    const before = await askAll(steady, VERSIONED);
    const hash = await steady.query({ kind: "hash" });
    const expected = steady.apply(command);
    const after = await askAll(steady, UNVERSIONED);

    const medium = new MemoryMedium();
    const machine = await filled(medium);
    const told: number[] = [];
    const interest = { bounds: boundsOf(bytes("a"), bytes("\0")), hidesPuts: false, hidesDeletes: false };
    const take = (_: unknown, upTo: number) => told.push(upTo) > 0;
    machine.watches.open({ ...interest, withPrevious: false }, 0, { take, compacted() {}, failed() {} });
    const committed = machine.commit(1, bytes(""));
    const steps = machine.applyInSteps(command, 2);
    const seen: Promise<unknown>[] = [];
    const waited: Promise<unknown>[] = [];
    let step = steps.next();
    for (let pauses = 0; step.done !== true; pauses += 1, step = steps.next()) {
      if (pauses % 8 === 0) seen.push(askAll(machine, VERSIONED));
      if (pauses % 8 === 0) waited.push(askAll(machine, UNVERSIONED));
      // A session's answer is encoded after the change is complete.
      if (machine.revision > KEYS + 1) seen.length = Math.min(seen.length, 1);
      else {
        await Promise.all(seen);
        const status = await machine.query({ kind: "status" });
        assert.deepEqual([status.kind === "status" && status.keys, told], [KEYS, []]);
      }
      machine.watches.wake();
      while (!machine.scrub(() => false).isEnd);
      await turn();
    }
    assert.ok(waited.length > 1);
    assert.deepEqual(step.value, expected);
    assert.deepEqual([machine.digest(), steady.digest()], [digest, digest]);
    for (const answers of await Promise.all(seen)) assert.deepEqual(answers, before);
    for (const answers of await Promise.all(waited)) assert.deepEqual(answers, after);
    while (told.length === 0) await turn();
    assert.deepEqual(told, [KEYS + 2]);
    await committed;
    assert.deepEqual(
      await (await KvMachine.open(new MemoryRecordStore(medium))).query({ kind: "hash" }),
      hash,
    );
  });
}

test("between the leases of one expiry, readers see whole revisions", async () => {
  const machine = await filled();
  const seen = new Set<string>();
  for (const _ of pausesOf(machine, { kind: "leaseExpiry", ballot: 1, leases: BOTH }, 1)) {
    const answer = await machine.query({ kind: "range", request: { ...all, countOnly: true } });
    if (answer.kind === "range") seen.add(`${answer.response.count} at ${answer.revision}`);
  }
  assert.deepEqual([...seen], [`${KEYS} at ${KEYS + 1}`, `${KEYS - KEYS / 10} at ${KEYS + 2}`]);
});

test("a transaction pauses while it sorts a range", async () => {
  const machine = await filled();
  const pauses = (sortTarget: RangeRequest_SortTarget) => {
    const ops = [{ requestPut: putRequest("a", "b") }, { requestRange: { ...all, sortTarget } }];
    return [...pausesOf(machine, txn([], ops), 1 + sortTarget)].length;
  };
  assert.ok(pauses(RangeRequest_SortTarget.MOD) > pauses(RangeRequest_SortTarget.KEY) + 5);
});

test("the commands of a slot share a slice, and the next slot has a new one", async () => {
  const machine = await filled();
  const pauses = (slot: number) => [...pausesOf(machine, put("a", "b"), slot)].length;
  const total = (slotOf: (i: number) => number) =>
    Array.from({ length: 1_000 }, (_, i) => pauses(slotOf(i))).reduce((sum, one) => sum + one);
  assert.deepEqual([total(() => 1), total((i) => 2 + i)], [9, 0]);
});

test("a session repeats a long answer, unless it is too long to keep", async () => {
  const command = inSession(del("k", "l", true));
  const short = await filled();
  assert.deepEqual(short.apply(command), short.apply(command));
  const long = await filled(new MemoryMedium(), "x".repeat(900));
  assert.equal(long.apply(command).kind, "deleteRange");
  assert.deepEqual(long.apply(command), { kind: "refused", revision: KEYS + 2, refusal: "answerNotKept" });
});

test("a machine that is closed within a command rejects the queries that wait for its end", async () => {
  const machine = await filled();
  machine.applyInSteps(del("k", "l"), 1).next();
  const rejected = assert.rejects(async () => machine.query({ kind: "leases" }), { name: "StateClosed" });
  await machine.close();
  await rejected;
});

test("a comparison in a read-only transaction and the keys of a lease show the state when they began", async () => {
  const machine = await filled();
  const queries = [VERSIONED[4]!, UNVERSIONED[0]!];
  const before = await askAll(machine, queries);
  let isDone = false;
  const asked = askAll(machine, queries).finally(() => {
    isDone = true;
  });
  await turn();
  await turn();
  assert.equal(isDone, false);
  machine.apply(put("a", "new"));
  machine.apply(del("k", "l"));
  assert.deepEqual(await asked, before);
});
