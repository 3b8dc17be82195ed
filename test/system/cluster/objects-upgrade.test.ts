// Earlier nodes of `synod/objects` are upgraded, with one shard and with several. Each call and each
// alarm takes effect once, and all copies stay equal.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as present from "../../../src/objects/index.js";
import { clusterOf } from "./earlier-objects.js";
import { PREVIOUS_RELEASE } from "./earlier-release.js";

for (const shards of [1, 3]) {
  test(`nodes of the previous release with ${shards} shards get this one, one after the other`, async (t) => {
    const { nodes, faults, start, drawEverywhere } = await clusterOf(t, PREVIOUS_RELEASE, [1, 2, 3], shards);
    for (const i of nodes.keys()) {
      await nodes[i]!.close();
      nodes[i] = start(i + 1, present);
      await drawEverywhere();
    }
    await drawEverywhere();
    assert.doesNotMatch(faults.join("\n"), /differ/);
  });
}
