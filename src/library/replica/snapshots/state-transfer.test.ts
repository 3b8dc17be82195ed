// Compacting the log and installing snapshots while something else is running, or when a snapshot comes too late.
import assert from "node:assert/strict";
import { test } from "node:test";
import { diskWith, sample } from "../../../../test/support/snapshot-samples.js";
import { noSpace } from "../../../base/no-space.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import { DiskSpace } from "../../wal/disk-space.js";
import type { SnapshotMessage } from "../../wire/snapshot-messages.js";
import { REPLICA_SIZES } from "../sizes.js";
import { encodeMeta } from "../state/meta.js";
import { SnapshotFiles } from "./files.js";
import { SECTOR } from "./format.js";
import { StateTransfer, type TransferStorage } from "./state-transfer.js";

const META = encodeMeta({ sessions: new Sessions(), noted: null });

const settled = async () => {
  for (let i = 0; i < 50; i += 1) await new Promise(setImmediate);
};

class SpaceOfTest extends DiskSpace {
  isTaken = false;

  override get isFull(): boolean {
    return this.isTaken;
  }

  override lacks(): never {
    assert.fail("the reserve is not for snapshots");
  }
}

/** A replica that has executed up to slot 10, and a peer, 2, with a snapshot of slot 20. */
async function fixture(compactedUpTo = 0, isReceived = false) {
  const theirs = { ...sample(20, 500), meta: META };
  const peer = await SnapshotFiles.open(await diskWith(theirs));
  const disk = await (isReceived ? diskWith(theirs) : diskWith());
  const files = await SnapshotFiles.open(disk);
  const trace: string[] = [];
  const tails: number[] = [];
  const executor = {
    appliedUpTo: 10,
    get begunUpTo(): number {
      return executor.appliedUpTo;
    },
    afterSlot: (task: () => void) => task(),
    isReplacing: false,
    isFenced: false,
    sessions: new Sessions(),
    meta: () => META,
    checkVersion: () => {},
    jump: (slot: number) => {
      executor.appliedUpTo = slot;
    },
  };
  const during = { suspend: async () => {}, restore: async () => {} };
  const made = { chunks: 1, ended: 0, begun: 0, steps: 0 };
  const faults: string[] = [];
  const time = { now: 0 };
  const space = new SpaceOfTest(
    { now: () => time.now, at: () => assert.fail("nothing waits"), cancel: () => {} },
    { onFault: (text) => void faults.push(text), onWell: () => {}, onBroken: assert.ifError },
  );
  const compactions: { upTo: number; done: () => void; fail: (error: Error) => void }[] = [];
  const wal = {
    compactedUpTo,
    damagedReads: 0,
    size: 0,
    compactable: (_heldUpTo: number, tailBytes: number) => tails.push(tailBytes) * 0,
    restate: () => {},
    check: async () => ({ bytes: 0, next: 1 }),
    compact: (upTo: number) =>
      new Promise<void>((resolve, reject) => {
        const done = () => {
          wal.compactedUpTo = upTo;
          resolve();
        };
        compactions.push({ upTo, done, fail: reject });
      }),
  };
  const opened = {
    held: {
      machine: {
        restore: async () => during.restore(),
        snapshot: () => {
          made.begun += 1;
          let left = made.chunks;
          const next = async () => {
            made.steps += 1;
            await new Promise(setImmediate);
            return { done: left-- === 0, value: new Uint8Array(1 << 14) };
          };
          const end = async () => {
            made.ended += 1;
            return { done: true, value: undefined };
          };
          return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
        },
      },
      durable: { commit: async () => {} },
      snapshots: files,
      isSnapshotted: false,
      safeUpTo: (slot: number) => slot,
    },
    executor,
    committer: {
      heldUpTo: 10,
      suspend: async () => during.suspend(),
      resume: (slot: number) => trace.push(`resume ${slot}`),
    },
    wal,
    identity: { replica: 1, incarnation: 1 },
    space,
    disk: {},
    repairFiles: async () => [],
  } as unknown as TransferStorage<unknown, unknown, unknown, unknown>;
  const broken: Error[] = [];
  const sent: SnapshotMessage[] = [];
  const transfer = new StateTransfer(opened, {
    clock: { now: () => time.now } as never,
    network: { send: (_to, message) => void sent.push(message as SnapshotMessage) },
    sizes: REPLICA_SIZES,
    tailBytes: 64,
    linked: () => [2],
    positions: () => [],
    post: (event) => {
      if (event.kind === "compact") transfer.compactLog(event.upTo);
      else trace.push(event.kind);
    },
    isWanted: (_from, slot) => slot > executor.appliedUpTo,
    isTrusted: () => !executor.isFenced,
    onHealed: () => trace.push("healed"),
    onInstalled: () => trace.push("told"),
    onEnded: () => trace.push(`executes after ${executor.appliedUpTo}${executor.isReplacing ? ", not" : ""}`),
    onDeadline: () => {},
    onFault: (text) => void faults.push(String(text)),
    onBroken: (error) => broken.push(error),
  });
  const info = peer.newest!;
  const fetch = async () => {
    transfer.onMessage(2, { kind: "snapshotOffer", ...info });
    await settled();
    const data = await peer.read(info, SECTOR, info.bytes);
    transfer.onMessage(2, { kind: "snapshotChunk", ...info, offset: SECTOR, data });
    await settled();
  };
  const around = { disk, space, made, faults, tails };
  return { executor, during, wal, compactions, transfer, trace, broken, fetch, files, time, sent, ...around };
}

