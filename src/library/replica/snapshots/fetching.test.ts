// When a snapshot is fetched and from whom, how often pieces are requested, and when the transfer ends.
import assert from "node:assert/strict";
import { test } from "node:test";
import { name, sample, write } from "../../../../test/support/snapshot-samples.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import type { SnapshotChunkMessage, SnapshotRequestMessage } from "../../wire/snapshot-messages.js";
import { SnapshotFiles } from "./files.js";
import { SECTOR } from "./format.js";
import { SnapshotReceiver } from "./receiver.js";

const settled = async () => {
  for (let i = 0; i < 50; i += 1) await new Promise(setImmediate);
};

async function receiverOf() {
  const source = await SnapshotFiles.open(new MemoryDisk());
  const info = await write(source, sample(20, 5000));
  const disk = new MemoryDisk();
  const files = await SnapshotFiles.open(disk);
  const asked: SnapshotRequestMessage[] = [];
  const state = { now: 0, installed: 0, faults: [] as string[] };
  const receiver = new SnapshotReceiver({
    files,
    isWanted: () => true,
    linked: () => [2],
    install: async () => {
      state.installed += 1;
    },
    send: (_to, message) => void asked.push(message as SnapshotRequestMessage),
    now: () => state.now,
    onFault: (text) => void state.faults.push(String(text)),
    onFailed: (error) => assert.fail(error),
    checkRoom: () => {},
    onNoRoom: (error) => assert.fail(error),
  });
  const piece = async (offset: number, length: number): Promise<SnapshotChunkMessage> => {
    return { kind: "snapshotChunk", ...info, offset, data: await source.read(info, offset, length) };
  };
  const offer = () => receiver.offered(2, { kind: "snapshotOffer", ...info });
  return { receiver, disk, info, asked, state, piece, offer };
}

test("a transfer that is given up leaves no file, and the next offer starts a new one", async () => {
  for (const isBusy of [false, true]) {
    const { receiver, disk, info, asked, state, piece, offer } = await receiverOf();
    offer();
    await settled();
    receiver.chunk(2, await piece(SECTOR, 2000));
    if (!isBusy) await settled();
    receiver.giveUp();
    await settled();
    assert.deepEqual([disk.names(), receiver.isFetching], [[], false]);
    const before = asked.length;
    receiver.chunk(2, await piece(SECTOR + 2000, 4000));
    receiver.elapse(10_000);
    await settled();
    assert.equal(asked.length, before);
    offer();
    await settled();
    assert.equal(asked.at(-1)!.offset, SECTOR);
    receiver.chunk(2, await piece(SECTOR, info.bytes));
    await settled();
    assert.deepEqual([state.installed, disk.names()], [1, [name(20)]]);
  }
});

test("a damaged piece ends the transfer: the sender is told, and the next offer starts from the beginning", async () => {
  const flipped = (data: Uint8Array) => data.map((byte, i) => (i === 20 ? byte ^ 1 : byte));
  const damage = [flipped, () => new Uint8Array(0)];
  for (const damaged of damage) {
    const { receiver, disk, info, asked, state, piece, offer } = await receiverOf();
    offer();
    await settled();
    const first = await piece(SECTOR, 2000);
    receiver.chunk(2, { ...first, data: damaged(first.data) });
    // Pieces behind it are dropped too.
    receiver.chunk(2, await piece(SECTOR + 2000, 1000));
    await settled();
    assert.deepEqual(asked.at(-1), { kind: "snapshotRequest", ...info, offset: info.bytes });
    assert.match(state.faults.join(), /^cannot use the snapshot of slot 20 from replica 2: /);
    assert.deepEqual([disk.names(), receiver.isFetching], [[], false]);
    receiver.offered(3, { kind: "snapshotOffer", ...info });
    await settled();
    receiver.chunk(2, await piece(SECTOR, info.bytes));
    await settled();
    assert.equal(state.installed, 0, "another replica is asked now");
    receiver.chunk(3, await piece(SECTOR, info.bytes));
    await settled();
    assert.deepEqual([state.installed, disk.names()], [1, [name(20)]]);
  }
});

test("the next piece is requested once while one is written, and pieces that arrive meanwhile are taken in order", async () => {
  const { receiver, info, asked, state, piece, offer } = await receiverOf();
  const chunk = async (offset: number, end: number) => receiver.chunk(2, await piece(offset, end - offset));
  const offsets = () => asked.splice(0).map(({ offset }) => offset);
  offer();
  await settled();
  assert.deepEqual(offsets(), [SECTOR]);
  const pieces = [
    [SECTOR, 1000],
    [1000, 2000],
    [1000, 2000],
    [2500, 3000],
    [2000, 3000],
  ] as const;
  const read = await Promise.all(pieces.map(([offset, end]) => piece(offset, end - offset)));
  for (const message of read) receiver.chunk(2, message);
  assert.deepEqual(offsets(), [1000]);
  await settled();
  assert.deepEqual([offsets(), receiver.bytes], [[2000, 3000], 3000 - SECTOR]);
  await chunk(3000, info.bytes);
  assert.deepEqual(offsets(), []);
  await settled();
  assert.deepEqual([state.installed, receiver.bytes], [1, info.bytes - SECTOR]);
});

