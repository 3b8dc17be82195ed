// Leases as part of the state: when an expiry counts, and how they are stored. `verify/store/model.search.test.ts`
// covers the rest.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { describe, test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { KvMachine } from "../machine.js";
import { decodeHead } from "../persistence/head.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { SEAL_BYTES } from "../records/record-store.js";
import { bytes, compact, put } from "../requests/requests-for-tests.js";
import type { KvCommand } from "./commands.js";

function grant(id: bigint, ttl = 10): KvCommand {
  return { kind: "leaseGrant", request: { ID: id, TTL: ttl } };
}

function revoke(id: bigint): KvCommand {
  return { kind: "leaseRevoke", request: { ID: id } };
}

function expiry(ballot: number, id: bigint, number: number): KvCommand {
  return { kind: "leaseExpiry", ballot, leases: [{ id, grant: number }] };
}

async function idsOf(machine: KvMachine): Promise<readonly bigint[]> {
  const answer = await machine.query({ kind: "leases" });
  assert.ok(answer.kind === "leases");
  return answer.ids;
}

function headOf(medium: MemoryMedium) {
  return decodeHead(medium.head!.subarray(SEAL_BYTES));
}

describe("an expired lease", () => {
  async function withLease(): Promise<KvMachine> {
    const machine = await KvMachine.open(new MemoryRecordStore());
    machine.apply(grant(7n));
    machine.apply(put("a", "1", { lease: 7n }));
    machine.apply({ kind: "leaseTimes", ballot: 5 });
    return machine;
  }

  test("ends with its keys, in one revision", async () => {
    const machine = await withLease();
    machine.apply(put("b", "1", { lease: 7n }));
    assert.deepEqual(machine.apply(expiry(5, 7n, 1)), { kind: "leaseExpiry", revision: 4, ended: 1 });
    const status = await machine.query({ kind: "status" });
    assert.equal(status.kind === "status" && status.keys, 0);
  });

  test("has a revision of its own, unless it has no keys", async () => {
    const machine = await withLease();
    for (const id of [8n, 9n]) machine.apply(grant(id));
    machine.apply(put("b", "1", { lease: 9n }));
    const leases = [7n, 8n, 9n].map((id, i) => ({ id, grant: i + 1 }));
    const result = machine.apply(machine.decode(machine.encode({ kind: "leaseExpiry", ballot: 5, leases })));
    assert.deepEqual(result, { kind: "leaseExpiry", revision: 5, ended: 3 });
  });

  test("stays if a later leader has begun to keep the time", async () => {
    const machine = await withLease();
    machine.apply({ kind: "leaseTimes", ballot: 8 });
    assert.deepEqual(machine.apply(expiry(5, 7n, 1)), { kind: "leaseExpiry", revision: 2, ended: 0 });
    // A late command of the old leader does not make its expiries count again.
    machine.apply({ kind: "leaseTimes", ballot: 5 });
    machine.apply(expiry(5, 7n, 1));
    assert.deepEqual(await idsOf(machine), [7n]);
  });

  test("stays if it was granted again in the meantime", async () => {
    const machine = await withLease();
    machine.apply(revoke(7n));
    machine.apply(grant(7n));
    machine.apply(expiry(5, 7n, 1));
    assert.deepEqual(await idsOf(machine), [7n]);
    machine.apply(expiry(5, 7n, 2));
    assert.deepEqual(await idsOf(machine), []);
  });
});

