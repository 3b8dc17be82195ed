// Misreadings of the log's rules, with one test for each, named after the trap (F3, F9-F12, F23).
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  chosen,
  describeRecovered,
  learned,
  quiet,
  readAll,
  text,
  vote,
  WalLife,
} from "../../../test/support/wal-life.js";
import { LAST_SLOT } from "../../paxos/terms/ballot.js";
import { MemoryDisk } from "./memory-disk.js";

const shown = (life: WalLife) => describeRecovered(life.recovered) as Record<string, unknown>;

/** Overwrites the sector that contains `marker`, in any segment. */
async function damageSectorOf(disk: MemoryDisk, marker: string, fill: number): Promise<void> {
  for (const name of await disk.list()) {
    const bytes = disk.bytesOf(name);
    const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(marker);
    if (at < 0) continue;
    const sector = at - (at % 512);
    bytes.fill(fill, sector, sector + 512);
    return;
  }
  assert.fail(`no file contains ${marker}`);
}

test("F3: after a restart, a replica does not return its own vote as the chosen value if it may have lost", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "mine"), vote(2, 5, "mine too")], 5);
  await life.sync([learned(1, "chosen")]);
  disk.crash();
  // The state includes slots up to 2, but the log has a chosen value only for slot 1.
  const next = await WalLife.open(disk, { appliedUpTo: 2 });
  const { chosenUpTo, compactedUpTo } = next.recovered;
  assert.deepEqual([chosenUpTo, compactedUpTo], [2, 2]);
  // A later watermark covers the slot of the vote, but says nothing about the vote, neither now nor after a restart.
  await next.sync([vote(3, 5, "third"), chosen(3)]);
  assert.deepEqual([await readAll(next.wal, 2), await readAll(next.wal, 3)], [[], ["3=third"]]);
  disk.crash();
  const { wal } = await WalLife.open(disk, { appliedUpTo: 3 });
  assert.deepEqual([await readAll(wal, 2), await readAll(wal, 3)], [[], ["3=third"]]);
});

test("F3: a late vote in a slot known to be chosen does not change the value that is returned", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "chosen"), chosen(1)], 5);
  await life.sync([learned(2, "chosen too")]);
  await life.sync([vote(1, 6, "late"), vote(2, 6, "late")]);
  assert.deepEqual(await readAll(life.wal), ["1=chosen", "2=chosen too"]);
  disk.crash();
  assert.deepEqual(await readAll((await WalLife.open(disk)).wal), ["1=chosen", "2=chosen too"]);
});

test("F9: an older readable vote does not hide a damaged newer one", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "older")], 5);
  await life.sync([vote(1, 9, "newer")], 9);
  await life.mark();
  // Damage everything including the header, so that only the copy of the list in the next batch names slot and ballot.
  await damageSectorOf(disk, "newer", 0xee);
  assert.deepEqual(shown(await WalLife.open(disk)), {
    promised: 9,
    chosenUpTo: 0,
    accepted: [],
    learned: [],
    faulty: ["1-1@9"],
  });
});

test("F9: if no header says which slots are damaged, all slots not known to be chosen are faulty", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first"), chosen(1)], 5);
  await life.sync([vote(2, 5, "second")]);
  await life.sync([vote(3, 5, "third")]);
  await life.sync([vote(4, 5, "fourth")]);
  await life.mark();
  await damageSectorOf(disk, "second", 0xee);
  await damageSectorOf(disk, "third", 0xee);
  const next = await WalLife.open(disk);
  // A later header says that the log had no slot above 4 at that point. The vote in slot 4 came after the damage.
  assert.deepEqual(shown(next), {
    promised: 5,
    chosenUpTo: 1,
    accepted: ["4@5=fourth"],
    learned: [],
    faulty: ["2-2@0", "3-3@5"],
  });
  assert.deepEqual(await readAll(next.wal), ["1=first"]);
});

test("F9: a slot is repaired by a new vote or by its chosen value, also after restarts", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first"), vote(2, 5, "second")], 5);
  await life.mark();
  await damageSectorOf(disk, "second", 0xee);
  const next = await WalLife.open(disk);
  assert.deepEqual(next.recovered.faulty, [{ from: 1, to: 2, ballot: 5 }]);
  await next.sync([vote(1, 9, "again"), learned(2, "chosen")], 9);
  disk.crash();
  const last = shown(await WalLife.open(disk));
  assert.deepEqual([last.accepted, last.learned, last.faulty], [["1@9=again"], ["2=chosen"], []]);
});

test("F9: records repeated after a restart do not repair a slot with an older vote", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  // Two votes for one slot in the last batch, the newer one damaged.
  await life.sync([vote(1, 5, "older"), vote(1, 9, "newer".repeat(300))], 9);
  await damageSectorOf(disk, "newernewernewernewernewernewernewernewernewernewernewer", 0xee);
  for (let i = 0; i < 3; i += 1) {
    const next = await WalLife.open(disk);
    const { accepted, faulty } = next.recovered;
    assert.deepEqual([accepted, faulty.at(-1)!.ballot === 9 || faulty.at(-1)!.ballot === 0], [[], true]);
    disk.crash();
  }
});

