// Members that start from a backup: new slots follow those of the backup, commands take effect once, and no member
// votes before all have met, even though the state contains chosen slots.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeMeta } from "../../src/library/replica/state/meta.js";
import { DiskSpace } from "../../src/library/wal/disk-space.js";
import { makeRestored } from "../../src/library/wal/identity.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { openLog } from "../../src/library/wal/open-log.js";
import { readPromises } from "../../src/library/wal/promise-file.js";
import { clusterIdOf, defaultConfig, restoredConfig } from "../../src/paxos/cluster/genesis.js";
import { Sessions } from "../../src/paxos/cluster/sessions.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { put, range } from "../../src/server/kv/requests/requests-for-tests.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const SUM = "ab".repeat(32);
const SLOT = 9;
const CONFIG = defaultConfig(
  "test",
  [1, 2, 3].map((id) => ({ id, address: `memory:${id}` })),
);

async function restoredDisk(id: number, sum = SUM): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const clusterId = clusterIdOf(restoredConfig(CONFIG, sum));
  const diskId = String(id).repeat(32);
  await makeRestored(disk, { clusterId, replica: id, diskId, restored: { slot: SLOT, sum } });
  return disk;
}

/** Three members with the state of the same backup. Their stores survive restarts. */
async function restoredCluster() {
  const disks = new Map<number, MemoryDisk>();
  const machines = new Map<number, KvMachine>();
  for (const id of [1, 2, 3]) {
    disks.set(id, await restoredDisk(id));
    const machine = await KvMachine.open(new MemoryRecordStore());
    machine.apply(put("old", "1"));
    await machine.commit(SLOT, encodeMeta({ sessions: new Sessions(), noted: null }));
    machines.set(id, machine);
  }
  const cluster = new MemoryCluster({
    replicas: 3,
    machine: (id) => machines.get(id)!,
    makeDisk: (id) => disks.get(id)!,
  });
  return cluster;
}

test("they continue after the slot of the backup, and new writes are there", async () => {
  const cluster = await restoredCluster();
  await cluster.startAll();
  assert.equal(cluster.replica(1).status().clusterId, clusterIdOf(restoredConfig(CONFIG, SUM)));
  const leader = await cluster.leader();
  const result = await cluster.clock.settle(cluster.replica(leader).propose(put("new", "2")));
  assert.equal(result.kind, "put");
  await cluster.level();
  for (const id of cluster.ids) {
    const answer = await cluster.clock.settle(
      cluster.replica(id).read({ kind: "range", request: range("\0", { rangeEnd: "\0" }) }),
    );
    assert.equal(answer.kind === "range" && answer.response.count, 2);
    assert.equal(answer.revision, 3);
    assert.ok(cluster.replica(id).status().chosenUpTo > SLOT);
  }
  await cluster.closeAll();
});

test("two of three members that have met wait until the third was there, even after restarts", async () => {
  const cluster = await restoredCluster();
  for (const id of [1, 2]) await cluster.start(id);
  await cluster.clock.pass(5000);
  for (const id of [1, 2]) assert.deepEqual(cluster.replica(id).status().role, "starting");
  // All three make the genesis durable, but none knows that the others did, so in its next life each is alone.
  await cluster.start(3);
  await cluster.clock.until(() => cluster.disks.get(1)!.has("genesis"));
  for (const id of cluster.ids) cluster.crash(id, false);
  const hasGenesis = cluster.ids.filter((id) => cluster.disks.get(id)!.has("genesis"));
  assert.ok(hasGenesis.includes(1), `${hasGenesis}`);
  await cluster.start(1);
  await cluster.clock.pass(5000);
  assert.equal(cluster.replica(1).status().role, "starting");
});

test("the directory cannot be opened with the settings of the cluster from which the backup was made", async () => {
  const disk = await restoredDisk(1, "cd".repeat(32));
  const other = defaultConfig("test", CONFIG.members.slice(0, 2));
  assert.notEqual(clusterIdOf(restoredConfig(other, SUM)), clusterIdOf(restoredConfig(CONFIG, SUM)));
  const cluster = new MemoryCluster({
    replicas: 2,
    machine: () => {
      throw new Error("is not asked for");
    },
    makeDisk: () => disk,
  });
  await assert.rejects(cluster.start(1), /is not asked for|belongs to cluster/);
});

test("a first start that dies before it has a log segment still records where the log begins", async () => {
  const disk = await restoredDisk(1);
  const open = disk.open.bind(disk);
  disk.open = (name, create) =>
    name.startsWith("log-") ? Promise.reject(new Error("the power fails")) : open(name, create);
  const space = new DiskSpace(new PassingTime());
  const options = { segmentBytes: 4096, appliedUpTo: SLOT, space, onFailed: () => {} };
  await assert.rejects(openLog(disk, options), /the power fails/);
  const copies = await readPromises(disk, disk.names());
  assert.deepEqual(
    copies.map((copy) => copy?.compactedUpTo),
    [SLOT, SLOT],
  );
});
