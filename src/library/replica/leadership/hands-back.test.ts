// Which replicas a product should not make the leader.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Ailment } from "../status.js";
import { wouldHandBack } from "./hands-back.js";

function handsBack(ofCandidate: Ailment, ofLeader?: Ailment): boolean {
  const ailingVoters = [{ id: 2, ailment: ofCandidate }, ...(ofLeader ? [{ id: 1, ailment: ofLeader }] : [])];
  return wouldHandBack({ leader: 1, ailingVoters }, 2);
}

test("a replica that cannot write would hand back, unless the leader cannot either", () => {
  assert.deepEqual(
    [handsBack("slowDisk"), handsBack("noDescriptors"), handsBack("slowDisk", "slowDisk")],
    [true, true, false],
  );
});

test("a replica that is silent while it waits for a lease to end, or is behind for now, stays a candidate", () => {
  assert.deepEqual([handsBack("silent"), handsBack("farBehind")], [false, false]);
});
