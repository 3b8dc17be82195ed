// Which report of a shard's copies is believed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { bestInformed, idleReport } from "./reports.js";

test("the leader's roster counts, unless a follower has executed a later one", () => {
  const copy = (id: number, nextId: number) => ({
    ...idleReport(0, id, id, "running"),
    leader: 2,
    ballot: 9,
    nextId,
  });
  assert.equal(bestInformed([copy(1, 7), copy(2, 7)])?.id, 2);
  assert.equal(bestInformed([copy(1, 7), copy(2, 6)])?.id, 1);
});
