// Histories differ only if their values do, and a fork shows however far each side has gone on (G12).
import assert from "node:assert/strict";
import { test } from "node:test";
import { commandsOf, encodeBatch, NOOP, type Value } from "../../../paxos/terms/value.js";
import { History } from "./history.js";

const NEVER = Number.POSITIVE_INFINITY;

function writes(count: number, incarnation: number, payload = 0): Value[] {
  return Array.from({ length: count }, (_, i) =>
    encodeBatch([{ origin: 1, incarnation, number: i + 1, settled: i, payload: Uint8Array.of(payload) }]),
  );
}

/** The values are in the slots from 2 on. */
function historyOf(...values: Value[][]): History {
  const history = History.beginningWith({ slot: 1, value: NOOP });
  for (const value of values.flat()) history.add({ slot: history.upTo + 1, value }, commandsOf(value));
  return history;
}

const reloaded = (history: History): History => History.decode(history.encode())!;

test("no part of a history differs from a longer one, even if that has forgotten its sums and landmarks", () => {
  const values = Array.from({ length: 50 }, (_, i) => [...writes(99, i + 1), NOOP]).flat();
  const parts = [0, 1, 100, 101, 904, 905, 1800, 1801, 4999, 5000].map((end) =>
    historyOf(values.slice(0, end)),
  );
  for (const one of parts)
    for (const other of parts) assert.equal(one.compare(reloaded(other)).forkedBy, NEVER);
});

test("a history goes on in the same way after it was saved", () => {
  const values = writes(2, 1);
  const history = reloaded(historyOf(values.slice(0, 1)));
  history.add({ slot: 3, value: values[1]! }, commandsOf(values[1]!));
  assert.deepEqual(history.encode(), historyOf(values).encode());
});

test("G12 no landmarks: a fork at a restart shows in saved histories of any lengths", () => {
  for (const lost of [1, 5000]) {
    for (const since of [1, 5000]) {
      const old = reloaded(historyOf(writes(10 + lost, 1)));
      const forked = reloaded(historyOf(writes(10, 1), writes(since, 2)));
      assert.deepEqual(old.compare(forked), { sameUpTo: 2, forkedBy: 12 });
      assert.deepEqual(forked.compare(old), { sameUpTo: 2, forkedBy: 12 });
    }
  }
});

test("any other fork shows to the side that has lately executed the other's last slot", () => {
  const shorter = reloaded(historyOf(writes(10, 1), writes(3, 1, 7)));
  assert.equal(historyOf(writes(100, 1)).compare(shorter).forkedBy, 14);
});

test("the bytes stay as they are", () => {
  assert.equal(
    Buffer.from(historyOf(writes(2, 3)).encode()).toString("hex"),
    "02018def02d202d5e08fa1038f202fde0103",
  );
});
