// Which snapshots are offered and sent, what happens if one arrives damaged, and how long it is kept.
import assert from "node:assert/strict";
import { test } from "node:test";
import { diskWith, name, sample, write } from "../../../../test/support/snapshot-samples.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import { SnapshotFiles } from "./files.js";
import { SnapshotSender } from "./sender.js";

const settled = async () => {
  for (let i = 0; i < 50; i += 1) await new Promise(setImmediate);
};

async function senderOf(areMachines: boolean, disk = new MemoryDisk()) {
  const files = await SnapshotFiles.open(disk);
  const sent: PeerMessage[] = [];
  const state = {
    appliedUpTo: 20,
    isTrusted: true,
    captures: 0,
    hastened: 0,
    lost: 0,
    isLacking: false,
    now: 0,
    faults: [] as string[],
  };
  const sender = new SnapshotSender({
    files,
    areMachines,
    compactedUpTo: () => 0,
    execution: { isInSlot: false, afterSlot: (task) => task() },
    appliedUpTo: () => state.appliedUpTo,
    capture: () => {
      state.captures += 1;
      const chunks = (async function* () {
        yield new Uint8Array(1000);
      })();
      return { slot: state.appliedUpTo, meta: new Uint8Array(3), chunks };
    },
    hasten: () => {
      state.hastened += 1;
    },
    isLacking: () => state.isLacking,
    onLost: () => {
      state.lost += 1;
    },
    isTrusted: () => state.isTrusted,
    send: (_to, message) => void sent.push(message),
    now: () => state.now,
    onFault: (text) => void state.faults.push(text),
    onFailed: (error) => assert.fail(error),
    onNoRoom: (error) => assert.fail(error),
  });
  const ask = (slot: number) =>
    sender.asked(9, { kind: "snapshotRequest", slot, bytes: 0, sum: 0, offset: 0 });
  const isWriting = (message: PeerMessage) => message.kind === "snapshotOffer" && message.bytes === 0;
  /** Of what was sent, without offers of a snapshot that was still being written. */
  const slots = () =>
    sent
      .splice(0)
      .filter((message) => !isWriting(message))
      .map((message) => ("slot" in message ? message.slot : message.kind));
  return { sender, files, state, ask, slots, sent, disk };
}

test("a request for a slot is answered with a snapshot of that slot or later, unless the replica is behind it", async () => {
  const { files, state, ask, slots } = await senderOf(false);
  await write(files, sample(10, 500));
  ask(10);
  assert.deepEqual([slots(), state.captures], [[10], 0]);
  ask(21);
  await settled();
  assert.deepEqual([slots(), state.captures], [[], 0], "it has not executed that slot");
  ask(15);
  await settled();
  assert.deepEqual([slots(), state.captures], [[20], 1]);
});

test("a replica is told at each request that a snapshot is still being written, unless it needs a later one", async () => {
  const { sender, state, sent } = await senderOf(false);
  sender.offer(9);
  state.appliedUpTo = 30;
  sender.offer(9);
  sender.offer(8, 25);
  const writing = { kind: "snapshotOffer", slot: 20, bytes: 0, sum: 0 };
  assert.deepEqual(sent, [writing, writing]);
});

test("a machine that writes its own snapshots is asked for one, which is offered when it is complete", async () => {
  const { sender, files, state, ask, slots } = await senderOf(true);
  await write(files, sample(10, 500));
  ask(12);
  assert.deepEqual([slots(), state.hastened], [[], 1]);
  await write(files, sample(20, 500));
  sender.made();
  assert.deepEqual(slots(), [20]);
});

test("of the requests that come while a piece is read only the last is answered, and none twice", async () => {
  const { sender, files, sent } = await senderOf(false);
  const info = await write(files, sample(20, 50_000));
  const ask = (offset: number) => sender.asked(9, { kind: "snapshotRequest", ...info, offset });
  for (const offset of [512, 900, 700]) ask(offset);
  await settled();
  const offsets = () => sent.splice(0).map((message) => "offset" in message && message.offset);
  assert.deepEqual(offsets(), [512, 700]);
  ask(800);
  ask(800);
  await settled();
  assert.deepEqual(offsets(), [800]);
});