test("F9: a repeated watermark does not apply to a vote cast after it, if the chosen value is lost", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first"), vote(2, 5, "second")], 5);
  await life.sync([chosen(2)]);
  await damageSectorOf(disk, "second", 0xee);
  let next = await WalLife.open(disk);
  await next.sync([vote(2, 7, "late")], 7);
  for (let i = 0; i < 3; i += 1) {
    disk.crash();
    next = await WalLife.open(disk);
    assert.deepEqual(shown(next).accepted, ["2@7=late"]);
    assert.deepEqual(await readAll(next.wal, 2), []);
  }
});

test("F10: what recovery reads is made durable before the log is used", async () => {
  const disk = new MemoryDisk({ fault: (kind) => (kind === "sync" && stuck ? new Error("no sync") : null) });
  let stuck = false;
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "synced")], 5);
  stuck = true;
  life.append([vote(2, 5, "in the page cache only")]);
  await quiet();
  assert.equal(life.failures.length, 1);
  disk.kill();
  stuck = false;
  const next = await WalLife.open(disk);
  assert.equal(next.recovered.accepted.length, 2);
  // The leader repeats its accept. The replica already has the vote and acknowledges it without a write. Then the power
  // fails.
  disk.crash();
  const last = await WalLife.open(disk);
  assert.equal(last.recovered.accepted.length, 2);
});

test("F10: a watermark that was only in the page cache is made durable too", async () => {
  let stuck = false;
  const disk = new MemoryDisk({ fault: (kind) => (kind === "sync" && stuck ? new Error("no sync") : null) });
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "a"), vote(2, 5, "b")], 5);
  stuck = true;
  life.append([chosen(2)]);
  await quiet();
  disk.kill();
  stuck = false;
  assert.equal((await WalLife.open(disk)).recovered.chosenUpTo, 2);
  disk.crash();
  assert.equal((await WalLife.open(disk)).recovered.chosenUpTo, 2);
});

test("F9: a batch discarded after damage does not let the next start claim slots that the damage hides", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first")], 5);
  await life.sync([vote(2, 5, "second")]);
  await life.sync([vote(3, 5, `${"third".repeat(300)}tail`)]);
  await damageSectorOf(disk, "second", 0xee);
  await damageSectorOf(disk, "tail", 0);
  for (let i = 0; i < 3; i += 1) {
    const next = await WalLife.open(disk);
    assert.deepEqual([shown(next).accepted, shown(next).faulty], [["1@5=first"], ["2-2@5"]]);
    disk.crash();
  }
});

test("F10: a promise that was only in the page cache is made durable before it is reported", async () => {
  let stuck = false;
  const disk = new MemoryDisk({ fault: (kind) => (kind === "sync" && stuck ? new Error("no sync") : null) });
  const life = await WalLife.open(disk);
  stuck = true;
  life.append([], 9);
  await quiet();
  disk.kill();
  stuck = false;
  const { promised } = (await WalLife.open(disk)).recovered;
  disk.crash();
  assert.equal((await WalLife.open(disk)).recovered.promised, promised);
});

test("F10: a turn that wrote nothing is not proven before earlier records are synced", async () => {
  const tasks: (() => void)[] = [];
  let held = false;
  const disk = new MemoryDisk({
    schedule: (_, __, task) => (held ? tasks.push(task) : queueMicrotask(task)),
  });
  const life = await WalLife.open(disk);
  held = true;
  life.append([vote(1, 5, "in flight")]);
  life.append([], 0, true);
  await quiet();
  assert.deepEqual(life.proven, []);
  held = false;
  for (const task of tasks) task();
  await quiet();
  assert.equal(life.provenTurn, 2);
});

test("F11: a promise is not synced before a vote that was appended earlier", async () => {
  const order: string[] = [];
  const disk = new MemoryDisk({
    fault: (operation, name) => {
      order.push(`${operation} ${name.replace(/0+/, "")}`);
      return null;
    },
  });
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "a")], 5);
  order.length = 0;
  life.append([vote(1, 5, "b")]);
  life.append([], 7);
  life.append([vote(2, 7, "c")]);
  await quiet();
  const promise = ["write promise-a", "sync promise-a", "write promise-b", "sync promise-b"];
  assert.deepEqual(order, ["write log-1", "sync log-1", ...promise, "write log-1", "sync log-1"]);
  assert.equal(life.provenTurn, 4);
});

test("F12: the older copy of the promise is not trusted by itself, and a vote counts as a promise", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([], 5);
  const older = disk.bytesOf("promise-b").slice();
  await life.sync([vote(1, 9, "a")]);
  for (const name of ["promise-a", "promise-b"]) {
    const copy = disk.copy();
    copy.put(name, older);
    assert.equal((await WalLife.open(copy)).recovered.promised, 9);
    for (const one of ["promise-a", "promise-b"]) assert.notDeepEqual(copy.bytesOf(one), older);
  }
  // Both copies say less than the log, in which the vote is also a promise.
  disk.put("promise-a", older);
  disk.put("promise-b", older);
  assert.equal((await WalLife.open(disk)).recovered.promised, 9);
});