test("the sender is told if the complete file has the wrong checksum", async () => {
  const { receiver, info, asked, state, piece } = await receiverOf();
  const other = { ...info, sum: info.sum ^ 1 };
  receiver.offered(2, { kind: "snapshotOffer", ...other });
  await settled();
  receiver.chunk(2, { ...(await piece(SECTOR, info.bytes)), ...other });
  await settled();
  assert.deepEqual(asked.at(-1), { kind: "snapshotRequest", ...other, offset: info.bytes });
  assert.match(state.faults.join(), /^cannot use the snapshot of slot 20 from replica 2: /);
});

test("nothing is installed if the transfer is given up with its last piece", async () => {
  const { receiver, info, state, piece, offer } = await receiverOf();
  offer();
  await settled();
  const all = await piece(SECTOR, info.bytes);
  receiver.chunk(2, all);
  receiver.giveUp();
  await settled();
  assert.equal(state.installed, 0);
});

test("a transfer that is given up while it replaces another one does not begin", async () => {
  for (const isGivenUp of [true, false]) {
    const { receiver, disk, info, asked, state, piece, offer } = await receiverOf();
    offer();
    await settled();
    receiver.chunk(2, await piece(SECTOR, 2000));
    await settled();
    state.now = 2000;
    asked.splice(0);
    receiver.offered(3, { kind: "snapshotOffer", ...info, slot: 21 });
    if (isGivenUp) receiver.giveUp();
    await settled();
    const expected = isGivenUp ? [0, 0, false] : [1, 1, true];
    assert.deepEqual([asked.length, disk.names().length, receiver.isFetching], expected);
  }
});

test("a replica that keeps offering a snapshot without sending it gets two requests a second", async () => {
  const { receiver, asked, state, offer } = await receiverOf();
  offer();
  await settled();
  asked.splice(0);
  for (state.now = 1000; state.now < 4000; state.now += 100) offer();
  assert.deepEqual([asked.length, receiver.isFetching], [4, false]);
});

test("if the sender is silent, one of several others takes over, and has two seconds as well", async () => {
  const { receiver, info, asked, state, piece, offer } = await receiverOf();
  offer();
  await settled();
  receiver.chunk(2, await piece(SECTOR, 2000));
  await settled();
  asked.splice(0);
  for (state.now = 2000; state.now < 3900; state.now += 100)
    for (const peer of [2, 3, 4]) receiver.offered(peer, { kind: "snapshotOffer", ...info });
  assert.equal(asked.length, 2, "the first one again, then another one");
  assert.equal(receiver.sourceOf(20), 0, "it is not linked");
  receiver.chunk(3, await piece(SECTOR + 2000, 6000));
  await settled();
  assert.equal(state.installed, 1);
});

test("a replica that sends nothing for two seconds no longer counts as the source", async () => {
  const { receiver, state, offer } = await receiverOf();
  assert.equal(receiver.isFetching, false);
  offer();
  await settled();
  assert.deepEqual([receiver.isFetching, receiver.sourceOf(20), receiver.sourceOf(21)], [true, 2, 0]);
  state.now = 2000;
  assert.deepEqual([receiver.isFetching, receiver.sourceOf(20)], [false, 0]);
});

test("a replica that is writing its snapshot counts as the source for two seconds after each answer", async () => {
  const { receiver, asked, state, offer } = await receiverOf();
  const writing = () => receiver.offered(2, { kind: "snapshotOffer", slot: 20, bytes: 0, sum: 0 });
  writing();
  state.now = 1000;
  writing();
  state.now = 2999;
  assert.deepEqual([receiver.isFetching, receiver.sourceOf(20), receiver.sourceOf(21)], [true, 2, 0]);
  state.now = 3000;
  assert.deepEqual([receiver.isFetching, receiver.sourceOf(20)], [false, 0]);
  writing();
  receiver.giveUp();
  assert.deepEqual([receiver.isFetching, asked], [false, []]);
  offer();
  await settled();
  assert.equal(asked.length, 1);
});

test("a missing piece is requested less and less often, until a piece arrives", async () => {
  const { receiver, info, asked, state, piece, offer } = await receiverOf();
  const times = async (ms: number) => {
    const found: number[] = [];
    asked.splice(0);
    for (const from = state.now; state.now < from + ms; state.now += 100) {
      receiver.elapse(state.now);
      assert.ok(receiver.deadline > state.now);
      if (asked.splice(0).length > 0) found.push(state.now - from);
    }
    return found;
  };
  offer();
  await settled();
  assert.deepEqual(await times(16_000), [500, 1500, 3500, 7500, 11500, 15500]);
  receiver.chunk(2, await piece(SECTOR, 2000));
  await settled();
  assert.deepEqual(await times(2000), [500, 1500]);
  // The waits also start again when another replica takes over.
  receiver.offered(3, { kind: "snapshotOffer", ...info });
  assert.deepEqual(await times(2000), [500, 1500]);
});
