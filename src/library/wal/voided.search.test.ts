// The log record which says that hidden votes no longer matter (A8). It covers damage from before the start in which it
// was written, but no later damage. If the process ends while writing it, it is there completely or not at all. After
// it, the log can be compacted again.
import assert from "node:assert/strict";
import { test } from "node:test";
import { chosen, quiet, readAll, vote, WalLife } from "../../../test/support/wal-life.js";
import { checkDamaged, LogState, type Turn } from "../../../test/support/wal-model.js";
import { LAST_SLOT } from "../../paxos/terms/ballot.js";
import type { LogRecord, VoidRecord } from "../../paxos/terms/outbox.js";
import { MemoryDisk } from "./memory-disk.js";

const segmentBytes = 4096;
const SECTOR = 512;
const FREE = { to: LAST_SLOT, ballot: 0 };

/** Slots 1 to 3 are chosen. There are votes at ballot 5 in slots 4, 8 and, at the end, 9. */
const BEFORE: readonly Turn[] = [
  { promise: 5, records: [vote(1, 5, "one"), vote(2, 5, "two"), vote(3, 5, "three")] },
  { promise: 0, records: [chosen(3), vote(4, 5, "four"), vote(8, 5, "eight")] },
  { promise: 0, records: [vote(9, 5, "nine")] },
];
const voids = (from: number, ballot: number): VoidRecord => ({ kind: "void", from, ballot });

/** The leader of ballot 9 has recovered slots up to 5. There are votes at its ballot before and after the record. */
const AFTER: readonly Turn[] = [
  { promise: 9, records: [vote(10, 9, "ten, and what comes with it")] },
  { promise: 0, records: [vote(6, 9, "six, and what comes with it")] },
  { promise: 0, records: [voids(6, 9), vote(7, 9, "seven, and what comes with it")] },
  { promise: 0, records: [vote(4, 9, "four again")] },
  { promise: 0, records: [vote(5, 9, "five")] },
];

/** The newest segment with a batch. */
function newestLog(disk: MemoryDisk): Uint8Array {
  const logs = disk.names().filter((name) => name.startsWith("log-"));
  return disk.bytesOf(
    logs.filter((name) => disk.bytesOf(name).some((byte, at) => at >= SECTOR && byte !== 0)).at(-1)!,
  );
}

function endOf(bytes: Uint8Array): number {
  return Math.ceil((bytes.findLastIndex((byte) => byte !== 0) + 1) / SECTOR) * SECTOR;
}

/** Overwrites the last batch, which has one sector, with garbage. Nobody can tell which slots it had. */
function hideEnd(disk: MemoryDisk): void {
  const bytes = newestLog(disk);
  bytes.fill(0xd7, endOf(bytes) - SECTOR, endOf(bytes));
}

async function play(disk: MemoryDisk, turns: readonly Turn[]): Promise<WalLife> {
  const life = await WalLife.open(disk, { segmentBytes });
  for (const { promise, records } of turns) await life.sync(records, promise);
  return life;
}

/** The end of its log is lost, and it has not been restarted yet. */
async function hidden(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await play(disk, BEFORE);
  disk.crash();
  hideEnd(disk);
  return disk;
}

async function faultyOf(disk: MemoryDisk): Promise<unknown> {
  const copy = disk.copy();
  return (await WalLife.open(copy, { segmentBytes })).recovered.faulty;
}

test("the record removes faults above its slot, now and after restarts, while those below stay", async () => {
  const disk = await hidden();
  assert.deepEqual(await faultyOf(disk), [{ from: 4, ...FREE }]);
  const life = await play(disk, AFTER.slice(0, 2));
  disk.crash();
  assert.deepEqual(await faultyOf(disk), [
    { from: 4, to: 5, ballot: 0 },
    { from: 7, to: 9, ballot: 0 },
    { from: 11, ...FREE },
  ]);
  assert.equal(life.failures.length, 0);
  const next = await play(disk, AFTER.slice(2, 3));
  for (let lives = 0; lives < 3; lives += 1) {
    disk.crash();
    const { recovered } = await WalLife.open(disk, { segmentBytes });
    assert.deepEqual(recovered.faulty, [{ from: 4, to: 5, ballot: 0 }], `life ${lives}`);
    assert.deepEqual(
      recovered.accepted.map(({ slot, ballot }) => [slot, ballot]),
      [
        [6, 9],
        [7, 9],
        [10, 9],
      ],
    );
    assert.equal(recovered.promised, 9);
  }
  assert.equal(next.failures.length, 0);
});

