// A power failure at any point while a data directory is given to another replica: either the old one can still start
// with it, or the new one has everything that it needs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../src/base/random.js";
import { DataDirectory, handOver, type NewOwner, readIdentity } from "../../src/library/wal/identity.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import {
  type ClusterConfig,
  clusterIdOf,
  defaultConfig,
  encodeGenesis,
  makeGenesis,
} from "../../src/paxos/cluster/genesis.js";
import { DiskModel, imageOf } from "./disk-model.js";
import { choicesAt, choicesOf } from "./places.js";
import { type Image, recordingOf } from "./recording.js";
import { RecordingDisk } from "./recording-disk.js";
import { Sectors } from "./sectors.js";

const MOST_CHOICES = 1000;

function clusterOf(...ids: readonly number[]): ClusterConfig {
  return defaultConfig(
    "t",
    ids.map((id) => ({ id, address: `${id}:1`, name: `n${id}` })),
  );
}

function genesisOf(cluster: ClusterConfig, disk: string): Uint8Array {
  const disks = new Map(cluster.members.map(({ id }) => [id, disk.repeat(32)]));
  return encodeGenesis(makeGenesis(cluster, disks));
}

const before = { replica: 3, cluster: clusterOf(1, 2, 3), clusterId: clusterIdOf(clusterOf(1, 2, 3)) };
const after: NewOwner = {
  replica: 4,
  cluster: clusterOf(1, 2, 4),
  clusterId: "00000000000000aa",
  genesis: genesisOf(clusterOf(1, 2, 3), "a"),
};

function open(disk: MemoryDisk, owner: Omit<NewOwner, "genesis">): Promise<DataDirectory> {
  const cluster = { ...before.cluster, members: owner.cluster.members };
  return DataDirectory.open(disk, { ...owner, cluster, randomHex: () => "b".repeat(32) });
}

async function imageIn(disk: MemoryDisk): Promise<Image> {
  return new Map((await disk.list()).map((name) => [name, disk.bytesOf(name).slice()]));
}

function diskWith(image: Image): MemoryDisk {
  const disk = new MemoryDisk();
  for (const [name, bytes] of image) disk.put(name, bytes.slice());
  return disk;
}

async function assertIsNew(disk: MemoryDisk): Promise<void> {
  const { identity, genesis } = await open(disk, after);
  assert.deepEqual([identity.replica, identity.clusterId], [4, after.clusterId]);
  assert.deepEqual(identity.cluster?.members, after.cluster.members);
  assert.deepEqual(genesis, after.genesis);
}

for (const hasGenesis of [false, true]) {
  test(`handing over a directory ${hasGenesis ? "with another" : "without a"} genesis`, async () => {
    const first = new MemoryDisk();
    const directory = await open(first, before);
    if (hasGenesis) await directory.saveGenesis(genesisOf(before.cluster, "b"));
    const disk = new RecordingDisk(recordingOf(await imageIn(first)));
    await handOver(disk, (await readIdentity(disk))!, after);

    const { image, steps } = disk.recording;
    const sectors = new Sectors();
    const model = new DiskModel(sectors, image, 0);
    const owners = new Set<number>();
    for (const step of [...steps, null]) {
      const places = model.places();
      assert.ok(choicesAt(places) <= MOST_CHOICES, "all of them are tried");
      for (const choice of choicesOf(places, MOST_CHOICES, new Random(1))) {
        const left = imageOf(model.state(places, choice), sectors);
        const { replica } = (await readIdentity(diskWith(left)))!;
        owners.add(replica);
        if (replica === after.replica) {
          await assertIsNew(diskWith(left));
          continue;
        }
        await open(diskWith(left), before);
        const again = diskWith(left);
        await handOver(again, (await readIdentity(again))!, after);
        await assertIsNew(again);
      }
      if (step !== null) model.take(step);
    }
    assert.deepEqual([...owners], [3, 4]);
    await assertIsNew(diskWith(imageOf(model.state([], []), sectors)));
  });
}
