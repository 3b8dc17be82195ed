// Sessions of clients as part of the state: what a repeat gets, and what is kept for how long.
// `verify/store/model.search.test.ts` covers the rest.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { SEAL_BYTES } from "../records/record-store.js";
import { bytes, del, put, putRequest, range, txn } from "../requests/requests-for-tests.js";
import { SESSION_WINDOW } from "./client-sessions.js";
import type { ClientCommand, KvCommand, KvResult } from "./commands.js";

const open = (id: number): KvCommand => ({ kind: "sessionOpen", id });
const append = put("a", "1");

function write(session: number, number: number, settled = 0, command: ClientCommand = append): KvCommand {
  return { kind: "sessionWrite", write: { session, number, settled }, command };
}

function refusalIn(result: KvResult): string | null {
  return result.kind === "refused" ? result.refusal : null;
}

async function withSession(medium = new MemoryMedium()): Promise<KvMachine> {
  const machine = await KvMachine.open(new MemoryRecordStore(medium));
  machine.apply(open(7));
  return machine;
}

async function inUse(machine: KvMachine): Promise<number[]> {
  const answer = await machine.query({ kind: "sessions" });
  assert.ok(answer.kind === "sessions");
  return answer.sessions.map(({ id }) => id);
}

describe("a write of a session", () => {
  test("has one effect, and a repeat gets the first answer", async () => {
    const machine = await withSession();
    assert.equal(machine.apply(write(7, 1)).revision, 2);
    machine.apply(put("b", "1"));
    assert.equal(machine.apply(write(7, 1)).revision, 2);
    assert.equal(machine.apply(write(7, 2)).revision, 4);
  });

  test("that was refused is refused again, although it would now succeed", async () => {
    const machine = await withSession();
    const leased = write(7, 1, 0, put("a", "1", { lease: 5n }));
    assert.equal(refusalIn(machine.apply(leased)), "leaseNotFound");
    machine.apply({ kind: "leaseGrant", request: { ID: 5n, TTL: 60 } });
    assert.equal(refusalIn(machine.apply(leased)), "leaseNotFound");
  });

  test("has no effect once it is confirmed, or if the session is closed", async () => {
    const machine = await withSession();
    machine.apply(write(7, 1));
    machine.apply(write(7, 3, 2));
    for (const late of [1, 2]) assert.equal(refusalIn(machine.apply(write(7, late))), "writeNumber");
    assert.equal(refusalIn(machine.apply(write(8, 1))), "sessionClosed");
    assert.equal(machine.apply(write(7, 3, 2)).revision, 3);
  });

  test("is refused if its number is too far ahead", async () => {
    const machine = await withSession();
    assert.equal(refusalIn(machine.apply(write(7, SESSION_WINDOW + 1))), "writeNumber");
    assert.equal(refusalIn(machine.apply(write(7, SESSION_WINDOW))), null);
    assert.equal(refusalIn(machine.apply(write(7, SESSION_WINDOW + 1, 1))), null);
  });
});

describe("long answers", () => {
  const store = (length: number): ClientCommand => put("long", "x".repeat(length));
  const read = txn([], [{ requestRange: range("long") }, { requestPut: putRequest("a", "1") }]);

  test("are not kept beyond 1 MiB, but the write is not repeated", async () => {
    const machine = await withSession();
    machine.apply(store(1 << 20));
    assert.equal(refusalIn(machine.apply(write(7, 1, 0, read))), null);
    assert.equal(refusalIn(machine.apply(write(7, 1, 0, read))), "answerNotKept");
    const again = await KvMachine.open(new MemoryRecordStore());
    await again.restore(machine.snapshot());
    for (const one of [again, machine]) {
      assert.equal(refusalIn(one.apply(write(7, 1, 0, read))), "answerNotKept");
    }
    assert.equal(again.digest(), machine.digest());
  });

  test("make the session wait until some are confirmed; its first open write does not", async () => {
    const machine = await withSession();
    machine.apply(store(1_000_000));
    const results = [2, 3, 4, 5, 6, 7].map((number) => refusalIn(machine.apply(write(7, number, 0, read))));
    assert.deepEqual(results, [null, null, null, null, null, "sessionFull"]);
    assert.equal(refusalIn(machine.apply(write(7, 1, 0, read))), null);
    assert.equal(refusalIn(machine.apply(write(7, 7, 3, read))), null);
  });

  test("close the sessions that were unused for the longest time when all have too many", async () => {
    const machine = await KvMachine.open(new MemoryRecordStore());
    machine.apply(store(1_000_000));
    for (let id = 1; id <= 40; id += 1) {
      machine.apply(open(id));
      machine.apply(write(id, 1, 0, read));
      machine.apply(write(1, id + 1, id));
    }
    const ids = await inUse(machine);
    assert.equal(ids.length, 34);
    assert.deepEqual(ids.slice(-2), [40, 1], "the one in use stays");
    assert.ok(!ids.includes(2));
  });
});