test("after a restart, the promise is at least the ballot of the record, whatever the copies say", async () => {
  const disk = await hidden();
  await play(disk, [{ promise: 0, records: [voids(6, 9)] }]);
  disk.crash();
  assert.equal((await WalLife.open(disk, { segmentBytes })).recovered.promised, 9);
});

test("values in the same batch as the record can be read", async () => {
  const disk = await hidden();
  const life = await play(disk, AFTER);
  await life.sync([chosen(7)]);
  assert.deepEqual(await readAll(life.wal, 4), [
    "4=four again",
    "5=five",
    "6=six, and what comes with it",
    "7=seven, and what comes with it",
  ]);
});

test("the next start repeats the record, in case it was never synced, and it does not cover newer damage", async () => {
  const disk = await hidden();
  const life = await play(disk, AFTER.slice(0, 3));
  const end = endOf(newestLog(disk));
  const first = newestLog(disk);
  await WalLife.open(disk, { segmentBytes });
  first.fill(0, end - SECTOR, end);
  assert.deepEqual(await faultyOf(disk), [{ from: 4, to: 5, ballot: 0 }]);
  assert.equal(life.failures.length, 0);
  // This run wrote only its first batch, so whatever is missing from it could be anything.
  hideEnd(disk);
  const faulty = (await faultyOf(disk)) as { to: number }[];
  assert.equal(faulty.at(-1)!.to, LAST_SLOT);
});

test("an interrupted write leaves the record valid or absent, and loses no vote cast since the start", async () => {
  const disk = await hidden();
  await play(disk, AFTER.slice(0, 2));
  const before = disk.copy();
  await play(disk, AFTER.slice(2, 3));
  const old = before;
  const name = disk
    .names()
    .filter((one) => one.startsWith("log-"))
    .at(-1)!;
  const written = disk.bytesOf(name);
  const outcomes = new Set<string>();
  for (let length = 0; length <= written.length; length += 8) {
    const torn = disk.copy();
    const bytes = torn.bytesOf(name);
    bytes.fill(0, length);
    if (!old.has(name) && length < SECTOR) continue;
    const life = await WalLife.open(torn, { segmentBytes });
    await checkDamaged(life, LogState.of(AFTER.slice(0, 2)), LogState.of([...BEFORE, ...AFTER.slice(0, 3)]));
    outcomes.add(JSON.stringify(life.recovered.faulty.at(-1)!.to));
  }
  // An interruption within a sector damages the vote next to the record.
  assert.deepEqual([...outcomes].sort(), ["5", "7", String(LAST_SLOT)]);
});

test("damage at the end after the record counts again, and another record can cover it", async () => {
  const disk = await hidden();
  await play(disk, AFTER);
  disk.crash();
  hideEnd(disk);
  for (let lives = 0; lives < 2; lives += 1) {
    const { recovered } = await WalLife.open(disk, { segmentBytes });
    assert.deepEqual(recovered.faulty, [{ from: 4, ...FREE }], `life ${lives}`);
    disk.crash();
  }
  await play(disk, [{ promise: 20, records: [vote(13, 20, "later"), voids(12, 20)] }]);
  disk.crash();
  assert.deepEqual(await faultyOf(disk), [{ from: 4, to: 11, ballot: 0 }]);
});

const ENDINGS = ["killed", "marked", "closed", "restarted"];
const DAMAGES: readonly [string, number, (bytes: Uint8Array, at: number) => void][] = [
  ["a flipped bit", 13, (bytes, at) => (bytes[at]! ^= 1 << (at % 8))],
  ["a zeroed sector", SECTOR, (bytes, at) => bytes.fill(0, at, at + SECTOR)],
  ["two sectors of rubbish", SECTOR, (bytes, at) => bytes.fill(0xd7, at, at + 2 * SECTOR)],
];

/** What must not be ignored: the old votes up to slot 5, and all votes since the start that wrote the record. */
const TRUTH = LogState.of([
  { promise: 5, records: [...BEFORE[0]!.records, chosen(3), vote(4, 5, "four")] },
  ...AFTER,
]);

