// The bytes of entries, files and snapshots, as docs/internals/format.md has them. They must never change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { openPageMachine } from "../../../../test/support/page-cluster.js";
import { FOLDER, MemoryPageDisk } from "../../../../test/support/page-disk.js";
import { concatBytes, setU32 } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { MachineMismatch } from "../../../library/machine/machine.js";
import { MemoryDisk } from "../../../library/wal/memory-disk.js";
import { decodeEntry, type Entry, encodeEntry } from "../../blocks/changes/entry.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import type { PageMachine } from "./machine.js";
import { entriesOf, NO_META, write } from "./writes-for-tests.js";

/** In hex, with the length of each long run of zeros in brackets. */
function shown(bytes: Uint8Array): string {
  const hex = Buffer.from(bytes).toString("hex");
  return hex.replace(/(?:00){8,}|../g, (part) => (part.length > 2 ? `[${part.length / 2}]` : part));
}

/** A saved state with a changed block, and with the first of `entries` staged. */
async function sample(): Promise<{ memory: MemoryDisk; machine: PageMachine; entries: Entry[] }> {
  const memory = new MemoryDisk();
  const machine = await openPageMachine(new MemoryPageDisk(memory), { ...PAGE_SIZES, pieceBlocks: 1 });
  write(machine, (file) => file.write(511, Uint8Array.of(0x11)));
  await machine.durable.commit(5, NO_META);
  write(machine, (file) => file.write(0, Uint8Array.of(0x22)));
  const entries = entriesOf(machine, (file) => file.write(4095, Uint8Array.of(0x33, 0x44)));
  machine.apply(entries[0]!);
  await machine.durable.commit(7, Uint8Array.of(0xee));
  return { memory, machine, entries };
}

test("entries keep their bytes", async () => {
  const entries: Entry[] = [...(await sample()).entries, { kind: "abort", id: "0123456789abcdef" }];
  assert.deepEqual(entries.map(encodeEntry).map(shown), [
    "d1cdab000003000000cdab000002000000000d0040c0de300400000033fc1f00",
    "d0cdab000003000000cdab00000200000001ac028120010202740c013faceaad04440000000000",
    "d267452301efcdab89",
  ]);
  assert.deepEqual(entries.map(encodeEntry).map(decodeEntry), entries);
});

test("a commit gets the time of its proposal, and tells no tables from all", async () => {
  const { machine, entries } = await sample();
  for (const tables of [null, [], ["größe", "表"]]) {
    const entry = { ...entries[1]!, tables };
    const now = 1_893_456_000_000;
    assert.deepEqual(machine.decode(machine.encode(entry, { now, seed: 0 })), { ...entry, time: now });
  }
});

test("files keep their bytes", async () => {
  const { memory } = await sample();
  assert.deepEqual(Object.fromEntries(memory.names().map((name) => [name, shown(memory.bytesOf(name))])), {
    "database/state-1.head":
      "2901020701eecdab00000200000080049365675201cdab0000030000000183ff199301010002b790e28b01f21097[4050]",
    "database/state-1.intent":
      "2901020701eecdab00000200000080049365675201cdab0000030000000183ff199301010002b790e28b01f21097[4050]",
    "database/state-1.journal-0":
      "020000000000000056a10e8f000000802bdae784[4076]22[510]11[3584]56a10e8f[4092]",
    "database/state-1.journal-1": "010000000000000040c0de30[4084]22[510]11[3583]33",
    "database/state-1.pages": "22[510]11[3584]",
    "database/state-1.sums": "56a10e8f[4092]",
  });
});

test("snapshots keep their bytes, and states their digest", async () => {
  const { machine } = await sample();
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshot()) chunks.push(chunk.slice());
  assert.deepEqual(
    [shown(concatBytes(chunks)), machine.digest()],
    [
      "53796e6f6420706167657320310a1ccdab00000200000080049365675201cdab0000030000000183ff199322[510]110000000022[510]11[3583]33",
      2385207175374227,
    ],
  );
});

test("an entry of createDatabase stops the replica", () => {
  assert.throws(() => decodeEntry(Uint8Array.of(0xff, 0x53, 0x51, 1, 0, 0, 0)), MachineMismatch);
});

test("files of a later format are refused, and stay as they are", async () => {
  const { memory } = await sample();
  const head = memory.bytesOf(`${FOLDER}state-1.head`);
  const body = head.subarray(1, 1 + head[0]!);
  body[0] = 2;
  setU32(head, 1 + body.length, crc32(body));
  const before = [memory.names(), memory.writes];
  await assert.rejects(openPageMachine(new MemoryPageDisk(memory)), MachineMismatch);
  assert.deepEqual([memory.names(), memory.writes], before);
});
