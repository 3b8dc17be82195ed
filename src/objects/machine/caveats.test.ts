// The words for the label of a backup.
import assert from "node:assert/strict";
import { test } from "node:test";
import { describeCaveats } from "./caveats.js";

test("the caveats of a backup are told the worst first, with the shards that they concern", () => {
  assert.match(describeCaveats({ stale: [], missing: [] }), /^is not consistent across shards, so /);
  assert.match(
    describeCaveats({ stale: [0, 3], missing: [7] }),
    /^lacks all objects of shard 7, .*; it may lack the last commands of shards 0, 3; it is not consistent across shards/,
  );
});
