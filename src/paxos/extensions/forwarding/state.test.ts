// Commands that wait for a leader.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Forwarding } from "./state.js";

test("without a leader, commands that were given up are forgotten, and the others are sent in order later", () => {
  const forwarding = new Forwarding(1, 1);
  const kept = [1, 500, 1000];
  for (let number = 1; number <= 1000; number += 1) {
    forwarding.add(number, 0, Uint8Array.of(number));
    if (!kept.includes(number)) forwarding.drop(number);
    assert.ok(forwarding.unsent.length <= 2 * kept.length, `${forwarding.unsent.length} numbers`);
  }
  const sent = forwarding.take(65538, 2).flat();
  assert.deepEqual(
    sent.map(({ number }) => number),
    kept,
  );
});
