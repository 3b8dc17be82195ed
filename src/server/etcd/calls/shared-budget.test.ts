// The limits that all calls share.
import assert from "node:assert/strict";
import test from "node:test";
import { tooManyRequests } from "./errors.js";
import { SharedBudget } from "./shared-budget.js";

const LIMITS = { maxCalls: 4, maxStreams: 1, maxBytes: 100 };

test("calls above the limit are refused until others end", () => {
  const budget = new SharedBudget(LIMITS);
  for (let i = 0; i < 4; i += 1) assert.equal(budget.begin(false), null);
  assert.deepEqual(budget.begin(false), tooManyRequests());
  assert.deepEqual([budget.calls, budget.refused], [4, 1]);
  budget.end(false);
  assert.equal(budget.begin(false), null);
});

test("streams have a limit of their own", () => {
  const budget = new SharedBudget(LIMITS);
  assert.equal(budget.begin(true), null);
  assert.deepEqual(budget.begin(true), tooManyRequests());
  assert.equal(budget.begin(false), null);
  budget.end(true);
  assert.equal(budget.begin(true), null);
});

test("a request that does not fit is refused and does not count", () => {
  const budget = new SharedBudget(LIMITS);
  assert.equal(budget.hold(60), true);
  assert.equal(budget.hold(41), false);
  assert.equal(budget.hold(40), true);
  assert.equal(budget.bytes, 100);
  assert.equal(budget.hold(-60), true);
  assert.equal(budget.bytes, 40);
});

test("unsent answers block only the connections that have a large share in them", () => {
  const budget = new SharedBudget({ ...LIMITS, maxBytes: 2560 });
  assert.equal(budget.allows(1_000_000), true);
  budget.holdAnswer(2560);
  assert.deepEqual(budget.begin(false, 11), tooManyRequests());
  assert.equal(budget.begin(false, 10), null);
  assert.equal(budget.hold(2560), true, "requests have their own budget");
  budget.hold(-2560);
  budget.holdAnswer(-1);
  assert.equal(budget.begin(false, 11), null);
});

test("everybody is refused before unsent answers use up the memory", () => {
  const budget = new SharedBudget(LIMITS);
  budget.holdAnswer(799);
  assert.equal(budget.begin(false), null);
  budget.holdAnswer(1);
  assert.deepEqual(budget.begin(false), tooManyRequests());
});
