// A snapshot for a backup: it has the state at the time of the call or later, and is kept while it is read.
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../base/bytes.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { Unavailable } from "../calls/errors.js";
import type { StateSnapshot } from "../status.js";
import { SnapshotFiles } from "./files.js";
import { type Captured, SnapshotSender } from "./sender.js";

/** `machines`: the slots of the snapshots that are the durable state of the machine. */
async function make(machines: readonly number[] = []) {
  const disk = new MemoryDisk();
  const files = await SnapshotFiles.open(disk);
  for (const slot of machines) await files.write(slot, new Uint8Array(1), (async function* () {})());
  const world = { now: 0, appliedUpTo: 3, isReplacing: false, captures: 0, failures: [] as Error[] };
  const waiting: (() => void)[] = [];
  const execution = { isInSlot: false, waiting, afterSlot: (task: () => void) => waiting.push(task) };
  const sender = new SnapshotSender({
    files,
    areMachines: machines.length > 0,
    appliedUpTo: () => world.appliedUpTo,
    compactedUpTo: () => 0,
    execution,
    capture(): Captured | null {
      if (world.isReplacing) return null;
      world.captures += 1;
      const slot = world.appliedUpTo;
      const chunks = (async function* () {
        yield new Uint8Array(600_000).fill(slot);
      })();
      return { slot, meta: Uint8Array.of(slot), chunks };
    },
    hasten: () => {},
    isLacking: () => false,
    onLost: () => {},
    isTrusted: () => true,
    send: () => {},
    now: () => world.now,
    onFault: (text) => world.failures.push(new Error(text)),
    onFailed: (error) => world.failures.push(error),
    onNoRoom: (error) => world.failures.push(error),
  });
  return { disk, files, world, sender, execution };
}

async function read({ pieces }: StateSnapshot): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const piece of pieces) parts.push(piece);
  return concatBytes(parts);
}

test("the pieces are the whole file, with the state at the time of the call", async () => {
  const { disk, sender } = await make();
  const snapshot = await sender.fresh();
  const bytes = await read(snapshot);
  assert.deepEqual([snapshot.slot, snapshot.bytes], [3, bytes.length]);
  assert.deepEqual(bytes, disk.bytesOf("snapshot-0000000000000003"));
});

test("a snapshot of the current state is reused, an older one is not", async () => {
  const { world, sender } = await make();
  await sender.fresh();
  assert.equal((await sender.fresh()).slot, 3);
  assert.equal(world.captures, 1);
  world.appliedUpTo = 7;
  assert.equal((await sender.fresh()).slot, 7);
  assert.equal(world.captures, 2);
});

test("if an older state is being written, another snapshot is written after it", async () => {
  const { world, sender } = await make();
  const before = sender.fresh();
  world.appliedUpTo = 4;
  const after = sender.fresh();
  assert.ok((await before).slot >= 3);
  assert.equal((await after).slot, 4);
});

test("there is no snapshot while the state is being replaced", async () => {
  const { world, sender } = await make();
  world.isReplacing = true;
  await assert.rejects(sender.fresh(), Unavailable);
  world.isReplacing = false;
  assert.equal((await sender.fresh()).slot, 3);
});

test("the file is kept while it is read, and deleted a minute later", async () => {
  const { disk, world, sender } = await make();
  const { pieces } = await sender.fresh();
  const iterator = pieces[Symbol.asyncIterator]();
  while (true) {
    world.now += 50_000;
    sender.tidy(world.now);
    const { done } = await iterator.next();
    if (done) break;
    assert.deepEqual(disk.names(), ["snapshot-0000000000000003"]);
    assert.equal(sender.keepFrom, 3);
  }
  world.now += 60_000;
  sender.tidy(world.now);
  await new Promise(setImmediate);
  assert.deepEqual(disk.names(), []);
  assert.deepEqual(world.failures, []);
});