test("commands chosen during an installation are executed even if the snapshot came too late", async () => {
  for (const slot of [20, 21]) {
    const { executor, during, trace, fetch } = await fixture();
    during.suspend = async () => {
      executor.appliedUpTo = slot;
    };
    await fetch();
    // The executed state is not durable yet.
    assert.deepEqual(trace, ["offered", "resume 0", `executes after ${slot}`]);
  }
});

test("commands chosen during an installation are executed after it", async () => {
  const { compactions, trace, fetch } = await fixture();
  await fetch();
  assert.deepEqual(trace, ["offered"]);
  compactions[0]!.done();
  await settled();
  assert.deepEqual(trace, ["offered", "resume 20", "installed", "told", "executes after 20"]);
});

test("the file of an installed snapshot is deleted after a minute, even if it came too late", async () => {
  for (const isLate of [false, true]) {
    const { executor, during, compactions, transfer, fetch, files, time } = await fixture();
    if (isLate) {
      during.suspend = async () => {
        executor.appliedUpTo = 20;
      };
    }
    await fetch();
    compactions[0]?.done();
    await settled();
    transfer.elapse(59_000);
    await settled();
    assert.equal(files.newest?.slot, 20);
    time.now = 60_000;
    assert.ok(transfer.deadline <= time.now);
    transfer.elapse(time.now);
    await settled();
    assert.equal(files.newest, null);
  }
});

test("a snapshot from before the start is kept while it is installed, even for more than a minute", async () => {
  const { during, compactions, transfer, trace, broken, fetch, files, time } = await fixture(0, true);
  const wait = async () => {
    time.now += 60_000;
    transfer.elapse(time.now);
    await settled();
  };
  during.suspend = wait;
  const verify = files.verify.bind(files);
  files.verify = async (info) => {
    await verify(info);
    await wait();
  };
  during.restore = wait;
  await fetch();
  await settled();
  await settled();
  compactions[0]?.done();
  await settled();
  assert.deepEqual(broken, []);
  assert.deepEqual(trace.slice(-3), ["installed", "told", "executes after 20"]);
  // It is deleted a minute after the end.
  time.now += 59_000;
  transfer.elapse(time.now);
  await settled();
  assert.equal(files.newest?.slot, 20);
  time.now += 1000;
  transfer.elapse(time.now);
  await settled();
  assert.equal(files.newest, null);
});

test("the file is deleted at once if there was no disk space to install it", async () => {
  const { during, broken, fetch, files } = await fixture();
  during.restore = () => Promise.reject(noSpace("full"));
  await fetch();
  assert.deepEqual([files.newest, broken], [null, []]);
});

test("after a failed restore the machine executes nothing more", async () => {
  const { during, trace, broken, fetch } = await fixture();
  during.restore = () => Promise.reject(new Error("no"));
  await fetch();
  assert.deepEqual([trace.slice(1), broken.length], [["executes after 10, not"], 1]);
});

test("`idle` also waits for an installation", async () => {
  const { compactions, transfer, fetch } = await fixture();
  await fetch();
  let isIdle = false;
  void transfer.idle().then(() => {
    isIdle = true;
  });
  await settled();
  assert.equal(isIdle, false);
  compactions[0]!.done();
  await settled();
  assert.equal(isIdle, true);
});

test("if a value is found damaged while the log is compacted, it is compacted again", async () => {
  const { compactions, transfer } = await fixture();
  transfer.lost(4);
  transfer.lost(7);
  assert.deepEqual(
    compactions.map(({ upTo }) => upTo),
    [4],
  );
  for (let i = 0; i < 2; i += 1) {
    compactions[i]!.done();
    await settled();
  }
  assert.deepEqual(
    compactions.map(({ upTo }) => upTo),
    [4, 7],
  );
});

test("a failed compaction stops the replica, unless the disk was full", async () => {
  const { compactions, transfer, broken } = await fixture();
  transfer.lost(4);
  compactions[0]!.fail(noSpace("full"));
  await settled();
  assert.equal(broken.length, 0);
  transfer.lost(7);
  compactions[1]!.fail(new Error("no"));
  await settled();
  assert.equal(broken.length, 1);
});

