// A full disk is not a failed write (F29). At whatever byte the disk is full, the log waits, loses nothing that was
// proven, and continues when there is space. But if a write inside an existing segment fails, that is a failure.
import assert from "node:assert/strict";
import { test } from "node:test";
import { chosen, ManualClock, quiet, text, vote, WalLife } from "../../../test/support/wal-life.js";
import { checkPrefix, type Turn } from "../../../test/support/wal-model.js";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { DiskSpace, RESERVE_NAME } from "./disk-space.js";
import { MemoryDisk } from "./memory-disk.js";

const segmentBytes = 4096;

interface Told {
  readonly clock: ManualClock;
  readonly space: DiskSpace;
  readonly events: string[];
}

function spaceOn(disk: MemoryDisk, reserveBytes: number): Told {
  const clock = new ManualClock();
  const events: string[] = [];
  const space = new DiskSpace(clock, {
    onFault: (text) => events.push(text.replace(/^the disk is full \((no space for .*?)\), so .*/, "$1")),
    onWell: (text) => events.push(text),
    onBroken: (error) => events.push(error.message),
  });
  if (reserveBytes > 0) space.opened(disk, reserveBytes);
  return { clock, space, events };
}

const FREE = "the disk has free space again";

async function seconds(clock: ManualClock, count: number): Promise<void> {
  for (let i = 0; i < count; i += 1) {
    await quiet();
    clock.advance(1000);
  }
  await quiet();
}

const turnOf = (slot: number): Turn => ({
  promise: 5,
  records: [vote(slot, 5, text(`${slot} ${".".repeat(900)}`)), ...(slot > 1 ? [chosen(slot - 1)] : [])],
});

test("a disk that is full at any byte: the log waits, and continues once there is space or after a restart", async () => {
  const empty = new MemoryDisk();
  await (await WalLife.open(empty, { segmentBytes })).wal.close();
  const from = empty.used;
  const stuckAt = new Set<number>();
  for (let more = 0; more <= 4 * segmentBytes; more += 256) {
    for (const reserveBytes of [0, segmentBytes]) {
      for (const ending of ["space", "close", "crash"] as const) {
        const disk = new MemoryDisk();
        const { clock, space, events } = spaceOn(disk, reserveBytes);
        const life = await WalLife.open(disk, { segmentBytes, clock, space });
        void space.fillReserve();
        await quiet();
        disk.quota = Math.max(from + reserveBytes + more, disk.used);
        const turns: Turn[] = [];
        for (let slot = 1; slot <= 16; slot += 1) {
          const turn = turnOf(slot);
          turns.push(turn);
          life.append(turn.records, turn.promise);
          await quiet();
        }
        await seconds(clock, 2);
        assert.deepEqual(life.failures, []);
        const segments = disk.names().filter((name) => name.startsWith("log-"));
        for (const name of segments) assert.equal(disk.bytesOf(name).length, segmentBytes, "half made");
        assert.equal(life.provenTurn < 16, life.wal.isStuck);
        if (life.wal.isStuck) {
          stuckAt.add(life.provenTurn);
          assert.equal(events.length, 1);
          assert.equal(disk.has(RESERVE_NAME), false);
        }
        const proven = life.provenTurn;
        if (ending === "space") {
          disk.quota = Number.POSITIVE_INFINITY;
          await seconds(clock, 3);
          assert.deepEqual([life.provenTurn, life.wal.isStuck, space.isFull], [16, false, false]);
          if (events.length > 0) assert.equal(events.at(-1), FREE);
          assert.equal(disk.has(RESERVE_NAME), reserveBytes > 0);
          await life.wal.close();
        } else if (ending === "close") {
          await life.wal.close();
          await space.close();
        } else {
          disk.crash();
        }
        const next = await WalLife.open(disk.copy(), { segmentBytes });
        await checkPrefix(next, turns, ending === "space" ? 16 : proven, 0);
        // A start with the disk still full waits too, and finds the same.
        const waiting = spaceOn(disk, reserveBytes);
        const opening = WalLife.open(disk, { segmentBytes, ...waiting });
        await seconds(waiting.clock, 2);
        disk.quota = Number.POSITIVE_INFINITY;
        await seconds(waiting.clock, 2);
        await checkPrefix(await opening, turns, ending === "space" ? 16 : proven, 0);
      }
    }
  }
  assert.ok(stuckAt.size >= 3, [...stuckAt].join());
});