describe("leases that expire together, before protocol version 5", () => {
  const COUNT = 200;
  /** The revision in which they end. */
  const END = COUNT + 2;
  /** A checkpoint of the index with every commit. */
  const PACE = checkpointing(1, 1_000, 0, 1_000);

  /** Each lease has a key. Returns the state after they have ended, and what happened then. */
  async function ended() {
    const medium = new MemoryMedium();
    const machine = await KvMachine.open(new MemoryRecordStore(medium), PACE);
    for (let i = 1; i <= COUNT; i += 1) {
      machine.apply(grant(BigInt(i)));
      machine.apply(put(`key-${i}`, "1", { lease: BigInt(i) }));
    }
    machine.apply({ kind: "leaseTimes", ballot: 5 });
    const leases = Array.from({ length: COUNT }, (_, i) => ({ id: BigInt(i + 1), grant: i + 1 }));
    const command = { kind: "leaseExpiry", ballot: 5, leases: [...leases, leases[0]!] } as const;
    const encoded = machine.encode({ ...command, inOneRevision: true });
    assert.equal(encoded[0], 8, "the kind in the logs of 0.2.0");
    const result = machine.apply(machine.decode(encoded));
    await machine.commit(1, bytes(""));
    const recordsAtEnd = () => new MemoryRecordStore(medium).scan(END, 0, COUNT).length;
    return { medium, machine, result, recordsAtEnd };
  }

  test("take one revision, and few records", async () => {
    const { medium, machine, result, recordsAtEnd } = await ended();
    assert.deepEqual(result, { kind: "leaseExpiry", revision: END, ended: COUNT });
    assert.ok(recordsAtEnd() > 1 && recordsAtEnd() < COUNT / 10, `${recordsAtEnd()} records`);
    const again = await KvMachine.open(new MemoryRecordStore(medium));
    assert.deepEqual(await again.query({ kind: "hash" }), await machine.query({ kind: "hash" }));
  });

  test("leave records until a compaction after their revision", async () => {
    const { medium, machine, recordsAtEnd } = await ended();
    const before = recordsAtEnd();
    const compactAt = async (revision: number, slot: number): Promise<void> => {
      machine.apply(put("later", "1"));
      machine.apply(compact(revision));
      await machine.commit(slot, bytes(""));
      await machine.settled();
      await machine.commit(slot + 1, bytes(""));
    };
    await compactAt(END, 2);
    // The one more is the put.
    assert.equal(recordsAtEnd(), before + 1);
    await compactAt(END + 1, 4);
    assert.deepEqual(
      new MemoryRecordStore(medium).scan(0, 0, COUNT).map(({ main }) => main),
      [END + 1, END + 2],
    );
    const again = await KvMachine.open(new MemoryRecordStore(medium));
    assert.deepEqual(await again.query({ kind: "hash" }), await machine.query({ kind: "hash" }));
  });
});

describe("a checkpoint of a lease", () => {
  function checkpoint(ballot: number, number: number, remainingMs: number, grant = 1): KvCommand {
    return { kind: "leaseCheckpoint", ballot, number, leases: [{ id: -7n, grant, remainingMs }] };
  }

  async function withCheckpoint(medium = new MemoryMedium()): Promise<KvMachine> {
    const machine = await KvMachine.open(new MemoryRecordStore(medium));
    machine.apply(grant(-7n));
    machine.apply({ kind: "leaseTimes", ballot: 5 });
    machine.apply(machine.decode(machine.encode(checkpoint(5, 2, 4_000))));
    return machine;
  }

  test("has no effect if it is late, from an earlier leader, or for another grant", async () => {
    const machine = await withCheckpoint();
    for (const late of [
      checkpoint(5, 1, 1),
      checkpoint(5, 2, 1),
      checkpoint(4, 3, 1),
      checkpoint(5, 3, 1, 2),
    ]) {
      machine.apply(late);
      assert.equal(machine.leases.remainingMs(-7n), 4_000);
    }
  });

  test("ends with its lease", async () => {
    const machine = await withCheckpoint();
    machine.apply(revoke(-7n));
    machine.apply(grant(-7n));
    assert.equal(machine.leases.remainingMs(-7n), undefined);
  });

  test("is in the store and in a snapshot, as it was when these began", async () => {
    const medium = new MemoryMedium();
    const machine = await withCheckpoint(medium);
    const hash = await machine.query({ kind: "hash" });
    const frames = machine.snapshot();
    const committed = machine.commit(1, bytes(""));
    machine.apply(checkpoint(5, 3, 0));
    await committed;
    const chunks: Uint8Array[] = [];
    for await (const frame of frames) chunks.push(frame.slice());
    const restored = await KvMachine.open(new MemoryRecordStore());
    await restored.restore(Readable.from(chunks));
    for (const again of [restored, await KvMachine.open(new MemoryRecordStore(medium))]) {
      assert.deepEqual([again.leases.remainingMs(-7n), again.leases.lastCheckpoint], [4_000, 2]);
      assert.deepEqual(await again.query({ kind: "hash" }), hash);
    }
    await machine.commit(2, bytes(""));
    assert.equal((await KvMachine.open(new MemoryRecordStore(medium))).leases.remainingMs(-7n), undefined);
  });
});