test("no snapshot of a fenced state is written, even for a request from before the fence", async () => {
  const { executor, transfer } = await fixture();
  const first = transfer.snapshot();
  // It is being written.
  await Promise.resolve();
  await Promise.resolve();
  executor.appliedUpTo = 11;
  const second = transfer.snapshot();
  executor.isFenced = true;
  assert.equal((await first).slot, 10);
  await assert.rejects(second, /no snapshot of the state can be made now/);
});

test("after a stop no snapshot is written", async () => {
  const { transfer, made } = await fixture();
  transfer.stop();
  transfer.serve(2);
  await settled();
  assert.equal(made.begun, 0);
  await transfer.close();
});

test("a snapshot for another replica that finds no disk space does not get the reserve, and is tried again later", async () => {
  const { disk, space, made, transfer, faults, files, time, broken } = await fixture();
  const text = /^not enough disk space to send or receive a snapshot/;
  disk.quota = disk.used + 3000;
  const before = disk.names();
  transfer.serve(2);
  await settled();
  assert.deepEqual([faults.length, space.alarms.length, made.ended], [1, 1, 1]);
  assert.match(faults[0]!, text);
  assert.match(space.alarms[0]!, text);
  // No file is left.
  assert.deepEqual([disk.names(), files.newest], [before, null]);
  time.now = 999;
  transfer.serve(2);
  await settled();
  assert.equal(made.begun, 1);
  time.now = 1000;
  transfer.serve(2);
  await settled();
  // It is reported once, and the alarm stays until a minute after the last attempt.
  assert.deepEqual([made.begun, made.ended, faults.length, disk.names()], [2, 2, 1, before]);
  disk.quota = Number.POSITIVE_INFINITY;
  time.now = 60_999;
  assert.equal(space.alarms.length, 1);
  time.now = 61_000;
  assert.deepEqual(space.alarms, []);
  transfer.serve(2);
  await settled();
  assert.deepEqual([made.begun, files.newest?.slot, broken.length], [3, 10, 0]);
});

test("while the disk is full, no snapshot is made or fetched, and one in progress is given up", async () => {
  const { disk, space, made, transfer, faults, files, fetch, sent } = await fixture();
  const before = disk.names();
  space.isTaken = true;
  transfer.serve(2);
  await fetch();
  assert.deepEqual([made.begun, sent.filter(({ kind }) => kind === "snapshotRequest").length], [0, 0]);
  space.isTaken = false;
  made.chunks = 1000;
  transfer.serve(2);
  await settled();
  assert.deepEqual([made.begun, made.ended], [1, 0]);
  space.isTaken = true;
  await settled();
  assert.deepEqual([made.ended, files.newest, disk.names(), faults.length], [1, null, before, 1]);
});

test("the first step of a durable machine's snapshot runs before any further command can", async () => {
  const { made, transfer } = await fixture();
  transfer.serve(2);
  assert.deepEqual([made.begun, made.steps], [1, 1]);
  await transfer.idle();
});

test("a snapshot that is being received is given up when the disk is full", async () => {
  const { disk, space, transfer, faults, sent, time, fetch } = await fixture();
  const before = disk.names();
  transfer.onMessage(2, { kind: "snapshotOffer", slot: 20, bytes: 100_000, sum: 1 });
  await settled();
  const asked = sent.find(({ kind }) => kind === "snapshotRequest");
  assert.ok(asked !== undefined);
  space.isTaken = true;
  const chunk = { slot: 20, bytes: 100_000, sum: 1, offset: SECTOR, data: new Uint8Array(512) };
  transfer.onMessage(2, { kind: "snapshotChunk", ...chunk });
  await settled();
  assert.deepEqual(disk.names(), before);
  assert.match(faults[0]!, /^not enough disk space to send/);
  space.isTaken = false;
  const other = () =>
    sent.filter((message) => message.kind === "snapshotRequest" && message.bytes < 100_000).length;
  await fetch();
  assert.equal(other(), 0);
  time.now = 1000;
  await fetch();
  assert.equal(other(), 1);
});

test("while the disk is full the log keeps a quarter of its tail, and is compacted without a commit", async () => {
  const { space, transfer, tails, executor } = await fixture();
  transfer.committed();
  transfer.elapse(1);
  space.isTaken = true;
  // One that is fenced has nothing but its log to show.
  executor.isFenced = true;
  transfer.elapse(1);
  transfer.committed();
  executor.isFenced = false;
  transfer.elapse(2);
  transfer.committed();
  space.isTaken = false;
  transfer.elapse(3);
  transfer.committed();
  assert.deepEqual(tails, [64, 16, 16, 64]);
});
