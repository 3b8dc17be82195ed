// The limits of the cluster as part of the state: which value holds, and what is refused.
// `verify/store/model.search.test.ts` covers the count of live bytes through restarts and snapshots.
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType, type TxnRequest } from "../../../transport/proto/gen/rpc.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import {
  bytes,
  compact,
  del,
  put,
  putRequest,
  range,
  txn,
  txnRequest,
} from "../requests/requests-for-tests.js";
import { type LimitName, type LimitsChange, MAX_RAISED_ALARMS } from "./cluster-limits.js";
import type { KvCommand } from "./commands.js";

const QUOTA = "quota-backend-bytes";
const grant: KvCommand = { kind: "leaseGrant", request: { ID: 5n, TTL: 60 } };

async function open(medium = new MemoryMedium()) {
  const machine = await KvMachine.open(new MemoryRecordStore(medium));
  const refusalOf = (command: KvCommand): string | null => {
    const result = machine.apply(machine.decode(machine.encode(command)));
    return result.kind === "refused" ? result.refusal : null;
  };
  const change = (change: LimitsChange) => refusalOf({ kind: "limits", change });
  const set = (name: LimitName, value: number | null) => change({ kind: "override", name, value });
  const count = async (): Promise<LimitsChange> => {
    const answer = await machine.query({ kind: "liveBytes" });
    assert.ok(answer.kind === "liveBytes");
    return { kind: "count", count: answer.count };
  };
  return { machine, refusalOf, change, set, count };
}

test("the smallest of the members' flags holds, unless an operator has set the limit", async () => {
  const { machine, change, set } = await open();
  const flag = (member: number, value?: number) =>
    change({ kind: "flags", member, values: value === undefined ? {} : { [QUOTA]: value } });
  const steps = [
    [() => flag(1, 2000), 2000],
    [() => flag(2, 1000), 1000],
    [() => flag(1, 3000), 1000],
    [() => set(QUOTA, 0), 0],
    [() => set(QUOTA, 5000), 5000],
    [() => flag(2, 4000), 5000],
    [() => set(QUOTA, null), 3000],
    [() => flag(1), 4000],
    [() => flag(2), 0],
  ] as const;
  for (const [step, quota] of steps) {
    step();
    assert.deepEqual([machine.limits.quota, machine.limits.maxTxnOps], [quota, 128], String(step));
  }
});

test("at the quota whatever may add data is refused, until a compaction has freed space", async () => {
  const { machine, refusalOf, change, set, count } = await open();
  refusalOf(put("a", "x".repeat(700)));
  set(QUOTA, 1000);
  change(await count());
  assert.deepEqual([machine.limits.liveBytes, machine.limits.isNearlyFull], [733, false]);
  assert.equal(refusalOf(put("b", "x".repeat(1000))), "noSpace");
  assert.equal(refusalOf(put("b", "x".repeat(34))), null);
  assert.deepEqual([machine.limits.isNearlyFull, machine.limits.isFull], [true, false]);
  assert.equal(refusalOf(put("b", "x".repeat(167))), null);
  assert.deepEqual([machine.limits.liveBytes, machine.limits.isFull], [1000, true]);
  const nested = { requestTxn: txnRequest([], [{ requestPut: putRequest("c", "") }]) };
  assert.equal(refusalOf({ kind: "sessionOpen", id: 7 }), null);
  const write = { session: 7, number: 1, settled: 0 };
  const growing: KvCommand[] = [
    put("a", ""),
    grant,
    txn([], [], [nested]),
    { kind: "sessionWrite", write, command: put("a", "") },
  ];
  for (const command of growing) assert.equal(refusalOf(command), "noSpace");
  for (const command of [txn([], [{ requestRange: range("a") }]), del("a")])
    assert.equal(refusalOf(command), null);
  const early = await count();
  assert.equal(refusalOf(compact(machine.revision)), null);
  assert.ok(machine.limits.isFull && machine.limits.isCountDue);
  change(await count());
  change(early);
  assert.deepEqual([machine.limits.liveBytes, machine.limits.isCountDue], [200, false]);
  assert.equal(refusalOf(grant), null);
  assert.equal(machine.limits.liveBytes, 264);
});

test("a count that takes many slices has everything up to its start, and later writes are added to it", async () => {
  const medium = new MemoryMedium();
  const first = await open(medium);
  for (let i = 0; i < 6000; i += 1)
    first.refusalOf(put(i % 2 === 0 ? "often" : `k${10_000 + i}`.slice(1), "12"));
  await first.machine.commit(1, bytes(""));
  await first.machine.close();
  const { machine, refusalOf, change, set, count } = await open(medium);
  set(QUOTA, 1e9);
  let isDone = false;
  let meanwhile = 0;
  const counting = count().finally(() => {
    isDone = true;
  });
  for (; !isDone; meanwhile += 1) await refusalOf(put("often", "12"));
  change(await counting);
  assert.equal(machine.limits.liveBytes, (6000 + meanwhile) * (32 + 5 + 2));
});

test("raised alarms refuse what they do in etcd until they are cleared, also after a restart", async () => {
  const medium = new MemoryMedium();
  const first = await open(medium);
  const full = { memberID: 2n ** 64n - 1n, alarm: AlarmType.NOSPACE };
  const corrupt = { memberID: 0n, alarm: AlarmType.CORRUPT };
  for (const alarm of [full, corrupt, full]) first.change({ kind: "raise", alarm });
  await first.machine.commit(1, bytes(""));
  await first.machine.close();
  const { machine, refusalOf, change } = await open(medium);
  assert.deepEqual(machine.limits.state.raised, [corrupt, full]);
  const refusals = () => [put("a", ""), grant, del("a"), compact(1)].map(refusalOf);
  assert.deepEqual(refusals(), ["corrupt", "corrupt", "corrupt", "corrupt"]);
  change({ kind: "clear", alarm: corrupt });
  assert.deepEqual(refusals(), ["noSpace", "noSpace", null, null]);
  change({ kind: "clear", alarm: full });
  assert.deepEqual(refusals(), [null, null, null, "compacted"]);
  const raise = (id: number) => change({ kind: "raise", alarm: { ...full, memberID: BigInt(id) } });
  for (let id = 0; id < MAX_RAISED_ALARMS; id += 1) assert.equal(raise(id), null);
  assert.equal(raise(MAX_RAISED_ALARMS), "tooManyAlarms");
});

test("the limit on operations holds for writes and reads, and allows no deeper nesting", async () => {
  const { machine, refusalOf, set } = await open();
  const reads = (count: number) => txnRequest([], new Array(count).fill({ requestRange: range("a") }));
  const nested = (depth: number): TxnRequest =>
    txnRequest([], depth === 0 ? [] : [{ requestTxn: nested(depth - 1) }]);
  const check = async (request: TxnRequest, refusal: string | null) => {
    assert.equal(refusalOf({ kind: "txn", request }), refusal);
    assert.equal((await machine.query({ kind: "txn", request })).kind, refusal === null ? "txn" : "refused");
  };
  for (const limit of [3, 1000]) {
    set("max-txn-ops", limit);
    await check(reads(limit), null);
    await check(reads(limit + 1), "tooManyOps");
  }
  await check(nested(128), null);
  await check(nested(129), "tooManyOps");
});

test("replicas whose limits differ have different digests and hashes", async () => {
  const one = await open();
  const other = await open();
  one.set(QUOTA, 1000);
  other.set(QUOTA, 1001);
  assert.notEqual(one.machine.digest(), other.machine.digest());
  assert.notDeepEqual(await one.machine.query({ kind: "hash" }), await other.machine.query({ kind: "hash" }));
});
