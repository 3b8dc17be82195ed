// Long reads while other things happen to the machine: commands, a compaction, a snapshot that replaces the state,
// cancelled requests, and closing.
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../base/bytes.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { RangeResponse } from "../../../transport/proto/gen/rpc.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import type { KvAnswer, KvQuery } from "../state/commands.js";
import { bytes, compact, del, put, range, text, txnRequest } from "./requests-for-tests.js";

const KEYS = 3_000;
const everything = (revision = 0) => range("\0", { rangeEnd: "\0", revision });

/** A machine with many keys whose value is "old". The test decides when each turn of the event loop happens. */
async function make() {
  const medium = new MemoryMedium();
  let isFree = true;
  const waiting: (() => void)[] = [];
  const yieldToLoop = () =>
    isFree ? Promise.resolve() : new Promise<void>((resolve) => waiting.push(resolve));
  const machine = await KvMachine.open(new MemoryRecordStore(medium, yieldToLoop));
  for (let i = 0; i < KEYS; i += 1) machine.apply(put(`key-${i}`, "old"));
  isFree = false;
  const next = async () => {
    for (const go of waiting.splice(0)) go();
    await new Promise(setImmediate);
  };
  /** Other work no longer waits for turns. The reads continue when the returned function is called. */
  const hold = () => {
    isFree = true;
    const held = waiting.splice(0);
    return () => {
      for (const go of held) go();
    };
  };
  /** Whether the first compaction has freed what it should. */
  const isFreed = async (revision: number) => {
    await machine.commit(1, bytes(""));
    await machine.settled();
    return new MemoryRecordStore(medium).scan(0, 0, 1)[0]!.main > revision;
  };
  return { machine, next, hold, isFreed };
}

function kvsOf(answer: KvAnswer): readonly KeyValue[] {
  switch (answer.kind) {
    case "range":
      return answer.response.kvs;
    case "encodedRange":
      return RangeResponse.decode(concatBytes(answer.parts)).kvs;
    case "txn":
      return answer.response.responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
    default:
      throw new TypeError(answer.kind);
  }
}

const half = (key: string, rangeEnd: string) => ({ requestRange: range(key, { rangeEnd }) });
const QUERIES: readonly KvQuery[] = [
  { kind: "range", request: everything() },
  { kind: "encodedRange", request: everything() },
  { kind: "txn", request: txnRequest([], [half("\0", "key-2"), half("key-2", "\0")]) },
];

for (const query of QUERIES) {
  test(`a long ${query.kind} sees a single revision while commands and a compaction are executed`, async () => {
    const { machine, next, hold, isFreed } = await make();
    const { revision } = await machine.query({ kind: "status" });
    const answer = machine.query(query);
    await next();
    for (let i = 0; i < KEYS; i += 1) machine.apply(put(`key-${i}`, "new"));
    machine.apply(del("key-1", "key-2"));
    machine.apply(compact(revision + KEYS + 1));
    await next();
    const goOn = hold();
    assert.ok(!(await isFreed(revision)));
    goOn();
    const found = await answer;
    assert.equal(found.revision, revision);
    assert.equal(kvsOf(found).length, KEYS);
    assert.ok(kvsOf(found).every(({ value }) => text(value) === "old"));
    assert.ok(await isFreed(revision));
  });

  test(`a long ${query.kind} that is cancelled ends at once, and does not keep records from being freed`, async () => {
    const { machine, next, hold, isFreed } = await make();
    const controller = new AbortController();
    const answer = machine.query(query, controller.signal);
    await next();
    for (let i = 0; i < KEYS; i += 1) machine.apply(put(`key-${i}`, "new"));
    machine.apply(compact(2 * KEYS + 1));
    controller.abort(new Error("nobody waits"));
    await assert.rejects(async () => answer, /nobody waits/);
    hold();
    assert.ok(await isFreed(KEYS + 1));
  });
}

test("when a read ends, only its own revision is released", async () => {
  const { machine, next, hold, isFreed } = await make();
  for (let i = 0; i < KEYS; i += 1) machine.apply(put(`key-${i}`, "new"));
  const ranges = [half("key-1", "key-12"), half("key-2", "key-22")];
  const short = machine.query({ kind: "txn", request: txnRequest([], ranges) });
  const long = machine.query({ kind: "range", request: everything(KEYS + 1) });
  let isEnded = false;
  void Promise.resolve(short).then(() => {
    isEnded = true;
  });
  while (!isEnded) await next();
  machine.apply(compact(2 * KEYS + 1));
  const goOn = hold();
  assert.ok(!(await isFreed(KEYS + 1)));
  goOn();
  assert.ok(kvsOf(await long).every(({ value }) => text(value) === "old"));
  assert.ok(kvsOf(await short).every(({ value }) => text(value) === "new"));
  assert.ok(await isFreed(KEYS + 1));
});

test("if a snapshot replaces the state during a read, the answer comes from the new state", async () => {
  const { machine, next, hold } = await make();
  const other = await KvMachine.open(new MemoryRecordStore());
  for (let i = 0; i < 2 * KEYS; i += 1) other.apply(put(`key-${i}`, "new"));
  other.apply(compact(KEYS + 2));
  const newest = machine.query({ kind: "range", request: everything() });
  const old = machine.query({ kind: "range", request: everything(KEYS + 1) });
  await next();
  const goOn = hold();
  await machine.restore(other.snapshot());
  goOn();
  const found = await newest;
  assert.equal(found.revision, 2 * KEYS + 1);
  assert.equal(kvsOf(found).length, 2 * KEYS);
  assert.ok(kvsOf(found).every(({ value }) => text(value) === "new"));
  const { revision } = found;
  assert.deepEqual(await old, { kind: "refused", revision, refusal: "compacted" });
});

test("reads in progress when the machine is closed fail with an error that says so", async () => {
  const { machine, next, hold } = await make();
  const answers = QUERIES.map((query) => machine.query(query));
  await next();
  const late = machine.query(QUERIES[0]!);
  const ends = [...answers, late].map((answer) =>
    assert.rejects(async () => answer, { name: "StateClosed" }),
  );
  hold();
  await machine.close();
  await Promise.all(ends);
});
