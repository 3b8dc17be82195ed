// Reading the simulator's trace: messages on their way, and who leads.
import assert from "node:assert/strict";
import { test } from "node:test";
import { flightsOf, replicasAt, type TraceLine } from "./trace.js";

const lines: readonly TraceLine[] = [
  [1, 1, "* starts"],
  [2, 1, "> 2,3 accept b1.1 [1 x] chosen=0"],
  [3, 2, "< 1 accept b1.1 [1 x] chosen=0"],
  [3, 2, "> 1 accepted b1.1 upTo=1"],
  [4, 0, "kill, 20 ms"],
  [5, 1, "* ends"],
];

test("a message is on its way from the line where it is sent to the one where it arrives", () => {
  assert.deepEqual(flightsOf(lines), [
    { from: 1, to: 2, text: "accept b1.1 [1 x] chosen=0", sent: 1, arrived: 2 },
  ]);
});

test("replicas are shown as they were last seen", () => {
  const trace = { seed: 1, replicas: 2, violation: null, lines };
  assert.deepEqual(replicasAt(trace, 4), [
    { life: "up", isLeader: true, ballot: "1.1" },
    { life: "up", isLeader: false, ballot: "1.1" },
  ]);
  assert.equal(replicasAt(trace, 5)[0]!.life, "down");
});
