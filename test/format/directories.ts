// Small data directories in the current formats, identical to the byte each time: `test/golden/format` contains them.
import { crc32 } from "../../src/base/crc32.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { makeRestored } from "../../src/library/wal/identity.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { MemoryCluster } from "../support/memory-cluster.js";

export const SEGMENT_BYTES = 4096;
/** A damaged replica counts again within four election timeouts. */
const HEALED_MS = 2000;
/** The last protocol version that changed these files. A later one adds only the roster that names it. */
const FORMATS_VERSION = 4;

/** A machine that keeps the last three notes. */
function notes() {
  return jsonMachine({
    initial: { notes: [] as string[] },
    apply(state, note: string) {
      state.notes = [...state.notes, note].slice(-3);
    },
    query: (state, _query: "all") => state.notes.join(" "),
  });
}

export function clusterOf(replicas: number, makeDisk?: (id: number) => MemoryDisk) {
  return new MemoryCluster({
    replicas,
    machine: notes,
    seed: 7,
    segmentBytes: SEGMENT_BYTES,
    tailBytes: 0,
    snapshotBytes: 300,
    ...(makeDisk === undefined ? {} : { makeDisk }),
    knownVersions: new Map([1, 2, 3].map((id) => [id, FORMATS_VERSION])),
  });
}

/** A single replica, shut down in order after two lives: a compacted log and two snapshots. */
async function compacted(): Promise<MemoryDisk> {
  const cluster = clusterOf(1);
  for (const life of [1, 2]) {
    await cluster.startAll();
    for (let i = 0; i < 40; i += 1) {
      await cluster.clock.settle(cluster.replica(1).propose(`life ${life}, note ${i}`));
    }
    await cluster.clock.settle(cluster.replica(1).close());
  }
  return cluster.disks.get(1)!.copy();
}

/** A follower in a cluster of three after a power failure: votes, watermarks, no orderly end, nothing compacted. */
async function killed(): Promise<MemoryDisk> {
  const cluster = clusterOf(3);
  await cluster.startAll();
  const leader = await cluster.leader();
  for (const note of ["one", "two", "three"])
    await cluster.clock.settle(cluster.replica(leader).propose(note));
  await cluster.level();
  const id = await cluster.follower();
  const disk = cluster.disks.get(id)!;
  cluster.crash(id, false);
  const image = disk.copy();
  await cluster.closeAll();
  return image;
}

/** The same, written by a version without compaction, whose promise files end after the segments. */
async function killedFormat1(): Promise<MemoryDisk> {
  const disk = await killed();
  for (const name of ["promise-a", "promise-b"]) {
    const bytes = disk.bytesOf(name).slice();
    const view = new DataView(bytes.buffer);
    view.setUint32(8, 1, true);
    bytes.fill(0, 28);
    view.setUint32(4, crc32(bytes, 0, 8), true);
    disk.put(name, bytes);
  }
  return disk;
}

/** A follower whose log lost its end while it was down, after a leader has told it which slots are empty (A8). */
async function voided(): Promise<MemoryDisk> {
  const cluster = clusterOf(3);
  await cluster.startAll();
  await cluster.clock.settle(cluster.replica(await cluster.leader()).propose("one"));
  await cluster.level();
  const id = await cluster.follower();
  const disk = cluster.disks.get(id)!;
  cluster.crash(id, false);
  const log = disk.bytesOf("log-0000000001");
  const end = Math.ceil((log.findLastIndex((byte) => byte !== 0) + 1) / 512) * 512;
  log.fill(0xd7, end - 512, end);
  // The golden bytes have the lost value and the empty slots in one write, so a heartbeat must follow the value.
  let hasValue = false;
  const port = cluster.network.port.bind(cluster.network);
  cluster.network.port = (replica, life) => {
    const made = port(replica, life);
    const start: typeof made.start = (identity, handlers) => {
      const deliver = handlers.onMessage.bind(handlers);
      let held: (() => void)[] | null = null;
      handlers.onMessage = (from, message) => {
        if (message.kind === "heartbeat" && held !== null) held.push(() => deliver(from, message));
        else deliver(from, message);
        if (message.kind === "readIndexReply" && !hasValue) held = [];
        if (message.kind !== "learned") return;
        for (const release of held ?? []) release();
        held = null;
        hasValue = true;
      };
      return made.start(identity, handlers);
    };
    return { ...made, start };
  };
  await cluster.start(id);
  await cluster.clock.pass(HEALED_MS);
  for (const note of ["two", "three"])
    await cluster.clock.settle(cluster.replica(await cluster.leader()).propose(note));
  await cluster.level();
  cluster.crash(id, false);
  const image = disk.copy();
  await cluster.closeAll();
  return image;
}

/** After restoring a backup of slot 9, before the first start. Its store is in another golden file. */
async function restored(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const restored = { slot: 9, sum: "0123456789abcdef".repeat(4) };
  const whose = { clusterId: "00000000deadbeef", replica: 2, diskId: "fedcba9876543210".repeat(2) };
  await makeRestored(disk, { ...whose, restored }, 5);
  return disk.copy();
}

/** By the name of the golden directory. */
export const DIRECTORIES: Readonly<Record<string, () => Promise<MemoryDisk>>> = {
  compacted,
  killed,
  "killed-promise-1": killedFormat1,
  restored,
  voided,
};
