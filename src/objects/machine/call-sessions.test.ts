// The limits of the sessions, which a simulated run is too short and too small to reach.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CallSessions, Forgotten } from "./call-sessions.js";

const never = () => assert.fail("executed again");
const ticket = (node: number, incarnation: number, number: number) => ({
  node,
  incarnation,
  number,
  settled: 0,
});

test("a call whose outcome has expired, or of an earlier run, is never executed again", () => {
  const sessions = new CallSessions();
  assert.equal(
    sessions.once(ticket(1, 1, 5), 0, () => "a"),
    "a",
  );
  assert.equal(sessions.once(ticket(1, 1, 5), 1000, never), "a");
  sessions.once(ticket(2, 2, 1), 700_000, () => "b");
  assert.throws(() => sessions.once(ticket(1, 1, 5), 700_000, never), Forgotten);
  assert.throws(() => sessions.once(ticket(2, 1, 9), 700_000, never), Forgotten);
});

test("a burst of large results is returned, but only some are kept", () => {
  const sessions = new CallSessions();
  const large = new Uint8Array(500_000);
  for (let number = 1; number <= 10; number += 1)
    assert.equal(
      sessions.once(ticket(1, 1, number), 0, () => large),
      large,
    );
  assert.equal(sessions.once(ticket(1, 1, 1), 0, never), large);
  assert.throws(() => sessions.once(ticket(1, 1, 10), 0, never), Forgotten);
});

test("shards call late: a call that a later ticket has settled does not run again", () => {
  const sessions = new CallSessions();
  sessions.once(ticket(1, 1, 1), 0, () => "first");
  sessions.once({ ...ticket(1, 1, 2), settled: 1 }, 0, () => "second");
  assert.throws(() => sessions.once(ticket(1, 1, 1), 0, never), Forgotten);
});