test("F12: while a promise is written, at least one copy is always readable", async () => {
  for (let dieAt = 1; dieAt <= 4; dieAt += 1) {
    let operations = Number.NEGATIVE_INFINITY;
    const disk = new MemoryDisk({
      schedule: (_, __, task) => {
        operations += 1;
        if (operations < dieAt) queueMicrotask(task);
      },
    });
    const life = await WalLife.open(disk);
    await life.sync([], 5);
    operations = 0;
    life.append([], 9);
    await quiet();
    operations = Number.NEGATIVE_INFINITY;
    disk.crash();
    const { promised } = (await WalLife.open(disk)).recovered;
    assert.ok(promised === 5 || promised === 9);
  }
});

test("F23: every replica discards an incomplete last batch, so no slot is faulty after a power failure", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "acknowledged")], 5);
  life.append([vote(2, 5, "torn".repeat(400))]);
  await quiet();
  const whole = disk.copy();
  const batch = [0, 1, 2, 3];
  for (const lost of batch) {
    const copy = whole.copy();
    const bytes = copy.bytesOf("log-0000000001");
    const start = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf("torn");
    const first = start - (start % 512);
    bytes.fill(0, first + lost * 512, first + (lost + 1) * 512);
    assert.deepEqual(shown(await WalLife.open(copy)), {
      promised: 5,
      chosenUpTo: 0,
      accepted: ["1@5=acknowledged"],
      learned: [],
      faulty: [],
    });
  }
});

test("F23: damage in a completely written last batch is faulty, and after a mark so is a zeroed sector", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, `${"acknowledged".repeat(100)}tail`)], 5);
  const unmarked = disk.copy();
  await damageSectorOf(unmarked, "tail", 0xee);
  assert.deepEqual(shown(await WalLife.open(unmarked)).faulty, ["1-1@5"]);
  await life.mark();
  for (const fill of [0, 0xee]) {
    const marked = disk.copy();
    await damageSectorOf(marked, "tail", fill);
    assert.deepEqual(shown(await WalLife.open(marked)).faulty, ["1-1@5"]);
  }
});

test("F23: a damaged header in a last batch without a mark makes all slots faulty", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first"), chosen(1)], 5);
  await life.sync([vote(2, 5, "second")]);
  await damageSectorOf(disk, "second", 0xee);
  const next = await WalLife.open(disk);
  assert.deepEqual(next.recovered.faulty, [{ from: 2, to: LAST_SLOT, ballot: 0 }]);
  assert.equal(next.recovered.chosenUpTo, 1);
});

test("F23: no segment is continued after an incomplete batch, even if the log was closed properly before", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "first")], 5);
  await life.wal.close();
  const next = await WalLife.open(disk);
  await next.sync([vote(2, 5, `${"torn".repeat(300)}tail`)]);
  const bytes = disk.bytesOf("log-0000000001");
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf("torn");
  bytes.fill(0, start - (start % 512), start - (start % 512) + 512);
  disk.kill();
  const last = await WalLife.open(disk);
  assert.deepEqual([shown(last).accepted, shown(last).faulty], [["1@5=first"], []]);
  assert.ok((await disk.list()).includes("log-0000000002"));
});

test("F23: a last batch with any sector lost is discarded, unless all of its records are there", async () => {
  for (let length = 0; length < 520; length += 4) {
    const disk = new MemoryDisk();
    const life = await WalLife.open(disk);
    await life.sync([vote(1, 5, "first")], 5);
    const name = "log-0000000001";
    const start = disk.bytesOf(name).findLastIndex((byte) => byte !== 0);
    const at = start - (start % 512) + 512;
    life.append([vote(2, 5, new Uint8Array(1700)), vote(3, 5, "v".repeat(400 + length))]);
    await quiet();
    const bytes = disk.bytesOf(name);
    for (let sector = at; sector < bytes.length; sector += 512) {
      const lost = bytes.subarray(sector, sector + 512);
      if (lost.every((byte) => byte === 0)) continue;
      const isTrailer = sector !== at && !lost.includes("v".charCodeAt(0));
      const copy = disk.copy();
      copy.bytesOf(name).fill(0, sector, sector + 512);
      const { recovered } = await WalLife.open(copy);
      const slots = recovered.accepted.map(({ slot }) => slot);
      const where = `value of ${length}, sector ${sector}`;
      assert.deepEqual([slots, recovered.faulty], [isTrailer ? [1, 2, 3] : [1], []], where);
    }
  }
});

test("F23: a value of zeros is not mistaken for missing data", async () => {
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 5, "rotten value"), vote(2, 5, new Uint8Array(2048)), vote(3, 5, text("end"))], 5);
  const name = "log-0000000001";
  const bytes = disk.bytesOf(name);
  const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf("rotten");
  bytes[at]! ^= 1;
  const { recovered } = await WalLife.open(disk);
  assert.deepEqual(recovered.faulty, [{ from: 1, to: 1, ballot: 5 }]);
  assert.equal(recovered.accepted.length, 2);
});
