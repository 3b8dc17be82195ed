// Rule 10 against the real SQLite: two replicas take turns at writing, and keep copying each other's state, so they
// differ in what their free pages hold. They must never differ in anything else.
import assert from "node:assert/strict";
import { test } from "node:test";
import { openPageMachine } from "../../../../test/support/page-cluster.js";
import { MemoryPageDisk } from "../../../../test/support/page-disk.js";
import { SEED } from "../../../../test/support/seeded.js";
import { concatBytes } from "../../../base/bytes.js";
import { PROTOCOL_VERSION, SINCE } from "../../../base/protocol-versions.js";
import { Random } from "../../../base/random.js";
import { MemoryDisk } from "../../../library/wal/memory-disk.js";
import { BLOCK_BYTES, blockCount } from "../../blocks/blocks.js";
import { patchesIn } from "../../blocks/changes/patches.js";
import { freeGroupsOf } from "../../blocks/free-list.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import { connectForTests } from "../../engine/connection-for-tests.js";
import type { PageMachine } from "./machine.js";
import { entriesOf, NO_META } from "./writes-for-tests.js";

const SEEDS = 4;
const ROUNDS = 40;

const openMachine = () => openPageMachine(new MemoryPageDisk(new MemoryDisk()), PAGE_SIZES);

function entriesOfSql(machine: PageMachine, statements: readonly string[]) {
  return entriesOf(machine, (overlay) => {
    const run = connectForTests(overlay);
    for (const sql of statements) run(sql);
  });
}

function execute(machine: PageMachine, ...statements: string[]) {
  for (const entry of entriesOfSql(machine, statements)) assert.ok(machine.apply(entry));
}

/** The whole list, where a writer reads only its head. */
function freeBlocksOf({ durable: { state } }: PageMachine) {
  const snapshot = state.pin("reader");
  const file = { blocks: blockCount(snapshot.size), read: (block: number) => state.read(snapshot, block) };
  const groups = [...freeGroupsOf(file)];
  state.pins.release(snapshot, "reader");
  return {
    blocks: new Set(groups.flatMap(({ trunk, leaves }) => [trunk, ...leaves])),
    trunks: groups.length,
  };
}

async function snapshotOf(machine: PageMachine, version: number) {
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshot(version)) chunks.push(chunk.slice());
  return concatBytes(chunks);
}

