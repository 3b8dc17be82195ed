// The time that a command waits counts only while a majority could choose it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_SETUP } from "./link.js";
import type { Move } from "./moves.js";
import { Run } from "./run.js";

function delayWith(...moves: readonly Move[]): number {
  const run = new Run(DEFAULT_SETUP);
  for (const move of [...moves, { kind: "propose", at: 1, text: "x" } as const]) run.apply(move);
  while (run.steps[run.last]!.view.now < 2000 && run.advance());
  return run.steps[run.last]!.delay;
}

test("a command waits for the election, and then no longer", () => {
  assert.ok(delayWith() > 50);
  assert.ok(delayWith() < 500);
});

test("waiting counts as long as three of five reach each other", () => {
  assert.ok(delayWith({ kind: "crash", at: 4 }, { kind: "crash", at: 5 }) > 50);
  assert.equal(delayWith({ kind: "crash", at: 3 }, { kind: "crash", at: 4 }, { kind: "crash", at: 5 }), 0);
  assert.equal(delayWith({ kind: "group", ids: [1, 2] }), 0);
  assert.ok(delayWith({ kind: "group", ids: [2, 3, 4] }) > 1500, "the client's replica is cut off");
});
