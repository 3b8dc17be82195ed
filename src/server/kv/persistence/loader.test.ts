// The records of a snapshot are loaded while the next ones are read. These tests check that order and errors stay
// right.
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

/** Each load continues until the test ends it. */
function slow() {
  const trace: string[] = [];
  const ends: ((error?: Error) => void)[] = [];
  const replacement: Replacement = {
    load: (records) =>
      new Promise((resolve, reject) => {
        trace.push(`load ${records.map(({ main }) => main).join()}`);
        ends.push((error) => {
          trace.push("loaded");
          if (error === undefined) resolve();
          else reject(error);
        });
      }),
    abandon: async () => {},
  };
  const yieldToLoop = () => new Promise(setImmediate);
  return { trace, ends, replacement, yieldToLoop };
}

test("loads run one at a time, and the last one is awaited", async () => {
  const { trace, ends, replacement, yieldToLoop } = slow();
  const frames = [2, 3].map((main) => frameOf(record(main)));
  let isOver = false;
  const store = load([...frames, encodeEndFrame(2)], replacement).then(() => {
    isOver = true;
  });
  await yieldToLoop();
  assert.deepEqual(trace, ["load 2"]);
  ends[0]!();
  await yieldToLoop();
  assert.deepEqual([trace, isOver], [["load 2", "loaded", "load 3"], false]);
  ends[1]!();
  await store;
});

test("a bad snapshot is reported only after the load in progress has ended", async () => {
  const { trace, ends, replacement, yieldToLoop } = slow();
  const store = load([frameOf(record(2)), encodeEndFrame(7)], replacement);
  let isOver = false;
  const rejected = assert.rejects(store, BadSnapshot).then(() => {
    isOver = true;
  });
  await yieldToLoop();
  assert.deepEqual([trace, isOver], [["load 2"], false]);
  ends[0]!();
  await rejected;
});

test("a failed load is reported, whatever was read in the meantime", async () => {
  for (const after of [[], [frameOf(record(3))]]) {
    const { ends, replacement, yieldToLoop } = slow();
    const frames = [frameOf(record(2)), ...after];
    const store = load([...frames, encodeEndFrame(frames.length)], replacement);
    const rejected = assert.rejects(store, /no room/);
    await yieldToLoop();
    ends[0]!(new Error("no room"));
    await rejected;
  }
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