test("for a batch larger than a segment, space is allocated before it is written, in any segment", async () => {
  const large = (slot: number): Turn => ({
    promise: 5,
    records: [vote(slot, 5, text("x".repeat(9000 * slot)))],
  });
  for (const small of [0, 1, 2, 3]) {
    const turns: Turn[] = [];
    for (let slot = 1; slot <= small; slot += 1) turns.push(turnOf(slot));
    turns.push(large(small + 1), turnOf(small + 2), large(small + 3));
    const stuckAt = new Set<number>();
    for (let left = 0; left <= 70_000; left += 1000) {
      const disk = new MemoryDisk();
      const { clock, space } = spaceOn(disk, 0);
      const life = await WalLife.open(disk, { segmentBytes, clock, space });
      disk.quota = disk.used + left;
      for (const turn of turns) {
        life.append(turn.records, turn.promise);
        await quiet();
      }
      await seconds(clock, 2);
      assert.deepEqual(life.failures, []);
      // The mark after the last batch may have to wait as well.
      assert.ok(life.provenTurn === turns.length || life.wal.isStuck);
      const proven = life.provenTurn;
      const isStuck = life.wal.isStuck;
      if (isStuck) stuckAt.add(proven);
      await checkPrefix(await WalLife.open(disk.copy(), { segmentBytes }), turns, proven, 0);
      if (left % 2000 === 0) {
        disk.quota = Number.POSITIVE_INFINITY;
        await seconds(clock, 3);
        assert.deepEqual([life.provenTurn, life.wal.isStuck, space.isFull], [turns.length, false, false]);
        const bytes = disk.names().filter((name) => name.startsWith("log-"));
        const size = bytes.reduce((sum, name) => sum + disk.bytesOf(name).length, 0);
        await life.wal.close();
        // The next segment may have been created in the meantime.
        assert.ok(
          life.wal.size === size || life.wal.size === size - segmentBytes,
          `${life.wal.size} ${size}`,
        );
      } else if (isStuck) {
        await life.wal.close();
        await space.close();
      } else {
        disk.crash();
      }
      disk.quota = Number.POSITIVE_INFINITY;
      await checkPrefix(await WalLife.open(disk, { segmentBytes }), turns, proven, 0);
    }
    assert.ok(stuckAt.size >= 2, `${small}: ${[...stuckAt].join()}`);
  }
});

test("a log that waits for space can be compacted, and then continues in the space that this frees", async () => {
  const disk = new MemoryDisk();
  const { clock, space, events } = spaceOn(disk, 0);
  const life = await WalLife.open(disk, { segmentBytes, clock, space });
  for (let slot = 1; slot <= 10; slot += 1) await life.sync(turnOf(slot).records, 5);
  disk.quota = disk.used;
  for (let slot = 11; slot <= 20; slot += 1) life.append(turnOf(slot).records, 5);
  await quiet();
  assert.ok(life.wal.isStuck && life.provenTurn < 20);
  const upTo = life.wal.compactable(life.wal.syncedChosenUpTo, 0);
  await life.wal.compact(upTo);
  assert.ok(life.wal.isStuck);
  await seconds(clock, 2);
  assert.ok(upTo > 2 && life.provenTurn >= 11);
  disk.quota = Number.POSITIVE_INFINITY;
  await seconds(clock, 2);
  assert.deepEqual([life.provenTurn, events.at(-1)], [20, FREE]);
  disk.crash();
  const { recovered } = await WalLife.open(disk, { segmentBytes, appliedUpTo: upTo });
  assert.deepEqual([recovered.chosenUpTo, recovered.compactedUpTo, recovered.damaged], [19, upTo, 0]);
});