async function* inPieces(bytes: Uint8Array, length: number) {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

/** Rows with the same id have the same bytes, so a page may get exactly what it had before it was freed. */
function insertion(first: number, count: number, bytes: number) {
  return `WITH RECURSIVE ids (id) AS (SELECT ${first} UNION ALL SELECT id + 1 FROM ids LIMIT ${count})
    REPLACE INTO rows SELECT id, printf('%.*c', ${bytes}, char(65 + id % 26)) FROM ids`;
}

function someStatements(random: Random): string[] {
  const pick = <T>(all: readonly T[]) => all[random.below(all.length)]!;
  const some = () =>
    Array.from({ length: 1 + random.below(3) }, () => {
      const first = pick([0, 0, 100, 200]);
      const count = pick([1, 3, 100, 300]);
      return random.below(2) === 0
        ? insertion(first, count, pick([50, 5000, 40_000]))
        : `DELETE FROM rows WHERE id BETWEEN ${first} AND ${first + count} AND id % ${pick([1, 1, 2])} = 0`;
    });
  return pick([
    some,
    some,
    () => ["BEGIN", ...some(), ...some(), "COMMIT"],
    () => ["BEGIN", ...some(), "SAVEPOINT s", ...some(), "ROLLBACK TO s", "COMMIT"],
    () => ["BEGIN", "SAVEPOINT s", ...some(), "ROLLBACK TO s", "COMMIT"],
    () => ["BEGIN", ...some(), "ROLLBACK"],
    () =>
      random.below(4) === 0
        ? ["VACUUM"]
        : ["BEGIN", insertion(1000, 200, 40_000), "DELETE FROM rows WHERE id >= 1000", "COMMIT"],
  ])();
}

test("free list: replicas that have copied a state without them stay the same", async () => {
  let mostTrunks = 0;
  for (let seed = SEED; seed < SEED + SEEDS; seed += 1) {
    const random = new Random(seed);
    const machines = [await openMachine(), await openMachine()];
    for (const each of machines) execute(each, "CREATE TABLE rows (id INTEGER PRIMARY KEY, text)");
    for (let round = 1; round <= ROUNDS; round += 1) {
      const writer = machines[random.below(2)]!;
      // With a small cache, SQLite writes pages before it knows whether they stay in use.
      const cache = `PRAGMA cache_size = ${random.below(2) === 0 ? 10 : 2000}`;
      const statements = [cache, ...someStatements(random), `PRAGMA user_version = ${round}`];
      const where = `seed ${seed}, round ${round}: ${statements.join("; ")}`;
      const before = freeBlocksOf(writer);
      const patched = new Set<number>();
      for (const entry of entriesOfSql(writer, statements)) {
        for (const { number, ranges } of patchesIn("patches" in entry ? entry.patches : NO_META)) {
          patched.add(number);
          if (before.blocks.has(number)) assert.equal(ranges[0]?.bytes.length, BLOCK_BYTES, where);
        }
        for (const each of machines) assert.ok(each.apply(entry), where);
      }
      const after = freeBlocksOf(writer);
      const end = blockCount(writer.durable.state.current.size);
      for (const block of before.blocks)
        assert.ok(after.blocks.has(block) || patched.has(block) || block >= end, where);
      mostTrunks = Math.max(mostTrunks, after.trunks);
      if (random.below(3) > 0) continue;
      const snapshots = await Promise.all(machines.map((each) => snapshotOf(each, PROTOCOL_VERSION)));
      assert.ok(Buffer.from(snapshots[0]!).equals(snapshots[1]!), where);
      const copy = await openMachine();
      await copy.restore(inPieces(snapshots[0]!, 1000 + random.below(300_000)), NO_META);
      await copy.durable.commit(round, NO_META);
      assert.equal(copy.digest(), writer.digest(), where);
      entriesOf(copy, (overlay) => {
        const run = connectForTests(overlay);
        assert.deepEqual(run("PRAGMA integrity_check"), [["ok"]], where);
        run("PRAGMA user_version = -1");
      });
      machines[random.below(2)] = copy;
    }
  }
  assert.ok(mostTrunks >= 3, "the lists are long enough for a writer to skip a part");
});

test("a snapshot has no bytes of free pages, unless a member could be of an earlier release", async () => {
  const machine = await openMachine();
  execute(machine, "CREATE TABLE rows (id INTEGER PRIMARY KEY, text)", insertion(0, 200, 40_000));
  execute(machine, "PRAGMA secure_delete = FAST", "DELETE FROM rows");
  const text = /([A-Z])\1{7}/;
  const small = Buffer.from(await snapshotOf(machine, SINCE.omittedPages)).toString("latin1");
  assert.ok(small.length < 40_000 && !text.test(small));
  const whole = Buffer.from(await snapshotOf(machine, SINCE.omittedPages - 1)).toString("latin1");
  assert.ok(whole.startsWith("Synod pages 1\n") && whole.length > 8_000_000 && text.test(whole));
});

test("a list that contradicts itself leaves nothing out", async () => {
  const machine = await openMachine();
  execute(
    machine,
    "CREATE TABLE rows (id INTEGER PRIMARY KEY, text)",
    insertion(0, 9, 40_000),
    "DELETE FROM rows",
  );
  const countOfFreePages = 36;
  for (const entry of entriesOf(machine, (file) => file.write(countOfFreePages, Uint8Array.of(0, 0, 0, 7))))
    machine.apply(entry);
  assert.ok((await snapshotOf(machine, PROTOCOL_VERSION)).length > machine.durable.state.current.size);
});

test("a file with bytes after its last page is copied whole", async () => {
  const machine = await openMachine();
  execute(
    machine,
    "CREATE TABLE rows (id INTEGER PRIMARY KEY, text)",
    insertion(0, 9, 40_000),
    "DELETE FROM rows",
  );
  for (const entry of entriesOf(machine, (file) => file.write(file.size, Uint8Array.of(10))))
    machine.apply(entry);
  const copy = await openMachine();
  await copy.restore(inPieces(await snapshotOf(machine, PROTOCOL_VERSION), 1000), NO_META);
  assert.equal(copy.digest(), machine.digest());
});
