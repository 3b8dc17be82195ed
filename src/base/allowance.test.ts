// The limit rises while data arrives as fast as it would alone, and falls when data has to wait.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Allowance } from "./allowance.js";

const MIB = 2 ** 20;

/** Shared by all tests, so time continues from one to the next. */
let now = 0;

/**
 * Sends pieces over a line that carries so many bytes per millisecond, as many as are allowed. Returns how long each
 * took.
 */
function through(allowance: Allowance, bytesPerMs: number, wayMs: number, pieces: number, length: number) {
  const inFlight: { sentAt: number; ahead: number; arrivesAt: number }[] = [];
  const took: number[] = [];
  let freeAt = now;
  while (took.length < pieces) {
    while (allowance.admits(inFlight.length * length, length)) {
      freeAt = Math.max(freeAt, now) + length / bytesPerMs;
      inFlight.push({ sentAt: now, ahead: inFlight.length * length, arrivesAt: freeAt + wayMs });
    }
    const { sentAt, ahead, arrivesAt } = inFlight.shift()!;
    now = arrivesAt;
    took.push(now - sentAt);
    allowance.arrived(sentAt, ahead, now);
  }
  return took;
}

test("a fast line reaches the highest limit", () => {
  const allowance = new Allowance(8 * MIB, 100);
  through(allowance, MIB / 2, 1, 50, MIB / 4);
  assert.equal(allowance.bytes, 8 * MIB);
});

test("so does a fast line with a long delay, which is not mistaken for a queue", () => {
  const allowance = new Allowance(8 * MIB, 100);
  through(allowance, MIB / 2, 300, 200, MIB / 4);
  assert.equal(allowance.bytes, 8 * MIB);
});

test("on a slow line, nothing waits much longer than allowed", () => {
  for (const bytesPerMs of [2000, 5000, 20_000]) {
    const length = 100_000;
    const took = through(new Allowance(8 * MIB, 100), bytesPerMs, 5, 300, length);
    const alone = 5 + length / bytesPerMs;
    // Skip the first pieces, which were sent before anything was known about the line.
    const longest = Math.max(...took.slice(50));
    assert.ok(longest < alone + 250, `${bytesPerMs} bytes a millisecond: ${longest} ms`);
  }
});

test("the limit falls when a line becomes slow, and rises again when it recovers", () => {
  const allowance = new Allowance(8 * MIB, 100);
  through(allowance, MIB, 1, 50, MIB / 4);
  through(allowance, 1000, 1, 50, MIB / 4);
  assert.equal(allowance.bytes, MIB / 4);
  through(allowance, MIB, 1, 2000, MIB / 4);
  assert.equal(allowance.bytes, 8 * MIB);
});

test("anything may be sent alone, however long it is", () => {
  const allowance = new Allowance(MIB, 100);
  assert.equal(allowance.admits(0, 64 * MIB), true);
  assert.equal(allowance.admits(1, MIB), false);
});