test("space for the next segment becomes available during a compaction", async () => {
  const disk = new MemoryDisk();
  const { clock, space } = spaceOn(disk, 0);
  const life = await WalLife.open(disk, { segmentBytes, clock, space });
  for (let slot = 1; slot <= 10; slot += 1) await life.sync(turnOf(slot).records, 5);
  disk.quota = disk.used;
  for (let slot = 11; slot <= 14; slot += 1) life.append(turnOf(slot).records, 5);
  await quiet();
  assert.ok(life.wal.isStuck);
  disk.quota = Number.POSITIVE_INFINITY;
  clock.advance(1000);
  const upTo = life.wal.compactable(life.wal.syncedChosenUpTo, 0);
  const done = life.wal.compact(upTo);
  const closed = life.wal.close();
  await done;
  await closed;
  assert.deepEqual([life.provenTurn, life.failures.length], [14, 0]);
  const { recovered } = await WalLife.open(disk, { segmentBytes, appliedUpTo: upTo });
  assert.deepEqual([recovered.chosenUpTo, recovered.damaged], [13, 0]);
});

test("the reserve is given up for a segment at once, and restored before the disk counts as free", async () => {
  const disk = new MemoryDisk();
  const { clock, space, events } = spaceOn(disk, segmentBytes);
  const life = await WalLife.open(disk, { segmentBytes, clock, space });
  void space.fillReserve();
  await quiet();
  assert.equal(disk.bytesOf(RESERVE_NAME).length, segmentBytes);
  disk.quota = disk.used;
  for (let slot = 1; slot <= 4; slot += 1) await life.sync(turnOf(slot).records, 5);
  assert.deepEqual(events, ["no space for log-0000000002"]);
  assert.ok(!disk.has(RESERVE_NAME) && space.isFull && !life.wal.isStuck);
  await seconds(clock, 3);
  assert.ok(space.isFull);
  // The next segment comes first.
  disk.quota += 2 * segmentBytes;
  await seconds(clock, 2);
  assert.deepEqual([events.at(-1), space.isFull, disk.has(RESERVE_NAME)], [FREE, false, true]);
});

test("an incomplete reserve of an earlier run is completed, or given up if something needs space first", async () => {
  for (const isNeeded of [false, true]) {
    const disk = new MemoryDisk();
    for (const name of [RESERVE_NAME, "reserve.new"]) await (await disk.open(name, true)).close();
    const { clock, space, events } = spaceOn(disk, segmentBytes);
    if (isNeeded) {
      assert.equal(await space.lacks("something"), true);
      assert.deepEqual([disk.names(), events], [[], ["no space for something"]]);
      space.has("something");
      await seconds(clock, 1);
    } else {
      await space.fillReserve();
    }
    assert.deepEqual([disk.names(), disk.bytesOf(RESERVE_NAME).length], [[RESERVE_NAME], segmentBytes]);
    assert.equal(space.isFull, false);
  }
});

test("nothing is written for a reserve that cannot fit", async () => {
  const disk = Object.assign(
    new MemoryDisk({ fault: (operation) => (operation === "write" ? new Error("written") : null) }),
    {
      freeBytes: async () => segmentBytes - 1,
    },
  );
  const { space, events } = spaceOn(disk, segmentBytes);
  await space.fillReserve();
  assert.deepEqual([disk.names(), events], [[], ["no space for the reserve"]]);
  space.endWaiting();
});

test("the reserve is not completed while something needs the space", async () => {
  const disk = new MemoryDisk();
  const { clock, space, events } = spaceOn(disk, 8 << 20);
  const filling = space.fillReserve();
  while (!disk.has(RESERVE_NAME)) await Promise.resolve();
  const isTimeToTry = space.lacks("something");
  await filling;
  assert.equal(await isTimeToTry, true);
  assert.deepEqual([disk.names(), events], [[], ["no space for something"]]);
  space.has("something");
  await seconds(clock, 2);
  assert.deepEqual([disk.bytesOf(RESERVE_NAME).length, events.at(-1)], [8 << 20, FREE]);
});

test("it does not matter if somebody has deleted the reserve", async () => {
  const disk = new MemoryDisk();
  const { clock, space, events } = spaceOn(disk, segmentBytes);
  await space.fillReserve();
  await disk.remove(RESERVE_NAME);
  let attempts = 0;
  const allocated = space.allocate("something", async () => {
    attempts += 1;
    if (attempts === 1) throw noSpace("full");
  });
  await seconds(clock, 2);
  await allocated;
  assert.deepEqual([events, disk.has(RESERVE_NAME)], [["no space for something", FREE], true]);
});

