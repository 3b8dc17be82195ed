// Multiplexers on links that the tests control.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { BundleMessage, Identity } from "../../../library/for-products/replicas.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { decodeBundle } from "./bundle-format.js";
import { Multiplexer } from "./multiplexer.js";
import type { NodeId } from "./reports.js";
import { SharedClock } from "./shared-clock.js";

function linkedTo(other: NodeId, send: (bundle: BundleMessage) => void, onReset = () => {}): Multiplexer {
  const side = new Multiplexer(
    {
      onReset,
      onOpen() {},
      onDown() {},
      onCarrying() {},
      onMessage() {},
      onMalformed: (_from, error) => assert.ifError(error),
    },
    new SharedClock(new NodeClock(), 100),
  );
  side.open({} as Identity, { send: (_to, bundle) => send(bundle as BundleMessage) });
  side.onLink(other, true);
  return side;
}

test("shards bundles: the frames of one turn of the event loop leave together, in order", async () => {
  const bundles: BundleMessage[] = [];
  const side = linkedTo(2, (bundle) => bundles.push(bundle));
  const frames = [0, 1, 2].map(
    (shard) =>
      ({ kind: "frame", shard, fromRun: 1, toRun: 1, bytes: Uint8Array.of(shard), isBulk: false }) as const,
  );
  for (const frame of frames) {
    side.send(2, frame);
    // Microtasks run between the callbacks of one turn, such as the syncs of two logs.
    await Promise.resolve();
  }
  await setImmediate();
  assert.deepEqual(
    bundles.map(({ bytes }) => decodeBundle(bytes).messages),
    [frames],
  );
});

test("shards loss unnoticed: both sides learn of a lost bundle from the next ones", async () => {
  const resets: NodeId[] = [];
  let isLosing = false;
  const linked = (self: NodeId, other: NodeId): Multiplexer =>
    linkedTo(
      other,
      (bundle) => {
        if (!isLosing) sides[other - 1]!.onBundle(self, bundle);
      },
      () => void resets.push(self),
    );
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