test("a state that is not trusted is neither offered nor sent, even if the transfer has begun", async () => {
  const { sender, files, state, ask, slots } = await senderOf(false);
  const info = await write(files, sample(20, 500));
  state.isTrusted = false;
  ask(5);
  sender.offer(9);
  sender.asked(9, { kind: "snapshotRequest", ...info, offset: 0 });
  await settled();
  assert.deepEqual([slots(), state.captures], [[], 0]);
});

/** Damages a byte of the state on disk. */
function rot(disk: MemoryDisk, slot: number, at = 700): void {
  disk.bytesOf(name(slot))[at]! ^= 1;
}

test("after a report of damage the file is checked and set aside, and another snapshot is written and offered", async () => {
  const { sender, files, state, slots, disk } = await senderOf(false);
  const info = await write(files, sample(10, 500));
  const complain = () => sender.asked(9, { kind: "snapshotRequest", ...info, offset: info.bytes });
  // A report is no proof.
  complain();
  await settled();
  assert.deepEqual([slots(), disk.names(), state.faults], [[10], [name(10)], []]);
  rot(disk, 10);
  sender.offer(9);
  await settled();
  assert.deepEqual(slots(), [10], "nobody has said so since");
  state.now = 59_999;
  complain();
  await settled();
  assert.deepEqual([slots(), state.faults], [[], []], "it is checked at most once a minute");
  state.now = 60_000;
  complain();
  sender.offer(8);
  assert.deepEqual(slots(), [], "it is not offered while it is checked");
  await settled();
  assert.deepEqual([slots(), state.captures, disk.names()], [[20, 20], 1, [name(10, ".damaged"), name(20)]]);
  assert.match(state.faults.join(), /^the snapshot snapshot-0{14}10 is damaged.*has been set aside/);
  assert.equal(sender.keepFrom, 20);
});

test("a file from before the start is checked before it is offered", async () => {
  for (const isRotten of [false, true]) {
    const disk = await diskWith(sample(20, 500));
    if (isRotten) rot(disk, 20);
    const { sender, state, slots } = await senderOf(false, disk);
    sender.offer(9);
    assert.deepEqual(slots(), []);
    await settled();
    assert.deepEqual([slots(), state.captures, state.faults.length], isRotten ? [[20], 1, 1] : [[20], 0, 0]);
    sender.offer(9);
    assert.deepEqual(slots(), [20]);
  }
});

test("a file from before the start is checked before it is used as a backup", async () => {
  const disk = await diskWith(sample(20, 500));
  rot(disk, 20);
  const { sender, files, state } = await senderOf(false, disk);
  assert.equal((await sender.fresh()).slot, 20);
  assert.equal(state.captures, 1);
  await files.verify(files.newest!);
});

test("a file that cannot be read is checked completely and reported", async () => {
  const { sender, files, state, sent } = await senderOf(false);
  const info = await write(files, sample(20, 500));
  const { verify } = files;
  files.read = () => Promise.reject(new Error("EIO"));
  files.verify = () => Promise.reject(new Error("EIO"));
  const ask = () => sender.asked(9, { kind: "snapshotRequest", ...info, offset: 0 });
  ask();
  await settled();
  assert.deepEqual(state.faults.splice(0), ["cannot read the snapshot of slot 20: EIO"]);
  files.verify = verify.bind(files);
  ask();
  await settled();
  assert.deepEqual(state.faults, ["cannot read the snapshot of slot 20: EIO"]);
  assert.equal(sent.at(-1)!.kind, "snapshotOffer");
});

