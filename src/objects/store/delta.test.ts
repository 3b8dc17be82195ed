// Deltas give back the record, and stay small for the changes that programs make.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import { stateBytes } from "../../library/machine/json-state.js";
import { deltaOf, withDelta } from "./delta.js";

const random = new Random(1);
const listOf = <T>(length: number, item: (i: number) => T): T[] => Array.from({ length }, (_, i) => item(i));

test("any edits of any bytes come back as they were", () => {
  for (let round = 0; round < 2000; round += 1) {
    const bytesOf = (most: number) =>
      listOf(random.below(most), () => random.below(round % 2 === 0 ? 2 : 256));
    const old = bytesOf(1000);
    const edited = [...old];
    for (let edits = random.below(5); edits > 0; edits -= 1)
      edited.splice(random.below(edited.length + 1), random.below(100), ...bytesOf(100));
    const from = Uint8Array.from(old);
    const to = Uint8Array.from(edited);
    assert.deepEqual(withDelta(from, deltaOf(from, to)), to, `round ${round}`);
  }
});

test("a delta does not fit a shorter record", () => {
  const record = Uint8Array.from(listOf(200, (i) => i));
  assert.equal(withDelta(record.subarray(0, 100), deltaOf(record, record)), null);
});

const ITEMS: Record<string, [length: number, item: (i: number) => unknown]> = {
  lines: [2000, (i) => `line ${i}: ${random.next()} and some more words`],
  cards: [2000, (i) => ({ id: i, title: "a card like any other", votes: 0, isDone: false })],
  "equal items": [5000, () => ({ title: "the same", votes: 0 })],
  "mostly zeros": [50_000, () => Number(random.below(50) === 0)],
  booleans: [100_000, () => random.below(2) === 0],
};

for (const [name, [length, item]] of Object.entries(ITEMS)) {
  test(`changes at both ends and in the middle of 100 KB of ${name} take a few hundred bytes`, () => {
    const state = { count: 127, items: listOf(length, item), at: 1 };
    const old = stateBytes(state);
    assert.ok(old.length >= 90_000, `${old.length}`);
    state.count += 1;
    state.items.shift();
    state.items.splice(length / 2, 0, "new");
    state.items.push(item(length));
    state.at += 1;
    const record = stateBytes(state);
    const delta = deltaOf(old, record);
    assert.deepEqual(withDelta(old, delta), record);
    assert.ok(delta.length < 400, `${delta.length}`);
  });
}
