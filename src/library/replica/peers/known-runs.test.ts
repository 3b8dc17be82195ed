// Which directories of a peer are let in, over restarts of the replica that judges them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DataDirectory } from "../../wal/identity.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { MAX_EARLIER_RUNS } from "../../wire/handshake.js";
import { identityOf } from "../network-contract.js";
import { KnownRuns } from "./known-runs.js";

/** The peer in the last of `runs`, which are its starts from `first` on. */
function peerAfter(runs: readonly number[], first = 1) {
  const all = runs.map((run, i) => ({ incarnation: first + i, run }));
  return identityOf(2, { ...all.at(-1), earlierRuns: all.slice(0, -1) });
}

/** Each call of the result is another start of the same replica. */
function replicaThatKnows(linked: ReturnType<typeof peerAfter>) {
  const disk = new MemoryDisk();
  let incarnation = 0;
  let last: KnownRuns | undefined;
  const start = async () => {
    await last?.idle();
    incarnation += 1;
    last = await KnownRuns.open(disk, [{ incarnation, run: 1000 + incarnation }], assert.ifError);
    if (incarnation === 1) last.onLinkUp(linked);
    return last;
  };
  return { disk, start };
}

test("after a restart, only a directory that descends from the last connected run is let in", async () => {
  const { start } = replicaThatKnows(peerAfter([11, 12, 13]));
  await start();
  const runs = await start();
  for (const copy of [
    [11, 22],
    [11, 22, 23],
    [11, 12, 23, 24],
  ])
    assert.match(String(runs.refusal(peerAfter(copy))), /older copy, which lacks start 3/);
  for (const heir of [
    [11, 12, 13],
    [11, 12, 13, 14],
  ])
    assert.equal(runs.refusal(peerAfter(heir)), null);
  assert.equal(runs.refusal(peerAfter([14], 4)), null, "an older release lists no runs");
  assert.equal(runs.refusal({ ...peerAfter([31]), diskId: "f".repeat(32) }), null);
});

test("a copy that keeps restarting stays out when its list no longer reaches the fork", async () => {
  const { start } = replicaThatKnows(peerAfter([11, 12]));
  assert.notEqual((await start()).refusal(peerAfter([11, 22, 23])), null);
  assert.notEqual((await start()).refusal(peerAfter([23, 24], 3)), null);
  assert.notEqual((await start()).refusal(peerAfter([24, 25], 4)), null);
});

test("a late hello of an earlier run does not count against its heirs", async () => {
  const runs = await replicaThatKnows(peerAfter([11, 12])).start();
  assert.notEqual(runs.refusal(peerAfter([11])), null);
  assert.equal(runs.refusal(peerAfter([11, 12, 13])), null);
});

test("a directory lists its last runs, and a damaged file is begun again", async () => {
  const { disk, start } = replicaThatKnows(peerAfter([11, 12]));
  for (let starts = 0; starts < MAX_EARLIER_RUNS + 3; starts += 1) await start();
  const runs = await start();
  assert.equal(runs.earlier.length, MAX_EARLIER_RUNS);
  assert.deepEqual(runs.earlier[0], { incarnation: 4, run: 1004 });
  await runs.idle();
  disk.put("known-runs", disk.bytesOf("known-runs").subarray(1));
  const afterDamage = await start();
  assert.deepEqual(afterDamage.earlier, []);
  assert.equal(afterDamage.refusal(peerAfter([11])), null);
});

test("a copy stays out although its starts have crashed as soon as they were counted", async () => {
  const disk = new MemoryDisk();
  const { clusterId, replica, diskId } = identityOf(2);
  const count = (run: number) =>
    DataDirectory.open(disk, { clusterId, replica, drawRun: () => run, randomHex: () => diskId });
  for (const run of [11, 22, 23]) await count(run);
  const { incarnation, runs } = (await count(24)).identity;
  const { earlier } = await KnownRuns.open(disk, runs!, assert.ifError);
  const copy = identityOf(2, { incarnation, run: 24, earlierRuns: earlier });
  assert.match(String((await replicaThatKnows(peerAfter([11, 12])).start()).refusal(copy)), /lacks start 2/);
  assert.equal((await replicaThatKnows(peerAfter([11, 22])).start()).refusal(copy), null);
});