test("a slower reader still gets the whole file, although it has been deleted", async () => {
  const { disk, world, sender } = await make();
  const { pieces } = await sender.fresh();
  const whole = disk.bytesOf("snapshot-0000000000000003");
  const parts: Uint8Array[] = [];
  for await (const piece of pieces) {
    assert.equal(sender.keepFrom, parts.length === 0 ? 3 : Number.POSITIVE_INFINITY);
    parts.push(piece);
    world.now += 60_000;
    sender.tidy(world.now);
    await new Promise(setImmediate);
    assert.deepEqual(disk.names(), []);
  }
  assert.equal(parts.length, 3);
  assert.deepEqual(concatBytes(parts), whole);
  assert.deepEqual(world.failures, []);
});

test("a file that has become shorter is an error", async () => {
  const { files, sender } = await make();
  const snapshot = await sender.fresh();
  const whole = files.pieces.bind(files);
  files.pieces = async function* (info, length) {
    for await (const piece of whole(info, length)) if (piece.length === length) yield piece;
  };
  await assert.rejects(read(snapshot), Unavailable);
});

test("there is no deadline while a snapshot is written, and it is kept for a minute after its offer", async () => {
  const { world, sender, files } = await make();
  const made = sender.fresh();
  while (world.captures === 0) await Promise.resolve();
  world.now = 200_000;
  assert.equal(sender.deadline, Number.POSITIVE_INFINITY);
  sender.tidy(world.now);
  await made;
  assert.equal(sender.deadline, 260_000);
  sender.tidy(world.now);
  assert.deepEqual(
    files.all.map(({ slot }) => slot),
    [3],
  );
});

/** Opening and removing files waits until the test allows it. */
function held(disk: MemoryDisk) {
  const hold = { goOn: (): void => assert.fail("nothing was begun") };
  const wait = () =>
    new Promise<void>((resolve) => {
      hold.goOn = resolve;
    });
  const remove = disk.remove.bind(disk);
  disk.remove = (name) => wait().then(() => remove(name));
  const open = disk.open.bind(disk);
  disk.open = (name, create) => wait().then(() => open(name, create));
  return hold;
}

for (const machines of [[], [3, 4, 5]]) {
  test(`closing waits until none of ${machines.length || "the"} files is being removed or read`, async () => {
    const { disk, files, world, sender } = await make(machines);
    if (machines.length === 0) await sender.fresh();
    const hold = held(disk);
    const names = disk.names();
    const request = { kind: "snapshotRequest", ...files.all[0]!, offset: 0 } as const;
    const removal = () => {
      world.now += 60_000;
      sender.tidy(world.now);
    };
    for (const step of [() => sender.asked(2, request), removal]) {
      step();
      let isClosed = false;
      const closed = sender.close().then(() => {
        isClosed = true;
      });
      await new Promise(setImmediate);
      assert.equal(isClosed, false);
      hold.goOn();
      await closed;
    }
    assert.deepEqual([sender.pieces, disk.names(), world.failures], [1, names.slice(1), []]);
  });
}

test("after a stop no request is served", async () => {
  const { files, world, sender } = await make();
  await sender.fresh();
  sender.stop();
  sender.asked(2, { kind: "snapshotRequest", ...files.newest!, offset: 0 });
  await sender.close();
  assert.deepEqual([sender.pieces, world.failures], [0, []]);
});

test("a snapshot that is requested within a slot has the state after that slot", async () => {
  const { world, sender, execution } = await make();
  execution.isInSlot = true;
  const snapshot = sender.fresh();
  await new Promise(setImmediate);
  assert.equal(world.captures, 0);
  world.appliedUpTo = 4;
  execution.isInSlot = false;
  for (const task of execution.waiting) task();
  execution.isInSlot = true;
  assert.equal((await snapshot).slot, 4);
});

test("a snapshot is deleted when its last taker releases it, unless another replica was offered it", async () => {
  const { files, world, sender } = await make();
  const slotsAfterRelease = (slot: number) => {
    sender.release(slot);
    sender.tidy(world.now);
    return files.all.map((info) => info.slot);
  };
  await Promise.all([sender.fresh(), sender.fresh()]);
  assert.deepEqual(slotsAfterRelease(3), [3]);
  assert.deepEqual(slotsAfterRelease(3), []);
  world.appliedUpTo = 4;
  await sender.fresh();
  sender.offer(2);
  assert.deepEqual(slotsAfterRelease(4), [4]);
});
