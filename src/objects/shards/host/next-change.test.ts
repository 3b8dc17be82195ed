// A case that only about one seed in 2,000 reaches.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CopyReport, ShardMember } from "../mesh/view.js";
import { nextChange } from "./next-change.js";

test("a copy that runs with another folder than the shard knows is replaced", () => {
  const changeWith = (diskId: string | undefined) => {
    const members = [
      { id: 1, node: 1, goal: "voter", isVoter: true },
      { id: 2, node: 7, goal: "voter", isVoter: false, diskId },
    ] as ShardMember[];
    const copies = [{ id: 2, phase: "running", identity: { diskId: "second" } }] as CopyReport[];
    return nextChange(members, [1, 7], 1, copies);
  };
  assert.equal(changeWith(undefined), null);
  assert.equal(changeWith("second"), null);
  assert.deepEqual(changeWith("first"), { kind: "remove", id: 2, leastVoters: 2 });
});
