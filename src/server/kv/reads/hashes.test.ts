// The hash of keys and their history, by which operators compare members.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StateClosed } from "../../../library/machine/machine.js";
import { KvMachine } from "../machine.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { bytes, compact, del, put } from "../requests/requests-for-tests.js";
import type { KvAnswer, KvCommand } from "../state/commands.js";

const WRITES: readonly KvCommand[] = [
  ...Array.from({ length: 1_000 }, (_, i) => put(`key-${i % 300}`, `${i}`)),
  del("key-1", "key-2"),
  put("key-1", "again"),
];

async function machineWith(
  commands: readonly KvCommand[],
  records = new MemoryRecordStore(),
): Promise<KvMachine> {
  const machine = await KvMachine.open(records);
  for (const command of commands) machine.apply(command);
  return machine;
}

async function hashOf(machine: KvMachine, upTo = 0) {
  const answer = await machine.query({ kind: "historyHash", upTo });
  assert.equal(answer.kind, "historyHash");
  return answer as Extract<KvAnswer, { kind: "historyHash" }>;
}

test("equal members have equal hashes, whatever is on disk or freed already", async () => {
  const steady = await machineWith([...WRITES, compact(800)]);
  const tossed = await machineWith(WRITES.slice(0, 500));
  await tossed.commit(1, bytes(""));
  for (const command of WRITES.slice(500)) tossed.apply(command);
  tossed.apply(compact(800));
  await tossed.commit(2, bytes(""));
  await tossed.settled();
  const expected = { kind: "historyHash", revision: 1_003, compactRevision: 800, hashRevision: 1_003 };
  const { hash, ...revisions } = await hashOf(steady);
  assert.deepEqual(revisions, expected);
  assert.deepEqual(await hashOf(tossed), { hash, ...expected });
});

test("the hash of a revision changes with any earlier write, and not with later ones", async () => {
  const machine = await machineWith(WRITES);
  const { hash } = await hashOf(machine, 900);
  machine.apply(put("key-1", "later"));
  assert.deepEqual(await hashOf(machine, 900), {
    kind: "historyHash",
    revision: 1_004,
    hash,
    compactRevision: -1,
    hashRevision: 900,
  });
  assert.notEqual((await hashOf(machine, 901)).hash, hash);
  const other = await machineWith([put("key-0", "x"), ...WRITES.slice(1)]);
  assert.notEqual((await hashOf(other, 900)).hash, hash);
});

test("a revision that is compacted or in the future has no hash", async () => {
  const machine = await machineWith([...WRITES, compact(800)]);
  const ask = (upTo: number) => machine.query({ kind: "historyHash", upTo });
  assert.equal((await hashOf(machine, 800)).hashRevision, 800);
  assert.deepEqual(await ask(799), { kind: "refused", revision: 1_003, refusal: "compacted" });
  assert.deepEqual(await ask(1_004), { kind: "refused", revision: 1_003, refusal: "futureRevision" });
});

test("hashing ends with its caller and with the machine, and starts again on a new state", async () => {
  const records = new MemoryRecordStore();
  const machine = await machineWith(WRITES, records);
  const controller = new AbortController();
  const canceled = machine.query({ kind: "historyHash", upTo: 0 }, controller.signal);
  controller.abort(new Error("canceled"));
  await assert.rejects(async () => canceled, /canceled/);

  const other = await machineWith([put("other", "state")]);
  const expected = await hashOf(other);
  const yieldToLoop = records.yieldToLoop.bind(records);
  const firstPause = new Promise<() => void>((pause) => {
    records.yieldToLoop = () => {
      records.yieldToLoop = yieldToLoop;
      return new Promise((goOn) => pause(goOn));
    };
  });
  const replaced = hashOf(machine);
  const goOn = await firstPause;
  await machine.restore(other.snapshot());
  goOn();
  assert.deepEqual(await replaced, expected);

  const closed = machine.query({ kind: "historyHash", upTo: 0 });
  await machine.close();
  await assert.rejects(async () => closed, StateClosed);
});
