// Quorum sizes: every two quorums of different phases share a voter, whatever is given, and after every change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { majoritySizes, ruleOf, sizesAfter, sizesRefusal } from "./quorum-sizes.js";

test("a size that is not given is as small as the other one allows", () => {
  assert.deepEqual(ruleOf(5, { accept: 2 }), { accept: 2, prepare: 4 });
  assert.deepEqual(ruleOf(5, { prepare: 5 }), { accept: 1, prepare: 5 });
  assert.deepEqual(ruleOf(4, { accept: 2 }), { accept: 2, prepare: 3 });
  assert.equal(ruleOf(3, {}), "majority");
  assert.equal(ruleOf(3, { accept: 2 }), "majority");
});

test("sizes with which two quorums may miss each other are refused, and so are impossible ones", () => {
  assert.equal(sizesRefusal(5, { accept: 2, prepare: 4 }), null);
  assert.match(sizesRefusal(5, { accept: 2, prepare: 3 })!, /must add up to at least 6$/);
  for (const accept of [0, 6, 1.5, Number.NaN]) {
    assert.match(sizesRefusal(5, { accept, prepare: 5 })!, /has 1 to 5 of them/);
  }
});

test("when voters come and go, majorities stay majorities, and other quorums accept with as many votes", () => {
  assert.deepEqual(sizesAfter(majoritySizes(3), 3, 5), { accept: 3, prepare: 3 });
  assert.deepEqual(sizesAfter({ accept: 2, prepare: 4 }, 5, 6), { accept: 2, prepare: 5 });
  assert.deepEqual(sizesAfter({ accept: 4, prepare: 2 }, 5, 3), { accept: 3, prepare: 1 });
  for (let before = 1; before <= 7; before += 1) {
    for (let accept = 1; accept <= before; accept += 1) {
      for (let after = 1; after <= 7; after += 1) {
        const sizes = sizesAfter({ accept, prepare: before + 1 - accept }, before, after);
        assert.equal(sizesRefusal(after, sizes), null, `${accept} of ${before}, then ${after}`);
      }
    }
  }
});
