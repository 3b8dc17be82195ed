// When a store is defragmented.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { PassingTime } from "../../testing/passing-time.js";
import { Defragmenter } from "./defragmenter.js";

const MIB = 2 ** 20;

function member(defragment: () => void) {
  const time = new PassingTime();
  const seen: string[] = [];
  const disk = { isFull: false, onDisk: 100 * MIB, inUse: 50 * MIB };
  const state = {
    hasUnsavedCompaction: false,
    settled: async () => void seen.push(state.hasUnsavedCompaction ? "too early" : "settled"),
    defragment: async () => defragment(),
  };
  const defragmenter = new Defragmenter({
    state,
    clock: time,
    isOutOfSpace: () => disk.isFull,
    usage: async () => ({ ...disk }),
    onDone: (before, after) => seen.push(`${before / MIB} to ${after / MIB}`),
    onFailed: (error) => seen.push(String(error)),
  });
  return { time, seen, disk, state, defragmenter };
}

test("a defragmentation waits until the last compaction is saved and carried out", async () => {
  const { time, seen, state, defragmenter } = member(() => {});
  state.hasUnsavedCompaction = true;
  const done = defragmenter.run();
  await turn();
  state.hasUnsavedCompaction = false;
  await time.answer(done);
  defragmenter.stop();
  assert.deepEqual(seen, ["settled", "100 to 100"]);
});

test("a member defragments by itself only on a full disk, and tries again only when there is more to gain", async () => {
  let fails = true;
  const { time, seen, disk, defragmenter } = member(() => {
    if (fails) throw new Error("no room");
    disk.onDisk = disk.inUse;
  });
  const afterSeconds = async () => {
    for (let second = 0; second < 3; second += 1) {
      await time.pass(1_000);
      await turn();
    }
    return seen.splice(0);
  };
  assert.deepEqual(await afterSeconds(), []);
  disk.isFull = true;
  assert.deepEqual(await afterSeconds(), ["settled", "Error: no room"]);
  fails = false;
  disk.inUse = 10 * MIB;
  assert.deepEqual(await afterSeconds(), ["settled", "100 to 10"]);
  disk.inUse = MIB;
  assert.deepEqual(await afterSeconds(), ["settled", "10 to 1"]);
  defragmenter.stop();
});