describe("stored leases", () => {
  test("a store without leases keeps the format of earlier releases", async () => {
    const medium = new MemoryMedium();
    const machine = await KvMachine.open(new MemoryRecordStore(medium));
    machine.apply(put("a", "1"));
    await machine.commit(1, bytes(""));
    assert.equal(medium.head![SEAL_BYTES], 2);
    machine.apply(grant(1n));
    assert.ok(machine.uncommittedBytes() > 0);
    await machine.commit(2, bytes(""));
    assert.equal(medium.head![SEAL_BYTES], 3);
  });

  test("the journal is written again when most of it is outdated", async () => {
    const medium = new MemoryMedium();
    const machine = await KvMachine.open(new MemoryRecordStore(medium));
    for (let id = 1n; id <= 3n; id += 1n) machine.apply(grant(id));
    let most = 0;
    for (let slot = 1; slot <= 60; slot += 1) {
      for (let id = 100n; id < 200n; id += 1n) machine.apply(grant(id));
      for (let id = 100n; id < 200n; id += 1n) machine.apply(revoke(id));
      await machine.commit(slot, bytes(""));
      const { journal } = headOf(medium).leases;
      assert.equal(medium.chunks.size, journal.chunks);
      most = Math.max(most, journal.bytes);
    }
    assert.ok(most < 70_000, `${most} bytes`);
    const again = await KvMachine.open(new MemoryRecordStore(medium));
    assert.deepEqual(await idsOf(again), [1n, 2n, 3n]);
    for (const one of [again, machine]) one.apply(grant(4n));
    assert.equal(again.digest(), machine.digest());
  });

  test("a commit that fails leaves its changes to the next one", async () => {
    const medium = new MemoryMedium();
    const machine = await KvMachine.open(new MemoryRecordStore(medium));
    machine.apply(grant(1n));
    medium.isFull = true;
    const failing = machine.commit(1, bytes(""));
    machine.apply(revoke(1n));
    machine.apply(grant(2n));
    await assert.rejects(failing);
    medium.isFull = false;
    await machine.commit(2, bytes(""));
    assert.deepEqual(await idsOf(await KvMachine.open(new MemoryRecordStore(medium))), [2n]);
  });

  test("a missing or damaged part of the journal is found by a start and by a scrub", async () => {
    for (const spoil of ["lose", "damage"]) {
      const medium = new MemoryMedium();
      const machine = await KvMachine.open(new MemoryRecordStore(medium));
      machine.apply(grant(1n));
      await machine.commit(1, bytes(""));
      const [name, chunk] = [...medium.chunks][0]!;
      if (spoil === "lose") medium.chunks.delete(name);
      else chunk.sealed[SEAL_BYTES]! ^= 1;
      const expected = { name: "StoreCorrupt", message: /^chunk 0 of lease journal 0 is (missing|damaged)/ };
      assert.throws(() => machine.scrub(() => false), expected);
      await assert.rejects(KvMachine.open(new MemoryRecordStore(medium)), expected);
    }
  });
});