test("if a snapshot of the machine is set aside, the machine is told, and an older one is offered", async () => {
  const { sender, files, state, slots, disk } = await senderOf(true);
  await write(files, sample(10, 500));
  const info = await write(files, sample(20, 500));
  rot(disk, 20);
  sender.asked(9, { kind: "snapshotRequest", ...info, offset: info.bytes });
  await settled();
  assert.deepEqual([slots(), state.lost, state.hastened], [[10], 1, 0]);
});

test("after a stop nothing new begins, whatever a running check finds", async () => {
  // In the first frame, which is already being read, and in a later one.
  for (const at of [540, 900_000]) {
    for (const areMachines of [false, true]) {
      const disk = await diskWith(sample(20, 1_000_000));
      const { sender, files, state, ask, slots } = await senderOf(areMachines, disk);
      rot(disk, 20, at);
      ask(10);
      sender.stop();
      await sender.close();
      assert.deepEqual(disk.names(), [at === 540 ? name(20, ".damaged") : name(20)]);
      state.now = 60_000;
      let read = 0;
      files.verify = async () => {
        read += 1;
      };
      ask(21);
      sender.offer(8);
      await sender.scrub(async () => {});
      state.appliedUpTo = 21;
      await assert.rejects(sender.fresh(), /no snapshot of the state can be made now/);
      assert.deepEqual([slots(), state.captures, state.hastened, state.lost, read], [[], 0, 0, 0, 0]);
    }
  }
});

test("a file that is being checked is kept however long that takes, and so is the log after it", async () => {
  const { sender, files, state, slots, ask } = await senderOf(false, await diskWith(sample(20, 500)));
  let goOn = () => {};
  const verify = files.verify.bind(files);
  files.verify = async (info) => {
    await new Promise<void>((resolve) => {
      goOn = resolve;
    });
    return verify(info);
  };
  ask(10);
  for (const now of [60_000, 120_000, 180_000]) {
    state.now = now;
    assert.ok(sender.deadline <= now);
    sender.tidy(now);
    assert.ok(sender.deadline > now);
    await settled();
    assert.deepEqual([slotsOf(files), sender.keepFrom, slots()], [[20], 20, []]);
  }
  goOn();
  await settled();
  assert.deepEqual(slots(), [20]);
  // The minute until the next check begins now.
  const [info] = files.all;
  state.now += 59_999;
  sender.asked(9, { kind: "snapshotRequest", ...info!, offset: info!.bytes });
  sender.offer(8);
  assert.deepEqual(slots(), [20]);
});

test("a scrub reads the snapshots of the machine with pauses, and writing a snapshot does not wait for it", async () => {
  const disk = await diskWith(sample(10, 600_000), sample(20, 600_000));
  rot(disk, 10);
  const { sender, state } = await senderOf(true, disk);
  let pauses = 0;
  const scrubbed = sender.scrub(async () => {
    pauses += 1;
    await sender.idle();
  });
  await scrubbed;
  // After each intact frame: one of the first file, four of the other.
  assert.deepEqual([pauses, state.faults.length, state.lost], [5, 1, 1]);
  assert.deepEqual(disk.names(), [name(10, ".damaged"), name(20)]);
});

/** Pauses a scrub forever after `count` frames. */
const pausesUntil = (count: number) => async () => {
  count -= 1;
  if (count < 0) await new Promise(() => {});
};

test("a file can be used while it is scrubbed, at once if it was checked before, otherwise after a check", async () => {
  for (const isChecked of [true, false]) {
    const { sender, files, state, slots } = await senderOf(true, await diskWith(sample(20, 600_000)));
    if (isChecked) await files.verify(files.newest!);
    void sender.scrub(pausesUntil(0));
    await settled();
    sender.offer(9);
    const fresh = sender.fresh();
    assert.deepEqual(slots(), isChecked ? [20] : []);
    await settled();
    assert.deepEqual(slots(), isChecked ? [] : [20]);
    assert.equal((await fresh).slot, 20);
    // The log is not kept for a scrub.
    state.now = 60_000;
    sender.tidy(state.now);
    assert.equal(sender.keepFrom, Number.POSITIVE_INFINITY);
  }
});

