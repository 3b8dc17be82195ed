// The session table: a command takes effect at most once, however often and in whatever order it is chosen.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import type { Command } from "../terms/value.js";
import { SESSION_WINDOW, Sessions } from "./sessions.js";

const command = (origin: number, incarnation: number, number: number, settled: number): Command => ({
  origin,
  incarnation,
  number,
  settled,
  payload: new Uint8Array(0),
});

test("F13a: a command with a lower number than an earlier one is executed, once", () => {
  const sessions = new Sessions();
  assert.equal(sessions.execute(command(1, 1, 2, 0)), true);
  assert.equal(sessions.execute(command(1, 1, 1, 0)), true);
  assert.equal(sessions.execute(command(1, 1, 1, 0)), false);
  assert.equal(sessions.execute(command(1, 1, 2, 1)), false);
});

test("F13b: numbers restart from 1 in a new incarnation, and commands of the old one have no effect", () => {
  const sessions = new Sessions();
  assert.equal(sessions.execute(command(1, 1, 1, 0)), true);
  assert.equal(sessions.execute(command(1, 2, 1, 0)), true);
  assert.equal(sessions.execute(command(1, 1, 2, 0)), false);
});

test("F13c: a command has no effect if its number is settled or above the window", () => {
  const sessions = new Sessions();
  assert.equal(sessions.execute(command(1, 1, 10, 7)), true);
  assert.equal(sessions.execute(command(1, 1, 7, 0)), false);
  assert.equal(sessions.execute(command(1, 1, 8, 0)), true);
  assert.equal(sessions.execute(command(1, 1, 7 + SESSION_WINDOW + 1, 7)), false);
  assert.equal(sessions.execute(command(1, 1, 7 + SESSION_WINDOW, 7)), true);
});

test("each origin has its own numbers", () => {
  const sessions = new Sessions();
  assert.equal(sessions.execute(command(1, 1, 1, 0)), true);
  assert.equal(sessions.execute(command(2, 1, 1, 0)), true);
});

test("a table survives encoding, and copies are independent", async () => {
  const anyCommand = fc
    .tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 40 }))
    .chain(([origin, incarnation, number]) =>
      fc.integer({ min: 0, max: number - 1 }).map((settled) => command(origin, incarnation, number, settled)),
    );
  await fc.assert(
    fc.property(fc.array(anyCommand), fc.array(anyCommand), (before, after) => {
      const sessions = new Sessions();
      for (const next of before) sessions.execute(next);
      const copy = sessions.copy();
      const decoded = Sessions.decode(sessions.encode());
      assert.notEqual(decoded, null);
      assert.equal(decoded!.digest(), sessions.digest());
      assert.equal(decoded!.describe(), sessions.describe());
      for (const next of after) assert.equal(decoded!.execute(next), sessions.execute(next));
      assert.equal(copy.digest(), Sessions.decode(copy.encode())!.digest());
    }),
  );
});

test("invalid bytes are rejected", () => {
  const sessions = new Sessions();
  sessions.execute(command(1, 1, 3, 1));
  const bytes = sessions.encode();
  assert.equal(Sessions.decode(bytes.subarray(0, bytes.length - 1)), null);
  assert.equal(Sessions.decode(Uint8Array.of(...bytes, 0)), null);
});
