// The limit of a batch on links of different rates and lengths.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Batch } from "../store/batch.js";
import { BatchLimit } from "./batch-limit.js";
import { VOLUME_SIZES } from "./sizes.js";

const MAX_BYTES = 768 << 10;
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

test("batches begin small, and six commits on a fast link lift the limit, near or far", () => {
  for (const roundTripMs of [0.2, 40]) {
    const limit = new BatchLimit(MAX_BYTES);
    assert.equal(limit.bytesAt(0), MIN_BYTES);
    assert.equal(limitsOn(limit, { bytesPerMs: 50_000, roundTripMs }, 6).at(-1), MAX_BYTES);
  }
});

test("on a thin link, a full batch comes to take half a second", () => {
  const last = limitsOn(new BatchLimit(MAX_BYTES), { bytesPerMs: 500, roundTripMs: 40 }, 10).at(-1)!;
  assert.equal(Math.round(40 + last / 500), 500);
});

test("a slow commit or a long pause shrinks the limit, and a small commit does not", () => {
  const limit = new BatchLimit(MAX_BYTES);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 0, 20);
  limit.noteCommit({ bytes: 256, cutBytes: 0 }, 1000, 1040);
  assert.equal(limit.bytesAt(5000), MAX_BYTES);
  assert.equal(limit.bytesAt(60_000), MIN_BYTES);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 60_000, 60_020);
  limit.noteCommit({ bytes: MAX_BYTES, cutBytes: 0 }, 60_020, 62_020);
  assert.equal(limit.bytesAt(62_020), MAX_BYTES / 4);
});

test("a small commit that passes a traffic shaper in one burst does not lift the limit", () => {
  const limit = new BatchLimit(MAX_BYTES);
  limit.noteCommit({ bytes: 4096, cutBytes: 0 }, 0, 1);
  assert.equal(limit.bytesAt(1), MIN_BYTES);
});

test("a batch of large writes, whose last step exceeds the limit, at most doubles from one commit to the next", () => {
  const { writeStepBytes } = VOLUME_SIZES;
  const inodeBytes = 256;
  const limit = new BatchLimit(MAX_BYTES);
  const stepCounts = Array.from({ length: 5 }, (_, now) => {
    const steps = Math.ceil((limit.bytesAt(now) - inodeBytes) / writeStepBytes);
    limit.noteCommit({ bytes: steps * writeStepBytes + inodeBytes, cutBytes: 0 }, now, now + 1);
    return steps;
  });
  assert.deepEqual(stepCounts, [1, 2, 4, 8, 12]);
});

test("the quick deletion of a large file does not lift the limit", () => {
  const limit = new BatchLimit(MAX_BYTES);
  const batch = new Batch();
  batch.cut(2, 0, 2048);
  limit.noteCommit(batch, 0, 40);
  assert.equal(limit.bytesAt(40), MIN_BYTES);
});
