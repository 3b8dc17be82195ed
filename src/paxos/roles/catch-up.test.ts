// Whom a replica asks for chosen values.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CatchUp } from "./catch-up.js";

const LINKED = new Set([7, 1, 4]);

test("requests without an answer go to all replicas in turn, also while the source keeps changing", () => {
  const catchUp = new CatchUp();
  const asked = [1, 4, 1, 4].map((source, i) => {
    catchUp.hear(source, 10 + i, 5, 0);
    return catchUp.choose(LINKED);
  });
  assert.deepEqual(asked, [1, 4, 7, 1]);
});

test("after progress, the source is asked first again", () => {
  const catchUp = new CatchUp();
  catchUp.hear(4, 10, 5, 0);
  assert.deepEqual([catchUp.choose(LINKED), catchUp.choose(LINKED)], [4, 7]);
  catchUp.settle(6);
  assert.equal(catchUp.choose(LINKED), 4);
});
