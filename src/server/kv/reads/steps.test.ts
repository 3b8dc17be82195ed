// Sorting in steps.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { orderOf } from "./steps.js";

test("the order is that of a stable sort, and no step compares more than a few items", async () => {
  const lists = fc.array(fc.integer({ min: 0, max: 20 }), { maxLength: 400, size: "max" });
  await fc.assert(
    fc.property(lists, fc.integer({ min: 1, max: 100 }), (items, slice) => {
      const budget = { left: slice };
      let comparisons = 0;
      const compare = (a: number, b: number) => {
        comparisons += 1;
        return a - b;
      };
      const steps = orderOf(items, compare, budget);
      let step = steps.next();
      for (; step.done !== true; step = steps.next()) {
        assert.ok(comparisons < 300, `${comparisons} comparisons`);
        comparisons = 0;
        budget.left = slice;
      }
      const expected = items.map((_, i) => i).sort((a, b) => items[a]! - items[b]!);
      assert.deepEqual([...step.value], expected);
    }),
  );
});
