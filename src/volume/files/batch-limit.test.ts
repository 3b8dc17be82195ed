// The limit of a batch on links of different rates and lengths.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Batch } from "../store/batch.js";
import { BatchLimit, FORGET_MS } from "./batch-limit.js";

const MAX_BYTES = 768 << 10;
const STEP_BYTES = 64 << 10;
const MIN_BYTES = MAX_BYTES / 32;

/** Commits full batches, and returns the limit after each. */
function limitsOn(
  limit: BatchLimit,
  link: { bytesPerMs: number; roundTripMs: number },
  commits: number,
): number[] {
  let now = 0;
  return Array.from({ length: commits }, () => {
    const sentAt = now;
    const bytes = limit.bytesAt(now);
    now += link.roundTripMs + bytes / link.bytesPerMs;
    limit.noteCommit({ bytes, cutBytes: 0 }, sentAt, now);
    return limit.bytesAt(now);
  });
}

test("batches begin small, and five commits on a fast link lift the limit, near or far", () => {
  for (const roundTripMs of [0.2, 40]) {
    const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
    assert.equal(limit.bytesAt(0), MIN_BYTES);
    assert.equal(limitsOn(limit, { bytesPerMs: 50_000, roundTripMs }, 5).at(-1), MAX_BYTES);
  }
});

test("on a thin link, a full batch comes to take half a second", () => {
  const last = limitsOn(new BatchLimit(MAX_BYTES, STEP_BYTES), { bytesPerMs: 500, roundTripMs: 40 }, 10).at(
    -1,
  )!;
  assert.equal(Math.round(40 + last / 500), 500);
});

test("the limit reaches its maximum even if a round trip takes most of that half second", () => {
  const link = { bytesPerMs: 12_500, roundTripMs: 350 };
  assert.equal(limitsOn(new BatchLimit(MAX_BYTES, STEP_BYTES), link, 15).at(-1), MAX_BYTES);
});

test("a slow commit or a long pause shrinks the limit, and a small commit does not", () => {
  const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 0, 20);
  limit.noteCommit({ bytes: 256, cutBytes: 0 }, 1000, 1040);
  assert.equal(limit.bytesAt(5000), MAX_BYTES);
  assert.equal(limit.bytesAt(60_000), MIN_BYTES);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 60_000, 60_020);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 60_020, 62_020);
  assert.equal(limit.bytesAt(62_020), MAX_BYTES / 4);
});

test("a small commit that passes a traffic shaper in one burst does not lift the limit", () => {
  const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
  limit.noteCommit({ bytes: 4096, cutBytes: 0 }, 0, 1);
  assert.equal(limit.bytesAt(1), MIN_BYTES);
});

test("the steps of large writes only double from one batch to the next, although other changes share it", () => {
  for (const otherBytes of [256, 4500]) {
    const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
    const stepCounts = Array.from({ length: 5 }, (_, now) => {
      const steps = Math.ceil((limit.bytesAt(now) - otherBytes) / STEP_BYTES);
      limit.noteCommit({ bytes: steps * STEP_BYTES + otherBytes, cutBytes: 0 }, now, now + 1);
      return steps;
    });
    assert.deepEqual(stepCounts, [1, 2, 4, 8, 12]);
  }
});

test("quick commits of half-full batches keep the limit", () => {
  const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 0, 20);
  limit.noteCommit({ bytes: MAX_BYTES / 2, cutBytes: 0 }, FORGET_MS - 20, FORGET_MS);
  assert.equal(limit.bytesAt(FORGET_MS + 1000), MAX_BYTES);
});

test("the quick deletion of a large file does not lift the limit", () => {
  const limit = new BatchLimit(MAX_BYTES, STEP_BYTES);
  const batch = new Batch();
  batch.cut(2, 0, 2048);
  limit.noteCommit(batch, 0, 40);
  assert.equal(limit.bytesAt(40), MIN_BYTES);
});