test("if there is no space for the reserve itself, this is reported and the incomplete file is removed", async () => {
  const disk = new MemoryDisk();
  disk.quota = 1000;
  const { clock, space, events } = spaceOn(disk, segmentBytes);
  void space.fillReserve();
  await quiet();
  assert.deepEqual([events, disk.names()], [["no space for the reserve"], []]);
  disk.quota = 10_000;
  await seconds(clock, 1);
  assert.deepEqual([events.at(-1), disk.names(), clock.timers], [FREE, [RESERVE_NAME], 0]);
});

test("an attempt that fails for another reason is not repeated, and nothing waits after closing", async () => {
  const disk = new MemoryDisk();
  const { space } = spaceOn(disk, 0);
  let attempts = 0;
  const fails = (code: string) => () => {
    attempts += 1;
    return Promise.reject(Object.assign(new Error(code), { code }));
  };
  await assert.rejects(space.allocate("something", fails("EIO")), /EIO/);
  assert.equal(attempts, 1);
  const waiting = space.allocate("something", fails("EDQUOT"));
  await quiet();
  space.endWaiting();
  await assert.rejects(waiting, isNoSpace);
  await assert.rejects(space.allocate("something", fails("ENOSPC")), isNoSpace);
});

test("a log that was closed without space proves nothing more, even if a smaller batch would fit", async () => {
  const disk = new MemoryDisk();
  const { clock, space } = spaceOn(disk, 0);
  const life = await WalLife.open(disk, { segmentBytes, clock, space });
  disk.quota = disk.used;
  const turns = [turnOf(1), turnOf(2)];
  for (const { records, promise } of turns) await life.sync(records, promise);
  life.append(turnOf(3).records, 5);
  await quiet();
  assert.ok(life.wal.isStuck);
  space.endWaiting();
  await quiet();
  // A replica that is stopping hands over leadership first, and still has turns.
  life.append([chosen(2)], 0);
  life.append([], 9);
  life.wal.flush();
  await seconds(clock, 2);
  assert.equal(life.provenTurn, 2);
  await assert.rejects(life.wal.compact(2), isNoSpace);
  await life.wal.close();
  assert.deepEqual([life.failures, clock.timers], [[], 0]);
  disk.quota = Number.POSITIVE_INFINITY;
  await checkPrefix(await WalLife.open(disk, { segmentBytes }), turns, 2, 0);
});

test("if there is no space to make recovered records durable and waiting has ended, they are not used", async () => {
  const disk = new MemoryDisk();
  const first = await WalLife.open(disk, { segmentBytes });
  await first.sync([vote(1, 5, text("x".repeat(9000)))], 5);
  disk.kill();
  const { clock, space } = spaceOn(disk, 0);
  // There is no space for its first segment, rather than for everything that is written again.
  disk.quota = disk.used + segmentBytes + 1000;
  const opening = WalLife.open(disk, { segmentBytes, clock, space });
  await seconds(clock, 2);
  assert.ok(space.isFull);
  space.endWaiting();
  await assert.rejects(opening, isNoSpace);
});

test("lack of space inside an existing segment is a failed write", async () => {
  for (const operation of ["write", "sync"]) {
    let isFull = false;
    const disk = new MemoryDisk({
      fault: (now) =>
        isFull && now === operation ? Object.assign(new Error("ENOSPC"), { code: "ENOSPC" }) : null,
    });
    const life = await WalLife.open(disk, { segmentBytes });
    isFull = true;
    life.append([vote(1, 1, "value")], 0);
    await quiet();
    assert.deepEqual([life.failures.length, life.provenTurn], [1, 0]);
  }
});

test("a write goes on waiting for space after another write to the same file has found some", async () => {
  const { clock, space } = spaceOn(new MemoryDisk(), 0);
  let hasSpace = false;
  let isWritten = false;
  void space.allocate("the identity", async () => {
    if (!hasSpace) throw noSpace("identity.new");
    isWritten = true;
  });
  await seconds(clock, 1);
  await space.allocate("the identity", async () => {});
  hasSpace = true;
  await seconds(clock, 3);
  assert.deepEqual([isWritten, space.isFull], [true, false]);
});

test("the disk counts as full until a write that was about to wait has been woken", async () => {
  const { clock, space } = spaceOn(new MemoryDisk(), 0);
  let isWoken = false;
  void space.lacks("the state").then(() => (isWoken = true));
  space.has("the state");
  clock.advance(1000);
  await seconds(clock, 3);
  assert.deepEqual([isWoken, space.isFull], [true, false]);
});