test("a reported file is checked from its beginning during a scrub, and so is the one offered instead", async () => {
  // The scrub is in the first of two files with four frames, or in the second one behind the damage.
  for (const count of [0, 5]) {
    const disk = await diskWith(sample(10, 600_000), sample(20, 600_000));
    const { sender, files, state, slots } = await senderOf(true, disk);
    const [older, info] = files.all;
    void sender.scrub(pausesUntil(count));
    await settled();
    assert.equal(files.isChecked(older!), count > 0);
    rot(disk, 20);
    sender.asked(9, { kind: "snapshotRequest", ...info!, offset: info!.bytes });
    await settled();
    assert.deepEqual([slots(), state.lost, state.faults.length], [[10], 1, 1]);
    assert.deepEqual([disk.names(), files.isChecked(older!)], [[name(10), name(20, ".damaged")], true]);
  }
});

test("a file from before the start is not offered unchecked while another one is being checked", async () => {
  const disk = await diskWith(sample(10, 600_000), sample(20, 600_000));
  rot(disk, 20, 500_000);
  const { sender, files, slots } = await senderOf(false, disk);
  const [older] = files.all;
  sender.asked(8, { kind: "snapshotRequest", ...older!, offset: older!.bytes });
  sender.offer(9);
  await settled();
  assert.deepEqual(
    [slots(), disk.names()],
    [
      [10, 10],
      [name(10), name(20, ".damaged")],
    ],
  );
});

const slotsOf = (files: SnapshotFiles) => files.all.map(({ slot }) => slot);

test("a snapshot of the machine is kept until a minute after another replica has requested a piece", async () => {
  const { sender, files, state, disk } = await senderOf(true);
  const info = await write(files, sample(10, 500));
  const ask = (from: number, wanted = info) =>
    sender.asked(from, { kind: "snapshotRequest", ...wanted, offset: 0 });
  const commit = async (slot: number) => {
    const written = await write(files, sample(slot, 500));
    await files.removeOld();
    return written;
  };
  const tidy = async (now: number) => {
    state.now = now;
    assert.ok(sender.deadline <= now);
    sender.tidy(now);
    await settled();
    return slotsOf(files);
  };
  ask(8);
  ask(9);
  await settled();
  for (const slot of [20, 30, 40]) await commit(slot);
  assert.deepEqual([slotsOf(files), sender.keepFrom], [[10, 30, 40], 10]);
  // It is also kept after a restart.
  const later = await senderOf(true, disk.copy());
  await later.files.removeOld();
  assert.deepEqual([slotsOf(later.files), later.sender.keepFrom], [[10, 30, 40], 10]);
  // Only one is kept for each replica.
  ask(8, files.all[1]);
  await settled();
  await commit(50);
  const sixth = await commit(60);
  assert.deepEqual(slotsOf(files), [10, 30, 50, 60]);
  assert.deepEqual(await tidy(59_999), [10, 30, 50, 60]);
  ask(9, sixth);
  assert.deepEqual(await tidy(60_999), [50, 60]);
});

test("an old snapshot that is being fetched is deleted if its disk space is needed", async () => {
  const { sender, files, state } = await senderOf(true);
  const info = await write(files, sample(10, 500));
  sender.asked(9, { kind: "snapshotRequest", ...info, offset: 0 });
  await settled();
  for (const slot of [20, 30]) await write(files, sample(slot, 500));
  await files.removeOld();
  state.isLacking = true;
  sender.tidy(999);
  assert.equal(sender.deadline, 1000);
  await settled();
  assert.deepEqual(slotsOf(files), [10, 20, 30]);
  sender.tidy(1000);
  await settled();
  assert.deepEqual(slotsOf(files), [20, 30]);
});