test("only as many sessions are open as the state can keep", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  for (let id = 1; id <= 20_001; id += 1) machine.apply(open(id));
  const ids = await inUse(machine);
  assert.deepEqual([ids.length, ids[0]], [20_000, 2]);
});

test("a session that was used since a leader looked is not closed", async () => {
  const machine = await withSession();
  const seen = await machine.query({ kind: "sessions" });
  assert.ok(seen.kind === "sessions");
  machine.apply(write(7, 1));
  const expiry: KvCommand = { kind: "sessionExpiry", sessions: seen.sessions };
  assert.deepEqual(machine.apply(expiry), { kind: "sessionExpiry", revision: 2, closed: 0 });
  assert.deepEqual(await inUse(machine), [7]);
});

describe("stored sessions", () => {
  test("a store and a snapshot keep the format of earlier releases until a session is opened", async () => {
    const medium = new MemoryMedium();
    const machine = await KvMachine.open(new MemoryRecordStore(medium));
    const formats = async (slot: number): Promise<number[]> => {
      await machine.commit(slot, bytes(""));
      const { value } = await machine.snapshot().next();
      return [medium.head![SEAL_BYTES]!, (value as Uint8Array)[9]!];
    };
    machine.apply(append);
    assert.deepEqual(await formats(1), [2, 2]);
    machine.apply(open(1));
    assert.ok(machine.uncommittedBytes() > 0);
    assert.deepEqual(await formats(2), [4, 4]);
  });

  test("a busy session does not make the journal grow without limit", async () => {
    const medium = new MemoryMedium();
    const machine = await withSession(medium);
    const answer = del("b", "c", true);
    machine.apply(put("b", "x".repeat(10_000)));
    for (let slot = 1; slot <= 100; slot += 1) {
      machine.apply(write(7, slot, slot - 1, answer));
      machine.apply(put("b", "x".repeat(10_000)));
      await machine.commit(slot, bytes(""));
    }
    let stored = 0;
    for (const { sealed } of medium.chunks.values()) stored += sealed.length;
    assert.ok(stored < 200_000, `${stored} bytes`);
    const again = await KvMachine.open(new MemoryRecordStore(medium));
    assert.deepEqual(again.apply(write(7, 100, 0, answer)), machine.apply(write(7, 100, 0, answer)));
    assert.equal(again.digest(), machine.digest());
  });

  test("a commit that fails leaves its changes to the next one", async () => {
    const medium = new MemoryMedium();
    const machine = await withSession(medium);
    machine.apply(open(8));
    await machine.commit(1, bytes(""));
    machine.apply(write(7, 1));
    machine.apply({ kind: "sessionExpiry", sessions: [{ id: 8, lastUse: 2 }] });
    medium.isFull = true;
    const failing = machine.commit(2, bytes(""));
    machine.apply(open(9));
    await assert.rejects(failing);
    medium.isFull = false;
    await machine.commit(3, bytes(""));
    const again = await KvMachine.open(new MemoryRecordStore(medium));
    assert.deepEqual(await inUse(again), [7, 9]);
    again.apply(put("b", "1"));
    assert.equal(again.apply(write(7, 1)).revision, 2, "the first answer");
  });
});
