// The records of a snapshot are passed to the store as they are read, with pauses.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteBlocks } from "../../../base/byte-blocks.js";
import { concatBytes } from "../../../base/bytes.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { type Replacement, SEAL_BYTES } from "../records/record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { bytes } from "../requests/requests-for-tests.js";
import { encodePut } from "../state/record.js";
import { loadSnapshot } from "./loader.js";
import {
  BadSnapshot,
  encodeEndFrame,
  encodeHeaderFrame,
  type FrozenRecord,
  RecordsFrames,
} from "./snapshot.js";

const MANY = 5 << 20;

function record(main: number, size = MANY): FrozenRecord {
  const sealed = encodePut(new ByteBlocks(), main, 0, bytes(`k${main}`), main, 1, 0n, new Uint8Array(size));
  return { main, sub: 0, body: sealed.subarray(SEAL_BYTES) };
}

function frameOf({ main, sub, body }: FrozenRecord): Uint8Array {
  const frames = new RecordsFrames();
  frames.add(main, sub, body);
  return frames.end();
}

function load(frames: readonly Uint8Array[], replacement: Replacement) {
  async function* chunks() {
    yield encodeHeaderFrame(3, 0, FRESH_DIGEST);
    yield* frames;
  }
  return loadSnapshot(chunks(), new MemoryRecordStore(), replacement);
}

test("the records of every frame are loaded, and a failure of the last load is reported", async () => {
  const trace: string[] = [];
  const replacement: Replacement = {
    async load(records, hasMore) {
      trace.push(records.map(({ main }) => main).join());
      if (!hasMore) throw new Error("no room");
    },
    abandon: async () => {},
  };
  const frames = [2, 3].map((main) => frameOf(record(main)));
  await assert.rejects(load([...frames, encodeEndFrame(2)], replacement), /no room/);
  assert.deepEqual(trace, ["2", "3", ""]);
  await assert.rejects(load([...frames, encodeEndFrame(7)], replacement), BadSnapshot);
});

test("records that arrive all at once are processed in slices, whether they are small or large", async () => {
  for (const [size, count, pauses] of [
    [1, 9_000, 9],
    [MANY, 5, 5],
  ] as const) {
    let turns = 0;
    const store = new MemoryRecordStore(new MemoryMedium(), async () => {
      turns += 1;
    });
    const frames = [encodeHeaderFrame(count + 1, 0, FRESH_DIGEST)];
    for (let main = 2; main <= count + 1; main += 1) frames.push(frameOf(record(main, size)));
    frames.push(encodeEndFrame(count));
    async function* chunks() {
      yield concatBytes(frames);
    }
    await loadSnapshot(chunks(), store, await store.replacement());
    assert.ok(turns >= pauses, `${turns} pauses`);
  }
});
