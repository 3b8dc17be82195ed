// The tree against a search through all ranges.
import assert from "node:assert/strict";
import test from "node:test";
import { Random } from "../../../base/random.js";
import { type KeyRange, RangeTree } from "./range-tree.js";

test("finds the same ranges as a search through all of them", () => {
  const random = new Random(7);
  const tree = new RangeTree<KeyRange>();
  const ranges = new Map<string, KeyRange>();
  const key = (): string =>
    String.fromCharCode(97 + random.below(6), 97 + random.below(6)).slice(random.below(3));
  for (let step = 0; step < 5_000; step += 1) {
    const start = key();
    const end = random.below(10) === 0 ? null : key();
    const name = `${start} ${end}`;
    const known = ranges.get(name);
    if (known !== undefined) {
      tree.delete(known);
      ranges.delete(name);
    } else {
      const range = { start, end };
      tree.add(range);
      ranges.set(name, range);
    }
    const at = key();
    const found: KeyRange[] = [];
    tree.forEachAround(at, (range) => found.push(range));
    const expected = [...ranges.values()].filter(
      (one) => one.start <= at && (one.end === null || at < one.end),
    );
    assert.deepEqual(new Set(found), new Set(expected));
    assert.equal(found.length, expected.length);
  }
});
