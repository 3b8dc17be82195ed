// Which of the owner's forwarded ports a relayed connection reaches.
import assert from "node:assert/strict";
import { test } from "node:test";
import { describeForward, forwardFor } from "./matching.js";

const listOf = (ports: readonly number[]) => ports.map((port) => ({ target: { host: "127.0.0.1", port } }));

test("by the target's port where the lists have the same ports, and otherwise by position", () => {
  for (const [standby, owner, expected] of [
    [
      [80, 81],
      [81, 80],
      [1, 0],
    ],
    [
      [80, 80, 81],
      [81, 80, 80],
      [1, 1, 0],
    ],
    [
      [80, 81],
      [81, 82],
      [0, 1],
    ],
    [[81, 80], [80], [0, 1]],
  ] as const) {
    const reached = standby.map((_, position) =>
      forwardFor(listOf(owner), describeForward(listOf(standby), position)),
    );
    assert.deepEqual(reached, expected);
  }
  assert.equal(forwardFor(listOf([81, 80]), { position: 1 }), 1, "release 0.8.0 sends only the position");
});
