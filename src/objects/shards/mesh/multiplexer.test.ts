// Two multiplexers, on a link that loses bundles without going down.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { BundleMessage, Identity } from "../../../library/for-products/replicas.js";
import { Multiplexer } from "./multiplexer.js";
import type { NodeId } from "./reports.js";

test("shards loss unnoticed: both sides learn of a lost bundle from the next ones", async () => {
  const resets: NodeId[] = [];
  let isLosing = false;
  const linked = (self: NodeId, other: NodeId): Multiplexer => {
    const side = new Multiplexer({
      onReset: () => resets.push(self),
      onOpen() {},
      onDown() {},
      onCarrying() {},
      onMessage() {},
      onMalformed: (_from, error) => assert.ifError(error),
    });
    side.open({} as Identity, {
      send(_to, bundle) {
        if (!isLosing) sides[other - 1]!.onBundle(self, bundle as BundleMessage);
      },
    });
    side.onLink(other, true);
    return side;
  };
  const sides = [linked(1, 2), linked(2, 1)];
  const resetsAfterProbes = async (...senders: NodeId[]): Promise<NodeId[]> => {
    for (const sender of senders) {
      sides[sender - 1]!.probe();
      await setImmediate();
    }
    return resets.splice(0);
  };
  await resetsAfterProbes(1, 2);
  isLosing = true;
  assert.deepEqual(await resetsAfterProbes(1), []);
  isLosing = false;
  assert.deepEqual(await resetsAfterProbes(1, 2), [2, 1]);
  assert.deepEqual(await resetsAfterProbes(1, 2), []);
});
