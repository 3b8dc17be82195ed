// The grid of snapshots: three volatile replicas have the same snapshot in four frames. Their logs begin after the
// first slots, so only the snapshot has the results of those. Then bits are flipped, as the combination says. A replica
// with a damaged snapshot must get a whole one from another replica.
import assert from "node:assert/strict";
import { concatBytes } from "../../src/base/bytes.js";
import { Random } from "../../src/base/random.js";
import {
  addToSum,
  decodeFirstSector,
  encodeFirstSector,
  FRAME_HEAD,
  type FrameKind,
  FrameWalk,
  LAST,
  META,
  payloadOf,
  SECTOR,
  STATE,
  sealFrame,
  wholeSector,
} from "../../src/library/replica/snapshots/format.js";
import type { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { compactedUpToOf } from "../../src/library/wal/open-log.js";
import { isDamaged, lostParts, PARTS, REPLICAS, spread } from "./combination.js";
import { copyOf, type Disks, type History, type Outcome, Trial } from "./trial.js";

/** What else is wrong: nothing, or every replica also has a newer snapshot, which is damaged. */
export type SnapshotPlight = "damaged" | "newer one";

interface Written {
  readonly disks: Disks;
  readonly texts: readonly string[];
  readonly name: string;
  readonly slot: number;
  /** Where the parts begin, and the end of the file. The first part is the first sector and the first frame. */
  readonly edges: readonly number[];
}

const TEXTS = Array.from({ length: 120 }, (_, i) => `entry ${i + 1} `.padEnd(500, "."));
const QUIET_MS = 400;
const SNAPSHOT = /^snapshot-\d+$/;

export class SnapshotGrid {
  readonly #written: Written;
  readonly #plight: SnapshotPlight;

  private constructor(written: Written, plight: SnapshotPlight) {
    this.#written = written;
    this.#plight = plight;
  }

  static async make(plight: SnapshotPlight): Promise<SnapshotGrid> {
    return new SnapshotGrid(await write(), plight);
  }

  effect(combination: number): number {
    return spread(combination);
  }

  try(combination: number): Promise<Outcome> {
    const { name, edges } = this.#written;
    const disks = copyOf(this.#written.disks);
    const random = new Random(combination);
    for (const [id, disk] of disks) {
      if (this.#plight === "newer one") putNewer(disk, this.#written);
      for (const part of PARTS)
        if (isDamaged(combination, id, part))
          flip(disk.bytesOf(name), edges[part]!, edges[part + 1]!, random);
    }
    return new Trial(disks).run(this.#history(combination));
  }

  #history(combination: number): History {
    const { texts } = this.#written;
    if (lostParts(this.effect(combination)).length === 0) return { texts, loss: null };
    return { texts, loss: { safe: 0, slot: 1, isKnown: true, alarms: ["cannot recover log slots 1-"] } };
  }
}

function flip(bytes: Uint8Array, from: number, to: number, random: Random): void {
  bytes[from + random.below(to - from)]! ^= 1 << random.below(8);
}

async function write(): Promise<Written> {
  const { cluster } = new Trial(new Map(), { snapshotBytes: 1, tailBytes: 0 });
  await cluster.startAll();
  const leader = await cluster.leader();
  for (const text of TEXTS) await cluster.clock.settle(cluster.replica(leader).propose(text));
  await cluster.clock.pass(QUIET_MS);
  for (const id of REPLICAS) cluster.crash(id, false);
  const disks = cluster.disks;
  const names = REPLICAS.flatMap((id) =>
    disks
      .get(id)!
      .names()
      .filter((name) => SNAPSHOT.test(name)),
  );
  const name = names.sort().at(-1)!;
  const whole = [...disks.values()].find((disk) => disk.has(name))!;
  const { bytes, edges, slot } = await inFourFrames(whole, name);
  for (const disk of disks.values()) {
    assert.ok((await compactedUpToOf(disk)) > 0, "the log does not reach back");
    assert.ok(slot < TEXTS.length, "the log goes on after the snapshot");
    for (const other of disk.names()) if (SNAPSHOT.test(other)) await disk.remove(other);
    disk.put(name, bytes);
  }
  return { disks, texts: TEXTS, name, slot, edges };
}

/** Writes the same state in four frames, which may be smaller than those that a replica writes. */
async function inFourFrames(disk: MemoryDisk, name: string) {
  const file = await disk.open(name, false);
  const first = decodeFirstSector(await file.read(0, SECTOR))!;
  const walk = new FrameWalk(file, first.bytes);
  const meta: Uint8Array[] = [];
  const state: Uint8Array[] = [];
  for (let frame = await walk.next(); frame !== null; frame = await walk.next())
    (frame.kind === META ? meta : state).push(payloadOf(frame).slice());
  const all = concatBytes(state);
  const third = Math.floor(all.length / 3);
  const payloads: readonly [FrameKind, Uint8Array][] = [
    [META, concatBytes(meta)],
    [STATE, all.subarray(0, third)],
    [STATE, all.subarray(third, 2 * third)],
    [LAST, all.subarray(2 * third)],
  ];
  return fileOf(first.slot, payloads);
}

function fileOf(slot: number, payloads: readonly (readonly [FrameKind, Uint8Array])[]) {
  const frames = payloads.map(([kind, payload], number) => {
    const frame = concatBytes([new Uint8Array(FRAME_HEAD), payload]);
    sealFrame(frame, kind, number);
    return frame;
  });
  const edges = [SECTOR];
  for (const frame of frames) edges.push(edges.at(-1)! + frame.length);
  const info = { slot, bytes: edges.at(-1)!, sum: frames.reduce(addToSum, 0) };
  return {
    bytes: concatBytes([encodeFirstSector(wholeSector(info, frames.length)), ...frames]),
    edges: [0, ...edges.slice(1)],
    slot,
  };
}

/** Only its frames are damaged, so that this shows when they are read. */
function putNewer(disk: MemoryDisk, { name, slot, edges }: Written): void {
  const bytes = disk.bytesOf(name).slice();
  const first = decodeFirstSector(bytes.subarray(0, SECTOR))!;
  bytes.set(encodeFirstSector({ ...first, slot: slot + 1 }));
  bytes[edges[1]! + 1]! ^= 0xff;
  disk.put(name.replace(/\d+$/, String(slot + 1).padStart(16, "0")), bytes);
}