for (const [what, step, damage] of DAMAGES) {
  test(`${what} anywhere, even in the record: no vote cast since the start that wrote it is ignored`, async () => {
    // Zeros at an end without a mark are a write that never happened (F23).
    for (const endings of step === SECTOR && what.includes("zero") ? ["marked"] : ENDINGS) {
      const disk = await hidden();
      const life = await play(disk, AFTER);
      if (endings === "marked") await life.mark();
      if (endings === "closed") await life.wal.close();
      disk.crash();
      if (endings === "restarted") {
        await WalLife.open(disk, { segmentBytes });
        disk.crash();
      }
      const all = LogState.of([...BEFORE, ...AFTER]);
      for (const name of disk.names().filter((one) => one.startsWith("log-"))) {
        const end = disk.bytesOf(name).findLastIndex((byte) => byte !== 0) + 1;
        for (let at = SECTOR; at < end; at += step) {
          const copy = disk.copy();
          damage(copy.bytesOf(name), at);
          for (let lives = 0; lives < 2; lives += 1) {
            await checkDamaged(await WalLife.open(copy, { segmentBytes }), TRUTH, all);
            copy.crash();
          }
        }
      }
    }
  });
}

test("the record does not cover lost votes cast since the start that wrote it, even when it is repeated", async () => {
  const disk = await hidden();
  const life = await play(disk, AFTER.slice(0, 2));
  const end = endOf(newestLog(disk));
  await life.sync(AFTER[2]!.records);
  disk.crash();
  // Both batches before the record are lost, so nothing names their slots.
  newestLog(disk).fill(0xd7, end - 2 * SECTOR, end);
  for (let lives = 0; lives < 3; lives += 1) {
    const { recovered } = await WalLife.open(disk, { segmentBytes });
    const faulty = recovered.faulty.map(({ from, to }) => [from, to]);
    assert.deepEqual(
      faulty,
      [
        [4, 5],
        [6, 6],
        [8, 10],
      ],
      `life ${lives}: 6 and 10 had votes`,
    );
    disk.crash();
  }
});

test("a record is not repeated if the batch number in it is unreadable", async () => {
  const disk = await hidden();
  const life = await play(disk, AFTER.slice(0, 2));
  const end = endOf(newestLog(disk));
  await life.sync(AFTER[2]!.records);
  disk.crash();
  const bytes = newestLog(disk);
  bytes.fill(0xd7, end - 2 * SECTOR, end);
  // The batch number, eight bytes long, is right before the value of the vote.
  bytes[Buffer.from(bytes).indexOf("seven") - 3]! ^= 1;
  for (let lives = 0; lives < 3; lives += 1) {
    const { recovered } = await WalLife.open(disk, { segmentBytes });
    assert.equal(recovered.faulty.at(-1)!.to, LAST_SLOT, `life ${lives}`);
    disk.crash();
  }
});

test("the log can be compacted again, before and after a restart, starting with the damaged segments", async () => {
  for (const isNextLife of [false, true]) {
    const disk = await hidden();
    const filler = (slot: number) => vote(slot, 9, "x".repeat(1500));
    let life = await WalLife.open(disk, { segmentBytes });
    for (let slot = 4; slot <= 12; slot += 1) await life.sync([filler(slot)], 9);
    assert.equal(life.wal.compactable(12, 0), 0, "every slot may be hidden in what would go");
    await life.sync([voids(6, 9)]);
    for (let slot = 13; slot <= 16; slot += 1) await life.sync([filler(slot), chosen(slot - 1)], 9);
    if (isNextLife) {
      disk.crash();
      life = await WalLife.open(disk, { segmentBytes, appliedUpTo: 15 });
    }
    const upTo = life.wal.compactable(15, 0);
    assert.ok(upTo >= 12 && upTo <= 15, `${upTo}`);
    await life.wal.compact(upTo);
    await quiet();
    assert.deepEqual(life.failures, []);
    disk.crash();
    const logs = disk.names().filter((name) => name.startsWith("log-"));
    assert.equal(logs.includes("log-0000000001"), false);
    const { recovered } = await WalLife.open(disk, { segmentBytes, appliedUpTo: 15 });
    assert.deepEqual(recovered.faulty, []);
    assert.deepEqual(
      recovered.accepted.map(({ slot }) => slot),
      [16],
    );
  }
});

test("a log compacted past the damage but not past the record continues without faults", async () => {
  const disk = await hidden();
  const records: LogRecord[] = [voids(4, 9), chosen(3)];
  const life = await WalLife.open(disk, { segmentBytes });
  await life.sync(records, 9);
  await life.wal.compact(3);
  await quiet();
  disk.crash();
  const next = await WalLife.open(disk, { segmentBytes, appliedUpTo: 3 });
  assert.deepEqual(next.recovered.faulty, []);
  const upTo = next.wal.compactable(3, 0);
  await next.wal.compact(upTo);
  await quiet();
  disk.crash();
  assert.deepEqual((await WalLife.open(disk, { segmentBytes, appliedUpTo: 3 })).recovered.faulty, []);
});
