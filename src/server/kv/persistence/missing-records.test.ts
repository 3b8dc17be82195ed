// A store that has lost intact records is detected when it is opened, when a snapshot is made, and when the hash is
// requested. Damage to lmdb's tree makes reads skip records, which nothing else would reveal.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { StoreCorrupt, sealedCopy } from "../records/record-store.js";
import { compact, del, put } from "../requests/requests-for-tests.js";
import type { KvCommand } from "../state/commands.js";
import { encodeHead, FRESH_HEAD } from "./head.js";

/** Makes a checkpoint of the index every few records. */
const PACE = checkpointing(6, 100, 0, 3);
const NEVER_CHECKPOINTED = checkpointing(1_000, 100, 0, 3);

const grant = (id: bigint): KvCommand => ({ kind: "leaseGrant", request: { ID: id, TTL: 10 } });

/**
 * Revisions 2 to 13: keys that are put, put again, deleted, and put after that; finally two that are deleted together,
 * with their leases.
 */
const COMMANDS: readonly KvCommand[] = [
  put("a", "1"),
  put("b", "1"),
  put("a", "2"),
  put("c", "1"),
  del("b"),
  put("b", "2"),
  put("a", "3"),
  del("c"),
  put("d", "1"),
  grant(1n),
  grant(2n),
  put("e", "1", { lease: 1n }),
  put("f", "1", { lease: 2n }),
  { kind: "leaseTimes", ballot: 1 },
  {
    kind: "leaseExpiry",
    ballot: 1,
    inOneRevision: true,
    leases: [
      { id: 1n, grant: 1 },
      { id: 2n, grant: 2 },
    ],
  },
];
const LAST = 13;

async function committed(commands: readonly KvCommand[], pace = NEVER_CHECKPOINTED) {
  const medium = new MemoryMedium();
  const machine = await KvMachine.open(new MemoryRecordStore(medium), pace);
  for (const [i, command] of commands.entries()) {
    machine.apply(command);
    await machine.commit(i + 1, new Uint8Array(0));
  }
  await machine.settled();
  return { medium, machine };
}

async function read(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of chunks);
}

test("the loss of any single record is detected when the store is opened", async () => {
  for (let revision = 2; revision <= LAST; revision += 1) {
    const { medium } = await committed(COMMANDS);
    medium.lose(revision, 0);
    await assert.rejects(KvMachine.open(new MemoryRecordStore(medium)), StoreCorrupt, `revision ${revision}`);
  }
});

test("after a compaction, the loss of a record is detected if the record is still needed, and only then", async () => {
  const commands = [...COMMANDS, compact(8)];
  // The compaction has removed the records that were replaced up to revision 8, or may remove them.
  const { medium: kept } = await committed(commands);
  const left = new MemoryRecordStore(kept).scan(0, 0, 100).map(({ main }) => main);
  // 6 is the tombstone of b, which was put again. It only waits for a checkpoint, so its loss changes nothing.
  assert.deepEqual(left, [5, 6, 7, 8, 9, 10, 11, 12, 13]);
  await KvMachine.open(new MemoryRecordStore(kept));
  for (const revision of [5, 7, 8, 9, 10, 11, 12, 13]) {
    const { medium } = await committed(commands);
    medium.lose(revision, 0);
    await assert.rejects(KvMachine.open(new MemoryRecordStore(medium)), StoreCorrupt, `revision ${revision}`);
  }
});

test("a store can be opened after many checkpoints and compactions", async () => {
  const commands = Array.from({ length: 300 }, (_, i): KvCommand => {
    if (i % 50 === 49) return compact(Math.floor(i / 2));
    return i % 7 === 3 ? del(`key-${i % 11}`) : put(`key-${(i * 5) % 11}`, String(i));
  });
  for (const pace of [PACE, NEVER_CHECKPOINTED]) {
    const { medium, machine } = await committed(commands, pace);
    const again = await KvMachine.open(new MemoryRecordStore(medium), pace);
    assert.deepEqual(await again.query({ kind: "hash" }), await machine.query({ kind: "hash" }));
    await read(again.snapshot());
  }
});

test("a lost record is detected when a snapshot is made, and when the hash is requested", async () => {
  for (let revision = 2; revision <= LAST; revision += 1) {
    const { medium, machine } = await committed(COMMANDS);
    medium.lose(revision, 0);
    await assert.rejects(read(machine.snapshot()), StoreCorrupt);
    await assert.rejects(async () => machine.query({ kind: "hash" }), StoreCorrupt);
  }
});

test("a store written by another version is not reported as damaged", async () => {
  for (const format of [1, 9]) {
    const bytes = encodeHead(FRESH_HEAD);
    bytes[0] = format;
    const medium = new MemoryMedium();
    medium.head = sealedCopy(bytes, 0, 0);
    await assert.rejects(KvMachine.open(new MemoryRecordStore(medium)), {
      name: "UnknownStoreFormat",
      message: new RegExp(`format ${format}`),
    });
  }
});

test("a store that returns the same records again and again is reported as damaged, not read forever", async () => {
  const { medium } = await committed(COMMANDS);
  const records = new MemoryRecordStore(medium);
  const scan = records.scan.bind(records);
  records.scan = (main, sub, limit) => scan(main > 5 ? 3 : main, sub, Math.min(limit, 4));
  await assert.rejects(KvMachine.open(records), { name: "StoreCorrupt", message: /out of order/ });
});
